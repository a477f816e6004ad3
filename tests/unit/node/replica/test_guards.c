/* test_guards.c - Tests each guard against libraft's bugs and unchecked preconditions, by its
 * letter in node/replica/README.md. Node 1 is real. The test injects the messages of nodes 2 and
 * 3 and captures the output of node 1. */
#include <stdlib.h>

#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

#define SELF 1u

static struct raft_message said[8]; /* the last message of each type that node 1 sent */
static unsigned said_count[8];
static uint8_t eight_bytes[8]; /* of a barrier */

/* Nothing arrives anywhere; what node 1 says is kept, without its entries. */
static bool catch_all(void *context, uint64_t from, uint64_t to, const uint8_t *frame, size_t size)
{
    (void)context;
    (void)to;
    struct peer_message message;
    struct error err;
    if (from != SELF || peer_decode(frame, size, from, &message, &err) != KTH_OK) return false;
    if (message.type != PEER_FRAME_RAFT) return false;
    said[message.raft.type] = message.raft;
    said_count[message.raft.type]++;
    peer_message_release(&message, true);
    return false;
}

static int setup(void **state)
{
    (void)state;
    struct cluster_options options;
    cluster_options_init(&options, 3, 11);
    options.replica.snapshot_bytes_min = 4096;
    options.replica.log_keep_bytes = 0;
    options.replica.inflight_entries_max = 8;
    cluster = cluster_new(&options);
    cluster_start_all(cluster);
    return 0;
}

static struct replica *self(void)
{
    return cluster_replica(cluster, SELF);
}

static void mute(void)
{
    memset(said_count, 0, sizeof(said_count));
    cluster_filter(cluster, catch_all, NULL);
    cluster_run(cluster, 20); /* Deliver the messages in flight. */
}

/* Lets node 1 hear @message from @from. */
static bool hear(uint64_t from, const struct raft_message *message)
{
    size_t size;
    uint8_t *frame = peer_encode_raft(message, &size);
    assert_non_null(frame);
    bool sound = replica_receive(self(), from, NET_CHANNEL_RAFT, frame, size);
    free(frame);
    cluster_touch(cluster, SELF);
    for (int i = 0; i < 100 && self()->term_writer.busy; i++) { /* The response waits for it. */
        cluster_run(cluster, 1);
    }
    return sound;
}

static struct raft_message append_entries(uint64_t term, uint64_t prev, uint64_t prev_term)
{
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES};
    message.append_entries.term = term;
    message.append_entries.prev_log_index = prev;
    message.append_entries.prev_log_term = prev_term;
    return message;
}

static struct raft_message request_vote(uint64_t from, uint64_t term, bool pre_vote)
{
    struct raft_message message = {.type = RAFT_REQUEST_VOTE};
    message.request_vote.version = 2;
    message.request_vote.term = term;
    message.request_vote.candidate_id = from;
    message.request_vote.last_log_index = self()->raft.last_stored + 100;
    message.request_vote.last_log_term = term - 1;
    message.request_vote.pre_vote = pre_vote;
    return message;
}

static uint64_t term_now(void)
{
    return raft_current_term(&self()->raft);
}

/* Node 1 follows node 2 in a new term. */
static void follow_node_2(void)
{
    ask_leader(cluster);
    assert_true(ask_all_equal(cluster, 1000));
    mute();
    uint64_t last = raft_last_index(&self()->raft);
    uint64_t last_term = self()->applied_term;
    struct raft_message heartbeat = append_entries(term_now() + 5, last, last_term);
    assert_true(hear(2, &heartbeat));
    assert_int_equal(self()->raft.state, RAFT_FOLLOWER);
    assert_int_equal(replica_leader_id(self()), 2);
}

TEST(a_an_answer_of_an_old_term_acknowledges_nothing)
{
    follow_node_2();
    struct raft_message old = append_entries(term_now() - 1, 0, 0);
    assert_true(hear(3, &old));
    assert_int_equal(said_count[RAFT_APPEND_ENTRIES_RESULT] > 0, true);
    assert_int_equal(said[RAFT_APPEND_ENTRIES_RESULT].append_entries_result.term, term_now());
    assert_int_equal(said[RAFT_APPEND_ENTRIES_RESULT].append_entries_result.last_log_index, 0);
}

