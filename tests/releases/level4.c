/* level4.c - Stores and reads the data that release 0.4.0 added with feature level 4.
 *
 * This file covers what the library can store. level4.sh adds the rest to the golden data.
 * test_golden.sh derives the same ids and args from the same names and sizes. */
#include "fill.h"

#if RELEASE >= 4 /* earlier headers lack these functions */

#include <kathikon/checkpoint.h>
#include <kathikon/groups.h>
#include <string.h>

#define NOISE_MAX 9000u
#define MONTH_MS  (31u * DAY_MS)

static const char checkpoint_text[] = "page 7 of 17";

/* Returns @size incompressible bytes, which depend only on the size and on the prefix's first letter. */
static const uint8_t *noise(size_t size)
{
    static uint8_t bytes[NOISE_MAX];
    uint64_t state = size * 256 + (uint8_t)named("")[0];
    for (size_t i = 0; i < size; i++) {
        state = state * 48271 % 2147483647;
        bytes[i] = (uint8_t)state;
    }
    return bytes;
}

static struct kth_new_job noisy_job(const char *queue, size_t size)
{
    struct kth_new_job job = job_in(queue);
    job.args = noise(size);
    job.args_size = size;
    return job;
}

/* Enqueues @job with the id PREFIX.@name, or with a random id if @name is NULL. */
static struct kth_id put_with(struct kth_new_job job, const char *name,
                              const struct kth_job_rules *rules)
{
    if (name != NULL) job.id = id_named(name);
    must(kth_enqueue_with(client, &job, rules), "enqueue_with");
    return job.id;
}

/* ---- Payloads ---- */

/* Claims and completes the only job in @queue, enqueues @reruns copies of it, and deletes the job. */
static void finish_and_delete(const char *queue, unsigned reruns)
{
    struct lease lease = claim_by(client, queue);
    must(kth_complete(client, &lease.id, lease.token, NULL, 0), "complete");
    for (unsigned i = 0; i < reruns; i++) {
        struct kth_id copy = {{0}};
        must(kth_rerun(client, &lease.id, &copy, NULL), "rerun");
    }
    must(kth_delete(client, &lease.id), "delete");
}

/* The deleted payload leaves a gap of more than a disk block between the others. */
static void payloads(void)
{
    static uint8_t repeated[3 * 700];
    (void)put_with(noisy_job("stored", 511), NULL, NULL); /* the largest args in memory */
    (void)put_with(noisy_job("stored", 512), NULL, NULL);
    (void)put_with(noisy_job("deleted", NOISE_MAX), "deleted", NULL);
    (void)put_with(noisy_job("stored", 4097), "stored", NULL);
    finish_and_delete("deleted", 0);

    struct kth_new_job job = job_in("stored"); /* stays above 512 bytes when it is compressed */
    for (size_t at = 0; at < sizeof repeated; at += 700) {
        memcpy(repeated + at, noise(700), 700);
    }
    job.args = repeated;
    job.args_size = sizeof repeated;
    (void)put_with(job, NULL, NULL);

    (void)put_with(noisy_job("shared", 600), NULL, NULL);
    finish_and_delete("shared", 2);
}

/* ---- Groups and expiry ---- */

/* Enqueues and claims the first job of a group, and enqueues a second job, which the group's rule blocks. */
static struct lease block_group(const struct kth_job_rules *rules)
{
    (void)put_with(job_in("groups"), rules->group, rules);
    struct lease lease = claim_by(client, "groups");
    (void)put_with(job_in("groups"), NULL, rules);
    return lease;
}

static void groups(void)
{
    const struct kth_job_rules limit = {.group = "limit", .group_limit = 1};
    const struct kth_job_rules order = {.group = "order", .group_ordered = true};
    struct kth_job_rules rate = {
        .group = "rate", .group_rate_count = 1, .group_rate_period_ms = MONTH_MS};
    (void)block_group(&limit);
    struct lease lease = block_group(&order);
    must(kth_snooze(client, &lease.id, lease.token, DAY_MS), "snooze");
    struct kth_change change; /* The first job holds its group for as long as the data exists. */
    kth_change_init(&change);
    change.schedule_set = true;
    change.schedule_at_ms = NEVER_MS;
    must(kth_change_job(client, &lease.id, &change, NULL), "change_job");
    lease = block_group(&rate);
    must(kth_complete(client, &lease.id, lease.token, NULL, 0), "complete");

    rate.group = "empty"; /* This group has only its token bucket. */
    (void)put_with(job_in("emptied"), NULL, &rate);
    finish_and_delete("emptied", 0);
}

/* Group "a" and the jobs without a group have had their turns, so group "b" is next. */
static void turns(void)
{
    static const char *const keys[] = {"a", "a", NULL, NULL, "b"};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        const struct kth_job_rules rules = {.group = keys[i]};
        (void)put_with(job_in("turns"), NULL, &rules);
    }
    for (unsigned i = 0; i < 2; i++) {
        struct lease lease = claim_by(client, "turns");
        must(kth_complete(client, &lease.id, lease.token, NULL, 0), "complete");
    }
}

static void expiry(void)
{
    const struct kth_job_rules never = {.expires_at_ms = NEVER_MS};
    const struct kth_job_rules tomorrow = {.expires_in_ms = DAY_MS};
    const struct kth_job_rules at_once = {.expires_in_ms = 1};
    struct kth_job *job = NULL;
    (void)put_with(job_in("expiry"), "never", &never);
    (void)put_with(job_in("expiry"), NULL, &tomorrow);
    struct kth_id id = put_with(job_in("expiry"), "expired", &at_once);
    must(kth_wait(client, &id, WAIT_MS, &job), "wait");
    expect(job->state == KTH_JOB_CANCELLED, "a job has not expired");
    kth_job_free(job);
}

