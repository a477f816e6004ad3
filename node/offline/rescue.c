#include "node/offline/offline.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "node/offline/quorum_probe.h"
#include "node/replica/cluster/members.h"
#include "node/replica/startup/verify.h"
#include "node/storage/disk/disk_view.h"
#include "node/storage/disk/offline_disk.h"
#include "node/storage/identity.h"
#include "node/storage/quarantine.h"
#include "node/storage/repair_hints.h"
#include "node/storage/snapshot_file.h"
#include "node/storage/term_vote.h"
#include "node/storage/wal/wal.h"
#include "node/system/process.h"
#include "raft_fsm/command/command.h"

static enum node_exit fail(const struct error *err)
{
    (void)fprintf(stderr, "kathikond: %s\n", err->text);
    return NODE_EXIT_DATA;
}

/* Returns a nonzero random number. */
static uint64_t random_nonzero(void)
{
    uint64_t number = process_seed();
    return number == 0 ? 1 : number;
}

/* ---- Reading the data directory ---- */

struct log_end {
    uint64_t index;
    uint64_t term;
    uint64_t wall_ms;       /* Time of the last entry with commands, or 0 if there is none. */
    struct members members; /* The latest configuration; empty if it cannot be read. */
    uint64_t members_index; /* The log index of that configuration. */
};

static void members_take(struct log_end *end, uint64_t index, struct slice configuration)
{
    if (index < end->members_index) return; /* The log can begin before the snapshot. */
    end->members_index = index;
    if (members_decode(configuration, &end->members) != KTH_OK) end->members.count = 0;
}

static void entry_seen(void *context, const struct wal_entry *entry)
{
    struct log_end *end = context;
    struct entry_header header;
    struct reader ignored;
    end->index = entry->index;
    end->term = entry->term;
    if (entry->type == WAL_ENTRY_CHANGE) {
        members_take(end, entry->index, entry->payload);
    } else if (entry_decode(entry->payload, &header, &ignored) == KTH_OK) {
        end->wall_ms = header.wall_ms;
    }
}

static void ignore_durable(void *context, uint64_t op)
{
    (void)context;
    (void)op;
}

static void print_fatal(void *context, const struct error *err)
{
    (void)context;
    (void)fprintf(stderr, "kathikond: %s\n", err->text);
}

static void print_note(void *context, const char *text)
{
    (void)context;
    (void)fprintf(stderr, "kathikond: %s\n", text);
}

/* Finds the last log entry and describes it in @end_out. If the log has no entries after the
 * snapshot, uses the snapshot's last entry. After an error, @end_out describes the last entry that
 * could be read. */
static enum kth_status end_find(struct disk *disk, const struct config *config,
                                struct log_end *end_out, struct error *err)
{
    struct wal_options options = {
        .disk = disk,
        .segment_bytes = (uint32_t)config->segment_size,
        .seed = random_nonzero(),
        .on_durable = ignore_durable,
        .on_fatal = print_fatal,
        .on_note = print_note,
    };
    struct snapshot_meta *meta = calloc(1, sizeof(*meta));
    struct wal *wal = NULL;
    if (meta == NULL) return error_set(err, KTH_ERR_NOMEM, "out of memory");
    if (snapshot_newest(disk, meta, err) == KTH_OK) {
        *end_out = (struct log_end){.index = meta->index, .term = meta->term};
        members_take(end_out, meta->configuration_index,
                     slice_of(meta->configuration, meta->configuration_size));
    }
    free(meta);
    options.context = end_out;
    enum kth_status status = wal_open(&options, entry_seen, &wal, err);
    wal_close(wal);
    return status;
}

/* ---- --rejoin ---- */

/* Returns true if the cluster appears to have other members that could rebuild this node. Uses the
 * membership in the log if there is one, and otherwise the settings. The settings are less
 * reliable, because `join = yes` stays set even after all other members have left. */
static bool has_others(struct disk_view *view, const struct config *config)
{
    struct log_end end = {.index = 0};
    struct error ignored;
    /* Read as much as possible, even from a corrupt log. Opening a log repairs it and creates missing
     * segments, so use a view, which keeps the files as they are. */
    (void)end_find(disk_view_disk(view), config, &end, &ignored);
    disk_view_poll(view);
    if (end.members.count > 0) return end.members.count > 1;
    return config->members.count > 1 || config->join;
}

static enum kth_status quarantine(struct disk *disk, const struct config *config,
                                  uint32_t *files_out, struct error *err)
{
    struct disk_view *view = disk_view_new(disk);
    if (view == NULL) return error_set(err, KTH_ERR_NOMEM, "out of memory");
    bool is_alone = !has_others(view, config);
    disk_view_free(view);
    if (is_alone) {
        return error_set(
            err, KTH_ERR_REFUSED,
            "this node appears to be the only member, so no other node can rebuild it. Nothing was "
            "changed. Restore a backup into a new directory (kathikond --restore). If the cluster "
            "does have other nodes, start this node with an empty directory and join = yes");
    }
    return quarantine_data_dir(disk, config->node_id, random_nonzero(), files_out, err);
}

