#include "rpc/client/cluster_survey.h"

#include <poll.h>
#include <stdlib.h>

#include "raft_fsm/base/cluster_id.h"
#include "raft_fsm/command/command.h"
#include "rpc/client/os.h"

static_assert(ENDPOINTS_MAX <= 32, "the survey has one bit for each endpoint");

/* A connection to one node. The engine connects only while a call is open, so each probe submits a
 * query that every user is permitted to send. */
struct probe {
    struct call_engine calls;
    struct call call;
};

static void probe_start(struct probe *probe, const struct endpoint *node, const struct dial *model,
                        uint64_t deadline_ms)
{
    probe->calls.endpoints =
        (struct endpoints){.count = 1, .alone = true, .hinted = ENDPOINTS_NONE, .nodes = {*node}};
    /* The connect timeout is effectively unlimited, so only the call's deadline applies. */
    call_engine_init(&probe->calls, "", UINT32_MAX / 16);
    dial_init_like(&probe->calls.dial, model);
    call_init(&probe->call, KTH_COMMAND_BYTES_MAX);
    probe->call.any_node = true;
    probe->call.deadline_ms = deadline_ms;
    command_encode_query_plain(&probe->call.command, QUERY_CLUSTER);
    call_engine_submit(&probe->calls, &probe->call);
}

/* Returns false once the node has responded or failed. A failed connection is not retried. */
static bool probe_step(struct probe *probe)
{
    if (probe->call.state == CALL_DONE) return false;
    call_engine_step(&probe->calls);
    if (probe->calls.endpoints.streak > 0) {
        call_engine_give_up(&probe->calls);
        call_engine_step(&probe->calls);
    }
    return probe->call.state != CALL_DONE;
}

static void probes_wait(struct probe *probes, uint32_t count, uint64_t deadline_ms)
{
    for (;;) {
        struct pollfd polled[ENDPOINTS_MAX];
        nfds_t open = 0;
        uint64_t due_ms = deadline_ms;
        for (uint32_t i = 0; i < count; i++) {
            if (!probe_step(&probes[i])) continue;
            polled[open].fd = call_engine_wait_fd(&probes[i].calls, &polled[open].events);
            open++;
            uint64_t own_ms = call_engine_due_ms(&probes[i].calls);
            if (own_ms < due_ms) due_ms = own_ms;
        }
        if (open == 0) return;
        uint64_t now_ms = os_now_ms();
        (void)poll(polled, open, due_ms > now_ms ? (int)(due_ms - now_ms) : 1);
    }
}

bool cluster_survey_run(const struct endpoints *endpoints, const struct dial *model,
                        uint64_t deadline_ms, struct cluster_survey *survey_out)
{
    struct probe *probes = calloc(endpoints->count, sizeof *probes);
    if (probes == NULL) return false;
    for (uint32_t i = 0; i < endpoints->count; i++) {
        probe_start(&probes[i], &endpoints->nodes[i], model, deadline_ms);
    }
    probes_wait(probes, endpoints->count, deadline_ms);
    survey_out->count = endpoints->count;
    survey_out->silent = 0;
    for (uint32_t i = 0; i < endpoints->count; i++) {
        survey_out->cluster_ids[i] = probes[i].calls.cluster_id;
        if (probes[i].call.status == KTH_ERR_TIMEOUT && probes[i].calls.node_error[0] == '\0') {
            survey_out->silent |= 1u << i;
        }
        call_release(&probes[i].call);
        call_engine_release(&probes[i].calls);
    }
    free(probes);
    return true;
}

uint64_t cluster_survey_successor(const struct cluster_survey *survey)
{
    uint64_t newest = 0;
    for (uint32_t i = 0; i < survey->count; i++) {
        uint64_t id = survey->cluster_ids[i];
        for (uint32_t k = 0; k < survey->count && id != 0; k++) {
            uint64_t older = newest != 0 ? newest : survey->cluster_ids[k];
            if (older != 0 && cluster_id_is_after(id, older)) newest = id;
        }
    }
    return newest;
}

uint64_t cluster_survey_rival(const struct cluster_survey *survey, uint64_t cluster_id)
{
    for (uint32_t i = 0; i < survey->count; i++) {
        uint64_t id = survey->cluster_ids[i];
        if (id != 0 && id != cluster_id && !cluster_id_is_after(cluster_id, id)) return id;
    }
    return 0;
}
