/* i39_resumes.c - I39: a dependent that no client has given up is cancelled only while one of its
 * dependencies has failed or is missing. The checker reads the state machine's jobs, and uses neither
 * their links nor the model. */
#include "raft_fsm/base/features.h"
#include "tests/sim/sim.h"

struct seen {
    bool is_given_up[BOOK_JOBS_MAX];
    uint64_t purged_ms[BOOK_QUEUES_MAX + 1]; /* A purge gives up the queue's stopped jobs. */
    uint64_t old_level_ms; /* Jobs that were cancelled until then may have no link. */
    bool has_retry;        /* The log has a retry that no check has followed. */
};

static void give_up(struct sim *sim, struct seen *seen, const struct kth_id *id)
{
    const struct book_job *job = book_job_find(&sim->book, id);
    if (job != NULL) seen->is_given_up[job->number] = true;
}

static void note_action(struct sim *sim, struct seen *seen, const struct command *command)
{
    if (command->type == COMMAND_CANCEL) give_up(sim, seen, &command->cancel.id);
    if (command->type == COMMAND_RERUN) give_up(sim, seen, &command->rerun.of);
    if (command->type == COMMAND_RETRY || command->type == COMMAND_DEAD) seen->has_retry = true;
}

static void fact_seen(struct sim *sim, void *self, const struct fact *fact)
{
    struct seen *seen = self;
    if (!feature_at(sim->witness.model->level, FEATURE_RESUMES)) seen->old_level_ms = fact->wall_ms;
    if (!fact->decoded) return;
    note_action(sim, seen, &fact->command);
    const struct command_queue_purge *purge = &fact->command.queue_purge;
    if (fact->command.type == COMMAND_QUEUE_PURGE && purge->state < KTH_JOB_COMPLETED) {
        seen->purged_ms[book_queue_find(purge->queue)] = fact->wall_ms;
    }
    if (fact->command.type != COMMAND_ACTIONS) return;
    struct command_actions list = fact->command.actions;
    struct command action;
    while (actions_next(&list.commands, &action)) {
        note_action(sim, seen, &action);
    }
}

/* Reads the job @id into *@job_out, which points into @answer. Returns false if the job is missing. */
static bool read_job(const struct sim *sim, const struct kth_id *id, struct buffer *answer,
                     struct kth_job *job_out)
{
    struct buffer query;
    struct result_header header;
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    command_encode_query_job(&query, &(struct query_job){.id = *id});
    buffer_clear(answer);
    fsm_query(sim->witness.whole, buffer_slice(&query), NULL, answer);
    buffer_release(&query);
    return result_decode(buffer_slice(answer), &header) == KTH_OK && header.status == KTH_OK &&
           kth_job_decode(header.body.data, header.body.size, job_out) == KTH_OK;
}

static bool has_cause(const struct sim *sim, const struct kth_job *job)
{
    struct job_after after = {.count = 0};
    struct kth_job upstream;
    struct buffer answer;
    bool has = false;
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    (void)job_after_find(slice_of(job->options.data, job->options.size), &after);
    for (uint32_t i = 0; i < after.count && !has; i++) {
        const struct kth_id id = job_after_at(&after, i);
        /* A newer job has only reused the id of a removed dependency. */
        has = !read_job(sim, &id, &answer, &upstream) || upstream.seq > job->seq ||
              upstream.state == KTH_JOB_CANCELLED || upstream.state == KTH_JOB_DISCARDED;
    }
    buffer_release(&answer);
    return has;
}

static void end(struct sim *sim, void *self)
{
    struct seen *seen = self;
    struct kth_job stored;
    struct buffer answer;
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    seen->has_retry = false;
    for (uint32_t i = 0; i < sim->book.job_count; i++) {
        const struct book_job *job = &sim->book.jobs[i];
        /* A key, a batch or an expiry can cancel a job too. */
        if (job->key != 0 || job->batch != 0 || job->expires_in_ms != 0) continue;
        if (job->after_count == 0 || seen->is_given_up[i]) continue;
        if (!read_job(sim, &job->id, &answer, &stored) || stored.state != KTH_JOB_CANCELLED) {
            continue;
        }
        if (stored.cancelled_at_ms <= seen->purged_ms[job->view.queue]) continue;
        if (stored.cancelled_at_ms <= seen->old_level_ms || has_cause(sim, &stored)) continue;
        sim_fail(sim, "I39", "job %u stays cancelled, although its dependencies were retried", i);
    }
    buffer_release(&answer);
}

static void node(struct sim *sim, void *self, uint64_t id, const struct replica *r)
{
    const struct seen *seen = self;
    (void)id;
    (void)r;
    if (seen->has_retry) end(sim, self);
}

const struct checker check_i39_resumes = {
    .name = "I39", .bytes = sizeof(struct seen), .fact = fact_seen, .node = node, .end = end};
