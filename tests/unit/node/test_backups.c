/* test_backups.c - Tests serving backups in chunks: repeated requests, abandoned backups, and
 * the concurrency limit. */
#include <stdlib.h>

#include "node/access/caller.h"
#include "node/replica/replica_internal.h"
#include "node/replica/startup/restore.h"
#include "node/replica/startup/verify.h"
#include "node/service/backups.h"
#include "node/service/service.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "tests/support/cluster_mem.h"
#include "tests/support/decoded.h"
#include "tests/support/test.h"

#define JOBS      40u
#define JOB_BYTES 60000u /* that no compression makes smaller: several pieces together */

static struct cluster *cluster;
static struct cluster_options options;
static struct backups backups;

struct fetch {
    struct service_request request;
    unsigned answers;
    enum kth_status status; /* of the result */
    uint64_t index;
    uint64_t file_bytes;
    uint8_t *piece;
    size_t size;
};

static void on_answer(struct service_request *request, enum kth_status status, struct slice bytes)
{
    struct fetch *fetch = (struct fetch *)(void *)request;
    struct result_header header;
    struct backup_result result;
    assert_int_equal(status, KTH_OK);
    assert_int_equal(result_decode(bytes, &header), KTH_OK);
    fetch->answers++;
    fetch->status = header.status;
    if (header.status != KTH_OK) return;
    assert_true(backup_result_decode(header.body, &result));
    fetch->index = result.index;
    fetch->file_bytes = result.file_bytes;
    fetch->size = result.piece.size;
    fetch->piece = malloc(result.piece.size + 1);
    memcpy(fetch->piece, result.piece.data, result.piece.size);
}

static enum kth_status ask(struct fetch *fetch, uint64_t index, uint64_t offset)
{
    struct buffer query;
    *fetch = (struct fetch){.request.answer = on_answer};
    buffer_init(&query, 100);
    command_encode_query_backup(&query, &(struct query_backup){index, offset});
    enum kth_status status =
        backups_query(&backups, cluster_replica(cluster, 1),
                      &decoded(buffer_slice(&query))->query_backup, &fetch->request);
    buffer_release(&query);
    assert_int_equal(fetch->answers, 0); /* never from inside */
    return status;
}

static void fetch_free(struct fetch *fetch)
{
    free(fetch->piece);
    fetch->piece = NULL;
}

/* Asks, and runs until it is answered. */
static void fetch_run(struct fetch *fetch, uint64_t index, uint64_t offset)
{
    for (unsigned i = 0; i < 1000; i++) {
        assert_int_equal(ask(fetch, index, offset), KTH_OK);
        cluster_touch(cluster, 1);
        (void)disk_mem_poll(cluster_disk(cluster, 1));
        assert_int_equal(fetch->answers, 1);
        if (fetch->status != KTH_OK || fetch->file_bytes > 0) return;
        fetch_free(fetch);
        cluster_run(cluster, 20); /* the snapshot is still being taken */
    }
    fail_msg("no snapshot is taken");
}

static void ignore(struct proposal *proposal, enum kth_status status, struct slice result)
{
    (void)result;
    assert_int_equal(status, KTH_OK);
    *(bool *)proposal->context = true;
}

static void run_until(const bool *done)
{
    cluster_touch(cluster, 1);
    for (unsigned i = 0; i < 1000 && !*done; i++) {
        cluster_run(cluster, 5);
    }
    assert_true(*done);
}

static void enqueue(uint32_t number)
{
    static uint8_t args[JOB_BYTES];
    struct buffer command;
    bool done = false;
    struct proposal proposal = {.done = ignore, .context = &done};
    struct prng prng;
    prng_init(&prng, number);
    prng_fill(&prng, args, sizeof(args));
    struct job_spec spec = {
        .id = {{1}}, .worker = slice_text("w"), .args = slice_of(args, JOB_BYTES)};
    put_u32(spec.id.bytes + 4, number);
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_enqueue(&command, &spec, 1);
    assert_int_equal(
        replica_submit(cluster_replica(cluster, 1), decoded(buffer_slice(&command)), &proposal),
        KTH_OK);
    buffer_release(&command);
    run_until(&done);
}

static uint64_t snapshot_index(void)
{
    struct replica_status status;
    replica_status(cluster_replica(cluster, 1), &status);
    return status.snapshot_index;
}

