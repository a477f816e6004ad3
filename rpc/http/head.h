/* head.h - Validates request heads more strictly than libmicrohttpd, to prevent request smuggling.
 *
 * If a proxy and this server parse a request differently, an attacker can hide a second request
 * inside the first. The server therefore rejects any head that violates RFC 9112 or makes the end
 * of the request ambiguous. README.md lists the rejected forms. */
#ifndef KTH_RPC_HTTP_HEAD_H
#define KTH_RPC_HTTP_HEAD_H

#include <microhttpd.h>
#include <stddef.h>
#include <stdint.h>

#include "rpc/http/target.h"

struct head {
    const char *method;
    struct target target;       /* The request target, split into its parts. */
    const char *target_address; /* The target's address in libmicrohttpd's buffer. */
    size_t target_size;
    const char *version;
    size_t bytes_max;
};

struct head_result {
    unsigned status;    /* HTTP error status, or 0 if the head is valid. */
    const char *why;    /* Human-readable reason for the error. */
    uint64_t body_size; /* UINT64_MAX if the body is chunked. */
};

/* Returns the value to use for MHD_OPTION_STRICT_FOR_CLIENT. */
int head_strictness(void);

struct head_result head_validate(struct MHD_Connection *base, const struct head *head);

#endif
