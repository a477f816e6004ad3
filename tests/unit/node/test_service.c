/* test_service.c - Tests the service behind the client port: it first decides which node handles
 * a request, and then whether the caller has permission. */
#include "node/access/caller.h"
#include "node/service/service.h"
#include "tests/support/cluster_mem.h"
#include "tests/support/decoded.h"
#include "tests/support/test.h"

#define NODES 3u

/* The leader's rights hold, since others may not have heard of the newest: they say only that they do not lead. */
TEST(a_request_is_judged_by_who_answers_it_alone)
{
    struct cluster_options options;
    cluster_options_init(&options, NODES, 46);
    struct cluster *cluster = cluster_new(&options);
    struct caller nobody = {.rights = rights_of(slice_of(NULL, 0))};
    struct buffer bytes;
    struct service_request request;
    buffer_init(&bytes, 256);
    command_encode_queue_name(&bytes, COMMAND_QUEUE_DELETE,
                              &(struct command_queue_name){.queue = slice_text("mail")});
    cluster_start_all(cluster);
    cluster_run(cluster, 5000);
    uint64_t leader = cluster_leader(cluster);
    assert_true(leader != 0);
    for (uint64_t id = 1; id <= NODES; id++) {
        static struct node_service service;
        struct error err = {.text = ""};
        const struct service_call ask = {.caller = &nobody,
                                         .command = decoded(buffer_slice(&bytes))};
        node_service_init(&service, id);
        service.replica = cluster_replica(cluster, id);
        enum kth_status status =
            service.service.ops->submit(&service.service, &ask, &request, &err);
        assert_int_equal(status, id == leader ? KTH_ERR_REFUSED : KTH_ERR_NOT_LEADER);
        assert_int_equal(err.text[0] != '\0', id == leader);
    }
    buffer_release(&bytes);
    cluster_free(cluster);
}