/* Enqueues until node 1 has let go of the beginning of its log. */
static void fill_log(void)
{
    for (uint32_t i = 1; i <= 2000 && self()->raft.trail.offset == 0; i++) {
        done_enqueue_large(i, 400);
    }
    assert_true(self()->raft.trail.offset > 0);
    assert_true(ask_all_equal(cluster, 5000));
}

TEST(b_entries_from_before_the_log_do_not_end_up_behind_it)
{
    fill_log();
    follow_node_2();
    uint64_t last = raft_last_index(&self()->raft);
    struct raft_entry entries[6];
    for (size_t i = 0; i < 6; i++) {
        entries[i] = (struct raft_entry){.term = 1, .type = RAFT_BARRIER};
        entries[i].buf.base = eight_bytes;
        entries[i].buf.len = sizeof(eight_bytes);
    }
    struct raft_message message = append_entries(term_now(), 0, 0);
    message.append_entries.entries = entries;
    message.append_entries.n_entries = 6;
    assert_true(hear(2, &message));
    assert_int_equal(raft_last_index(&self()->raft), last);
    assert_int_equal(wal_last_index(self()->wal), last);
    const struct raft_append_entries_result *result =
        &said[RAFT_APPEND_ENTRIES_RESULT].append_entries_result;
    assert_int_equal(result->rejected, 0);
    assert_int_equal(result->last_log_index, self()->raft.trail.snapshot.index);
}

TEST(c_a_configuration_behind_other_entries_gets_its_own_index)
{
    follow_node_2();
    uint64_t last = raft_last_index(&self()->raft);
    struct raft_buffer configuration;
    assert_int_equal(raft_configuration_encode(&self()->raft.configuration, &configuration), 0);
    struct raft_entry entries[4];
    for (size_t i = 0; i < 4; i++) {
        entries[i] = (struct raft_entry){.term = term_now(), .type = RAFT_BARRIER};
        entries[i].buf.base = eight_bytes;
        entries[i].buf.len = sizeof(eight_bytes);
    }
    entries[2].type = RAFT_CHANGE;
    entries[2].buf = configuration;
    struct raft_message message = append_entries(term_now(), last, self()->applied_term);
    message.append_entries.entries = entries;
    message.append_entries.n_entries = 4;
    assert_true(hear(2, &message));
    raft_free(configuration.base);
    assert_int_equal(raft_last_index(&self()->raft), last + 4);
    assert_int_equal(self()->raft.configuration_uncommitted_index, last + 3);
}

TEST(d_a_refused_pre_vote_tells_the_higher_term)
{
    follow_node_2();
    uint64_t term = term_now();
    struct raft_message message = request_vote(3, term - 2, true);
    message.request_vote.last_log_index = 0;
    message.request_vote.last_log_term = 0;
    said_count[RAFT_REQUEST_VOTE_RESULT] = 0;
    assert_true(hear(3, &message));
    assert_int_equal(said_count[RAFT_REQUEST_VOTE_RESULT], 1);
    assert_false(said[RAFT_REQUEST_VOTE_RESULT].request_vote_result.vote_granted);
    assert_int_equal(said[RAFT_REQUEST_VOTE_RESULT].request_vote_result.term, term);
}

TEST(e_a_vote_is_refused_while_the_leader_speaks_and_not_after)
{
    follow_node_2();
    struct raft_message message = request_vote(3, term_now() + 1, true);
    assert_true(hear(3, &message));
    assert_false(said[RAFT_REQUEST_VOTE_RESULT].request_vote_result.vote_granted);
    cluster_run(cluster, 300); /* One election timeout. */
    message = request_vote(3, term_now() + 1, true);
    assert_true(hear(3, &message));
    assert_true(said[RAFT_REQUEST_VOTE_RESULT].request_vote_result.vote_granted);
}

TEST(a_leader_does_not_listen_to_a_second_one_of_its_term)
{
    follow_node_2();
    /* It stands for election, and is told that it has won. */
    for (int i = 0; i < 2000 && self()->raft.state == RAFT_FOLLOWER; i++) {
        cluster_run(cluster, 1);
    }
    struct raft_message vote = {.type = RAFT_REQUEST_VOTE_RESULT};
    vote.request_vote_result.version = 2;
    vote.request_vote_result.vote_granted = true;
    for (int round = 0; round < 2; round++) {
        bool pre = round == 0;
        vote.request_vote_result.pre_vote = pre;
        vote.request_vote_result.term = pre ? term_now() + 1 : term_now();
        assert_true(hear(2, &vote));
    }
    assert_int_equal(self()->raft.state, RAFT_LEADER);
    uint64_t term = term_now();
    struct raft_message other = append_entries(term, 0, 0);
    assert_true(hear(2, &other));
    assert_int_equal(self()->raft.state, RAFT_LEADER);
    assert_int_equal(term_now(), term);
    assert_non_null(cluster_note(cluster, SELF, "two_leaders"));
}

