/* test_recovery.c - Tests startup from a snapshot and a log that are consistent, inconsistent or
 * irreconcilable. */

#include "node/replica/replica_internal.h"
#include "tests/support/disk_mem.h"
#include "tests/support/test.h"

#define SNAPSHOT_INDEX 5u
#define SNAPSHOT_TERM  3u

static struct disk_mem *mem;
static struct disk *disk;
static struct error err;
static struct replica *replica;

static void on_fatal(void *context, const struct error *why)
{
    (void)context;
    (void)why;
}

static void ignore_op(void *context, uint64_t op)
{
    (void)context;
    (void)op;
}

static void ignore_entry(void *context, const struct wal_entry *entry)
{
    (void)context;
    (void)entry;
}

static void ignore_note(void *context, const char *text)
{
    (void)context;
    (void)text;
}

static struct raft_buffer configuration_of_two(void)
{
    struct raft_configuration configuration;
    struct raft_buffer bytes;
    raft_configuration_init(&configuration);
    assert_int_equal(raft_configuration_add(&configuration, 1, "a:1", RAFT_VOTER), 0);
    assert_int_equal(raft_configuration_add(&configuration, 2, "b:1", RAFT_VOTER), 0);
    assert_int_equal(raft_configuration_encode(&configuration, &bytes), 0);
    raft_configuration_close(&configuration);
    return bytes;
}

/* Entries @first to @last; the first of all is the configuration. */
static void log_write(uint64_t first, uint64_t last, uint64_t term)
{
    struct wal *wal;
    struct wal_options options = {.disk = disk,
                                  .segment_bytes = 64u * 1024,
                                  .on_durable = ignore_op,
                                  .on_fatal = on_fatal,
                                  .on_note = ignore_note};
    assert_int_equal(wal_open(&options, ignore_entry, &wal, &err), KTH_OK);
    (void)disk_mem_poll(mem);
    if (first > 1) (void)wal_reset(wal, first);
    struct raft_buffer configuration = configuration_of_two();
    for (uint64_t i = first; i <= last; i++) {
        struct wal_entry entry = {.index = i, .term = term, .type = RAFT_BARRIER};
        if (i == 1) {
            entry.term = 1;
            entry.type = RAFT_CHANGE;
            entry.payload = slice_of(configuration.base, configuration.len);
        }
        (void)wal_append(wal, &entry, 1);
        (void)disk_mem_poll(mem);
    }
    raft_free(configuration.base);
    wal_close(wal);
    (void)disk_mem_poll(mem);
}

static void snapshot_put(void)
{
    struct fsm *fsm = fsm_new(NULL);
    struct fsm_snapshot *snapshot = fsm_snapshot_begin(fsm);
    static struct snapshot_meta meta;
    struct raft_buffer configuration = configuration_of_two();
    meta = (struct snapshot_meta){.index = SNAPSHOT_INDEX,
                                  .term = SNAPSHOT_TERM,
                                  .configuration_index = 1,
                                  .configuration_size = (uint32_t)configuration.len,
                                  .digest = fsm_snapshot_digest(snapshot)};
    memcpy(meta.configuration, configuration.base, configuration.len);
    raft_free(configuration.base);
    uint64_t bytes;
    assert_int_equal(snapshot_write(disk, &meta, snapshot, &bytes, &err), KTH_OK);
    fsm_snapshot_end(fsm, snapshot);
    fsm_free(fsm);
}

static void term_write(uint64_t term)
{
    struct term_vote meta;
    assert_int_equal(term_vote_open(&meta, disk, &err), KTH_OK);
    assert_int_equal(term_vote_write(&meta, term, 0, &err), KTH_OK);
}

static void dial(struct net *unused, uint64_t to, const char *address)
{
    (void)unused;
    assert_int_equal(to, 2);
    assert_string_equal(address, "b:1");
}

static enum kth_status start(void)
{
    static const struct replica_member members[] = {{1, "a:1"}, {2, "b:1"}};
    static const struct net_ops ops = {.dial = dial}; /* no more before raft runs */
    static struct net net = {.ops = &ops};
    struct replica_options options;
    replica_options_init(&options);
    options.id = 1;
    options.members = members;
    options.member_count = 2;
    options.disk = disk;
    options.net = &net;
    options.segment_bytes = 64u * 1024;
    struct replica_time now = {1, 1};
    enum kth_status status = replica_start(&options, now, &replica, &err);
    if (status != KTH_OK) return status;
    replica_run(replica);
    (void)disk_mem_poll(mem);
    return KTH_OK;
}

