/* status_uv.h - Translates libuv error codes to enum kth_status. */
#ifndef KTH_RPC_NET_STATUS_UV_H
#define KTH_RPC_NET_STATUS_UV_H

#include "rpc/net/error.h"

/* Returns the status for a libuv code:
 *
 * - KTH_OK for 0
 * - KTH_ERR_UNAVAILABLE for a refused connection or an unreachable address
 * - KTH_ERR_CLOSED for a closed connection
 * - KTH_ERR_NOT_FOUND for an unknown host name
 * - KTH_ERR_BUSY for an address that is in use
 * - KTH_ERR_IO if no more specific status applies */
enum kth_status status_from_uv(int uv_code);

/* Works like error_set() with status_from_uv(@uv_code), and appends libuv's description of the
 * code. */
enum kth_status error_uv(struct error *err, int uv_code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
