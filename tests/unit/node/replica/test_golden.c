/* test_golden.c - Tests that each release's backup in tests/golden/VERSION is still read and
 * written identically. tests/releases/golden created the backups, which hold one of everything. */
#include <glob.h>
#include <stdlib.h>
#include <string.h>

#include "node/replica/startup/restore.h"
#include "node/storage/disk/disk_view.h"
#include "node/storage/snapshot_file.h"
#include "raft_fsm/snapshot/chunk.h"
#include "tests/support/test.h"
#include "tests/unit/node/replica/requests.h"

#define RECORDS_MAX (1u << 20)
#define YEARS_MS    (20ll * 365 * 86400 * 1000)

static struct error err;

static void for_each_release(void (*check)(struct disk *backup))
{
    glob_t found;
    assert_int_equal(glob("tests/golden/*/backup.bin", 0, NULL, &found), 0);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        struct disk_single file;
        print_message("%s\n", found.gl_pathv[i]);
        assert_int_equal(disk_single_open(found.gl_pathv[i], &file, &err), KTH_OK);
        check(&file.disk);
        disk_single_close(&file);
    }
    globfree(&found);
}

/* ---- Records ---- */

/* The raw bytes of a snapshot, which no version of a compressor changes. */
struct records {
    struct chunk_reader reader;
    struct buffer bytes;
};

static enum kth_status take(void *context, struct slice stream, size_t *taken_out)
{
    struct records *records = context;
    buffer_put(&records->bytes, stream.data, stream.size);
    *taken_out = stream.size;
    return KTH_OK;
}

static enum kth_status records_put(void *context, struct slice piece)
{
    struct records *records = context;
    return chunk_read(&records->reader, piece, take, records);
}

static void records_init(struct records *records)
{
    chunk_reader_init(&records->reader);
    buffer_init(&records->bytes, RECORDS_MAX);
}

static void records_release(struct records *records)
{
    chunk_reader_release(&records->reader);
    buffer_release(&records->bytes);
}

/* The state that the backup holds, whose records come to @records. */
static struct fsm *read_back(struct disk *backup, struct records *records)
{
    struct snapshot_reader *reader = NULL;
    struct snapshot_meta meta;
    struct fsm *fsm = NULL;
    struct fsm_restore *restore = fsm_restore_begin(NULL);
    enum kth_status status = snapshot_backup_open(backup, DISK_SINGLE_NAME, &reader, &meta, &err);
    for (bool end = false; status == KTH_OK;) {
        struct slice piece;
        status = snapshot_reader_next(reader, &piece, &end, &err);
        if (status != KTH_OK || end) break;
        assert_int_equal(records_put(records, piece), KTH_OK);
        status = fsm_restore_piece(restore, piece);
    }
    if (status != KTH_OK) fail_msg("it is not read any more: %s", kth_status_text(status));
    snapshot_reader_close(reader);
    assert_int_equal(fsm_restore_end(restore, &fsm), KTH_OK);
    assert_int_equal(fsm_digest(fsm), meta.digest);
    return fsm;
}

static void write_again(struct disk *backup)
{
    struct records before;
    struct records after;
    records_init(&before);
    records_init(&after);
    struct fsm *fsm = read_back(backup, &before);
    struct fsm_snapshot *snapshot = fsm_snapshot_begin(fsm);
    assert_int_equal(fsm_snapshot_write(snapshot, records_put, &after), KTH_OK);
    fsm_snapshot_end(fsm, snapshot);
    size_t same = 0;
    while (same < before.bytes.size && same < after.bytes.size &&
           before.bytes.data[same] == after.bytes.data[same]) {
        same++;
    }
    if (same < before.bytes.size || same < after.bytes.size) {
        fail_msg("the records have changed from byte %zu on, and their version has not", same);
    }
    fsm_free(fsm);
    records_release(&before);
    records_release(&after);
}

TEST(a_state_of_each_release_is_written_with_the_same_records)
{
    for_each_release(write_again);
}

/* ---- A cluster goes on with it, whenever ---- */

static void claim_all(struct cluster *cluster, const char *queue, uint64_t count)
{
    struct ask ask;
    uint64_t leader = ask_leader(cluster);
    for (uint64_t i = 1; i <= count + 1; i++) {
        static uint64_t claim_no;
        ask_claim(&ask, cluster, leader, 9, ++claim_no, 0, queue);
        assert_true(ask_wait(&ask, 1000));
        assert_int_equal(ask.count, i <= count ? 1 : 0);
    }
}

static void go_on(struct disk *backup)
{
    static const struct replica_member member = {1, "n1:1"};
    struct cluster_options options;
    struct replica_options replica;
    struct restored restored;
    struct ask ask;
    cluster_options_init(&options, 1, 5);
    struct cluster *cluster = cluster_new(&options);
    replica_options_init(&replica);
    replica.id = 1;
    replica.members = &member;
    replica.member_count = 1;
    replica.segment_bytes = 64u * 1024;
    replica.disk = disk_mem_disk(cluster_disk(cluster, 1));
    enum kth_status status = restore_directory(&replica, backup, DISK_SINGLE_NAME, &restored, &err);
    if (status != KTH_OK) fail_msg("it is not restored any more: %s", err.text);
    cluster_jump_wall(cluster, 1,
                      (int64_t)(restored.wall_ms - cluster_wall_ms(cluster)) + YEARS_MS);
    cluster_start_all(cluster);
    ask_session(&ask, cluster, ask_leader(cluster), 9);
    assert_true(ask_wait(&ask, 1000));
    cluster_run(cluster, 5000);
    claim_all(cluster, "first.waiting", 3);
    claim_all(cluster, "first.later", 1); /* the other one has all the time of the world */
    claim_all(cluster, "first.executing",
              1); /* its lease is no more; of the other a cancel was wanted */
    claim_all(cluster, "first.finished", 0);
    claim_all(cluster, "first.paused", 0);
    ask_end(cluster);
}

TEST(a_cluster_goes_on_with_it_after_twenty_years)
{
    for_each_release(go_on);
}
