/* i21_liveness.c - I21: with a healthy majority and no faults, a waiting worker receives a
 * claimable job within a second, and the leader is stable. sim.c checks that the run ends in
 * time. */
#include "node/replica/replica_internal.h"
#include "tests/model/model_parts.h"
#include "tests/sim/sim.h"

#define HOLD_MS_MAX 1000u

struct seen {
    uint64_t delayed_until_ms;
    uint64_t term;
    unsigned terms; /* since the peace settled */
};

static bool is_outside(const struct sim *sim, uint64_t id)
{
    return (sim->nemesis.outside >> id & 1) != 0;
}

/* A node that has lost its data is connected, but ignores requests until it has rejoined. */
static bool may_not_respond(const struct sim *sim, uint64_t id)
{
    return is_outside(sim, id) ||
           (cluster_is_up(sim->cluster, id) && !cluster_replica(sim->cluster, id)->raft_started);
}

/* Returns how long the leader may hold a claim. A claim of a damaged payload also waits for a copy
 * from a member outside the healthy majority, until the repair times out. */
static uint64_t hold_ms_max(const struct sim *sim, struct seen *seen, uint64_t leader)
{
    const struct repair *repair = &cluster_replica(sim->cluster, leader)->payloads.repair;
    const struct repair_batch *batch = &repair->batch;
    /* If the faults dropped both a request and its repeat, the link looks like a stalled slow one. */
    bool is_delayed = batch->repeats > 0 && batch->start_ms < sim->peace_ms;
    for (uint32_t i = 0; i < batch->asked.count; i++) {
        if ((batch->pending[i] & batch->missing) == 0) continue;
        is_delayed |= may_not_respond(sim, batch->asked.at[i]);
    }
    for (uint32_t i = 0; i < repair->silent.count; i++) {
        is_delayed |= may_not_respond(sim, repair->silent.at[i]);
    }
    /* The repairs that queued behind a delayed one still need their usual time. */
    if (is_delayed) seen->delayed_until_ms = sim_now_ms(sim) + HOLD_MS_MAX;
    return sim_now_ms(sim) < seen->delayed_until_ms ? HOLD_MS_MAX + REPAIR_TIMEOUT_MS : HOLD_MS_MAX;
}

static bool skips(const struct sim *sim, const struct command_claim *claim,
                  const struct book_job *job)
{
    if (!sim->plan.declares_tasks) return false;
    const struct model *model = sim->witness.model;
    const struct model_job *stored = model_job_find(model, &job->id);
    const struct model_session *session = model_session_find(model, &claim->session);
    /* The claim of a session that has ended keeps its task list, and can get no job anyway. */
    return stored == NULL || session == NULL || model_skips(session, stored);
}

/* A claim that a node holds although there is a job for it. */
static void look_at_waiting(struct sim *sim, uint64_t leader, uint64_t limit_ms)
{
    /* A leader with a slow disk also holds a claim while it reads or writes payloads. */
    const struct replica *r = cluster_replica(sim->cluster, leader);
    if (is_outside(sim, leader) && (r->payloads.fetches.used > 0 || tail_is_behind(r))) return;
    for (uint32_t i = 0; i < sim->workload.count; i++) {
        const struct request *request = &sim->workload.actors[i].request;
        struct command command;
        uint64_t since;
        if (request->type != COMMAND_CLAIM || !port_is_held(&sim->port, request, leader, &since)) {
            continue;
        }
        if (command_decode(request->bytes, &command, NULL) != KTH_OK) continue;
        for (uint32_t j = 0; j < sim->book.job_count; j++) {
            const struct book_job *job = &sim->book.jobs[j];
            uint64_t both_ms = job->claimable_ms > since ? job->claimable_ms : since;
            if (job->claimable_ms == 0 || both_ms + limit_ms > sim_now_ms(sim)) continue;
            if (skips(sim, &command.claim, job)) continue;
            for (uint32_t q = 0; q < command.claim.queue_count; q++) {
                if (!slice_equal(command.claim.queues[q], book_queue_name(job->view.queue)))
                    continue;
                sim_fail(sim, "I21", "client %u waits for job %u, which can be claimed", i, j);
                return;
            }
        }
    }
}

static void watch(struct sim *sim, void *self)
{
    struct seen *seen = self;
    bool has_leader = sim->peace && sim->leader != 0 && cluster_is_up(sim->cluster, sim->leader);
    uint64_t limit_ms = has_leader ? hold_ms_max(sim, seen, sim->leader) : HOLD_MS_MAX;
    if (sim_is_settled(sim)) {
        if (seen->term == 0) seen->term = sim->leader_term;
        look_at_waiting(sim, sim->leader, limit_ms);
    }
    if (seen->term != 0 && sim->leader_term > seen->term) {
        seen->terms++;
        seen->term = sim->leader_term;
    }
    if (seen->terms > 3)
        sim_fail(sim, "I21", "%u elections although nothing is wrong", seen->terms);
}

const struct checker check_i21_liveness = {
    .name = "I21", .bytes = sizeof(struct seen), .watch = watch};