/* An entry without a command. Returns the last one that is applied. */
static uint64_t read_alone(void)
{
    struct buffer query;
    struct replica_status status;
    bool done = false;
    struct proposal proposal = {.done = ignore, .context = &done};
    buffer_init(&query, 64);
    command_encode_query_plain(&query, QUERY_STATS);
    assert_int_equal(
        replica_query(cluster_replica(cluster, 1), decoded(buffer_slice(&query)), &proposal),
        KTH_OK);
    buffer_release(&query);
    run_until(&done);
    replica_status(cluster_replica(cluster, 1), &status);
    return status.applied_index;
}

static int start(bool has_payloads)
{
    cluster_options_init(&options, 1, 5);
    if (has_payloads) {
        options.replica.payloads.bytes_max = 1u << 30;
        options.replica.payloads.file_bytes = 1u << 20;
    }
    options.replica.segment_bytes = 4u * 1024 * 1024;
    options.replica.snapshot_bytes_min = 64u * 1024 * 1024;
    cluster = cluster_new(&options);
    cluster_start_all(cluster);
    while (cluster_leader(cluster) == 0) {
        cluster_run(cluster, 10);
    }
    if (has_payloads) cluster_run(cluster, 1000); /* The leader proposes the limit. */
    for (uint32_t i = 0; i < JOBS; i++) {
        enqueue(i);
    }
    backups_init(&backups);
    backups.disk = disk_mem_disk(cluster_disk(cluster, 1));
    return 0;
}

static int setup(void **state)
{
    (void)state;
    return start(false);
}

static int setup_payloads(void **state)
{
    (void)state;
    return start(true);
}

static int teardown(void **state)
{
    (void)state;
    backups_stop(&backups);
    cluster_free(cluster); /* asserts that no file is open */
    return 0;
}

TEST(pieces_make_up_the_file_also_after_it_has_lost_its_name)
{
    struct fetch fetch;
    struct buffer all;
    char name[DISK_NAME_MAX];
    buffer_init(&all, 16u * 1024 * 1024);
    fetch_run(&fetch, 3, 0);
    uint64_t index = fetch.index;
    assert_true(index >= 3);
    (void)snprintf(name, sizeof(name), "snapshot-%016llx", (unsigned long long)index);
    struct slice file = disk_mem_bytes(cluster_disk(cluster, 1), name);
    struct buffer copy;
    buffer_init(&copy, file.size);
    buffer_put(&copy, file.data, file.size);
    unsigned pieces = 1;
    backups_run(&backups, cluster_replica(cluster, 1), 7);
    while (all.size + fetch.size < fetch.file_bytes) {
        assert_int_equal(backups_last_download_ms(&backups), 0);
        buffer_put(&all, fetch.piece, fetch.size);
        fetch_free(&fetch);
        if (pieces == 1) { /* another one takes its place */
            enqueue(1000);
            struct fetch other;
            fetch_run(&other, index + 1, 0);
            assert_false(disk_mem_exists(cluster_disk(cluster, 1), name));
            fetch_free(&other);
        }
        fetch_run(&fetch, index, all.size);
        pieces++;
    }
    buffer_put(&all, fetch.piece, fetch.size);
    fetch_free(&fetch);
    assert_true(pieces > 2);
    assert_int_equal(backups_last_download_ms(&backups), 7);
    assert_true(slice_equal(buffer_slice(&all), buffer_slice(&copy)));
    buffer_release(&all);
    buffer_release(&copy);
}

TEST(a_state_that_has_not_changed_is_not_written_again)
{
    struct fetch first;
    struct fetch same;
    struct fetch second;
    struct fetch changed;
    fetch_run(&first, 1, 0);
    uint64_t before = snapshot_index();
    uint64_t index = read_alone();
    assert_true(index > before);
    fetch_run(&same, index, 0);
    assert_int_equal(same.index, index); /* what was asked for */
    assert_int_equal(same.size, first.size);
    assert_memory_equal(same.piece, first.piece, first.size);
    fetch_run(&second, same.index, same.size);
    assert_true(second.size > 0);
    assert_int_equal(snapshot_index(), before);

    enqueue(1000);
    index = read_alone();
    fetch_run(&changed, index, 0);
    assert_int_equal(snapshot_index(), index);
    fetch_free(&first);
    fetch_free(&same);
    fetch_free(&second);
    fetch_free(&changed);
}

TEST(an_idle_node_replaces_a_corrupt_snapshot_instead_of_offering_it_again)
{
    struct fetch fetch;
    char name[DISK_NAME_MAX];
    fetch_run(&fetch, 1, 0);
    fetch_free(&fetch);
    (void)snprintf(name, sizeof(name), "snapshot-%016llx", (unsigned long long)snapshot_index());
    disk_mem_flip(cluster_disk(cluster, 1), name, 100000, 0);
    fetch_run(&fetch, 1, 0);
    assert_int_equal(fetch.status, KTH_ERR_CORRUPT);

    backups_run(&backups, cluster_replica(cluster, 1), 1);
    fetch_run(&fetch, 1, 0);
    assert_int_equal(fetch.status, KTH_OK);
    fetch_free(&fetch);
}

