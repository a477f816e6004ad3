/* test_push_headers.c - Tests the headers that `work --url` reads and writes. */

#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "client/cli/push/push_credentials.h"
#include "client/cli/push/push_request.h"
#include "client/cli/push/push_response.h"
#include "tests/support/test.h"

#define WALL_MS 784111777000u /* Sun, 06 Nov 1994 08:49:37 GMT */
#define SECRET  "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw\n"

static struct push_response parse(const char *line)
{
    struct push_response response = {.status = 0};
    push_response_header(&response, slice_text(line), WALL_MS);
    return response;
}

TEST(retry_after_takes_seconds_or_a_date_within_limits)
{
    static const struct {
        const char *line;
        uint32_t ms;
    } rows[] = {
        {"retry-after:\t7 \r\n", 7000},
        {"Retry-After: 0", 1000},
        {"Retry-After: 99999999999999999999999", 86400000},
        {"Retry-After: Sun, 06 Nov 1994 08:50:37 GMT", 60000},
        {"Retry-After: Sunday, 06-Nov-94 08:50:37 GMT", 60000},
        {"Retry-After: Sun Nov  6 08:50:37 1994", 60000},
        {"Retry-After: Sat, 05 Nov 1994 08:50:37 GMT", 1000},
        {"Retry-After: -1", 0},
        {"Retry-After: 1.5", 0},
        {"Retry-After:", 0},
        {"Retry-After: " SECRET SECRET, 0},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_int_equal(parse(rows[i].line).retry_after_ms, rows[i].ms);
    }
}

TEST(only_the_final_response_can_discard)
{
    struct push_response response = parse("kathikon-discard: True\r\n");
    assert_true(response.discards);
    push_response_header(&response, slice_text("HTTP/1.1 200 OK\r\n"), WALL_MS);
    assert_false(response.discards);
    assert_false(parse("Kathikon-Discard: false").discards);
}

TEST(only_the_final_response_can_confirm)
{
    struct push_response response = parse("kathikon-handled: True\r\n");
    assert_true(response.is_handled);
    push_response_header(&response, slice_text("HTTP/1.1 200 OK\r\n"), WALL_MS);
    assert_false(response.is_handled);
    assert_false(parse("Kathikon-Handled: false").is_handled);
}

TEST(only_a_valid_trace_becomes_a_header)
{
    static const char *const traces[] = {
        "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
        "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-0",
        "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-011",
        "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169\r\na: 1-01",
        "ff-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
        "00-00000000000000000000000000000000-b7ad6b7169203331-01",
        "00-0af7651916cd43dd8448eb211c80319c-0000000000000000-01",
    };
    for (size_t i = 0; i < sizeof traces / sizeof *traces; i++) {
        assert_int_equal(push_has_traceparent(slice_text(traces[i])), i == 0);
    }
}

static struct push_credentials credentials;

/* Reads @text as the contents of @file, and returns the error message or "". */
static const char *load(struct push_file *file, const char *text)
{
    static struct error err;
    static char path[64];
    int fd = memfd_create("credentials", MFD_CLOEXEC);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    push_credentials_init(&credentials, &(struct push_options){.url = NULL});
    file->path = path;
    bool is_read = push_credentials_read(&credentials, &err);
    (void)close(fd);
    return is_read ? "" : err.text;
}

TEST(the_signature_matches_the_test_vector_of_standard_webhooks)
{
    struct buffer lines;
    buffer_init(&lines, 1000);
    assert_string_equal(load(&credentials.secrets, "# current\r\n\n " SECRET), "");
    push_credentials_sign(&credentials, "msg_p5jXN8AQM9LWM0D4loKWxJek", 1614265330,
                          slice_text("{\"test\": 2432232314}"), &lines);
    assert_true(slice_contains(
        buffer_slice(&lines),
        slice_text("webhook-signature: v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=")));
    buffer_release(&lines);
}

TEST(invalid_files_are_rejected)
{
    static char large[PUSH_FILE_MAX + 2];
    struct push_file *secrets = &credentials.secrets;
    struct push_file *headers = &credentials.headers;
    memset(large, '#', PUSH_FILE_MAX + 1);
    assert_non_null(strstr(load(secrets, large), "limit of 16384"));
    assert_non_null(strstr(load(secrets, ""), "no entries"));
    assert_non_null(strstr(load(secrets, SECRET "whsec_c2hvcnQ="), "entry 2: expected whsec_"));
    assert_non_null(strstr(load(secrets, SECRET SECRET SECRET SECRET SECRET), "entry 5"));
    assert_non_null(strstr(load(headers, "Bearer abc"), "Name: value"));
    assert_non_null(strstr(load(headers, "Host:"), "Name: value"));
    assert_non_null(strstr(load(headers, "A: b\rC: d"), "control characters"));
    assert_non_null(strstr(load(headers, "Content-Length: 1"), "controls this header"));
}
