/* test_readme.c - Tests that the examples in rpc/README.md match the encoder and decoder. The
 * examples are the "```hex NAME" blocks, in which # starts a comment. Runs in the root of the
 * source tree. */
#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/wire/frame.h"
#include "rpc/wire/message.h"
#include "tests/support/test.h"

static char *readme;

static int load(void **state)
{
    (void)state;
    FILE *file = fopen("rpc/README.md", "re");
    if (file == NULL) return -1;
    readme = calloc(1, 1024 * 1024);
    if (readme != NULL) (void)!fread(readme, 1, 1024 * 1024 - 1, file);
    (void)fclose(file);
    return readme == NULL ? -1 : 0;
}

static int unload(void **state)
{
    (void)state;
    free(readme);
    return 0;
}

static int digit(char c)
{
    if (c >= '0' && c <= '9') return c - '0';
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* The bytes of the block @name. */
static void block_load(const char *name, struct buffer *to)
{
    char head[64];
    (void)snprintf(head, sizeof(head), "\n```hex %s\n", name);
    const char *at = strstr(readme, head);
    if (at == NULL) fail_msg("rpc/README.md has no block '%s'", name);
    for (at += strlen(head); strncmp(at, "```", 3) != 0; at++) {
        if (*at == '#') at += strcspn(at, "\n");
        if (digit(*at) < 0) continue;
        assert_true(digit(at[1]) >= 0);
        buffer_put_u8(to, (uint8_t)(digit(at[0]) * 16 + digit(at[1])));
        at++;
    }
}

/* The block @name must be exactly this frame. */
static void expect_block(const char *name, const struct frame *frame)
{
    struct buffer wanted;
    struct buffer written;
    struct frame decoded;
    buffer_init(&wanted, 4096);
    buffer_init(&written, 4096);
    frame_encode(&wanted, frame);
    block_load(name, &written);
    if (!slice_equal(buffer_slice(&wanted), buffer_slice(&written))) {
        for (size_t i = 0; i < wanted.size; i++) {
            (void)fprintf(stderr, "%02x%s", wanted.data[i], i % 16 == 15 ? "\n" : " ");
        }
        fail_msg("the block '%s' should be as above", name);
    }
    assert_int_equal(frame_decode(buffer_slice(&written), &decoded), KTH_OK);
    buffer_release(&wanted);
    buffer_release(&written);
}

static const struct kth_id job = {{0x01, 0x9a, 0xbb, 0xcc, 0xdd, 0xee, 0x70, 0x00, 0x80, 0x00, 0x00,
                                   0x00, 0x00, 0x00, 0x00, 0x07}};

TEST(the_hello_is_as_written)
{
    struct wire_hello hello = {.version_min = 1, .version_max = 1, .client = slice_text("example")};
    struct buffer payload;
    buffer_init(&payload, 1024);
    wire_hello_encode(&payload, &hello);
    struct frame frame = {.type = FRAME_HELLO, .payload = buffer_slice(&payload)};
    expect_block("hello", &frame);
    buffer_release(&payload);
}

TEST(the_welcome_is_as_written)
{
    struct wire_welcome welcome = {
        .version = 1,
        .node_id = 2,
        .cluster_id = 0x1122334455667788,
        .leader_id = 3,
        .leader_address = slice_text("127.0.0.1:7603"),
        .payload_max = FRAME_REQUEST_BYTES_MAX,
        .in_flight_max = 1024,
        .idle_ms = 60000,
        .nodes = slice_text("127.0.0.1:7603"),
    };
    struct buffer payload;
    buffer_init(&payload, 1024);
    wire_welcome_encode(&payload, &welcome);
    struct frame frame = {.type = FRAME_WELCOME, .payload = buffer_slice(&payload)};
    expect_block("welcome", &frame);
    buffer_release(&payload);
}

TEST(the_request_is_as_written)
{
    struct job_spec spec = {
        .id = job,
        .queue = slice_text("mail"),
        .worker = slice_text("send"),
        .args = slice_text("{\"to\":1}"),
        .max_attempts = 3,
    };
    struct buffer payload;
    buffer_init(&payload, 1024);
    command_encode_enqueue(&payload, &spec, 1);
    struct frame frame = {.request_id = 1,
                          .type = FRAME_REQUEST,
                          .deadline_ms = 30000,
                          .payload = buffer_slice(&payload)};
    expect_block("request", &frame);
    buffer_release(&payload);
}

TEST(the_result_is_as_written)
{
    struct buffer payload;
    buffer_init(&payload, 1024);
    size_t begin = result_begin(&payload, COMMAND_ENQUEUE);
    buffer_put_u16(&payload, 1);
    item_result_encode(&payload, KTH_OK, KTH_JOB_AVAILABLE, NULL);
    result_end(&payload, begin);
    struct frame frame = {.request_id = 1, .type = FRAME_RESULT, .payload = buffer_slice(&payload)};
    expect_block("result", &frame);
    buffer_release(&payload);
}

TEST(the_error_is_as_written)
{
    struct wire_error error = {
        .status = KTH_ERR_NOT_LEADER,
        .leader_id = 3,
        .leader_address = slice_text("127.0.0.1:7603"),
        .text = slice_text(kth_status_text(KTH_ERR_NOT_LEADER)),
    };
    struct buffer payload;
    buffer_init(&payload, 1024);
    wire_error_encode(&payload, &error);
    struct frame frame = {.request_id = 1, .type = FRAME_ERROR, .payload = buffer_slice(&payload)};
    expect_block("error", &frame);
    buffer_release(&payload);
}

TEST(the_cancel_is_as_written)
{
    struct frame frame = {.request_id = 1, .type = FRAME_CANCEL};
    expect_block("cancel", &frame);
}

ALL_TESTS_WITH(load, unload)
