/* push.h - Push delivery: a job handler that POSTs each job to an HTTP endpoint.
 * docs/reference/push.md specifies what the endpoint sees. */
#ifndef KTH_CLIENT_CLI_PUSH_PUSH_H
#define KTH_CLIENT_CLI_PUSH_PUSH_H

#include <kathikon/worker.h>

#include "client/cli/push/push_options.h"
#include "rpc/net/error.h"

struct push;

/* Validates @options, whose strings must outlive the result. On failure, sets @err and returns NULL.
 * The status is KTH_ERR_INVALID or KTH_ERR_IO if the options are at fault. */
struct push *push_new(const struct push_options *options, struct error *err);

/* Starts to ping the endpoint, and lets @worker claim jobs only while the endpoint is up. Messages go to
 * the worker's listener. On failure, sets the worker's error. */
enum kth_status push_start(struct push *push, struct kth_worker *worker);

/* Delivers one job and sets its outcome. Call this function from the worker's handler. */
void push_deliver(struct push *push, struct kth_task *task);

/* Call push_stop() before closing the worker, and push_free() afterward. Both accept NULL. */
void push_stop(struct push *push);
void push_free(struct push *push);

#endif