static int setup(void **state)
{
    (void)state;
    mem = disk_mem_new();
    disk = disk_mem_disk(mem);
    replica = NULL;
    struct identity identity = {.cluster_id = 9, .node_id = 1};
    assert_int_equal(identity_write(disk, &identity, &err), KTH_OK);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    (void)disk_mem_poll(mem);
    replica_free(replica);
    (void)disk_mem_poll(mem);
    disk_mem_free(mem);
    return 0;
}

TEST(a_log_alone_is_taken_as_it_is)
{
    log_write(1, 7, 2);
    term_write(4);
    assert_int_equal(start(), KTH_OK);
    assert_int_equal(raft_last_index(&replica->raft), 7);
    assert_int_equal(raft_current_term(&replica->raft), 4);
    assert_int_equal(replica->applied_index, 1); /* more is not known to be committed */
}

TEST(a_log_that_has_the_snapshots_entry_keeps_what_follows)
{
    log_write(1, 7, SNAPSHOT_TERM);
    snapshot_put();
    term_write(4);
    assert_int_equal(start(), KTH_OK);
    assert_int_equal(raft_last_index(&replica->raft), 7);
    assert_int_equal(replica->applied_index, SNAPSHOT_INDEX);
    assert_int_equal(wal_first_index(replica->wal), 1);
}

TEST(a_log_of_other_terms_is_emptied_for_the_snapshot)
{
    log_write(1, 7, SNAPSHOT_TERM - 1);
    snapshot_put();
    term_write(4);
    assert_int_equal(start(), KTH_OK);
    assert_int_equal(raft_last_index(&replica->raft), SNAPSHOT_INDEX);
    assert_int_equal(wal_first_index(replica->wal), SNAPSHOT_INDEX + 1);
}

TEST(a_log_that_ends_before_the_snapshot_is_emptied_for_it)
{
    log_write(1, SNAPSHOT_INDEX - 1, SNAPSHOT_TERM);
    snapshot_put();
    term_write(4);
    assert_int_equal(start(), KTH_OK);
    assert_int_equal(raft_last_index(&replica->raft), SNAPSHOT_INDEX);
    assert_int_equal(wal_first_index(replica->wal), SNAPSHOT_INDEX + 1);
}

TEST(a_log_that_begins_right_after_the_snapshot_follows_it)
{
    log_write(SNAPSHOT_INDEX + 1, 9, SNAPSHOT_TERM);
    snapshot_put();
    term_write(4);
    assert_int_equal(start(), KTH_OK);
    assert_int_equal(raft_last_index(&replica->raft), 9);
}

TEST(a_gap_between_snapshot_and_log_is_refused)
{
    log_write(SNAPSHOT_INDEX + 2, 9, SNAPSHOT_TERM);
    snapshot_put();
    term_write(4);
    assert_int_equal(start(), KTH_ERR_CORRUPT);
    assert_non_null(strstr(err.text, "begins at entry 7"));
}

TEST(a_log_that_begins_late_without_a_snapshot_is_refused)
{
    log_write(SNAPSHOT_INDEX + 1, 9, SNAPSHOT_TERM);
    term_write(4);
    assert_int_equal(start(), KTH_ERR_CORRUPT);
}

TEST(a_term_below_that_of_the_log_is_refused)
{
    log_write(1, 7, 5);
    term_write(4);
    assert_int_equal(start(), KTH_ERR_CORRUPT);
    assert_non_null(strstr(err.text, "term 5"));
}

TEST(an_empty_log_of_a_full_member_is_refused)
{
    log_write(1, 0, 0);
    term_write(1);
    assert_int_equal(start(), KTH_ERR_CORRUPT);
    assert_non_null(strstr(err.text, "the log is missing"));
}

TEST(founding_is_not_repeated_by_a_node_that_has_voted)
{
    struct identity identity = {.cluster_id = 9, .node_id = 1, .founding = true};
    assert_int_equal(identity_write(disk, &identity, &err), KTH_OK);
    log_write(1, 0, 0);
    term_write(2);
    assert_int_equal(start(), KTH_ERR_CORRUPT);
    assert_non_null(strstr(err.text, "has already voted"));
}

EACH_TEST_WITH(setup, teardown)