TEST(only_the_leader_may_call_an_election)
{
    follow_node_2();
    uint64_t term = term_now();
    struct raft_message message = {.type = RAFT_TIMEOUT_NOW};
    message.timeout_now.term = term;
    message.timeout_now.last_log_index = raft_last_index(&self()->raft);
    message.timeout_now.last_log_term = self()->applied_term;
    assert_true(hear(3, &message));
    assert_int_equal(self()->raft.state, RAFT_FOLLOWER);
    assert_true(hear(2, &message));
    assert_int_not_equal(self()->raft.state, RAFT_FOLLOWER);
}

TEST(a_stranger_is_not_listened_to)
{
    follow_node_2();
    uint64_t term = term_now();
    struct raft_message message = append_entries(term + 1, 0, 0);
    assert_true(hear(9, &message)); /* it may be one that has just left */
    assert_true(hear(SELF, &message));
    assert_int_equal(term_now(), term);
    uint8_t garbage[64] = {0};
    assert_false(replica_receive(self(), 2, NET_CHANNEL_RAFT, garbage, sizeof(garbage)));
}

TEST(t_a_late_answer_to_a_pre_vote_does_not_raise_the_term)
{
    follow_node_2();
    uint64_t term = term_now();
    /* The core takes the second byte of where this text lies for "in a pre-vote": here it is 0. */
    char **address = &self()->raft.follower_state.current_leader.address;
    char *aligned = aligned_alloc(1u << 16, 1u << 16);
    assert_non_null(aligned);
    (void)snprintf(aligned, 64, "%s", *address);
    raft_free(*address);
    *address = aligned;
    struct raft_message vote = {.type = RAFT_REQUEST_VOTE_RESULT};
    vote.request_vote_result.version = 2;
    vote.request_vote_result.pre_vote = true;
    vote.request_vote_result.term = term + 1;
    assert_true(hear(3, &vote));
    assert_int_equal(term_now(), term);
    assert_int_equal(replica_leader_id(self()), 2);
}

/* ---- Guard m ---- */

static unsigned frames_seen;
static unsigned frames_of_many;

static bool measure(void *context, uint64_t from, uint64_t to, const uint8_t *frame, size_t size)
{
    (void)context;
    (void)to;
    struct peer_message message;
    struct error err;
    assert_int_equal(peer_decode(frame, size, from, &message, &err), KTH_OK);
    if (message.type == PEER_FRAME_RAFT && message.raft.type == RAFT_APPEND_ENTRIES) {
        const struct raft_append_entries *append = &message.raft.append_entries;
        size_t bytes = 0;
        for (unsigned i = 0; i < append->n_entries; i++) {
            bytes += append->entries[i].buf.len;
        }
        assert_true(append->n_entries <= 1 || bytes <= PEER_ENTRIES_BYTES);
        if (append->n_entries > 0) frames_seen++;
        if (append->n_entries > 1) frames_of_many++;
    }
    if (message.type == PEER_FRAME_RAFT) peer_message_release(&message, true);
    return true;
}

TEST_WITH(m_many_entries_go_in_frames_of_bounded_size, NULL, cluster_end)
{
    struct cluster_options options;
    cluster_options_init(&options, 3, 12);
    options.replica.segment_bytes = 16u * 1024 * 1024;
    options.replica.snapshot_bytes_min = 1u << 30;
    options.replica.inflight_entries_max = 4096;
    cluster_begin(&options);
    uint64_t behind = other_than(leader);
    cluster_isolate(cluster, behind);
    for (uint32_t i = 1; i <= 40; i++) {
        done_enqueue_large(i, 100000);
    }
    cluster_filter(cluster, measure, NULL);
    cluster_heal(cluster);
    assert_true(ask_all_equal(cluster, 10000));
    assert_true(frames_seen >= 4);
    assert_true(frames_of_many > 0);
}

EACH_TEST_WITH(setup, cluster_end)
