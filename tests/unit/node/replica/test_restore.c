/* test_restore.c - Tests starting a cluster from a backup, and verifying a whole data directory. */
#include <stdlib.h>
#include <string.h>

#include "node/replica/replica_internal.h"
#include "node/replica/startup/restore.h"
#include "node/replica/startup/verify.h"
#include "tests/support/test.h"
#include "tests/unit/node/replica/requests.h"

#define NODES 3u

static struct error err;

static struct cluster *cluster_of(uint32_t nodes, uint64_t seed)
{
    struct cluster_options options;
    cluster_options_init(&options, nodes, seed);
    return cluster_new(&options);
}

static bool has_snapshot(struct cluster *cluster, void *context)
{
    return ask_snapshot_index(cluster, 1) >= *(const uint64_t *)context;
}

/* A cluster of one at feature level 1, whose job 1 is in the hands of a worker under @token_out, and job 2 waits;
 * it stays up. @name_out: its backup, on its disk. */
static struct cluster *old_cluster(uint64_t *token_out, char name_out[DISK_NAME_MAX])
{
    struct cluster *cluster = cluster_of(1, 7);
    struct ask ask;
    cluster_release(cluster, 1, 1);
    cluster_start_all(cluster);
    uint64_t leader = ask_leader(cluster);
    ask_session(&ask, cluster, leader, 9);
    assert_true(ask_wait(&ask, 1000));
    for (uint32_t job = 1; job <= 2; job++) {
        ask_enqueue(&ask, cluster, leader, job, "mail");
        assert_true(ask_wait(&ask, 1000));
    }
    ask_claim(&ask, cluster, leader, 9, 1, 0, "mail");
    assert_true(ask_wait(&ask, 1000));
    assert_int_equal(ask.count, 1);
    *token_out = ask.token;
    uint64_t wanted = ask_applied(cluster, leader);
    replica_want_snapshot(cluster_replica(cluster, leader), wanted);
    cluster_touch(cluster, leader);
    assert_true(cluster_wait(cluster, 5000, has_snapshot, &wanted));
    (void)snprintf(name_out, DISK_NAME_MAX, "snapshot-%016llx",
                   (unsigned long long)ask_snapshot_index(cluster, leader));
    return cluster;
}

static enum kth_status restore(struct cluster *to, uint64_t id, struct cluster *from,
                               const char *name)
{
    static const struct replica_member members[NODES] = {{1, "n1:1"}, {2, "n2:1"}, {3, "n3:1"}};
    struct replica_options options;
    struct restored restored;
    replica_options_init(&options);
    options.id = id;
    options.members = members;
    options.member_count = NODES;
    options.segment_bytes = 64u * 1024;
    options.disk = disk_mem_disk(cluster_disk(to, id));
    return restore_directory(&options, disk_mem_disk(cluster_disk(from, 1)), name, &restored, &err);
}

static uint64_t cluster_id(struct cluster *cluster)
{
    struct replica_status status;
    replica_status(cluster_replica(cluster, 1), &status);
    return status.cluster_id;
}

TEST(a_cluster_founded_from_a_backup_has_its_jobs_and_none_of_its_leases)
{
    char name[DISK_NAME_MAX];
    uint64_t token;
    struct ask ask;
    (void)state;
    struct cluster *old = old_cluster(&token, name);
    struct cluster *fresh = cluster_of(NODES, 8);
    for (uint64_t id = 1; id <= NODES; id++) {
        assert_int_equal(restore(fresh, id, old, name), KTH_OK);
    }
    cluster_start_all(fresh);
    uint64_t leader = ask_leader(fresh);

    struct kth_id id = ask_id(1);
    ask_complete(&ask, fresh, leader, &id, token);
    assert_true(ask_wait(&ask, 1000));
    assert_int_equal(ask.item, KTH_ERR_FENCED);
    ask_claim(&ask, fresh, leader, 9, 2, 0, "mail");
    assert_true(ask_wait(&ask, 1000));
    assert_int_equal(ask.result, KTH_ERR_SESSION);
    ask_session(&ask, fresh, leader, 9);
    assert_true(ask_wait(&ask, 1000));
    for (uint64_t claim = 1; claim <= 2; claim++) {
        ask_claim(&ask, fresh, leader, 9, claim, 0, "mail");
        assert_true(ask_wait(&ask, 1000));
        assert_int_equal(ask.count, 1);
    }

    assert_int_not_equal(cluster_id(old), cluster_id(fresh));
    assert_int_equal(fsm_level(cluster_replica(fresh, leader)->fsm), LEVEL_SERVED_MIN);

    /* All of it lasts. */
    for (uint64_t node = 1; node <= NODES; node++) {
        cluster_crash(fresh, node, DISK_MEM_KEEP_NONE);
    }
    cluster_start_all(fresh);
    (void)ask_leader(fresh);
    assert_true(ask_all_equal(fresh, 5000));
    assert_null(cluster_fault(fresh));
    cluster_free(old);
    cluster_free(fresh);
}

