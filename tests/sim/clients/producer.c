/* producer.c - A client that enqueues jobs with its own ids and retries until it gets a result.
 * Some jobs have dependencies, a group or an expiry, and some belong to a batch that the producer opens, and then closes or cancels. */
#include "raft_fsm/base/features.h"
#include "tests/sim/sim.h"

/* Lets it wait for some that were made up before it; they may never have been stored, or be gone. */
static void chain_draw(struct actor *actor, struct book_job *job)
{
    struct prng *prng = &actor->prng;
    uint64_t count = prng_between(prng, 1, BOOK_AFTER_MAX);
    job->after_failed = (uint8_t)prng_below(prng, 3);
    for (uint64_t i = 0; i < count; i++) {
        const struct book_job *other = book_any_job(&actor->sim->book, prng);
        bool fits =
            other->number != 0 && other->number < job->number && other->queue != BOOK_QUEUE_CLERKS;
        for (uint32_t j = 0; j < job->after_count; j++) {
            if (job->after[j] == other->number) fits = false;
        }
        /* That one may be the holder that it is to replace. */
        if (job->key_replace && other->key == job->key) fits = false;
        if (fits) job->after[job->after_count++] = other->number;
    }
}

static void rules_draw(struct actor *actor, struct book_job *job)
{
    struct prng *prng = &actor->prng;
    if (prng_percent(prng, actor->sim->plan.group_percent)) {
        job->group = (uint8_t)prng_between(prng, BOOK_GROUP_FAIR, BOOK_GROUP_COUNT - 1);
    }
    if (job->group == BOOK_GROUP_FAIR || job->group == BOOK_GROUP_ALSO_FAIR) {
        /* I35 looks at these groups only between commands. A replacement or an expiry could change
         * a group's first job, and so its turn, in the middle of a command. */
        job->key = 0;
        job->key_replace = false;
    } else if (prng_percent(prng, job->group == BOOK_GROUP_ORDERED ? 70 : 15)) {
        /* Most ordered jobs expire, so that the backoffs of their holders do not prolong the run. */
        job->expires_in_ms = prng_between(prng, 1, 8000);
    }
}

/* Gives some jobs with a unique key another task, and makes some look relayed. */
static void key_draw(const struct actor *actor, struct book_job *job)
{
    job->is_other_task = job->number % 5 == 0;
    /* A delay or an expiry would count from the call time. */
    if (job->number % 3 != 0 || job->schedule_in_ms != 0 || job->expires_in_ms != 0) return;
    if (!feature_at(fsm_level(actor->sim->witness.whole), FEATURE_FOLLOWERS)) return;
    job->called_ms = job->number | (job->number % 2 == 0 ? JOB_CALLED_DROP_DUPLICATE : 0);
}

static void job_draw(struct actor *actor, struct book_job *job)
{
    const struct plan *plan = &actor->sim->plan;
    struct prng *prng = &actor->prng;
    job->queue = (uint8_t)prng_below(prng, plan->queues);
    job->priority = (uint16_t)prng_below(prng, plan->priorities);
    job->max_attempts = (uint16_t)prng_between(prng, 1, plan->attempts_max);
    job->lease_ms = (uint32_t)prng_between(prng, KTH_LEASE_MS_MIN, plan->lease_ms_max);
    job->args_size = (uint32_t)prng_below(prng, plan->args_max + 1);
    if (prng_percent(prng, plan->schedule_percent)) {
        job->schedule_in_ms = prng_between(prng, 1, 4000);
        if (job->schedule_in_ms % 3 == 0) {
            job->schedule_at_ms = cluster_wall_ms(actor->sim->cluster) + job->schedule_in_ms;
        }
    }
    if (prng_percent(prng, plan->unique_percent)) {
        job->key = (uint8_t)prng_between(prng, 1, BOOK_KEYS_MAX);
        job->key_until = (uint8_t)prng_between(prng, KTH_UNIQUE_START, KTH_UNIQUE_SPAN);
        job->key_replace = prng_percent(prng, 30);
        if (job->key_until == KTH_UNIQUE_SPAN) job->key_span_ms = prng_between(prng, 1, 5000);
    }
    if (prng_percent(prng, plan->chain_percent)) chain_draw(actor, job);
    if (plan->group_percent > 0 &&
        feature_at(fsm_level(actor->sim->witness.whole), FEATURE_GROUPS)) {
        rules_draw(actor, job);
    }
    if (job->key != 0) key_draw(actor, job);
    job->batch = actor->batch;
    book_job_options(&actor->sim->book, job);
}

