#include "tests/sim/job_registry.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/job_options.h"
#include "tests/model/model.h"
#include "tests/sim/sim.h"

#define MARK_JOB     0x4au
#define MARK_SESSION 0x53u
#define MARK_BATCH   0x42u
#define ARGS_MAX     8192u

void book_release(struct book *book)
{
    for (uint32_t i = 0; i < book->job_count; i++) {
        free(book->jobs[i].versions);
    }
    free(book->jobs);
}

static struct kth_id id_make(struct book *book, uint8_t mark, uint32_t number)
{
    struct kth_id id;
    prng_fill(&book->prng, id.bytes, sizeof(id.bytes));
    put_u32(id.bytes, number);
    id.bytes[4] = mark;
    return id;
}

void book_init(struct book *book, uint64_t seed)
{
    *book = (struct book){.batch_count = 1};
    prng_init(&book->prng, seed);
    book->jobs = calloc(BOOK_JOBS_MAX, sizeof(*book->jobs));
    KTH_ASSERT(book->jobs != NULL);
    (void)book_job_new(book); /* that nobody ever asks for */
}

struct book_job *book_job_new(struct book *book)
{
    if (book->job_count >= BOOK_JOBS_MAX / 2) return NULL; /* the others are the cluster's */
    struct book_job *job = &book->jobs[book->job_count];
    job->id = id_make(book, MARK_JOB, book->job_count);
    job->number = book->job_count++;
    job->args_begin = job->number % (ARGS_MAX / 2);
    return job;
}

uint32_t book_batch_new(struct book *book)
{
    if (book->batch_count == BOOK_BATCHES_MAX) return 0;
    struct book_batch *batch = &book->batches[book->batch_count];
    batch->id = id_make(book, MARK_BATCH, book->batch_count);
    batch->job = batch_job_id(&batch->id);
    return book->batch_count++;
}

uint32_t book_batch_find(const struct book *book, const struct kth_id *id)
{
    uint32_t number = get_u32(id->bytes);
    if (id->bytes[4] != MARK_BATCH || number >= book->batch_count) return 0;
    return kth_id_equal(&book->batches[number].id, id) ? number : 0;
}

static uint32_t *bucket_of(struct book *book, const struct kth_id *id)
{
    return &book->buckets[get_u32(id->bytes + 8) % BOOK_BUCKETS];
}

struct kth_id book_session_new(struct book *book)
{
    return id_make(book, MARK_SESSION, book->session_count++);
}

struct book_job *book_job_find(struct book *book, const struct kth_id *id)
{
    uint32_t number = get_u32(id->bytes);
    if (id->bytes[4] == MARK_JOB && number < book->job_count &&
        kth_id_equal(&book->jobs[number].id, id)) {
        return &book->jobs[number];
    }
    for (number = *bucket_of(book, id); number != 0; number = book->jobs[number].next) {
        if (kth_id_equal(&book->jobs[number].id, id)) return &book->jobs[number];
    }
    return NULL;
}

struct book_job *book_any_job(struct book *book, struct prng *prng)
{
    if (book->recent_count > BOOK_RECENT && prng_percent(prng, 40)) {
        return &book->jobs[book->recent[prng_below(prng, BOOK_RECENT)]];
    }
    uint32_t back = prng_percent(prng, 70) && book->job_count > 30 ? 30 : book->job_count;
    return &book->jobs[book->job_count - 1 - (uint32_t)prng_below(prng, back)];
}

static const char *const queue_names[BOOK_QUEUES_MAX] = {"alpha",   "beta", "gamma", "delta",
                                                         "epsilon", "zeta", "eta",   "theta"};
static const char *const schedule_names[BOOK_SCHEDULES_MAX] = {"often", "now-and-then", "seldom"};

struct slice book_queue_name(unsigned queue)
{
    KTH_ASSERT(queue < BOOK_QUEUES_MAX);
    return slice_text(queue_names[queue]);
}

uint8_t book_queue_find(struct slice name)
{
    uint8_t queue = 0;
    while (queue < BOOK_QUEUES_MAX && !slice_equal(name, slice_text(queue_names[queue]))) {
        queue++;
    }
    return queue;
}

struct slice book_schedule_name(unsigned schedule)
{
    KTH_ASSERT(schedule < BOOK_SCHEDULES_MAX);
    return slice_text(schedule_names[schedule]);
}