TEST(a_node_that_did_not_restore_does_not_join_those_that_did)
{
    char name[DISK_NAME_MAX];
    uint64_t token;
    (void)state;
    struct cluster *old = old_cluster(&token, name);
    struct cluster *fresh = cluster_of(NODES, 9);
    assert_int_equal(restore(fresh, 1, old, name), KTH_OK);
    assert_int_equal(restore(fresh, 2, old, name), KTH_OK);
    cluster_start_all(fresh);
    cluster_run(fresh, 5000); /* until node 3 ends itself */
    assert_int_equal(cluster_leader(fresh), 0);
    assert_non_null(strstr(cluster_fault(fresh), "a different backup"));
    cluster_free(old);
    cluster_free(fresh);
}

TEST(a_node_that_is_restored_beside_the_old_cluster_says_how_to_finish_the_restore)
{
    char name[DISK_NAME_MAX];
    uint64_t token;
    struct cluster *source = old_cluster(&token, name);
    struct cluster *running = cluster_of(NODES, 10);
    cluster_start_all(running);
    (void)ask_leader(running);
    cluster_crash(running, 3, DISK_MEM_KEEP_ALL);
    cluster_wipe(running, 3);
    assert_int_equal(restore(running, 3, source, name), KTH_OK);
    cluster_start(running, 3);
    cluster_run(running, 10000);
    assert_non_null(cluster_note(running, 3, "restore the same backup on the remaining nodes"));
    assert_null(cluster_note(running, 3, "cluster replace"));
    ask_end(source);
    ask_end(running);
}

TEST(a_folder_with_data_is_not_restored_into)
{
    char name[DISK_NAME_MAX];
    uint64_t token;
    (void)state;
    struct cluster *old = old_cluster(&token, name);
    assert_int_equal(restore(old, 1, old, name), KTH_ERR_REFUSED);
    assert_non_null(strstr(err.text, "not empty"));
    cluster_free(old);
}

TEST(an_interrupted_restore_can_be_repeated)
{
    char name[DISK_NAME_MAX];
    uint64_t token;
    struct identity identity;
    (void)state;
    struct cluster *old = old_cluster(&token, name);
    enum kth_status first = KTH_ERR_IO;
    for (uint64_t call = 1; first != KTH_OK; call++) {
        assert_true(call < 200);
        struct cluster *fresh = cluster_of(NODES, 8);
        struct disk_mem *mem = cluster_disk(fresh, 1);
        struct disk *disk = disk_mem_disk(mem);
        disk_mem_power_off_at(mem, call);
        first = restore(fresh, 1, old, name);
        disk_mem_power_off(mem);
        disk_mem_power_on(mem, DISK_MEM_KEEP_ALL, call);
        disk_mem_power_off_at(mem, 0);
        enum kth_status found = identity_read(disk, &identity, &err);
        bool is_complete = found == KTH_OK;
        if (found == KTH_ERR_CORRUPT) assert_non_null(strstr(err.text, "--restore again"));
        assert_int_equal(restore(fresh, 1, old, name), is_complete ? KTH_ERR_REFUSED : KTH_OK);
        /* The data of a node that has lost its identity file is not a partial restore. */
        cluster_start(fresh, 1);
        cluster_crash(fresh, 1, DISK_MEM_KEEP_ALL);
        assert_int_equal(disk->ops->remove(disk, "identity", &err), KTH_OK);
        assert_int_equal(restore(fresh, 1, old, name), KTH_ERR_REFUSED);
        cluster_free(fresh);
    }
    cluster_free(old);
}

