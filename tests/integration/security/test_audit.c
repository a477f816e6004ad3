/* test_audit.c - Tests that a node writes an audit line before it responds to each mutating
 * command that a client can send. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <kathikon/users.h>

#include "raft_fsm/command/command.h"
#include "tests/integration/harness/cluster.h"
#include "tests/integration/harness/raw.h"
#include "tests/support/golden.h"
#include "tests/support/test.h"

#define ANSWER_MS 40000u /* an example may wait for jobs that are not there */

static struct cluster cluster;
static char path[PROCESS_PATH_MAX];

static int setup(void **state)
{
    *state = &cluster;
    cluster_init(&cluster, 1, NULL);
    (void)snprintf(path, sizeof(path), "%s/audit.json", cluster.folder);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
    if (setenv("KATHIKON_AUDIT_LOG", path, 1) != 0) return -1;
    cluster_start_all(&cluster);
    (void)cluster_wait_leader(&cluster, 20000);
    /* The examples carry no access token, and one of them creates a user. */
    struct kth_client *client = cluster_client(&cluster, ANSWER_MS);
    struct kth_user_change change;
    kth_user_change_init(&change);
    change.rights = "cluster";
    enum kth_status status = kth_user_set(client, "anonymous", &change, NULL);
    kth_client_close(client, 0);
    return status == KTH_OK ? 0 : -1;
}

static void send_example(const char *name, enum command_kind kind)
{
    static uint64_t id;
    char file[64];
    char line[128];
    struct raw raw;
    struct frame answer;
    struct buffer bytes;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    (void)snprintf(file, sizeof(file), "command/%s.hex", name);
    assert_true(golden_load(file, &bytes));
    /* The example adds to no batch, so it is a running job's plain enqueue. */
    if (strcmp(name, "batch_add") == 0) name = "enqueue";
    if (strcmp(name, "actions") == 0) name = "change"; /* Each action has its own line. */
    (void)snprintf(line, sizeof(line), "\"command\":\"%s\"", name);
    assert_int_equal(truncate(path, 0), 0);
    assert_true(raw_open(&raw, cluster.client_ports[0]));
    assert_true(raw_hello(&raw));
    const struct frame request = {
        .request_id = ++id, .type = FRAME_REQUEST, .payload = buffer_slice(&bytes)};
    assert_true(raw_send_frame(&raw, &request));
    if (!raw_receive(&raw, &answer, ANSWER_MS)) fail_msg("%s: no answer", name);
    if (file_contains(path, line) == (kind == COMMAND_KIND_LEADERS)) {
        fail_msg("%s: has it a line?", name);
    }
    raw_close(&raw);
    buffer_release(&bytes);
}

TEST(each_command_that_changes_something_has_its_line_before_its_answer)
{
#define X(type, number, name, body, since, kind, ...) send_example(#name, COMMAND_KIND_##kind);
    COMMAND_TABLE(X)
#undef X
}

ALL_TESTS_WITH(setup, cluster_teardown)