void book_schedule_job(unsigned schedule, struct book_job *job)
{
    job->queue = 0;
    job->priority = (uint16_t)schedule;
    job->max_attempts = 3;
    job->lease_ms = KTH_LEASE_MS_MIN;
    job->args_begin = schedule;
    job->args_size = schedule * 100;
}

struct job_group book_group_rules(uint8_t group)
{
    static const char *const keys[BOOK_GROUP_COUNT] = {"", "a", "b", "limited", "ordered", "rated"};
    return (struct job_group){
        .key = slice_text(keys[group]),
        .ordered = group == BOOK_GROUP_ORDERED,
        .limit = group == BOOK_GROUP_LIMITED ? 2 : 0,
        .rate_count = group == BOOK_GROUP_RATED ? 2 : 0,
        .rate_period_ms = group == BOOK_GROUP_RATED ? 300 : 0,
    };
}

void book_job_options(const struct book *book, struct book_job *job)
{
    struct buffer bytes;
    buffer_init(&bytes, sizeof(job->options));
    if (job->group == BOOK_GROUP_NONE && job->expires_in_ms % 2 == 1) {
        job_option_put(&bytes, JOB_OPTION_META, slice_text(MODEL_MESSAGE_META));
    }
    if (job->key != 0) {
        const char name[] = {'k', (char)('0' + job->key)};
        const struct job_unique unique = {
            .key = slice_of(name, sizeof(name)),
            .until = job->key_until,
            .replace = job->key_replace,
            .span_ms = job->key_span_ms,
        };
        job_unique_put(&bytes, &unique);
    }
    if (job->batch != 0) {
        const struct kth_id *batch = &book->batches[job->batch].id;
        job_option_put(&bytes, JOB_OPTION_BATCH, slice_of(batch->bytes, KTH_ID_BYTES));
    }
    if (job->after_count > 0) {
        struct kth_id ids[BOOK_AFTER_MAX];
        for (uint32_t i = 0; i < job->after_count; i++) {
            ids[i] = book->jobs[job->after[i]].id;
        }
        job_after_put(&bytes, job->after_failed, ids, job->after_count);
    }
    if (job->group != BOOK_GROUP_NONE) {
        const struct job_group group = book_group_rules(job->group);
        job_group_put(&bytes, &group);
    }
    if (job->expires_in_ms != 0) {
        /* A job that has expired on arrival can meet a claim before the next tick. */
        const struct job_expiry past = {.at_ms = 1};
        const struct job_expiry later = {.in_ms = job->expires_in_ms};
        job_expiry_put(&bytes, job->expires_in_ms < 1000 ? &past : &later);
    }
    if (job->called_ms != 0) job_called_at_put(&bytes, job->called_ms);
    KTH_ASSERT(!bytes.failed);
    if (bytes.size > 0) memcpy(job->options, bytes.data, bytes.size);
    job->options_size = bytes.size;
    buffer_release(&bytes);
}

const struct job_view *book_view_claimed(const struct book_job *job, uint64_t token)
{
    for (uint32_t i = job->version_count; i > 0; i--) {
        const struct job_view *view = &job->versions[i - 1].view;
        if (view->state == KTH_JOB_EXECUTING && view->token == token) return view;
    }
    return NULL;
}

void book_spec(const struct book_job *job, struct job_spec *spec_out)
{
    static uint8_t args[ARGS_MAX];
    if (args[1] == 0) {
        for (uint32_t i = 0; i < ARGS_MAX; i++) {
            args[i] = (uint8_t)(i * 7 + (i >> 8));
        }
    }
    KTH_ASSERT(job->args_size <= ARGS_MAX / 2);
    *spec_out = (struct job_spec){
        .id = job->id,
        .queue = book_queue_name(job->queue),
        .worker = slice_text(job->is_other_task ? "other" : "work"),
        .args = slice_of(args + job->args_begin, job->args_size),
        .priority = job->priority,
        .max_attempts = job->max_attempts,
        .lease_ms = job->lease_ms,
        .schedule_at_ms = job->schedule_at_ms,
        .schedule_in_ms = job->schedule_in_ms,
        .options = slice_of(job->options, job->options_size),
    };
}

/* ---- What became of the jobs ---- */

