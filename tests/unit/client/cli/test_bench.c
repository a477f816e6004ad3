/* `kathikon bench` against a node that rejects one job of a bulk request. */
#include "client/cli/commands.h"
#include "tests/support/fake_server.h"
#include "tests/support/test.h"

static void reject_second_job(struct fake_server *server, const struct fake_request *request,
                              uint32_t number, struct fake_reply *reply)
{
    struct buffer *to = &reply->result;
    fake_good(server, request, number, reply);
    if (request->type != COMMAND_ENQUEUE) return;
    buffer_clear(to);
    size_t begin = result_begin(to, COMMAND_ENQUEUE);
    buffer_put_u16(to, 2);
    item_result_encode(to, KTH_OK, KTH_JOB_AVAILABLE, NULL);
    item_result_encode(to, KTH_ERR_LIMIT, 0, "too many jobs");
    result_end(to, begin);
}

TEST(a_rejected_job_ends_the_benchmark_before_the_claim_phase)
{
    struct fake_server *server = fake_server_start(reject_second_job, NULL);
    char *argv[] = {(char[]){"bench"}, (char[]){"--jobs=2"}, (char[]){"--batch=2"}, NULL};
    struct cli cli = {.command = &command_bench,
                      .argc = 2,
                      .argv = argv + 1,
                      .nodes = server->address,
                      .timeout_ms = 30000};
    assert_int_equal(command_bench.run(&cli), cli_exit_of(KTH_ERR_LIMIT));
    kth_client_close(cli.client, 0);
    fake_server_stop(server);
    assert_true(server->request_count > 0);
    for (uint32_t i = 0; i < server->request_count; i++) {
        assert_int_not_equal(server->requests[i].type, COMMAND_CLAIM);
    }
    fake_server_free(server);
}