/* Returns the id of the directory's cluster if that is @cluster_id or has replaced it. Otherwise,
 * and if @cluster_id is 0, returns 0. */
static uint64_t rejoined_cluster(struct disk *disk, uint64_t cluster_id)
{
    struct identity identity;
    struct error ignored;
    if (identity_read(disk, &identity, &ignored) != KTH_OK) return 0;
    uint64_t own_id = identity.cluster_id;
    return own_id == cluster_id || cluster_id_has_replaced(own_id, cluster_id) ? own_id : 0;
}

enum node_exit rescue_rejoin(const struct config *config)
{
    struct offline_disk dir;
    struct error err;
    uint32_t files = 0;
    if (offline_disk_open(&dir, config->data, false, &err) != KTH_OK) return fail(&err);
    struct disk *disk = disk_uv_disk(dir.disk);
    uint64_t kept_id = rejoined_cluster(disk, config->rejoin_cluster);
    enum kth_status status = kept_id != 0 ? KTH_OK : quarantine(disk, config, &files, &err);
    offline_disk_close(&dir);
    if (status != KTH_OK) return fail(&err);
    if (kept_id != 0) {
        (void)printf("Nothing was changed, because node %" PRIu64
                     " already belongs to cluster %016" PRIx64 ". Start the node now.\n",
                     config->node_id, kept_id);
        return NODE_EXIT_OK;
    }
    (void)printf("Moved %u files to %s/" QUARANTINE_PREFIX "*.\n"
                 "Keep them until this node is rebuilt and you are sure that the cluster has "
                 "every job that they contain.\n"
                 "After a forced recovery, they can hold the only copy of a job or of its args, so "
                 "keep them until the jobs from before the recovery have run.\n"
                 "Start node %llu now. The other nodes will rebuild it automatically, once all "
                 "other voters are up. After a forced recovery, also run kathikon cluster add.\n",
                 files, config->data, (unsigned long long)config->node_id);
    return NODE_EXIT_OK;
}

/* ---- --force-new-cluster ---- */

/* Prints the command that confirms the recovery. It keeps the TLS settings, without which the
 * recovery could not identify the nodes that are still running. */
static void print_command(const struct config *config, uint64_t cluster_id)
{
    if (config->file[0] != '\0') {
        (void)fprintf(stderr, "    kathikond --config %s", config->file);
    } else {
        (void)fprintf(stderr, "    kathikond --data %s --node_id %llu", config->data,
                      (unsigned long long)config->node_id);
    }
    if (config->tls_ca[0] != '\0') {
        (void)fprintf(stderr, " --tls_ca %s --tls_cert %s --tls_key %s", config->tls_ca,
                      config->tls_cert, config->tls_key);
    }
    if (config->insecure) (void)fputs(" --insecure yes", stderr);
    (void)fprintf(stderr, " --force-new-cluster %016llx\n", (unsigned long long)cluster_id);
}

static void explain(const struct config *config, const struct identity *identity,
                    const struct log_end *end)
{
    char when[LOG_TIME_SIZE] = "an unknown time";
    if (end->wall_ms != 0) offline_time_text(end->wall_ms, when);
    (void)fprintf(
        stderr,
        "kathikond: nothing was changed. Use forced recovery only if a majority of voters is\n"
        "permanently lost.\n"
        "Node %llu of cluster %016llx would become a new single-node cluster. Its log goes\n"
        "up to entry %llu of term %llu, and the last change was at %s.\n"
        "Jobs acknowledged after that point will be lost, and earlier jobs may run again.\n",
        (unsigned long long)config->node_id, (unsigned long long)identity->cluster_id,
        (unsigned long long)end->index, (unsigned long long)end->term, when);
    if (config->json) return; /* A script has its own next steps. */
    (void)fputs(
        "Compare this report on all surviving nodes. Choose the node with the highest term and,\n"
        "among those, the highest entry. The other nodes must not run with their old data: run\n"
        "kathikond --rejoin on each, then kathikon cluster add.\n"
        "To proceed, run this command on the chosen node only:\n\n",
        stderr);
    print_command(config, identity->cluster_id);
}

static void warn_diverged(const struct identity *identity)
{
    (void)fprintf(
        stderr,
        "kathikond: warning: node %llu has diverged: the majority contradicted its data at log\n"
        "index %llu. Forced recovery makes that data the cluster's data. If another node has\n"
        "survived, choose that node instead, even if its log is older.\n",
        (unsigned long long)identity->node_id, (unsigned long long)identity->diverged_index);
}

/* Cuts off the advice in @err that relies on the old cluster, whose majority is lost. */
static void drop_repair_advice(struct error *err)
{
    static const char *const endings[] = {": start the node to repair", ": " STORAGE_ADVICE,
                                          "; " STORAGE_ADVICE};
    for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]); i++) {
        char *ending = strstr(err->text, endings[i]);
        if (ending != NULL) *ending = '\0';
    }
}

