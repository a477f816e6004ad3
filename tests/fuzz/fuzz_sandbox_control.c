/* fuzz_sandbox_control.c - Fuzzes the reader of the sandbox's control port. Only a POST without an
 * Origin header may yield a command, and an error must be printable. */
#include <stdlib.h>
#include <strings.h>

#include "client/cli/sandbox/control_request.h"
#include "raft_fsm/base/text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct control_request request;
    const struct slice input = slice_of(data, size);
    if (!control_request_parse(input, &request)) {
        if (size >= CONTROL_HEAD_BYTES_MAX || slice_contains(input, slice_text("\r\n\r\n"))) {
            abort();
        }
        return 0;
    }
    if (request.rejection != NULL) {
        if (request.error[0] == '\0' || !text_is_printable_utf8(slice_text(request.error))) abort();
        return 0;
    }
    const struct action *action = &request.action;
    if (action->target > TARGET_LEADER || action->delay_ms > ACTION_DELAY_MS_MAX) abort();
    if (memcmp(data, "POST /", 6) != 0) abort();
    for (size_t at = 0; at + 8 <= size && memcmp(data + at, "\r\n\r\n", 4) != 0; at++) {
        if (strncasecmp((const char *)data + at, "\nOrigin:", 8) == 0) abort();
    }
    return 0;
}
