/* i01_no_lost_job.c - I1: every acknowledged job is in the log, and has finished by the end of
 * the run. */
#include "tests/sim/sim.h"

static void ended(struct sim *sim, void *self, const struct call *call)
{
    (void)self;
    if (call->type != COMMAND_ENQUEUE || call->outcome != CALL_ANSWERED) return;
    struct command command;
    struct result_header header;
    if (command_decode(call->request, &command, NULL) != KTH_OK ||
        result_decode(call->answer, &header) != KTH_OK || header.status != KTH_OK) {
        return;
    }
    struct reader body;
    reader_init(&body, header.body);
    (void)read_u16(&body);
    struct job_spec spec;
    struct item_result item;
    enum kth_status status;
    const char *why;
    while (enqueue_next(&command.enqueue, &spec, NULL, &status, &why) &&
           item_result_next(&body, &item)) {
        struct book_job *job = book_job_find(&sim->book, &spec.id);
        bool stored = item.status == KTH_OK || item.status == KTH_ERR_EXISTS;
        if (job == NULL || !stored) continue;
        if (!job->acked) sim->book.acked++;
        job->acked = true;
        if (job->version_count == 0) {
            sim_fail(sim, "I1", "job %u was acknowledged, and no node has it in its log",
                     job->number);
        }
    }
}

static void end(struct sim *sim, void *self)
{
    (void)self;
    for (uint32_t i = 0; i < sim->book.job_count; i++) {
        const struct book_job *job = &sim->book.jobs[i];
        bool over =
            job->version_count > 0 && (job->view.state == 0 || job_state_is_end(job->view.state));
        if (!job->acked || over) continue;
        sim_fail(sim, "I1", "job %u was acknowledged and is %s in the end", i,
                 kth_job_state_text(job->view.state));
    }
}

const struct checker check_i01_no_lost_job = {.name = "I1", .call = ended, .end = end};