TEST(a_damaged_backup_is_refused_and_leaves_the_folder_new)
{
    char name[DISK_NAME_MAX];
    uint64_t token;
    (void)state;
    struct cluster *old = old_cluster(&token, name);
    struct cluster *fresh = cluster_of(NODES, 8);
    uint64_t size = disk_mem_bytes(cluster_disk(old, 1), name).size;
    for (uint64_t at = 0; at < size; at += 97) {
        disk_mem_flip(cluster_disk(old, 1), name, at, 3);
        enum kth_status status = restore(fresh, 1, old, name);
        if (status == KTH_OK) fail_msg("a flipped bit at %llu goes unseen", (unsigned long long)at);
        disk_mem_flip(cluster_disk(old, 1), name, at, 3);
        assert_null(disk_mem_name(cluster_disk(fresh, 1), 0));
    }
    assert_int_equal(restore(fresh, 1, old, name), KTH_OK);
    cluster_free(old);
    cluster_free(fresh);
}

/* ---- Verifying a whole data directory ---- */

static enum kth_status verify(struct disk_mem *mem, struct verified *verified)
{
    struct replica_options options;
    replica_options_init(&options);
    options.segment_bytes = 64u * 1024;
    uint64_t calls = disk_mem_calls(mem);
    enum kth_status status = verify_directory(&options, disk_mem_disk(mem), verified, &err);
    assert_int_equal(disk_mem_calls(mem), calls); /* nothing was changed */
    return status;
}

TEST(a_sound_folder_shows_the_digest_that_its_node_had)
{
    char name[DISK_NAME_MAX];
    uint64_t token;
    struct verified verified;
    struct replica_status status;
    struct ask ask;
    (void)state;
    struct cluster *cluster = old_cluster(&token, name);
    for (uint32_t job = 10; job < 60; job++) { /* some log behind the snapshot */
        ask_enqueue_large(&ask, cluster, 1, job, 1000, 0);
        assert_true(ask_wait(&ask, 1000));
    }
    replica_status(cluster_replica(cluster, 1), &status);
    cluster_crash(cluster, 1, DISK_MEM_KEEP_NONE);
    assert_int_equal(verify(cluster_disk(cluster, 1), &verified), KTH_OK);
    assert_int_equal(verified.digest, status.digest);
    assert_int_equal(verified.last_index, status.last_index);
    assert_int_equal(verified.cluster_id, status.cluster_id);
    assert_int_equal(verified.node_id, 1);
    cluster_start(cluster, 1); /* and it starts as if nobody had looked */
    (void)ask_leader(cluster);
    cluster_free(cluster);
}

TEST(what_is_wrong_is_said_in_words)
{
    static const char *const names[] = {"identity", "snapshot-", "wal-", "meta-"};
    char name[DISK_NAME_MAX];
    uint64_t token;
    struct verified verified;
    (void)state;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct cluster *cluster = old_cluster(&token, name);
        cluster_run(cluster, 1000); /* so that the end of the log is marked as durable */
        cluster_crash(cluster, 1, DISK_MEM_KEEP_ALL);
        struct disk_mem *mem = cluster_disk(cluster, 1);
        const char *file;
        for (size_t at = 0; (file = disk_mem_name(mem, at)) != NULL; at++) {
            if (strncmp(file, names[i], strlen(names[i])) != 0) continue;
            disk_mem_flip(mem, file, 41, 0);
            if (names[i][0] == 'w') disk_mem_flip(mem, file, 4096 + 90, 0);
        }
        assert_int_equal(verify(mem, &verified), KTH_ERR_CORRUPT);
        if (strstr(err.text, names[i]) == NULL) fail_msg("'%s' does not name it", err.text);
        cluster_free(cluster);
    }
    struct disk_mem *empty = disk_mem_new();
    assert_int_equal(verify(empty, &verified), KTH_ERR_NOT_FOUND);
    disk_mem_free(empty);
}
