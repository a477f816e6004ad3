#include "node/offline/offline.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "node/offline/stale_marker.h"
#include "node/replica/startup/restore.h"
#include "node/replica/startup/verify.h"
#include "node/storage/disk/disk_view.h"
#include "node/storage/disk/offline_disk.h"
#include "node/system/process.h"

#define LL(number) ((unsigned long long)(number))

static enum node_exit fail(const char *what, const struct error *err)
{
    (void)fprintf(stderr, "kathikond: %s: %s\n", what, err->text);
    return NODE_EXIT_DATA;
}

void offline_time_text(uint64_t wall_ms, char text[LOG_TIME_SIZE])
{
    (void)log_time(wall_ms, text);
    memcpy(text + strcspn(text, "."), "Z", 2); /* Drop the milliseconds. */
}

/* A verification or a restore loads the whole state, often next to a running node. If memory runs
 * out, the kernel must kill this process instead of that node. */
static void become_oom_victim(void)
{
    FILE *score = fopen("/proc/self/oom_score_adj", "we");
    if (score == NULL) return;
    (void)fputs("1000", score);
    (void)fclose(score);
}

/* ---- Restore ---- */

static enum kth_status restore(const struct config *config, struct disk *disk,
                               struct restored *restored, struct error *err)
{
    struct replica_member members[CONFIG_MEMBERS_MAX];
    struct replica_options options;
    struct disk_single backup;
    replica_options_init(&options);
    for (uint32_t i = 0; i < config->members.count; i++) {
        members[i] = (struct replica_member){.id = config->members.at[i].id,
                                             .address = config->members.at[i].address};
    }
    options.id = config->node_id;
    options.members = members;
    options.member_count = config->members.count;
    options.disk = disk;
    options.segment_bytes = (uint32_t)config->segment_size;
    options.seed = process_seed();
    options.fsm.level_max = process_level();
    enum kth_status status = disk_single_open(config->path, &backup, err);
    if (status != KTH_OK) return status;
    status = restore_directory(&options, &backup.disk, DISK_SINGLE_NAME, restored, err);
    disk_single_close(&backup);
    return status;
}

enum node_exit offline_restore(const struct config *config)
{
    struct offline_disk dir;
    struct error err;
    struct restored restored = {0};
    char when[LOG_TIME_SIZE] = "";
    become_oom_victim();
    enum kth_status status = offline_disk_open(&dir, config->data, false, &err);
    if (status != KTH_OK) return fail("cannot restore", &err);
    status = stale_marker_remove(disk_uv_disk(dir.disk), &err);
    if (status == KTH_OK) status = restore(config, disk_uv_disk(dir.disk), &restored, &err);
    offline_disk_close(&dir);
    if (status != KTH_OK) return fail("cannot restore", &err);
    if (restored.damaged.count > 0) {
        (void)fprintf(stderr,
                      "kathikond: the args of %llu %s are damaged in this backup, including %s. "
                      "These jobs cannot run: delete them, or restore another backup\n",
                      LL(restored.damaged.count), restored.damaged.count == 1 ? "job" : "jobs",
                      restored.damaged.ids);
    }
    if (config->join) {
        (void)printf("skipped   this node has join = yes, so its data directory stays empty\n"
                     "next      restore the backup on the nodes that have a members setting, start "
                     "all nodes,\n          then add this node with one of these commands:\n"
                     "          as a voter:   kathikon cluster add %llu HOST:PORT\n"
                     "          as a standby: kathikon cluster add --standby %llu HOST:PORT\n",
                     LL(config->node_id), LL(config->node_id));
        return NODE_EXIT_OK;
    }
    offline_time_text(restored.wall_ms, when);
    (void)printf("restored  state of %s, entry %llu, digest %016llx\nmembers  ", when,
                 LL(restored.index), LL(restored.digest));
    for (uint32_t i = 0; i < config->members.count; i++) {
        (void)printf(" %llu=%s", LL(config->members.at[i].id), config->members.at[i].address);
    }
    (void)puts("\nnext      restore the same backup on the other members, then start all nodes");
    return NODE_EXIT_OK;
}

/* ---- Verify ---- */

static void print_snapshot(const struct verified *found)
{
    if (found->snapshot_index == 0) return;
    (void)printf("snapshot  entry %llu, digest %016llx\n", LL(found->snapshot_index),
                 LL(found->snapshot_digest));
}

static void print_state(const struct verified *found)
{
    char when[LOG_TIME_SIZE];
    if (found->admits_anonymous) { /* kathikon-setup reads this line. */
        (void)fputs("users     anonymous has permissions", stdout);
        if (found->members.count == 1) (void)printf(" (peer %s)", found->members.at[0].address);
        (void)putchar('\n');
    }
    offline_time_text(found->wall_ms, when);
    (void)printf("state     of %s, %llu KiB in memory, digest %016llx\nintact\n", when,
                 LL(found->state_bytes / 1024), LL(found->digest));
}

static void print_data_dir(const struct verified *found)
{
    if (found->cluster_id == 0) {
        (void)printf("node      %llu, restored from a backup and not started yet\n",
                     LL(found->node_id));
    } else {
        (void)printf("node      %llu of cluster %016llx\n", LL(found->node_id),
                     LL(found->cluster_id));
    }
    (void)printf("term      %llu, vote for node %llu\n", LL(found->term), LL(found->voted_for));
    print_snapshot(found);
    if (found->last_index < found->first_index) {
        (void)puts("log       empty");
    } else {
        (void)printf("log       entries %llu to %llu\n", LL(found->first_index),
                     LL(found->last_index));
    }
    print_state(found);
}

enum kth_status offline_verify_dir(struct offline_disk *dir, struct verified *found_out,
                                   struct error *err)
{
    struct replica_options options;
    enum kth_status status = data_dir_check_payloads(&dir->dir, false, err);
    if (status != KTH_OK) return status;
    replica_options_init(&options);
    options.fsm.level_max = process_level();
    return verify_directory(&options, disk_uv_disk(dir->disk), found_out, err);
}

static enum kth_status verify_dir_at(const char *path, struct verified *found, struct error *err)
{
    struct offline_disk dir;
    enum kth_status status = offline_disk_open(&dir, path, true, err);
    if (status != KTH_OK) return status;
    status = offline_verify_dir(&dir, found, err);
    offline_disk_close(&dir);
    return status;
}

static enum kth_status verify_backup_at(const char *path, struct verified *found, struct error *err)
{
    struct disk_single file;
    struct fsm_options options;
    enum kth_status status = disk_single_open(path, &file, err);
    if (status != KTH_OK) return status;
    fsm_options_init(&options);
    options.level_max = process_level();
    status = verify_backup(&options, &file.disk, DISK_SINGLE_NAME, found, err);
    disk_single_close(&file);
    return status;
}

enum node_exit offline_verify(const char *path)
{
    struct stat about;
    struct error err;
    struct verified found = {0};
    become_oom_victim();
    bool is_dir = stat(path, &about) == 0 && S_ISDIR(about.st_mode);
    enum kth_status status =
        is_dir ? verify_dir_at(path, &found, &err) : verify_backup_at(path, &found, &err);
    if (status != KTH_OK) return fail(path, &err);
    if (is_dir) {
        print_data_dir(&found);
    } else {
        print_snapshot(&found);
        print_state(&found);
    }
    return NODE_EXIT_OK;
}
