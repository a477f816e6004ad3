/* test_backup.c - Tests kth_backup() against scripted nodes: which cluster the data comes from,
 * and when the backup times out. */
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "client/lib/core/cluster_pin.h"
#include "tests/support/fake_server.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"
#include "tests/unit/client/lib/handles.h"

#define OLD        1000u
#define FORCED     (OLD + 5)
#define UNRELATED  (1ull << 60)
#define INDEX      420u
#define PIECES     4u
#define TIMEOUT_MS 60000u
#define STEPS      100u /* so many polls or slow pieces take longer than TIMEOUT_MS */
#define ROUNDS     10u  /* a handle starts at a random node */

/* Sleeping advances the virtual clock and returns at once, so no test waits for its timeout. */
int nanosleep(const struct timespec *duration, struct timespec *left)
{
    (void)left;
    virtual_clock_skip((uint64_t)duration->tv_sec * 1000 + (uint64_t)duration->tv_nsec / 1000000);
    return 0;
}

/* How long the response in flight has taken. That time passes when the test's thread receives the
 * response, so the client never sees the later time without the response. */
static _Atomic uint64_t response_ms;

/* A slow network: the test's thread receives one byte at a time, and each byte takes byte_ms. */
static thread_local uint32_t byte_ms;

ssize_t recv(int fd, void *to, size_t size, int flags)
{
    ssize_t got = recvfrom(fd, to, byte_ms != 0 ? 1 : size, flags, NULL, NULL);
    if (got > 0 && gettid() == getpid()) {
        virtual_clock_skip(byte_ms + atomic_exchange(&response_ms, 0));
    }
    return got;
}

struct node {
    char letter;      /* each piece of its backup is this one byte */
    uint64_t applied; /* it has no snapshot below INDEX */
    uint32_t writing; /* so many more requests find the snapshot unfinished */
    uint64_t counter; /* its progress counter */
    uint64_t counter_step;
    uint32_t counter_every; /* the counter rises only at each n-th request; 0: at each one */
    uint64_t applied_step;
    uint32_t pieces;
    uint32_t delay_ms;  /* before each answer to a backup request */
    uint64_t stalls_at; /* a request for this offset times out; 0: none */
    bool installs;      /* it reaches INDEX in one step, when `writing` is 0 */
    bool freezes;       /* the request for the first piece times out once the snapshot exists */
    uint16_t flags;     /* of the last backup request */
    struct fake_server *server;
};

static struct node nodes[3];
static char bytes[STEPS + 1];

static void backup_answer(struct node *node, uint64_t offset, struct buffer *to)
{
    struct backup_result result = {.index = INDEX, .file_bytes = node->pieces, .piece.size = 1};
    response_ms = node->delay_ms;
    if (offset == 0 && (node->applied < INDEX || node->writing > 0)) {
        if (node->writing > 0) node->writing--;
        node->applied += node->applied_step;
        if (node->counter_every == 0 || node->writing % node->counter_every == 0) {
            node->counter += node->counter_step;
        }
        if (node->installs && node->writing == 0) node->applied = INDEX;
        result = (struct backup_result){.index = node->counter};
    }
    size_t begin = result_begin(to, QUERY_BACKUP);
    backup_result_encode(to, &result);
    buffer_put(to, &node->letter, result.piece.size);
    result_end(to, begin);
}

static void script(struct fake_server *server, const struct fake_request *request, uint32_t number,
                   struct fake_reply *reply)
{
    struct node *node = server->context;
    struct command command;
    reply->action = FAKE_ANSWER;
    if (request->type == QUERY_STATS) {
        size_t begin = result_begin(&reply->result, QUERY_STATS);
        stats_result_encode(&reply->result, &(struct stats_result){.applied_index = node->applied});
        result_end(&reply->result, begin);
    } else if (request->type != QUERY_BACKUP ||
               command_decode(slice_of(request->bytes, request->size), &command, NULL) != KTH_OK) {
        fake_good(server, request, number, reply);
    } else if ((node->stalls_at != 0 && command.query_backup.offset == node->stalls_at) ||
               (node->freezes && node->writing == 0)) {
        response_ms = TIMEOUT_MS + 1000;
        reply->action = FAKE_ERROR;
        reply->error.status = KTH_ERR_TIMEOUT;
    } else {
        node->flags = request->flags;
        backup_answer(node, command.query_backup.offset, &reply->result);
    }
}