static void batch_open(struct actor *actor)
{
    struct book *book = &actor->sim->book;
    struct book_job job = {.number = 0};
    struct job_spec spec;
    struct buffer bytes;
    book_schedule_job(BOOK_SCHEDULES_MAX, &job);
    book_spec(&job, &spec);
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    schedule_job_encode(&bytes, &spec);
    if (prng_percent(&actor->prng, 50)) {
        book->batches[actor->batch].need = (uint32_t)prng_between(&actor->prng, 1, 10);
    }
    if (prng_percent(&actor->prng, 50)) {
        book->batches[actor->batch].when =
            (uint8_t)prng_between(&actor->prng, BATCH_WHEN_SUCCEEDED, BATCH_WHEN_FAILED);
    }
    struct command_batch_open open = {
        .id = book->batches[actor->batch].id,
        .when = book->batches[actor->batch].when,
        .need = book->batches[actor->batch].need,
        .job = buffer_slice(&bytes),
        /* No node takes one before. */
        .patient = feature_at(fsm_level(actor->sim->witness.whole), FEATURE_PATIENT_BATCHES) &&
                   prng_percent(&actor->prng, 30),
    };
    open.is_when_default =
        open.when == BATCH_WHEN_SUCCEEDED &&
        feature_at(fsm_level(actor->sim->witness.whole), FEATURE_SUCCESS_CALLBACKS);
    command_encode_batch_open(actor_command(actor), &open);
    actor_ask(actor, COMMAND_BATCH_OPEN, 0);
    buffer_release(&bytes);
}

static void batch_close(struct actor *actor)
{
    const struct kth_id *id = &actor->sim->book.batches[actor->batch].id;
    if (actor->batch % 5 == 0 &&
        feature_at(fsm_level(actor->sim->witness.whole), FEATURE_MEMBER_LISTS)) {
        const struct batch_members cancel = {.id = *id, .limit = KTH_PAGE_MAX};
        command_encode_batch_members(actor_command(actor), COMMAND_BATCH_CANCEL, &cancel);
        actor_ask(actor, COMMAND_BATCH_CANCEL, 0);
        return;
    }
    command_encode_batch_id(actor_command(actor), COMMAND_BATCH_CLOSE, id);
    actor_ask(actor, COMMAND_BATCH_CLOSE, 0);
}

static void enqueue(struct actor *actor)
{
    struct sim *sim = actor->sim;
    uint32_t count = (uint32_t)prng_between(&actor->prng, 1, sim->plan.enqueue_max);
    if (count > sim->workload.jobs_left) count = sim->workload.jobs_left;
    struct job_spec specs[64];
    uint16_t made = 0;
    actor->job_first = sim->book.job_count;
    while (made < count && made < 64) {
        struct book_job *job = book_job_new(&sim->book);
        if (job == NULL) break;
        job_draw(actor, job);
        book_spec(job, &specs[made++]);
    }
    sim->workload.jobs_left -= count;
    if (made == 0) {
        actor->idle = true;
        return;
    }
    command_encode_enqueue(actor_command(actor), specs, made);
    actor->job_count = made;
    actor_ask(actor, COMMAND_ENQUEUE, 0);
}

static void next(struct actor *actor)
{
    struct sim *sim = actor->sim;
    bool more = sim->workload.jobs_left > 0;
    if (actor->batch != 0 && (!more || prng_percent(&actor->prng, 30))) {
        batch_close(actor);
        return;
    }
    if (actor->batch == 0 && more && prng_percent(&actor->prng, sim->plan.batch_percent)) {
        actor->batch = book_batch_new(&sim->book);
        if (actor->batch != 0) {
            batch_open(actor);
            return;
        }
    }
    enqueue(actor);
}

static void batch_answered(struct actor *actor, const struct result_header *header)
{
    /* It may have ended at once, and be gone when the close is repeated. */
    bool gone = header->type != COMMAND_BATCH_OPEN && header->status == KTH_ERR_NOT_FOUND;
    if (header->status != KTH_OK && !gone) {
        sim_fail(actor->sim, "I1", "a batch was answered %s", kth_status_name(header->status));
    }
    if (header->type != COMMAND_BATCH_OPEN) actor->batch = 0;
    actor_pause(actor, actor->sim->plan.think_ms_max);
}

static void answered(struct actor *actor, const struct result_header *header)
{
    if (header->type != COMMAND_ENQUEUE) {
        batch_answered(actor, header);
        return;
    }
    struct reader body;
    struct item_result item;
    reader_init(&body, header->body);
    (void)read_u16(&body);
    for (uint32_t i = 0; i < actor->job_count; i++) {
        if (header->status != KTH_OK || !item_result_next(&body, &item)) {
            sim_fail(actor->sim, "I1", "an enqueue was answered %s",
                     kth_status_name(header->status));
            return;
        }
        const struct book_job *job = &actor->sim->book.jobs[actor->job_first + i];
        /* A dependency may be gone, or be the holder that the job would replace. */
        bool alone = job->after_count > 0 && (item.status == KTH_ERR_NOT_FOUND ||
                                              (item.status == KTH_ERR_INVALID && job->key != 0));
        /* I26 checks whether the job would really expire before it is due. */
        bool is_late =
            item.status == KTH_ERR_INVALID && job->expires_in_ms != 0 && job->schedule_in_ms != 0;
        if (item.status != KTH_OK && item.status != KTH_ERR_EXISTS &&
            item.status != KTH_ERR_DUPLICATE && !alone && !is_late) {
            sim_fail(actor->sim, "I1", "a job was refused: %s", kth_status_name(item.status));
        }
    }
    actor_pause(actor, actor->sim->plan.think_ms_max);
}

static void given_up(struct actor *actor)
{
    actor_pause(actor, actor->sim->plan.think_ms_max); /* not reached: it never gives up */
}

void producer_start(struct actor *actor)
{
    actor->next = next;
    actor->answered = answered;
    actor->given_up = given_up;
    actor_pause(actor, 500);
}