/* A schedule and a batch whose jobs get a group, an expiry and large args. */
static void templates(void)
{
    const struct kth_job_rules rules = {.group = "made", .group_limit = 2, .expires_in_ms = DAY_MS};
    struct kth_new_schedule schedule;
    kth_new_schedule_init(&schedule);
    schedule.name = named("ruled");
    schedule.cron = "30 3 29 2 *";
    schedule.job = noisy_job("ruled", 520);
    must(kth_schedule_set_with(client, &schedule, &rules, NULL), "schedule_set_with");
    must(kth_schedule_pause(client, named("ruled"), true), "schedule_pause");

    struct kth_new_batch batch;
    kth_new_batch_init(&batch);
    batch.id = id_named("ruled");
    batch.job = noisy_job("ruled", 530);
    must(kth_batch_open_with(client, &batch, &rules, false, NULL), "batch_open_with");
}

/* ---- Checkpoints, errors and queue rules ---- */

static void save(struct lease lease, uint64_t number, const void *data, size_t size)
{
    const struct kth_checkpoint checkpoint = {lease.id, lease.token, number, data, size};
    must(kth_checkpoint_save(client, &checkpoint), "checkpoint_save");
}

/* A running job has a checkpoint. Another job has a checkpoint, a shortened error and a whole one. */
static void checkpoints(void)
{
    (void)put_with(job_in("saving"), "saving", NULL);
    struct lease lease = claim_by(client, "saving");
    save(lease, 1, "replaced", 8);
    save(lease, 5, any_bytes, sizeof any_bytes);
    (void)put_with(job_in("saved"), "saved", NULL);
    lease = claim_by(client, "saved");
    save(lease, 1, checkpoint_text, strlen(checkpoint_text));
    fail_with(lease, long_text, false, 0);
    fail_with(claim_by(client, "saved"), long_text, false, 0);
}

/* Two jobs move to the dead-letter queue. The first is redriven, and then fills its own queue. */
static void queue_rules(void)
{
    const struct kth_job_rules grouped = {.group = "moved", .expires_at_ms = NEVER_MS};
    struct kth_queue_rules rules = {.waiting_max = 1, .dead_letter_after = 1};
    uint64_t moved = 0;
    memcpy(rules.dead_letter_queue, named("letters"), strlen(named("letters")));
    must(kth_queue_set_rules(client, named("full"), KTH_RULE_DEAD_LETTER | KTH_RULE_WAITING_MAX,
                             &rules),
         "queue_set_rules");
    must(kth_queue_set_rules(client, named("source"), KTH_RULE_DEAD_LETTER, &rules),
         "queue_set_rules");
    (void)put_with(job_in("full"), NULL, NULL);
    fail_with(claim_by(client, "full"), "move me", false, 0);
    must(kth_queue_redrive(client, named("letters"), NULL, &moved), "queue_redrive");
    (void)put_with(noisy_job("source", 540), "moved", &grouped);
    fail_with(claim_by(client, "source"), "move me", false, 0);
}

void fill_level4(void)
{
    payloads();
    groups();
    turns();
    expiry();
    templates();
    checkpoints();
    queue_rules();
}

/* ---- Reading ---- */

static void look_at_group(const char *group, int blocked_by)
{
    struct kth_group_list *list = NULL;
    must(kth_group(client, named("groups"), group, &list), "group");
    expect(list->count == 1 && list->groups[0].waiting == 1 &&
               list->groups[0].blocked_by == blocked_by,
           "a group's rule does not block its job");
    kth_group_list_free(list);
}

static void look_at_stored_jobs(void)
{
    struct kth_job *job = NULL;
    struct kth_bytes *checkpoint = NULL;
    struct kth_id id = id_named("stored");
    must(kth_get(client, &id, &job), "get");
    expect(job->args.size == 4097 && memcmp(job->args.data, noise(4097), 4097) == 0,
           "a payload has changed");
    kth_job_free(job);
    id = id_named("saved");
    must(kth_checkpoint_load(client, &id, &checkpoint), "checkpoint_load");
    expect(checkpoint->size == strlen(checkpoint_text) &&
               memcmp(checkpoint->data, checkpoint_text, checkpoint->size) == 0,
           "a checkpoint has changed");
    kth_checkpoint_free(checkpoint);
    id = id_named("moved");
    must(kth_get(client, &id, &job), "get");
    expect(job->queue.size == strlen(named("letters")) &&
               memcmp(job->queue.data, named("letters"), job->queue.size) == 0,
           "a job is not in the dead-letter queue");
    kth_job_free(job);
}

void look_at_level4(void)
{
    look_at_group("limit", KTH_GROUP_BLOCKED_BY_LIMIT);
    look_at_group("order", KTH_GROUP_BLOCKED_BY_ORDER);
    look_at_group("rate", KTH_GROUP_BLOCKED_BY_RATE);
    look_at_stored_jobs();

    struct kth_new_job job = job_in("full");
    expect(kth_enqueue(client, &job) == KTH_ERR_LIMIT, "a full queue accepts a job");
    job = job_in("red.members"); /* level3.c has stored this key in the namespace of a team. */
    job.unique_key = named("added");
    job.unique_until = KTH_UNIQUE_START;
    expect(kth_enqueue(client, &job) == KTH_ERR_DUPLICATE, "a queue has a unique key twice");
}

#else

void fill_level4(void)
{
}

void look_at_level4(void)
{
}

#endif
