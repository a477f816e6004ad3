#include "tests/sim/clients/workload.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "tests/sim/sim.h"

struct buffer *actor_command(struct actor *actor)
{
    buffer_clear(&actor->sim->workload.bytes);
    return &actor->sim->workload.bytes;
}

static void on_answer(struct request *request, enum kth_status status, struct slice result)
{
    struct actor *actor = request->context;
    struct result_header header;
    if (status != KTH_OK) {
        actor->given_up(actor);
        return;
    }
    if (result_decode(result, &header) != KTH_OK) {
        sim_fail(actor->sim, "I23", "a result cannot be read");
        return;
    }
    actor->answered(actor, &header);
}

void actor_ask(struct actor *actor, uint16_t type, uint32_t wait_ms)
{
    struct sim *sim = actor->sim;
    KTH_ASSERT(!sim->workload.bytes.failed);
    actor->request.type = type;
    actor->request.wait_ms = wait_ms;
    actor->request.bytes = buffer_slice(&sim->workload.bytes);
    actor->request.done = on_answer;
    actor->request.context = actor;
    port_ask(&sim->port, &actor->request);
}

static void turn(void *context)
{
    struct actor *actor = context;
    bool leaves = actor->request.guest != 0 && actor->sim->peace;
    if (actor->sim->over || leaves) return;
    actor->next(actor);
}

void actor_pause(struct actor *actor, uint32_t ms_max)
{
    uint64_t at = sim_now_ms(actor->sim) + 1 + prng_below(&actor->prng, (uint64_t)ms_max + 1);
    cluster_at(actor->sim->cluster, at, turn, actor);
}

void workload_start(struct workload *workload, struct sim *sim, uint64_t seed)
{
    const struct plan *plan = &sim->plan;
    const struct {
        uint32_t count;
        void (*start)(struct actor *actor);
    } kinds[] = {
        {plan->producers, producer_start}, {plan->workers, worker_start},
        {plan->operators, operator_start}, {plan->managers, manager_start},
        {plan->followers, follower_start}, {plan->clerks, clerk_start},
        {plan->guests, guest_start},
    };
    *workload = (struct workload){
        .jobs_left = plan->jobs,
        .clerk_first =
            plan->producers + plan->workers + plan->operators + plan->managers + plan->followers,
    };
    workload->actors = calloc(PORT_CLIENTS_MAX, sizeof(*workload->actors));
    KTH_ASSERT(workload->actors != NULL);
    buffer_init(&workload->bytes, SIZE_MAX);
    for (size_t kind = 0; kind < sizeof(kinds) / sizeof(kinds[0]); kind++) {
        for (uint32_t i = 0; i < kinds[kind].count; i++) {
            KTH_ASSERT(workload->count < PORT_CLIENTS_MAX);
            struct actor *actor = &workload->actors[workload->count];
            actor->sim = sim;
            actor->request.client = workload->count;
            prng_init(&actor->prng, seed + workload->count);
            kinds[kind].start(actor);
            workload->count++;
        }
    }
}

void workload_release(struct workload *workload)
{
    free(workload->actors);
    buffer_release(&workload->bytes);
}

bool workload_is_produced(const struct sim *sim)
{
    const struct plan *plan = &sim->plan;
    uint32_t first_manager = plan->producers + plan->workers + plan->operators;
    if (sim->workload.jobs_left > 0) return false;
    for (uint32_t i = 0; i < sim->workload.count; i++) {
        bool producer = i < plan->producers;
        bool manager = i >= first_manager && i < first_manager + plan->managers;
        bool clerk = i >= sim->workload.clerk_first && i < sim->workload.clerk_first + plan->clerks;
        if ((producer || manager || clerk) && !sim->workload.actors[i].idle) return false;
    }
    return true;
}
