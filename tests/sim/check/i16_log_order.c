/* i16_log_order.c - I16: the log order is a linearization of the history. Each response is the
 * command's result at one log position, which follows everything that any client knew when the
 * command was sent. */
#include "tests/sim/sim.h"

/* A claim that found nothing may be answered by the leader without an entry. Its response
 * therefore proves no log position, even if a later repeat of the claim has an entry. */
static bool is_empty_claim(const struct call *call)
{
    struct result_header header;
    if (call->type != COMMAND_CLAIM || result_decode(call->answer, &header) != KTH_OK) return false;
    struct reader body;
    reader_init(&body, header.body);
    return header.status == KTH_OK && read_u16(&body) == 0;
}

/* A claim that waited for payloads gets the result that a repeat would get a little later. That
 * result omits the jobs whose leases have ended since. */
static bool is_later_claim(struct sim *sim, const struct call *call)
{
    struct result_header header;
    struct claimed_job got;
    struct reader body;
    if (!sim->plan.payloads || call->type != COMMAND_CLAIM) return false;
    if (result_decode(call->answer, &header) != KTH_OK) return false;
    if (header.status != KTH_OK) return header.status == KTH_ERR_SESSION;
    reader_init(&body, header.body);
    (void)read_u16(&body);
    while (claimed_job_next(&body, &got)) {
        const struct book_job *job = book_job_find(&sim->book, &got.id);
        if (job == NULL || book_view_claimed(job, got.token) == NULL) return false;
    }
    return true;
}

static void ended(struct sim *sim, void *self, const struct call *call)
{
    (void)self;
    if (call->outcome != CALL_ANSWERED || !command_is_write(call->type)) return;
    if (is_empty_claim(call)) return;
    uint64_t index = witness_find(&sim->witness, call->request, call->answer, call->begin_index);
    if (index == 0) {
        if (is_later_claim(sim, call)) return;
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
