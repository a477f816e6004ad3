/* test_elections.c - Tests figure 8 of the Raft paper (an entry from an earlier term can be lost
 * even though a majority has it), and a candidate whose log is not yet durable. */

#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

#define ROUND_MS 500u
#define JOB      1u

static void begin(uint32_t node_count, uint64_t seed)
{
    struct cluster_options options;
    cluster_options_init(&options, node_count, seed);
    options.replica.segment_bytes = 16u * 1024 * 1024;
    options.replica.snapshot_bytes_min = 1u << 30;
    cluster_begin(&options);
    assert_true(ask_all_equal(cluster, 5000));
}

/* ---- What gets through ---- */

struct gate {
    uint64_t entries_to;     /* a bit for each node that may get entries... */
    uint64_t entry_term_max; /* ...that are not later than this */
    uint64_t got_entries;    /* a bit for each node that was sent some of those */
    uint64_t only_candidate; /* 0: any node may ask for votes */
};

static bool pass(void *context, uint64_t from, uint64_t to, const uint8_t *frame, size_t size)
{
    struct gate *gate = context;
    struct peer_message message;
    struct error err;
    assert_int_equal(peer_decode(frame, size, from, &message, &err), KTH_OK);
    if (message.type != PEER_FRAME_RAFT || !cluster_is_up(cluster, to)) return true;
    bool passes = true;
    if (message.raft.type == RAFT_REQUEST_VOTE && gate->only_candidate != 0) {
        passes = from == gate->only_candidate;
    }
    if (message.raft.type == RAFT_APPEND_ENTRIES) {
        const struct raft_append_entries *append = &message.raft.append_entries;
        if (append->n_entries > 0) passes = (gate->entries_to >> to & 1) != 0;
        /* Who lacks what comes before refuses them, and says so: that must get through. */
        bool fits = (gate->got_entries >> to & 1) != 0 ||
                    ask_last_index(cluster, to) >= append->prev_log_index;
        for (unsigned i = 0; i < append->n_entries; i++) {
            if (append->entries[i].term > gate->entry_term_max && fits) passes = false;
            if (append->entries[i].term <= gate->entry_term_max) gate->got_entries |= 1ull << to;
        }
    }
    peer_message_release(&message, true);
    return passes;
}

/* The node that leads, though it may not be ready: none of its own entries may be committed. */
static uint64_t leader_find(void)
{
    uint64_t found = 0;
    uint64_t term = 0;
    for (uint64_t id = 1; id <= cluster_node_count(cluster); id++) {
        if (!cluster_is_up(cluster, id)) continue;
        struct raft *raft = &cluster_replica(cluster, id)->raft;
        if (raft->state != RAFT_LEADER || raft_current_term(raft) <= term) continue;
        found = id;
        term = raft_current_term(raft);
    }
    return found;
}

static uint64_t leader_wait(void)
{
    assert_within(20000, leader_find() != 0);
    return leader_find();
}

static struct raft *raft_of(uint64_t id)
{
    return &cluster_replica(cluster, id)->raft;
}

/* ---- Figure 8 ---- */

struct figure {
    struct gate gate;
    uint64_t s1;    /* leads first, and again */
    uint64_t s2;    /* has its entry from the beginning */
    uint64_t s5;    /* leads in between */
    uint64_t index; /* of the entry that it is about */
    uint64_t term;
    struct ask ask;
    struct ask other;
};

/* (a) S1 brings its entry to S2 only. It fills a frame, so that what follows it comes in another one. */
static void figure_a(struct figure *f)
{
    f->s1 = leader_wait();
    f->s2 = f->s1 % 5 + 1;
    f->gate = (struct gate){.entries_to = 1ull << f->s2, .entry_term_max = UINT64_MAX};
    cluster_filter(cluster, pass, &f->gate);
    f->index = ask_last_index(cluster, f->s1) + 1;
    f->term = raft_current_term(raft_of(f->s1));
    ask_enqueue_large(&f->ask, cluster, f->s1, JOB, KTH_ARGS_MAX, 0);
    assert_int_equal(f->ask.refused, KTH_OK);
    cluster_run(cluster, ROUND_MS);
    assert_int_equal(raft_of(f->s2)->last_stored, f->index);
    assert_int_equal(f->ask.answers, 0);
}

/* (b) S1 is gone; one of the others leads, and has another entry there that nobody else gets. */
static void figure_b(struct figure *f)
{
    f->gate.entries_to = 0;
    cluster_isolate(cluster, f->s2);
    cluster_crash(cluster, f->s1, DISK_MEM_KEEP_ALL);
    f->s5 = ask_leader(cluster);
    ask_enqueue(&f->other, cluster, f->s5, JOB + 1, "jobs");
    cluster_run(cluster, 50);
    assert_int_equal(raft_of(f->s5)->last_stored, f->index);
}

static unsigned count_those_with(uint64_t index)
{
    unsigned have = 0;
    for (uint64_t id = 1; id <= 5; id++) {
        if (cluster_is_up(cluster, id) && raft_of(id)->last_stored >= index) have++;
    }
    return have;
}

