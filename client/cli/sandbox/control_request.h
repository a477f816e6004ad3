/* control_request.h - Reads an HTTP request to the control port, such as `POST /freeze/leader`. */
#ifndef KTH_CLIENT_CLI_SANDBOX_CONTROL_REQUEST_H
#define KTH_CLIENT_CLI_SANDBOX_CONTROL_REQUEST_H

#include "client/cli/sandbox/action.h"
#include "raft_fsm/base/bytes.h"

#define CONTROL_HEAD_BYTES_MAX 8192u

struct control_request {
    const char *rejection; /* An HTTP status such as "403 Forbidden", or NULL if it is valid. */
    char error[ACTION_ERROR_SIZE];
    struct action action;
};

/* Parses the head at the start of the untrusted @bytes, and ignores a body. Returns false if more
 * bytes are needed, which is never the case with CONTROL_HEAD_BYTES_MAX of them. */
bool control_request_parse(struct slice bytes, struct control_request *request_out);

#endif