TEST(a_piece_whose_answer_was_lost_is_given_again)
{
    struct fetch first;
    struct fetch second;
    struct fetch again;
    fetch_run(&first, 1, 0);
    fetch_run(&second, first.index, first.size);
    fetch_run(&again, first.index, first.size);
    assert_int_equal(again.size, second.size);
    assert_memory_equal(again.piece, second.piece, second.size);
    fetch_free(&again);
    fetch_run(&again, first.index, first.size + second.size); /* and it goes on */
    assert_int_equal(again.status, KTH_OK);
    fetch_free(&first);
    fetch_free(&second);
    fetch_free(&again);
}

/* Without an error, the client would wait until an operator frees disk space. */
TEST(a_disk_without_room_for_the_snapshot_is_told_of)
{
    struct fetch fetch;
    struct disk_mem *disk = cluster_disk(cluster, 1);
    disk_mem_limit(disk, disk_mem_used_bytes(disk) + 1000000);
    fetch_run(&fetch, 1, 0);
    assert_int_equal(fetch.status, KTH_ERR_NOSPACE);
    disk_mem_limit(disk, UINT64_MAX);
    cluster_run(cluster, 10000);
    fetch_run(&fetch, 1, 0);
    assert_int_equal(fetch.status, KTH_OK);
    fetch_free(&fetch);
}

TEST(one_that_nobody_fetches_is_given_up)
{
    struct fetch first;
    struct fetch late;
    backups_run(&backups, cluster_replica(cluster, 1), 1000);
    fetch_run(&first, 1, 0);
    backups_run(&backups, cluster_replica(cluster, 1), 1000 + BACKUP_KEEP_MS);
    fetch_run(&late, first.index, first.size);
    assert_int_equal(late.status, KTH_ERR_NOT_FOUND);
    fetch_free(&first);
}

TEST(a_slow_client_keeps_its_file_until_another_needs_the_slot)
{
    struct fetch fetch;
    backups_run(&backups, cluster_replica(cluster, 1), 1000);
    fetch_run(&fetch, 1, 0);
    fetch_free(&fetch);
    backups_run(&backups, cluster_replica(cluster, 1), 1000 + BACKUP_IDLE_MS);
    uint64_t index = fetch.index;
    uint64_t offset = fetch.size;
    for (size_t i = 1; i < BACKUPS_MAX; i++) { /* these take the free slots */
        fetch_run(&fetch, 1, 0);
        fetch_free(&fetch);
    }
    fetch_run(&fetch, index, 0); /* this takes the idle slot */
    assert_int_equal(fetch.status, KTH_OK);
    fetch_free(&fetch);
    assert_int_equal(ask(&fetch, 1, 0), KTH_ERR_OVERLOADED);

    backups_run(&backups, cluster_replica(cluster, 1), 1000 + 3 * BACKUP_IDLE_MS);
    fetch_run(&fetch, index, offset);
    assert_int_equal(fetch.status, KTH_OK);
    fetch_free(&fetch);
}

TEST(a_fifth_at_once_has_to_wait)
{
    struct fetch fetch[BACKUPS_MAX + 1];
    for (size_t i = 0; i < BACKUPS_MAX; i++) {
        fetch_run(&fetch[i], 1, 0);
    }
    assert_int_equal(ask(&fetch[BACKUPS_MAX], 1, 0), KTH_ERR_OVERLOADED);
    for (size_t i = 0; i < BACKUPS_MAX; i++) {
        fetch_free(&fetch[i]);
    }
}

TEST(a_request_that_was_cancelled_is_not_answered)
{
    struct fetch fetch;
    struct service_request other = {};
    assert_int_equal(ask(&fetch, 1, 0), KTH_OK);
    assert_false(backups_cancel(&backups, &other));
    assert_true(backups_cancel(&backups, &fetch.request));
    (void)disk_mem_poll(cluster_disk(cluster, 1));
    assert_int_equal(fetch.answers, 0);
}

/* Asks once for a snapshot that does not exist yet, and returns the progress counter. */
static uint64_t progress_toward(uint64_t index)
{
    struct fetch fetch;
    assert_int_equal(ask(&fetch, index, 0), KTH_OK);
    (void)disk_mem_poll(cluster_disk(cluster, 1));
    assert_int_equal(fetch.answers, 1);
    assert_int_equal(fetch.file_bytes, 0);
    fetch_free(&fetch);
    return fetch.index;
}