/* (c) S5 is gone; S1 or S2, whose logs are the same, leads and brings the entry to all, but none of its own term. */
static void figure_c(struct figure *f)
{
    uint64_t old = f->term;
    f->gate = (struct gate){.entries_to = UINT64_MAX, .entry_term_max = old};
    cluster_crash(cluster, f->s5, DISK_MEM_KEEP_ALL);
    cluster_heal(cluster);
    cluster_start(cluster, f->s1);
    f->s1 = leader_wait();
    assert_within(ROUND_MS, count_those_with(f->index) == 4);
    assert_int_equal(leader_find(), f->s1);
}

static enum kth_status job_ask(void)
{
    struct ask read;
    ask_job(&read, cluster, ask_leader(cluster), JOB);
    assert_true(ask_wait(&read, 5000));
    return read.result;
}

TEST(figure_8_an_entry_of_an_earlier_term_is_not_committed_by_counting)
{
    struct figure f;
    begin(5, 8);
    figure_a(&f);
    figure_b(&f);
    figure_c(&f);
    assert_true(raft_commit_index(raft_of(f.s1)) < f.index);
    /* (d) For this may happen: S5 comes back, wins by its later term, and puts its own in that place. */
    cluster_crash(cluster, f.s1, DISK_MEM_KEEP_ALL);
    f.gate = (struct gate){
        .entries_to = UINT64_MAX, .entry_term_max = UINT64_MAX, .only_candidate = f.s5};
    cluster_start(cluster, f.s5);
    assert_int_equal(leader_wait(), f.s5);
    cluster_start(cluster, f.s1);
    cluster_filter(cluster, NULL, NULL);
    assert_true(ask_all_equal(cluster, 10000));
    assert_int_equal(job_ask(), KTH_ERR_NOT_FOUND);
}

TEST(figure_8_with_an_entry_of_the_leaders_own_term_it_is_there_for_good)
{
    struct figure f;
    begin(5, 9);
    figure_a(&f);
    figure_b(&f);
    figure_c(&f);
    f.gate.entry_term_max = UINT64_MAX;
    cluster_run(cluster, ROUND_MS);
    assert_int_equal(leader_find(), f.s1);
    assert_true(raft_commit_index(raft_of(f.s1)) > f.index);
    /* (e) S5 cannot win any more, however alone it asks. */
    cluster_crash(cluster, f.s1, DISK_MEM_KEEP_ALL);
    f.gate.only_candidate = f.s5;
    cluster_start(cluster, f.s5);
    cluster_run(cluster, 5000);
    assert_int_equal(leader_find(), 0);
    f.gate.only_candidate = 0;
    cluster_start(cluster, f.s1);
    assert_true(ask_all_equal(cluster, 10000));
    assert_int_equal(job_ask(), KTH_OK);
}

/* ---- What is not on disk ---- */

/* Checks that a candidate has made durable the log that it advertises. */
static bool check_votes(void *context, uint64_t from, uint64_t to, const uint8_t *frame,
                        size_t size)
{
    (void)context;
    (void)to;
    struct peer_message message;
    struct error err;
    assert_int_equal(peer_decode(frame, size, from, &message, &err), KTH_OK);
    if (message.type != PEER_FRAME_RAFT) return true;
    if (message.raft.type == RAFT_REQUEST_VOTE) {
        assert_true(message.raft.request_vote.last_log_index <= raft_of(from)->last_stored);
    }
    peer_message_release(&message, true);
    return true;
}

TEST(nobody_is_elected_on_entries_that_are_not_on_disk)
{
    begin(3, 10);
    uint64_t slow = other_than(leader);
    uint64_t other = other_than(slow);
    struct ask ask;
    cluster_filter(cluster, check_votes, NULL);
    cluster_isolate(cluster, other);
    cluster_slow_disk(cluster, slow, 3600u * 1000);
    ask_enqueue(&ask, cluster, leader, JOB, "jobs");
    cluster_run(cluster, 100);
    uint64_t index = raft_last_index(raft_of(slow));
    assert_int_equal(index, ask_last_index(cluster, leader));
    assert_true(raft_of(slow)->last_stored < index);
    assert_int_equal(ask.answers, 0); /* one disk is no majority */
    /* A node that has the entry only in memory must neither become leader with it nor elect a
     * leader that lacks it. */
    cluster_crash(cluster, leader, DISK_MEM_KEEP_NONE);
    cluster_heal(cluster);
    cluster_run(cluster, 5000);
    assert_int_equal(leader_find(), 0);
    /* Its power fails: the entry was never there, and the two go on. */
    cluster_crash(cluster, slow, DISK_MEM_KEEP_NONE);
    cluster_slow_disk(cluster, slow, 0);
    cluster_start(cluster, slow);
    (void)ask_leader(cluster);
    assert_int_equal(job_ask(), KTH_ERR_NOT_FOUND);
    cluster_start(cluster, leader);
    assert_true(ask_all_equal(cluster, 10000));
}

EACH_TEST_WITH(NULL, cluster_end)
