#include "client/cli/sandbox/control_request.h"

#include <stdio.h>
#include <string.h>

static struct control_request rejected(const char *status, const char *error)
{
    struct control_request request = {.rejection = status};
    (void)snprintf(request.error, sizeof(request.error), "%s", error);
    return request;
}

static struct control_request head_parse(const char *head, size_t size)
{
    struct control_request request = {0};
    struct action_line line = {0};
    const char *path = head + strcspn(head, " \r\n");
    const char *version = strncmp(path, " /", 2) == 0 ? path + 1 + strcspn(path + 1, " \r\n") : "";
    if (strlen(head) != size || strncmp(version, " HTTP/1.", strlen(" HTTP/1.")) != 0) {
        return rejected("400 Bad Request", "expected a request such as POST /status HTTP/1.1");
    }
    /* A browser adds this header to every POST, and a page cannot remove it. */
    if (strcasestr(head, "\norigin:") != NULL) {
        return rejected("403 Forbidden",
                        "web pages may not control the sandbox; omit the Origin header");
    }
    if (strncmp(head, "POST ", strlen("POST ")) != 0) {
        return rejected("405 Method Not Allowed", "use POST, as in POST /freeze/leader");
    }
    for (; path < version; path++) {
        action_line_add(&line, (char)(*path == '/' ? ' ' : *path));
    }
    if (!action_parse(line, &request.action, request.error)) request.rejection = "400 Bad Request";
    return request;
}

bool control_request_parse(struct slice bytes, struct control_request *request_out)
{
    char head[CONTROL_HEAD_BYTES_MAX];
    if (bytes.size == 0) return false;
    size_t size = bytes.size < CONTROL_HEAD_BYTES_MAX ? bytes.size : CONTROL_HEAD_BYTES_MAX;
    const uint8_t *end = memmem(bytes.data, size, "\r\n\r\n", 4);
    if (end == NULL && size < CONTROL_HEAD_BYTES_MAX) return false;
    if (end == NULL) {
        *request_out = rejected("431 Request Header Fields Too Large",
                                "the request line and the headers exceed 8 KiB");
        return true;
    }
    size = (size_t)(end - bytes.data);
    memcpy(head, bytes.data, size);
    head[size] = '\0';
    *request_out = head_parse(head, size);
    return true;
}