/* The cluster makes jobs for schedules, and when a batch has ended. */
static struct book_job *job_adopt(struct book *book, const struct command *command,
                                  const struct kth_id *id)
{
    unsigned schedule = BOOK_SCHEDULES_MAX;
    uint32_t batch = 1;
    while (batch < book->batch_count && !kth_id_equal(&book->batches[batch].job, id)) {
        batch++;
    }
    if (batch == book->batch_count) {
        if (command->type != COMMAND_SCHEDULE_FIRE) return NULL;
        schedule = 0;
        while (!slice_equal(command->schedule_fire.name, book_schedule_name(schedule))) {
            schedule++;
        }
    }
    KTH_ASSERT(book->job_count < BOOK_JOBS_MAX);
    struct book_job *job = &book->jobs[book->job_count];
    uint32_t *bucket = bucket_of(book, id);
    job->id = *id;
    job->number = book->job_count++;
    job->next = *bucket;
    *bucket = job->number;
    book_schedule_job(schedule, job);
    return job;
}

static void version_add(struct book_job *job, uint64_t index)
{
    if (job->version_count > 0 && job->versions[job->version_count - 1].index == index) {
        job->version_count--;
    }
    if (job->version_count == job->version_capacity) {
        job->version_capacity = job->version_capacity == 0 ? 8 : job->version_capacity * 2;
        struct job_version *versions =
            realloc(job->versions, job->version_capacity * sizeof(*versions));
        KTH_ASSERT(versions != NULL);
        job->versions = versions;
    }
    job->versions[job->version_count++] = (struct job_version){.index = index, .view = job->view};
}

static struct job_view view_of(const struct model_job *job)
{
    uint8_t queue = book_queue_find(slice_of(job->view.queue.data, job->view.queue.size));
    if (job->gone) return (struct job_view){.state = 0, .queue = queue};
    struct slice source = slice_text("");
    (void)job_option_find(slice_of(job->view.options.data, job->view.options.size),
                          JOB_OPTION_MOVED_FROM, &source);
    return (struct job_view){
        .state = job->view.state,
        .cancel_requested = job->view.cancel_requested,
        .queue = queue,
        .moved_from = book_queue_find(source),
        .priority = job->view.priority,
        .attempts = job->view.attempts,
        .token = job->view.token,
    };
}

static bool view_equal(const struct job_view *a, const struct job_view *b)
{
    return a->state == b->state && a->cancel_requested == b->cancel_requested &&
           a->queue == b->queue && a->priority == b->priority && a->attempts == b->attempts &&
           a->token == b->token && a->moved_from == b->moved_from;
}

static void job_follow(struct sim *sim, struct book_job *job, const struct model_job *now,
                       uint64_t index)
{
    struct book *book = &sim->book;
    struct slice queue = slice_of(now->view.queue.data, now->view.queue.size);
    const struct job_view before = job->view;
    job->view = view_of(now);
    if (now->is_dropped) job->view.queue = job->queue; /* It was never stored in that queue. */
    bool same = view_equal(&before, &job->view);
    bool is_blocked = now->group != NULL && now->group->turn == 0;
    if (!model_claimable(now) || is_blocked || witness_is_held(&sim->witness, queue)) {
        job->claimable_ms = 0;
    } else if (!same || job->claimable_ms == 0) {
        job->claimable_ms = sim_now_ms(sim);
    }
    if (same) return;
    cluster_say(sim->cluster, "  job %u: %s token %llu -> %s token %llu attempts %u", job->number,
                kth_job_state_text(before.state), (unsigned long long)before.token,
                kth_job_state_text(job->view.state), (unsigned long long)job->view.token,
                job->view.attempts);
    book->recent[book->recent_count++ % BOOK_RECENT] = job->number;
    if (job->view.state == KTH_JOB_COMPLETED) book->completed++;
    version_add(job, index);
}

void book_follow(struct sim *sim, const struct fact *fact)
{
    const struct model *model = sim->witness.model;
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *now = model->jobs[i];
        struct book_job *job = book_job_find(&sim->book, &now->view.id);
        if (job == NULL) job = job_adopt(&sim->book, &fact->command, &now->view.id);
        if (job == NULL) {
            sim_fail(sim, "I2", "a command of type %u made a job that nobody asked for",
                     fact->command.type);
            return;
        }
        job_follow(sim, job, now, fact->index);
    }
}

uint32_t book_open(const struct book *book)
{
    uint32_t open = 0;
    for (uint32_t i = 0; i < book->job_count; i++) {
        uint8_t state = book->jobs[i].view.state;
        open += state != 0 && !job_state_is_end(state);
    }
    return open;
}
