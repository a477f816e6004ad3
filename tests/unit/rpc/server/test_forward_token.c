/* test_forward_token.c - Tests that a node never sends its forwarding token to a port that uses
 * TLS. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/support/test.h"
#include "tests/unit/rpc/server/rig.h"

static int listener; /* in the leader's place */

/* A request of the user ada waits at node 2 for a leader of which only the port is there. */
static int setup(void **state)
{
    struct fake_service *follower = &rig.nodes[1].fake;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(at);
    (void)rig_setup(state);
    rig_start(1);
    follower->take_status = KTH_ERR_NOT_LEADER;
    follower->leader_id = 1;
    listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    assert_return_code(bind(listener, (struct sockaddr *)&at, size), errno);
    assert_return_code(listen(listener, 8), errno);
    assert_return_code(getsockname(listener, (struct sockaddr *)&at, &size), errno);
    (void)snprintf(follower->leader_address, sizeof(follower->leader_address), "127.0.0.1:%u",
                   ntohs(at.sin_port));
    client_heartbeat(client_greet_as(1, "ada"), 1, 0);
    return 0;
}

static int teardown(void **state)
{
    (void)close(listener);
    return rig_teardown(state);
}

/* The next link, and the first frame that comes on it. */
static int take_link(uint8_t bytes[512], struct frame *frame_out)
{
    int link = -1;
    ssize_t size = 0;
    RIG_WAIT((link = accept(listener, NULL, NULL)) >= 0);
    RIG_WAIT((size = recv(link, bytes, 512, MSG_DONTWAIT)) > 0);
    assert_int_equal(frame_decode(slice_of(bytes, (size_t)size), frame_out), KTH_OK);
    return link;
}

TEST(a_port_that_speaks_tls_gets_no_pass)
{
    static const uint8_t alert[] = {21, 3, 3, 0, 2, 2, 70}; /* a fatal one: RFC 8446, 6 */
    uint8_t bytes[512];
    struct frame frame;
    int link = take_link(bytes, &frame);
    assert_int_equal(frame.type, FRAME_PING);
    assert_int_equal(frame.payload.size, 0);
    assert_int_equal(write(link, alert, sizeof(alert)), sizeof(alert));
    assert_return_code(shutdown(link, SHUT_WR), errno);
    ssize_t more = -1;
    RIG_WAIT((more = recv(link, bytes, sizeof(bytes), MSG_DONTWAIT)) >= 0);
    assert_int_equal(more, 0);
    (void)close(link);
}

EACH_TEST_WITH(setup, teardown)
