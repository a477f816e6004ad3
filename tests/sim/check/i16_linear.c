/* i16_linear.c - I16: the history of the private queue (clients/linear_client.c) is
 * linearizable. The check uses only requests and responses, not the log or any node's state. */
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "tests/sim/linear/linear.h"
#include "tests/sim/sim.h"

#define STEPS_MAX 60000u

struct making { /* the history of the clerks, as far as it is one */
    struct sim *sim;
    struct linear_op *ops;
    size_t count;
};

/* The place of a job among those of the clerks. */
static uint16_t number_of(const struct making *making, const struct kth_id *id)
{
    const struct workload *workload = &making->sim->workload;
    const struct book_job *job = book_job_find(&making->sim->book, id);
    uint16_t number = 0;
    while (number < workload->clerk_count && workload->clerk_jobs[number] != job->number) {
        number++;
    }
    KTH_ASSERT(number < workload->clerk_count);
    return number;
}

/* The question. False: it is none about the queue. */
static bool ask_fill(const struct making *making, const struct command *command,
                     struct linear_op *op)
{
    struct command_enqueue jobs = command->enqueue;
    struct command_complete items = command->complete;
    struct job_spec spec;
    struct finish_item item;
    enum kth_status status;
    const char *why;
    const struct kth_id *id = NULL;
    switch (command->type) {
    case COMMAND_ENQUEUE:
        (void)enqueue_next(&jobs, &spec, NULL, &status, &why);
        op->kind = LINEAR_ENQUEUE;
        op->priority = (uint8_t)spec.priority;
        op->max_attempts = spec.max_attempts;
        id = &spec.id;
        break;
    case COMMAND_CLAIM:
        op->kind = LINEAR_CLAIM;
        op->claim_no = command->claim.claim_no;
        return true;
    case COMMAND_QUEUE_SET:
        op->kind = command->queue_set.settings.paused != 0 ? LINEAR_PAUSE : LINEAR_RESUME;
        return true;
    case COMMAND_COMPLETE:
        (void)complete_next(&items, &item, &status, &why);
        op->kind = LINEAR_COMPLETE;
        op->token = item.token;
        id = &item.id;
        break;
    case COMMAND_FAIL:
        op->kind = LINEAR_FAIL;
        op->token = command->fail.token;
        id = &command->fail.id;
        break;
    case COMMAND_RELEASE:
        op->kind = LINEAR_RELEASE;
        op->token = command->release.token;
        id = &command->release.id;
        break;
    case COMMAND_CANCEL:
        op->kind = LINEAR_CANCEL;
        id = &command->cancel.id;
        break;
    case COMMAND_RETRY:
        op->kind = LINEAR_RETRY;
        id = &command->retry.id;
        break;
    case QUERY_JOB:
        op->kind = LINEAR_READ;
        id = &command->query_job.id;
        break;
    default: return false;
    }
    op->job = number_of(making, id);
    return true;
}

static void answer_fill(const struct making *making, struct slice bytes, struct linear_op *op)
{
    static struct kth_job record;
    struct result_header header = {.status = KTH_ERR_FORMAT};
    struct reader body;
    struct item_result item = {.status = KTH_ERR_FORMAT};
    struct claimed_job claimed;
    struct moved_result moved = {.state = 0};
    (void)result_decode(bytes, &header);
    op->answer.status = (uint16_t)header.status;
    if (header.status != KTH_OK) return;
    reader_init(&body, header.body);
    switch (op->kind) {
    case LINEAR_ENQUEUE:
    case LINEAR_COMPLETE:
        (void)read_u16(&body);
        (void)item_result_next(&body, &item);
        op->answer.status = (uint16_t)item.status;
        op->answer.state = item.state;
        break;
    case LINEAR_CLAIM:
        op->answer.any = read_u16(&body) > 0 && claimed_job_next(&body, &claimed);
        if (!op->answer.any) break;
        op->answer.job = number_of(making, &claimed.id);
        op->answer.token = claimed.token;
        break;
    case LINEAR_READ:
        if (kth_job_decode(header.body.data, header.body.size, &record) != KTH_OK) break;
        op->answer.state = record.state;
        op->answer.token = record.token;
        op->answer.attempts = record.attempts;
        break;
    case LINEAR_PAUSE:
    case LINEAR_RESUME: break;
    default:
        (void)moved_result_decode(header.body, &moved);
        op->answer.state = moved.state;
        break;
    }
}

static void call_add(struct making *making, const struct call *call, uint32_t first)
{
    struct linear_op *op = &making->ops[making->count];
    struct command command;
    *op = (struct linear_op){
        .begin = call->begin_order, .end = UINT64_MAX, .session = (uint8_t)(call->client - first)};
    if (call->outcome == CALL_REFUSED) return; /* it did not happen */
    if (command_decode(call->request, &command, NULL) != KTH_OK) return;
    if (!ask_fill(making, &command, op)) return;
    if (call->outcome == CALL_ANSWERED) {
        op->end = call->end_order;
        answer_fill(making, call->answer, op);
    }
    making->count++;
}

static void end(struct sim *sim, void *self)
{
    (void)self;
    struct history *history = &sim->history;
    struct making making = {.sim = sim};
    uint32_t first = sim->workload.clerk_first;
    uint64_t until = sim->peace_order;
    if (sim->plan.clerks == 0) return;
    making.ops = calloc(LINEAR_OPS_MAX, sizeof(*making.ops));
    KTH_ASSERT(making.ops != NULL);
    for (size_t i = 0; i < history->count; i++) {
        const struct call *call = history_call(history, i);
        if (call->client < first || call->client >= first + sim->plan.clerks) continue;
        if (making.count == LINEAR_OPS_MAX && call->begin_order < until) until = call->begin_order;
        if (call->begin_order >= until) break;
        call_add(&making, call, first);
    }
    /* What was answered later may have seen things that are no part of this. */
    for (size_t i = 0; i < making.count; i++) {
        if (making.ops[i].end >= until) making.ops[i].end = UINT64_MAX;
    }
    static const char *const verdicts[] = {"an order is found", "no order", "no end in sight"};
    size_t stuck;
    enum linear_verdict verdict = linear_check(making.ops, making.count, STEPS_MAX, &stuck);
    sim->linear[verdict]++;
    cluster_say(sim->cluster, "the clerks asked %zu times: %s", making.count, verdicts[verdict]);
    if (verdict == LINEAR_NO) {
        const struct linear_op *op = &making.ops[stuck];
        sim_fail(sim, "I16", "no order explains what the clerks saw: see op %zu of kind %u, job %u",
                 stuck, op->kind, op->job);
    }
    free(making.ops);
}

const struct checker check_i16_linear = {.name = "I16", .end = end};
