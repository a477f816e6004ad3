/* list_probes.h - Sends the probes of a job list that covers all queues (rpc/client/bulk/lookahead.h).
 *
 * The probes are sent just before one of the list's own queries, so their results usually arrive first.
 * The list never waits for a probe. */
#ifndef KTH_RPC_API_BULK_LIST_PROBES_H
#define KTH_RPC_API_BULK_LIST_PROBES_H

#include "rpc/api/request.h"
#include "rpc/client/bulk/lookahead.h"

/* Zero the struct before its first use, and do not move it. */
struct list_probes {
    struct lookahead lookahead;
    struct probe_slot *slots; /* One for each queue of a window. NULL until the first window. */
};

void list_probes_release(struct list_probes *probes);

/* Works like lookahead_open(). Also returns 0 if memory runs out, or if probes would delay the many
 * other calls of the request's user. */
uint32_t list_probes_open(struct list_probes *probes, const struct api_request *request);

/* Returns the empty command of the probe for the window's queue at @index. Encode the command, and then
 * call list_probes_send(). */
struct buffer *list_probes_command(struct list_probes *probes, uint32_t index);
void list_probes_send(struct list_probes *probes, struct api_request *request, uint32_t index);

/* Cancels the open probes, and drops the window. */
void list_probes_close(struct list_probes *probes);

#endif
