/* test_old_nodes.c - Tests that the engine takes a selection to a node that knows the query. Node 1
 * leads. */
#include <poll.h>
#include <stdio.h>

#include "rpc/client/call_engine.h"
#include "rpc/client/os.h"
#include "tests/support/fake_server.h"
#include "tests/support/hang.h"
#include "tests/support/test.h"

#define NODE_COUNT 3u

static struct fake_server *nodes[NODE_COUNT];
static char members[WIRE_NODES_MAX]; /* The second one is down. */
static struct call_engine calls;

static void as_old_node(struct fake_server *, const struct fake_request *, uint32_t,
                        struct fake_reply *reply)
{
    reply->action = FAKE_ERROR;
    reply->error.status = KTH_ERR_FORMAT;
}

static void as_new_node(struct fake_server *, const struct fake_request *request, uint32_t,
                        struct fake_reply *reply)
{
    reply->action = FAKE_ANSWER;
    result_end(&reply->result, result_begin(&reply->result, request->type));
}

/* Stays unavailable until the other nodes have rejected more attempts than one search has. */
static void as_lagging_node(struct fake_server *server, const struct fake_request *request,
                            uint32_t number, struct fake_reply *reply)
{
    as_new_node(server, request, number, reply);
    if (number < 3) reply->action = FAKE_ERROR;
    reply->error.status = KTH_ERR_UNAVAILABLE;
}

/* Starts two old nodes, and a third one that runs the script @last. */
static void start_nodes(fake_script *last)
{
    for (uint32_t i = 0; i < NODE_COUNT; i++) {
        nodes[i] = fake_server_start(i + 1 == NODE_COUNT ? last : as_old_node, NULL);
        nodes[i]->node_id = i + 1;
        nodes[i]->leader_id = 1;
        nodes[i]->leader_address = nodes[0]->address;
        nodes[i]->members = members;
    }
    (void)snprintf(members, sizeof members, "%s,127.0.0.1:%u,%s,%s", nodes[0]->address,
                   fake_dead_port(), nodes[1]->address, nodes[2]->address);
}

static void stop_nodes(void)
{
    for (uint32_t i = 0; i < NODE_COUNT; i++) {
        fake_server_free(nodes[i]);
    }
}

static void open_engine(const char *listed)
{
    char why[ENDPOINTS_WHY_SIZE];
    calls = (struct call_engine){};
    assert_int_equal(endpoints_parse(listed, 1, &calls.endpoints, why), KTH_OK);
    call_engine_init(&calls, "test", hang_ms());
}

static void expect_selection(bool stale, enum kth_status status)
{
    struct call call;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_query_select(
        &call.command, &(struct query_select){
                           .where = {.scope = SCOPE_ALL_QUEUES, .states = STATES_ALL}, .limit = 1});
    call.stale = stale;
    call.deadline_ms = os_now_ms() + hang_ms();
    call_engine_submit(&calls, &call);
    while (call.state != CALL_DONE) {
        (void)poll(NULL, 0, 1);
        call_engine_step(&calls);
    }
    assert_int_equal(call.status, status);
    if (status != KTH_OK) assert_non_null(strstr(call.message, "upgrade the nodes first"));
    call_release(&call);
}

static uint32_t count_connections(void)
{
    return nodes[0]->connection_count + nodes[1]->connection_count + nodes[2]->connection_count;
}

TEST(the_engine_finds_the_new_follower_from_any_list_and_stays_there)
{
    start_nodes(as_new_node);
    const char *const lists[] = {nodes[0]->address, nodes[1]->address, nodes[2]->address, members};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        open_engine(lists[i]);
        expect_selection(false, KTH_OK);
        const uint32_t connections = count_connections();
        expect_selection(false, KTH_OK);
        assert_int_equal(count_connections(), connections);
        call_engine_release(&calls);
    }
    stop_nodes();
}

TEST(the_engine_returns_from_the_old_leader_and_follows_no_further_hint)
{
    start_nodes(as_new_node);
    open_engine(nodes[2]->address);
    expect_selection(false, KTH_OK);
    assert_int_equal(nodes[0]->connection_count, 1);
    call_engine_release(&calls);
    stop_nodes();
}

TEST(a_selection_fails_before_its_deadline_if_all_nodes_are_old)
{
    start_nodes(as_old_node);
    const char *const lists[] = {nodes[1]->address, members};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        open_engine(lists[i]);
        expect_selection(false, KTH_ERR_VERSION);
        call_engine_release(&calls);
    }
    stop_nodes();
}

TEST(a_new_node_that_is_unavailable_for_a_while_keeps_the_search_going)
{
    start_nodes(as_lagging_node);
    open_engine(nodes[0]->address);
    expect_selection(false, KTH_OK);
    call_engine_release(&calls);
    stop_nodes();
}

TEST(a_stale_selection_goes_only_to_the_listed_node)
{
    start_nodes(as_new_node);
    open_engine(nodes[1]->address);
    expect_selection(true, KTH_ERR_VERSION);
    assert_int_equal(count_connections(), nodes[1]->connection_count);
    call_engine_release(&calls);
    stop_nodes();
}