TEST(the_progress_counter_rises_only_with_applied_entries_and_written_pieces)
{
    struct fetch fetch;
    fetch_run(&fetch, 1, 0);
    fetch_free(&fetch);
    struct replica *replica = cluster_replica(cluster, 1);
    uint64_t far = replica->applied_index + 1000;
    uint64_t start = progress_toward(far);
    assert_true(start > 0);
    assert_int_equal(progress_toward(far), start);
    enqueue(1000);
    uint64_t applied = progress_toward(far);
    assert_true(applied > start);

    uint64_t before = replica_snapshot_progress(replica, 1);
    enqueue(1001); /* beyond the index */
    assert_int_equal(replica_snapshot_progress(replica, 1), before);
    replica->snapshot_task.wanted = true;
    cluster_touch(cluster, 1);
    cluster_run(cluster, 1000);
    assert_true(replica_snapshot_progress(replica, 1) > before);
}

TEST(a_fenced_off_node_serves_only_stale_backups)
{
    static struct node_service service;
    struct caller *admin = NULL;
    struct error err = {.text = ""};
    struct buffer query;
    struct fetch fetch = {.request.answer = on_answer};
    assert_int_equal(caller_new_superuser(0, &admin, &err), KTH_OK);
    buffer_init(&query, 100);
    command_encode_query_backup(&query, &(struct query_backup){.index = 1});
    struct service_call asked = {.caller = admin, .command = decoded(buffer_slice(&query))};
    node_service_init(&service, 1);
    service.replica = cluster_replica(cluster, 1);
    service.backups.disk = backups.disk;
    node_fence_load(service.replica, 4711, 0);

    struct service *base = &service.service;
    assert_int_equal(base->ops->query(base, &asked, &fetch.request, &err), KTH_ERR_UNAVAILABLE);
    assert_non_null(strstr(err.text, NODE_FENCED_MESSAGE));
    asked.stale = true;
    assert_int_equal(base->ops->query(base, &asked, &fetch.request, &err), KTH_OK);
    (void)disk_mem_poll(cluster_disk(cluster, 1));
    assert_int_equal(fetch.answers, 1);
    assert_int_equal(fetch.status, KTH_OK);
    fetch_free(&fetch);
    backups_stop(&service.backups);
    buffer_release(&query);
    free(admin);
}

EACH_TEST_WITH(setup, teardown)

/* ---- Payloads ---- */

#define FIRST_PAYLOADS "payloads-0000000000000000"

static void purge_and_sweep(void)
{
    struct buffer command;
    bool done = false;
    struct proposal proposal = {.done = ignore, .context = &done};
    buffer_init(&command, 100);
    for (uint32_t i = 0; i < 2 * JOBS; i++, done = false) {
        struct kth_id id = {{1}};
        put_u32(id.bytes + 4, i % JOBS);
        buffer_clear(&command);
        if (i < JOBS) {
            command_encode_cancel(&command, &(struct command_cancel){.id = id});
        } else {
            command_encode_delete(&command, &(struct command_delete){.id = id});
        }
        assert_int_equal(
            replica_submit(cluster_replica(cluster, 1), decoded(buffer_slice(&command)), &proposal),
            KTH_OK);
        run_until(&done);
    }
    buffer_release(&command);
    replica_want_snapshot(cluster_replica(cluster, 1), read_alone());
    cluster_run(cluster, 1000);
}

static unsigned damage_reports; /* How often download() was told about damaged args. */

/* Downloads a backup to the file "backup" on a new disk. Calls @meanwhile after the first piece. */
static struct disk_mem *download(void (*meanwhile)(void))
{
    struct disk_mem *mem = disk_mem_new();
    struct disk *disk = disk_mem_disk(mem);
    struct disk_file *file = NULL;
    struct fetch fetch = {.index = read_alone(), .file_bytes = 1};
    struct error err;
    damage_reports = 0;
    assert_int_equal(
        disk->ops->open(disk, "backup", DISK_OPEN_WRITE | DISK_OPEN_CREATE, &file, &err), KTH_OK);
    for (uint64_t offset = 0; offset < fetch.file_bytes; offset += fetch.size) {
        uint64_t index = fetch.index;
        fetch_run(&fetch, index, offset);
        if (fetch.status == KTH_ERR_CORRUPT) {
            damage_reports++;
            fetch_run(&fetch, index | BACKUP_ACCEPT_DAMAGE, offset);
        }
        assert_int_equal(fetch.status, KTH_OK);
        struct slice piece = slice_of(fetch.piece, fetch.size);
        assert_int_equal(disk->ops->write(file, offset, &piece, 1, &err), KTH_OK);
        fetch_free(&fetch);
        if (offset == 0) meanwhile();
    }
    disk->ops->close(file);
    return mem;
}