/* Returns true if the data is intact. Otherwise only warns, because a damaged node can still be the
 * best survivor, or the only one. */
static bool verify_or_warn(struct offline_disk *dir, const struct identity *identity)
{
    struct verified ignored;
    struct error err;
    if (offline_verify_dir(dir, &ignored, &err) == KTH_OK) return true;
    drop_repair_advice(&err);
    (void)fprintf(
        stderr,
        "kathikond: warning: the data of node %llu failed verification: %s.\n"
        "A recovered cluster cannot repair its data from the old nodes, and a job with damaged\n"
        "args cannot run. Prefer a surviving node that has the same term and entry but prints no\n"
        "warning. Keep the data of all other nodes, including the " QUARANTINE_PREFIX "* files.\n",
        (unsigned long long)identity->node_id, err.text);
    return false;
}

/* Prints the output of --json. @new_id is the id of the new cluster, or 0 if nothing was changed. */
static void print_json(const struct identity *identity, const struct log_end *end, bool is_intact,
                       uint64_t new_id)
{
    char changed[24] = "null";
    char new_cluster[24] = "null";
    if (end->wall_ms != 0) (void)snprintf(changed, sizeof(changed), "%" PRIu64, end->wall_ms);
    if (new_id != 0) (void)snprintf(new_cluster, sizeof(new_cluster), "\"%016" PRIx64 "\"", new_id);
    (void)printf("{\"node\":%" PRIu64 ",\"cluster\":\"%016" PRIx64 "\",\"term\":%" PRIu64
                 ",\"entry\":%" PRIu64
                 ",\"changed_at_ms\":%s,\"intact\":%s,\"diverged\":%s,\"new_cluster\":%s}\n",
                 identity->node_id, identity->cluster_id, end->term, end->index, changed,
                 is_intact ? "true" : "false", identity->diverged_index != 0 ? "true" : "false",
                 new_cluster);
}

/* Marks the directory as a new cluster, unless the old one may still work. Returns the exit code. */
static enum node_exit recover(struct disk *disk, const struct config *config,
                              const struct identity *old, const struct log_end *end,
                              uint64_t *new_id_out)
{
    struct identity identity = *old;
    struct error err;
    if (quorum_probe_check(config, old, &end->members, end->members_index, &err) != KTH_OK) {
        return fail(&err);
    }
    if (!old->forced) { /* Otherwise the node has not run since an earlier --force-new-cluster. */
        identity.replaced_id = old->cluster_id;
        identity.replaced_index = end->index;
    }
    identity.cluster_id = cluster_id_after(old->cluster_id, random_nonzero());
    identity.forced = true;
    identity.left_by = identity.diverged_index = 0;
    if (identity_write(disk, &identity, &err) != KTH_OK) return fail(&err);
    (void)fprintf(
        config->json ? stderr : stdout,
        "Start node %llu now. It will run alone as cluster %016llx, continuing after entry %llu.\n",
        (unsigned long long)config->node_id, (unsigned long long)identity.cluster_id,
        (unsigned long long)end->index);
    *new_id_out = identity.cluster_id;
    return NODE_EXIT_OK;
}

static enum node_exit force(struct offline_disk *dir, const struct config *config)
{
    struct disk *disk = disk_uv_disk(dir->disk);
    struct identity identity;
    struct log_end end = {.index = 0};
    struct error err;
    char name[32];
    if (identity_read(disk, &identity, &err) != KTH_OK) return fail(&err);
    if (identity.cluster_id == 0 || identity.founding || identity.node_id != config->node_id) {
        (void)error_set(&err, KTH_ERR_REFUSED,
                        "'%.150s' is not the data directory of a member with node_id %llu: check "
                        "the 'data' and 'node_id' settings",
                        config->data, (unsigned long long)config->node_id);
        return fail(&err);
    }
    if (end_find(disk, config, &end, &err) != KTH_OK) return fail(&err);
    (void)snprintf(name, sizeof(name), "%016llx", (unsigned long long)identity.cluster_id);
    if (identity.diverged_index != 0) warn_diverged(&identity);
    bool is_intact = verify_or_warn(dir, &identity);
    enum node_exit exit = NODE_EXIT_USAGE;
    uint64_t new_id = 0;
    if (strcmp(name, config->force_cluster) == 0) {
        exit = recover(disk, config, &identity, &end, &new_id);
    } else {
        explain(config, &identity, &end);
    }
    if (config->json) print_json(&identity, &end, is_intact, new_id);
    return exit;
}

enum node_exit rescue_force(const struct config *config)
{
    struct offline_disk dir;
    struct error err;
    if (offline_disk_open(&dir, config->data, false, &err) != KTH_OK) return fail(&err);
    enum node_exit exit = force(&dir, config);
    offline_disk_close(&dir);
    return exit;
}
