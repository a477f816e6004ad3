/* i16_log_order.c - I16: the log order is a linearization of the history. Each response is the
 * command's result at one log position, which follows everything that any client knew when the
 * command was sent. */
#include "tests/sim/sim.h"

/* A claim that found nothing may be answered by the leader without an entry. */
static bool is_empty_claim(const struct call *call)
{
    struct result_header header;
    if (call->type != COMMAND_CLAIM || result_decode(call->answer, &header) != KTH_OK) return false;
    struct reader body;
    reader_init(&body, header.body);
    return header.status == KTH_OK && read_u16(&body) == 0;
}

static void ended(struct sim *sim, void *self, const struct call *call)
{
    (void)self;
    if (call->outcome != CALL_ANSWERED || !command_is_write(call->type)) return;
    uint64_t index = witness_find(&sim->witness, call->request, call->answer, call->begin_index);
    if (index == 0) {
        if (is_empty_claim(call)) return;
        sim_fail(sim, "I16",
                 "a command of type %u, asked at %llu ms of node %llu, was answered with "
                 "what is in no entry after %llu",
                 call->type, (unsigned long long)call->begin_ms, (unsigned long long)call->node,
                 (unsigned long long)call->begin_index);
        return;
    }
    if (index > sim->history.known_index) sim->history.known_index = index;
}

const struct checker check_i16_log_order = {.name = "I16", .call = ended};