/* Restores the backup on @from to a new disk, and returns the result of verifying that disk. */
static enum kth_status restore_and_verify(struct disk_mem *from, struct restored *restored_out)
{
    static const struct replica_member member = {1, "n1:1"};
    struct disk_mem *to = disk_mem_new();
    struct replica_options target = options.replica;
    struct verified verified;
    struct error err;
    target.id = 1;
    target.members = &member;
    target.member_count = 1;
    target.disk = disk_mem_disk(to);
    assert_int_equal(restore_directory(&target, disk_mem_disk(from), "backup", restored_out, &err),
                     KTH_OK);
    disk_mem_power_off(to);
    disk_mem_power_on(to, DISK_MEM_KEEP_NONE, 1);
    enum kth_status status = verify_directory(&target, target.disk, &verified, &err);
    assert_int_equal(verify_backup(&target.fsm, disk_mem_disk(from), "backup", &verified, &err),
                     status);
    disk_mem_free(to);
    return status;
}

TEST_WITH(a_backup_has_the_payloads_even_if_their_jobs_are_removed_meanwhile, setup_payloads,
          teardown)
{
    struct restored restored;
    struct disk_mem *mem = download(purge_and_sweep);
    assert_int_equal(damage_reports, 0);
    assert_in_range(disk_mem_bytes(mem, "backup").size, JOBS * JOB_BYTES, (JOBS + 1) * JOB_BYTES);
    assert_int_equal(restore_and_verify(mem, &restored), KTH_OK);
    assert_true(disk_mem_exists(cluster_disk(cluster, 1), FIRST_PAYLOADS));
    for (int i = 0; i < 2; i++) { /* The first round closes the idle download. */
        backups_run(&backups, cluster_replica(cluster, 1), BACKUP_IDLE_MS);
        cluster_touch(cluster, 1);
        cluster_run(cluster, 500);
    }
    assert_false(disk_mem_exists(cluster_disk(cluster, 1), FIRST_PAYLOADS));
    disk_mem_free(mem);
}

static void damage_second_job(void)
{
    disk_mem_flip(cluster_disk(cluster, 1), FIRST_PAYLOADS, JOB_BYTES, 0);
}

TEST_WITH(a_damaged_payload_is_reported_and_the_other_jobs_are_restored, setup_payloads, teardown)
{
    struct restored restored;
    backups_run(&backups, cluster_replica(cluster, 1), 1);
    struct disk_mem *mem = download(damage_second_job);
    assert_int_equal(damage_reports, 1);
    assert_int_equal(backups_last_download_ms(&backups), 0);
    backups_run(&backups, cluster_replica(cluster, 1), 1);
    assert_non_null(cluster_note(cluster, 1, "event=backup_damaged count=1 "));
    assert_int_equal(restore_and_verify(mem, &restored), KTH_ERR_CORRUPT);
    assert_int_equal(restored.damaged.count, 1);
    assert_non_null(strstr(restored.damaged.ids, "0100000001000000"));
    disk_mem_free(mem);
}

TEST_WITH(a_short_disk_ends_active_and_idle_downloads_of_an_older_snapshot, setup_payloads,
          teardown)
{
    struct disk_mem *disk = cluster_disk(cluster, 1);
    struct fetch idle;
    struct fetch active;
    fetch_run(&idle, read_alone(), 0);
    fetch_run(&active, idle.index, 0);
    fetch_free(&idle);
    fetch_free(&active);
    purge_and_sweep();
    disk_mem_limit(disk, disk_mem_used_bytes(disk) + options.replica.segment_bytes / 2);
    cluster_run(cluster, 500);
    assert_true(disk_mem_exists(disk, FIRST_PAYLOADS));
    fetch_run(&active, idle.index, idle.size);
    assert_int_equal(active.status, KTH_ERR_NOSPACE);
    for (int i = 0; i < 2; i++) { /* The first round closes the idle download. */
        backups_run(&backups, cluster_replica(cluster, 1), BACKUP_EVICTED_MS);
        cluster_touch(cluster, 1);
        cluster_run(cluster, 500);
    }
    assert_false(disk_mem_exists(disk, FIRST_PAYLOADS));
}