static int setup(void **state)
{
    (void)state;
    byte_ms = 0;
    for (size_t i = 0; i < 3; i++) {
        nodes[i] = (struct node){
            .letter = (char)('a' + i), .applied = INDEX, .counter = 1, .pieces = PIECES};
        nodes[i].server = fake_server_start(script, &nodes[i]);
        nodes[i].server->cluster_id = OLD;
    }
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        fake_server_free(nodes[i].server);
    }
    return 0;
}

EACH_TEST_WITH(setup, teardown)

/* Opens a handle that lists the first @count nodes. */
static struct kth_client *client_for(size_t count)
{
    char list[128] = "";
    for (size_t i = 0, used = 0; i < count; i++) {
        used += (size_t)snprintf(list + used, sizeof list - used, "%s,", nodes[i].server->address);
    }
    return client_of(list, TIMEOUT_MS);
}

static int keep(void *context, const void *piece, size_t size)
{
    (void)context;
    size_t used = strlen(bytes);
    assert_true(used + size < sizeof bytes);
    memcpy(bytes + used, piece, size);
    return 0;
}

/* Runs a backup and closes @client. @expected is the backup's content with KTH_OK, and else a
 * part of the error message. */
static void expect_backup(struct kth_client *client, enum kth_status status, const char *expected)
{
    memset(bytes, 0, sizeof bytes);
    assert_int_equal(kth_backup(client, INDEX, keep, NULL, NULL), status);
    if (status == KTH_OK) {
        assert_string_equal(bytes, expected);
    } else if (strstr(kth_client_error(client), expected) == NULL) {
        fail_msg("the error is: %s", kth_client_error(client));
    }
    kth_client_close(client, 0);
}

/* ---- Which cluster ---- */

TEST(the_forced_cluster_is_preferred_to_the_one_that_it_replaced)
{
    nodes[1].server->cluster_id = FORCED;
    for (unsigned i = 0; i < ROUNDS; i++) {
        expect_backup(client_for(3), KTH_OK, "bbbb");
    }
}

/* Gets the index from the first node, which then closes the connection and is tried last. The
 * read is stale, because a read from the leader would by itself bind the handle to that cluster. */
static struct kth_client *client_with_index(void)
{
    struct kth_stats stats;
    struct kth_client *client = client_for(3);
    client->engine.calls.endpoints.rotation = 0;
    kth_client_set_stale(client, true);
    assert_int_equal(kth_stats(client, &stats), KTH_OK);
    fake_server_drop_all(nodes[0].server);
    return client;
}

TEST(the_bytes_come_from_the_cluster_that_gave_the_index)
{
    nodes[0].server->cluster_id = UNRELATED;
    expect_backup(client_with_index(), KTH_OK, "aaaa");
}

TEST(an_index_of_a_replaced_cluster_is_rejected)
{
    nodes[2].server->cluster_id = FORCED;
    expect_backup(client_with_index(), KTH_ERR_CONFLICT, "has replaced it");
}

TEST(a_pinned_handle_fails_if_all_nodes_belong_to_other_clusters)
{
    struct kth_client *client = client_for(3);
    pin_set(client, FORCED);
    expect_backup(client, KTH_ERR_CONFLICT, "the node belongs to cluster 00000000000003e8");
    for (size_t i = 0; i < 3; i++) {
        fake_server_stop(nodes[i].server);
        assert_int_equal(nodes[i].server->request_count, 0);
    }
}

TEST(a_pinned_handle_stays_with_the_first_cluster_that_answers)
{
    struct kth_stats stats;
    struct kth_client *client = client_for(3);
    nodes[0].server->cluster_id = 0; /* not in a cluster yet */
    nodes[1].server->cluster_id = UNRELATED;
    nodes[1].applied = 7;
    client->engine.calls.endpoints.rotation = 0;
    pin_set(client, 0);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(kth_stats(client, &stats), KTH_OK);
        assert_int_equal(stats.applied_index, 7);
        fake_server_drop_all(nodes[1].server);
    }
    assert_int_equal(pin_get(client), UNRELATED);
    kth_client_close(client, 0);
}

