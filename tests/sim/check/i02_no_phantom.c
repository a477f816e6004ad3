/* i02_no_phantom.c - I2: every job that is stored or handed out matches a client's request
 * exactly. */
#include "tests/sim/sim.h"

static void claimed(struct sim *sim, struct slice body)
{
    struct reader reader;
    reader_init(&reader, body);
    (void)read_u16(&reader);
    struct claimed_job got;
    while (claimed_job_next(&reader, &got)) {
        const struct book_job *job = book_job_find(&sim->book, &got.id);
        struct job_spec spec;
        if (job == NULL) {
            sim_fail(sim, "I2", "a job was given out that nobody enqueued");
            return;
        }
        book_spec(job, &spec);
        /* It may have been changed before it was claimed. */
        const struct job_view *then = book_view_claimed(job, got.token);
        bool placed = then == NULL || (slice_equal(got.queue, book_queue_name(then->queue)) &&
                                       got.priority == then->priority);
        if (!placed || !slice_equal(got.args, spec.args) || !slice_equal(got.worker, spec.worker) ||
            got.max_attempts != spec.max_attempts) {
            sim_fail(sim, "I2", "job %u is given out as another than was enqueued", job->number);
        }
    }
}

static void ended(struct sim *sim, void *self, const struct call *call)
{
    (void)self;
    struct result_header header;
    if (call->outcome != CALL_ANSWERED) return;
    if (result_decode(call->answer, &header) != KTH_OK || header.type != call->type) {
        sim_fail(sim, "I2", "an answer to a command of type %u cannot be read", call->type);
        return;
    }
    if (call->type == COMMAND_CLAIM && header.status == KTH_OK) claimed(sim, header.body);
}

static void fact_seen(struct sim *sim, void *self, const struct fact *fact)
{
    (void)self;
    if (!fact->decoded) {
        sim_fail(sim, "I2", "a command of type %u in the log cannot be read",
                 command_type_peek(fact->bytes));
    }
    if (!fact->decoded || fact->command.type != COMMAND_ENQUEUE) return;
    struct command_enqueue jobs = fact->command.enqueue;
    struct job_spec spec;
    enum kth_status status;
    const char *why;
    while (enqueue_next(&jobs, &spec, NULL, &status, &why)) {
        if (book_job_find(&sim->book, &spec.id) != NULL) continue;
        sim_fail(sim, "I2", "the log has a job that nobody enqueued");
    }
}

const struct checker check_i02_no_phantom = {.name = "I2", .fact = fact_seen, .call = ended};
