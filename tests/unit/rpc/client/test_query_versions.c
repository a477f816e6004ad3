/* test_query_versions.c - Tests that no sender requests a query's result in an old shape. */
#include <glob.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/layout.h"
#include "raft_fsm/fsm.h"
#include "rpc/client/call_engine.h"
#include "rpc/client/os.h"
#include "tests/support/fake_server.h"
#include "tests/support/test.h"

/* Returns true if the version changes what the query selects, so that the caller must choose it. */
static bool is_filter(uint16_t type, uint8_t version)
{
    /* These two flags only add to the result. */
    if (type == QUERY_SCHEDULE || type == QUERY_EXPORT) return false;
    return command_version_find(type, version)->fields[0].place != ADDED_NOWHERE;
}

/* Submits the header of a command, and returns the version that arrives at the node. */
static uint8_t version_sent(uint16_t type, uint8_t version)
{
    static struct call_engine calls;
    struct call call;
    char why[ENDPOINTS_WHY_SIZE];
    struct fake_server *node = fake_server_start(fake_good, NULL);
    calls = (struct call_engine){0};
    assert_int_equal(endpoints_parse(node->address, 1, &calls.endpoints, why), KTH_OK);
    call_engine_init(&calls, "test", 60000);
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_tick(&call.command);
    put_u16(call.command.data + HEADER_TYPE, type);
    call.command.data[HEADER_VERSION] = version;
    call.deadline_ms = os_now_ms() + 60000;
    call_engine_submit(&calls, &call);
    while (call.state != CALL_DONE) {
        (void)poll(NULL, 0, 1);
        call_engine_step(&calls);
    }
    call_release(&call);
    call_engine_release(&calls);
    fake_server_stop(node);
    assert_int_equal(node->request_count, 1);
    uint8_t sent = node->requests[0].bytes[HEADER_VERSION];
    fake_server_free(node);
    return sent;
}

static void check_version(const char *name, uint16_t type, uint8_t version, uint32_t level)
{
    if (command_is_write(type) || level > LEVEL_SERVED_MIN) return;
    uint8_t sent = version_sent(type, COMMAND_VERSION);
    if (is_filter(type, version)) {
        assert_true(sent < version);
        assert_int_equal(version_sent(type, version), version);
    } else if (sent < version) {
        fail_msg("%s is sent in version %u, although version %u exists", name, sent, version);
    }
}

TEST(the_call_engine_sends_the_newest_version_of_each_query_and_adds_no_filter)
{
#define V(type, version, level, ...) check_version(#type, type, version, level);
    VERSION_TABLE(V)
#undef V
}

static bool builds_requests(const char *path)
{
    char line[256];
    bool is_found = false;
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    while (!is_found && fgets(line, sizeof line, file) != NULL) {
        is_found = strstr(line, " = FRAME_REQUEST,") != NULL;
    }
    (void)fclose(file);
    return is_found;
}

/* A new file in this list must call query_raise_version(), and needs its own test. */
TEST(only_known_senders_build_request_frames)
{
    static const char *const senders[] = {
        "client/cli/sandbox/twice.c", /* See test_sandbox_twice.c. */
        "rpc/client/call_engine.c",   /* The library, the CLI, and the HTTP and SQS APIs. */
        "rpc/client/scouts.c",        /* Sends only QUERY_CLUSTER, which has one version. */
        "rpc/server/forward_link.c",  /* Forwards a client's bytes. */
    };
    const size_t count = sizeof senders / sizeof *senders;
    size_t found = 0;
    glob_t files;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread runs */
    assert_int_equal(glob("{client,node,rpc}/{,*/,*/*/,*/*/*/}*.c", GLOB_BRACE, NULL, &files), 0);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        if (!builds_requests(files.gl_pathv[i])) continue;
        assert_string_equal(files.gl_pathv[i], found < count ? senders[found] : "no other file");
        found++;
    }
    assert_int_equal(found, count);
    globfree(&files);
}