TEST(a_survey_finds_the_newest_forced_cluster_and_unrelated_ones)
{
    const struct cluster_survey chain = {.count = 5,
                                         .cluster_ids = {FORCED, 0, FORCED + 9, OLD, FORCED}};
    const struct cluster_survey strangers = {.count = 3, .cluster_ids = {0, OLD, UNRELATED}};
    assert_int_equal(cluster_survey_successor(&chain), FORCED + 9);
    assert_int_equal(cluster_survey_rival(&chain, FORCED + 9), 0);
    assert_int_equal(cluster_survey_successor(&strangers), 0);
    assert_int_equal(cluster_survey_rival(&strangers, OLD), UNRELATED);
}

TEST(a_stale_backup_sends_the_stale_flag)
{
    struct kth_client *client = client_for(1);
    kth_client_set_stale(client, true);
    expect_backup(client, KTH_OK, "aaaa");
    assert_int_equal(nodes[0].flags, FRAME_FLAG_STALE);
}

/* ---- No progress ---- */

TEST(it_times_out_if_no_node_reaches_the_index)
{
    for (size_t i = 0; i < 3; i++) {
        nodes[i].applied = 5;
        nodes[i].counter = 100 * i; /* a change of node is not progress */
    }
    expect_backup(client_for(3), KTH_ERR_TIMEOUT,
                  "caught up only to change 5, but the backup needs change 420");
}

TEST(it_times_out_if_the_snapshot_does_not_grow)
{
    nodes[0].writing = UINT32_MAX;
    nodes[0].counter = 9;
    expect_backup(client_for(1), KTH_ERR_TIMEOUT, "stopped writing its snapshot");
}

TEST(it_times_out_if_the_transfer_stalls)
{
    nodes[0].stalls_at = 2;
    expect_backup(client_for(1), KTH_ERR_TIMEOUT, "stalled after 2 of 4 bytes");
}

TEST(an_unanswered_request_is_not_blamed_on_replication)
{
    nodes[0].applied = 5;
    nodes[0].writing = 3;
    nodes[0].freezes = true;
    expect_backup(client_for(1), KTH_ERR_TIMEOUT, "no node accepted the request in time");
}

/* ---- Slow progress ---- */

TEST(a_node_that_is_stuck_before_the_index_is_left_for_another)
{
    struct kth_client *client = client_for(2);
    nodes[0].applied = 5;
    client->engine.calls.endpoints.rotation = 0;
    expect_backup(client, KTH_OK, "bbbb");
}

TEST(catching_up_may_take_longer_than_the_timeout)
{
    nodes[0].applied = INDEX - STEPS;
    nodes[0].applied_step = 1;
    expect_backup(client_for(1), KTH_OK, "aaaa");
}

TEST(writing_the_snapshot_may_take_longer_than_the_timeout)
{
    nodes[0].writing = STEPS;
    nodes[0].counter_step = 1;
    expect_backup(client_for(1), KTH_OK, "aaaa");
}

TEST(the_transfer_may_take_longer_than_the_timeout)
{
    char all[STEPS + 1] = "";
    memset(all, 'a', STEPS);
    nodes[0].pieces = STEPS;
    nodes[0].delay_ms = 1000;
    expect_backup(client_for(1), KTH_OK, all);
}

TEST(one_piece_may_take_longer_than_the_timeout)
{
    struct kth_stats stats;
    struct kth_client *client = client_for(1);
    assert_int_equal(kth_stats(client, &stats), KTH_OK); /* connects while the network is fast */
    kth_client_set_timeout(client, TIMEOUT_MS / 2);
    byte_ms = 1000; /* the frame header arrives within the timeout, but the whole frame does not */
    expect_backup(client, KTH_OK, "aaaa");
}

TEST(each_request_may_take_almost_the_whole_timeout)
{
    nodes[0].writing = 2;
    nodes[0].counter_step = 1;
    nodes[0].delay_ms = TIMEOUT_MS / 3 * 2;
    expect_backup(client_for(1), KTH_OK, "aaaa");
}

TEST(receiving_a_snapshot_may_take_longer_than_the_timeout)
{
    for (uint32_t every = 32; every < 40; every++) { /* polls between two chunks */
        nodes[0].applied = 5;
        nodes[0].installs = true;
        nodes[0].writing = 2 * STEPS;
        nodes[0].counter = nodes[0].counter_step = 1;
        nodes[0].counter_every = every;
        expect_backup(client_for(1), KTH_OK, "aaaa");
    }
}
