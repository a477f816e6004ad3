#include "rpc/api/bulk/list_probes.h"

#include <stdlib.h>

#include "raft_fsm/base/limits.h"
#include "rpc/api/api_internal.h"

struct probe_slot {
    struct node_call upstream;
    struct list_probes *probes;
};

static void cancel_all(struct list_probes *probes)
{
    for (size_t i = 0; probes->slots != NULL && i < LOOKAHEAD_QUEUES_MAX; i++) {
        node_conn_cancel(&probes->slots[i].upstream);
    }
}

void list_probes_release(struct list_probes *probes)
{
    cancel_all(probes);
    for (size_t i = 0; probes->slots != NULL && i < LOOKAHEAD_QUEUES_MAX; i++) {
        call_release(&probes->slots[i].upstream.call);
    }
    free(probes->slots);
}

/* Allocates the slots unless they exist. Returns false if memory runs out. */
static bool ensure_slots(struct list_probes *probes)
{
    if (probes->slots != NULL) return true;
    probes->slots = calloc(LOOKAHEAD_QUEUES_MAX, sizeof *probes->slots);
    if (probes->slots == NULL) return false;
    for (size_t i = 0; i < LOOKAHEAD_QUEUES_MAX; i++) {
        probes->slots[i].probes = probes;
        call_init(&probes->slots[i].upstream.call, KTH_COMMAND_BYTES_MAX);
    }
    return true;
}

uint32_t list_probes_open(struct list_probes *probes, const struct api_request *request)
{
    if (node_conn_is_crowded(&request->api_client->node_conn)) return 0;
    uint32_t width = lookahead_open(&probes->lookahead);
    if (width == 0) return 0;
    cancel_all(probes); /* A late result of the previous window would concern another queue. */
    return ensure_slots(probes) ? width : 0;
}

struct buffer *list_probes_command(struct list_probes *probes, uint32_t index)
{
    return node_conn_reset(&probes->slots[index].upstream);
}

static void on_result(struct call *call)
{
    struct probe_slot *slot = call->owner;
    node_conn_finished(&slot->upstream);
    lookahead_record(&slot->probes->lookahead, (uint32_t)(slot - slot->probes->slots), call);
    call_reset(call);
}

void list_probes_send(struct list_probes *probes, struct api_request *request, uint32_t index)
{
    struct probe_slot *slot = &probes->slots[index];
    slot->upstream.call.stale = request->stale;
    slot->upstream.call.accepts_hidden = request->upstream.call.accepts_hidden;
    (void)api_call_parallel(request, &slot->upstream, slot, on_result);
}

void list_probes_close(struct list_probes *probes)
{
    cancel_all(probes);
    lookahead_close(&probes->lookahead);
}
