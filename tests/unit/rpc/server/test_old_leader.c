/* test_old_leader.c - Tests that a follower (node 2) serves a selection that the leader (node 1)
 * cannot decode. */
#include <stdio.h>

#include "rpc/server/server_internal.h"
#include "tests/support/test.h"
#include "tests/unit/rpc/server/rig.h"

#define READ_INDEX 70u

static struct fake_service *const leader = &rig.nodes[0].fake;
static struct fake_service *const follower = &rig.nodes[1].fake;
static enum kth_status (*fake_query_stale)(struct service *, const struct service_call *,
                                           struct buffer *, struct error *);

/* Responds to QUERY_CLUSTER, in which only the node's own row has an applied index. */
static enum kth_status query_cluster(struct service *service, const struct service_call *call,
                                     struct buffer *result, struct error *err)
{
    if (call->command->type != QUERY_CLUSTER) return fake_query_stale(service, call, result, err);
    size_t begin = result_begin(result, QUERY_CLUSTER);
    buffer_put_u16(result, 2);
    member_row_encode(result, &(struct member_row){.id = 2, .role = MEMBER_VOTER});
    member_row_encode(result, &(struct member_row){.id = 1,
                                                   .role = MEMBER_VOTER,
                                                   .is_self = true,
                                                   .applied_index = leader->applied_index});
    result_end(result, begin);
    return KTH_OK;
}

static void lead_by(uint64_t id)
{
    follower->leader_id = id;
    (void)snprintf(follower->leader_address, sizeof follower->leader_address, "%s",
                   id == 1 ? leader->leader_address : "");
    server_leader_changed(rig.nodes[1].server);
}

static int setup(void **state)
{
    static struct service_ops ops;
    (void)rig_setup_one(state);
    rig_start(1);
    ops = *leader->service.ops;
    fake_query_stale = ops.query_stale;
    ops.query_stale = query_cluster;
    leader->service.ops = &ops;
    follower->take_status = KTH_ERR_NOT_LEADER;
    follower->applied_index = READ_INDEX - 1;
    lead_by(1);
    return 0;
}

/* Waits until @node has one request, which must be a query of @type by the client's user. */
static void expect_query(const struct fake_service *node, uint16_t type)
{
    RIG_WAIT(node->pending_count == 1);
    const struct fake_pending *pending = &node->pending[0];
    assert_int_equal(command_type_peek(slice_of(pending->bytes, pending->size)), type);
    assert_string_equal(pending->user, "ada");
}

/* Returns a client whose selection, with the id 1, is pending at the leader. */
static struct client *send_selection(void)
{
    const struct query_select query = {.where = {.scope = SCOPE_ALL_QUEUES, .states = STATES_ALL},
                                       .limit = 1};
    struct client *client = client_greet_as(1, "ada");
    struct buffer bytes;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    command_encode_query_select(&bytes, &query);
    client_request(client, 1, 0, buffer_slice(&bytes));
    buffer_release(&bytes);
    expect_query(leader, QUERY_SELECT);
    return client;
}

static void reject_selection(void)
{
    fake_service_answer(leader, 0, KTH_ERR_FORMAT, slice_of(NULL, 0));
    expect_query(leader, QUERY_USERS);
}

/* Returns a client whose selection waits for READ_INDEX, which the leader reaches with the barrier. */
static struct client *await_read_index(void)
{
    struct client *client = send_selection();
    reject_selection();
    leader->applied_index = READ_INDEX;
    fake_service_echo(leader);
    expect_query(leader, QUERY_USERS);
    leader->applied_index++;
    fake_service_echo(leader);
    RIG_WAIT(!ring_is_empty(&rig.nodes[1].server->forward.parked));
    return client;
}

TEST(a_leader_that_knows_the_selection_serves_it)
{
    struct client *client = send_selection();
    fake_service_echo(leader);
    expect_result(client, 1);
    assert_int_equal(leader->taken_count, 1);
    assert_int_equal(follower->taken_count, 0);
}

TEST(the_follower_serves_the_selection_once_it_has_the_read_index_even_without_a_leader)
{
    struct client *client = await_read_index();
    lead_by(0);
    rig_turns(5);
    assert_int_equal(follower->taken_count, 0);
    follower->applied_index = READ_INDEX;
    expect_query(follower, QUERY_SELECT);
    fake_service_echo(follower);
    expect_result(client, 1);
}

TEST(a_follower_that_stays_behind_fails_the_selection)
{
    expect_error(await_read_index(), FRAME_ERROR, 1, KTH_ERR_UNAVAILABLE, "too far behind");
}

TEST(a_deposed_leader_gives_no_read_index)
{
    struct client *client = send_selection();
    follower->applied_index = leader->applied_index = READ_INDEX;
    reject_selection();
    fake_service_answer(leader, 0, KTH_ERR_NOT_LEADER, slice_of(NULL, 0));
    expect_error(client, FRAME_ERROR, 1, KTH_ERR_NOT_LEADER, "");
    assert_int_equal(follower->taken_count, 0);
}

TEST(a_leader_change_before_the_read_index_fails_the_selection)
{
    struct client *client = send_selection();
    follower->applied_index = leader->applied_index = READ_INDEX;
    reject_selection();
    lead_by(0);
    rig_turns(1);
    fake_service_echo(leader);
    expect_error(client, FRAME_ERROR, 1, KTH_ERR_UNAVAILABLE, "");
    assert_int_equal(follower->taken_count, 0);
}

TEST(a_client_that_leaves_frees_its_selection)
{
    const struct server *server = rig.nodes[1].server;
    client_close(await_read_index());
    RIG_WAIT(server->stats.connections == 0);
    assert_int_equal(server->memory, 0);
}

EACH_TEST_WITH(setup, rig_teardown)
