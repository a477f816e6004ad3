#include "tests/integration/harness/every_call.h"

#include <kathikon/checkpoint.h>
#include <kathikon/groups.h>
#include <stdio.h>

#include "tests/integration/harness/process.h"

static void job_init(struct one *one, struct kth_new_job *job)
{
    kth_new_job_init(job);
    job->id = one->id;
    job->queue = one->queue;
    job->worker = "test";
    job->lease_ms = 600000;
}

static enum kth_status do_enqueue(struct one *one)
{
    struct kth_new_job job;
    job_init(one, &job);
    return kth_enqueue(one->client, &job);
}

static enum kth_status do_enqueue_many(struct one *one)
{
    struct kth_new_job job;
    job_init(one, &job);
    enum kth_status status = kth_enqueue_many(one->client, &job, 1);
    if (status != KTH_OK || job.status == KTH_ERR_EXISTS) return status;
    return job.status;
}

static enum kth_status do_claim(struct one *one)
{
    const char *queue = one->queue;
    struct kth_claim_options options;
    struct kth_claimed_list *list = NULL;
    kth_claim_options_init(&options);
    options.queues = &queue;
    options.queue_count = 1;
    options.wait_ms = 1000;
    enum kth_status status = kth_claim(one->client, &options, &list);
    if (status != KTH_OK) return status;
    if (list->count == 1) one->token = list->jobs[0].token;
    if (list->count != 1) status = KTH_ERR_NOT_FOUND;
    kth_claimed_list_free(list);
    return status;
}

static enum kth_status do_complete(struct one *one)
{
    return kth_complete(one->client, &one->id, one->token, "r", 1);
}

static enum kth_status do_complete_many(struct one *one)
{
    struct kth_done done = {.id = one->id, .token = one->token};
    enum kth_status status = kth_complete_many(one->client, &done, 1);
    return status == KTH_OK ? done.status : status;
}

static enum kth_status do_fail(struct one *one)
{
    struct kth_fail_options options;
    kth_fail_options_init(&options);
    options.reason = "why";
    options.permanent = true;
    return kth_fail(one->client, &one->id, one->token, &options, NULL);
}

static enum kth_status do_snooze(struct one *one)
{
    return kth_snooze(one->client, &one->id, one->token, 3600000);
}

static enum kth_status do_snooze_with(struct one *one)
{
    return kth_snooze_with(one->client, &one->id, one->token, 3600000, KTH_THROTTLE_NONE, "why");
}

static enum kth_status do_release(struct one *one)
{
    return kth_release(one->client, &one->id, one->token);
}

static enum kth_status do_extend(struct one *one)
{
    return kth_extend(one->client, &one->id, one->token, 700000);
}

static enum kth_status do_heartbeat(struct one *one)
{
    struct kth_held_list *list = NULL;
    enum kth_status status = kth_heartbeat(one->client, &list);
    if (status == KTH_OK && list->count != 1) status = KTH_ERR_NOT_FOUND;
    kth_held_list_free(list);
    return status;
}

static enum kth_status do_cancel(struct one *one)
{
    return kth_cancel(one->client, &one->id, false, NULL);
}

static enum kth_status do_retry(struct one *one)
{
    return kth_retry(one->client, &one->id, false, NULL);
}

static enum kth_status do_delete(struct one *one)
{
    return kth_delete(one->client, &one->id);
}

static enum kth_status do_change(struct one *one)
{
    struct kth_change change;
    kth_change_init(&change);
    change.priority_set = true;
    change.priority = 7;
    return kth_change_job(one->client, &one->id, &change, NULL);
}

static enum kth_status do_events(struct one *one)
{
    struct kth_events_options options;
    struct kth_event_list *list = NULL;
    kth_events_options_init(&options);
    options.job = one->id;
    enum kth_status status = kth_events(one->client, &options, &list);
    kth_event_list_free(list);
    return status;
}

static enum kth_status do_list(struct one *one)
{
    struct kth_job_list *list = NULL;
    enum kth_status status = kth_list(one->client, one->queue, KTH_JOB_AVAILABLE, 10, NULL, &list);
    if (status == KTH_OK && list->count != 1) status = KTH_ERR_NOT_FOUND;
    kth_job_list_free(list);
    return status;
}

/* Calls that read something and change nothing. */
#define READ(name, type, call)                        \
    static enum kth_status do_##name(struct one *one) \
    {                                                 \
        struct type *read = NULL;                     \
        enum kth_status status = call;                \
        type##_free(read);                            \
        return status;                                \
    }
READ(get, kth_job, kth_get(one->client, &one->id, &read))
READ(wait, kth_job, kth_wait(one->client, &one->id, 1000, &read))
READ(queues, kth_queue_list, kth_queues(one->client, 100, NULL, &read))
READ(queue, kth_queue_info, kth_queue(one->client, one->queue, &read))
READ(schedule, kth_schedule_list, kth_schedule(one->client, one->queue, &read))
READ(schedules, kth_schedule_list, kth_schedules(one->client, 10, NULL, &read))
READ(batch_jobs, kth_job_list, kth_batch_jobs(one->client, &one->id, 10, NULL, &read))
READ(before, kth_before, kth_before(one->client, &one->id, 10, NULL, &read))
READ(batch_wait, kth_batch_list, kth_batch_wait(one->client, &one->id, 10000, &read))
READ(batch, kth_batch_list, kth_batch(one->client, &one->id, &read))
READ(batches, kth_batch_list, kth_batches(one->client, 10, NULL, &read))
READ(cluster, kth_member_list, kth_cluster(one->client, &read))

static enum kth_status do_progress(struct one *one)
{
    return kth_progress(one->client, &one->id, one->token, 50, "half");
}

static enum kth_status do_rerun(struct one *one)
{
    return kth_rerun(one->client, &one->id, &one->copy, NULL);
}

static enum kth_status do_dead_list(struct one *one)
{
    struct kth_dead_filter filter = {.queue = one->queue};
    struct kth_job_list *list = NULL;
    enum kth_status status = kth_dead_list(one->client, &filter, 10, NULL, &list);
    kth_job_list_free(list);
    return status;
}

static enum kth_status do_dead_run(struct one *one)
{
    struct kth_dead_run run;
    kth_dead_run_init(&run);
    run.action = KTH_DEAD_RETRY;
    run.filter.queue = one->queue;
    enum kth_status status = KTH_OK;
    for (unsigned i = 0; i < 100 && status == KTH_OK && (i == 0 || run.more); i++) {
        status = kth_dead_run(one->client, &run);
    }
    return status;
}

static enum kth_status do_queue_set(struct one *one)
{
    struct kth_queue_settings settings = {.max_attempts = 3};
    return kth_queue_set(one->client, one->queue, KTH_QUEUE_MAX_ATTEMPTS, &settings, NULL);
}

static enum kth_status do_queue_pause(struct one *one)
{
    return kth_queue_pause(one->client, one->queue, "why", NULL);
}

static enum kth_status do_queue_paused(struct one *one)
{
    struct kth_queue_note note;
    return kth_queue_paused(one->client, one->queue, &note);
}

static enum kth_status do_queue_rules(struct one *one)
{
    struct kth_queue_rules rules;
    return kth_queue_rules(one->client, one->queue, &rules);
}

static enum kth_status do_queue_set_rules(struct one *one)
{
    const struct kth_queue_rules rules = {.waiting_max = 100};
    return kth_queue_set_rules(one->client, one->queue, KTH_RULE_WAITING_MAX, &rules);
}

static enum kth_status do_queue_redrive(struct one *one)
{
    uint64_t moved = 0;
    return kth_queue_redrive(one->client, one->queue, "redriven", &moved);
}

static enum kth_status do_queue_delete(struct one *one)
{
    return kth_queue_delete(one->client, one->queue);
}

static enum kth_status do_queue_purge(struct one *one)
{
    struct kth_purge purge;
    kth_purge_init(&purge);
    purge.state = KTH_JOB_AVAILABLE;
    enum kth_status status = kth_queue_purge(one->client, one->queue, &purge);
    return status == KTH_OK && purge.left != 0 ? KTH_ERR_NOT_EMPTY : status;
}

static enum kth_status do_schedule_set(struct one *one)
{
    struct kth_new_schedule schedule;
    kth_new_schedule_init(&schedule);
    schedule.name = one->queue;
    schedule.cron = "0 0 1 1 *";
    schedule.job.queue = one->queue;
    schedule.job.worker = "test";
    return kth_schedule_set(one->client, &schedule, NULL);
}

static enum kth_status do_schedule_pause(struct one *one)
{
    return kth_schedule_pause(one->client, one->queue, true);
}

static enum kth_status do_schedule_run(struct one *one)
{
    return kth_schedule_run(one->client, one->queue, &one->id, NULL);
}

static enum kth_status do_schedule_delete(struct one *one)
{
    return kth_schedule_delete(one->client, one->queue);
}

static enum kth_status do_sessions(struct one *one)
{
    struct kth_session_list *list = NULL;
    enum kth_status status = kth_sessions(one->client, 10, NULL, &list);
    if (status == KTH_OK && list->count == 0) status = KTH_ERR_NOT_FOUND;
    kth_session_list_free(list);
    return status;
}

static enum kth_status do_wish(struct one *one)
{
    int wish = KTH_WISH_NONE;
    return kth_wish(one->client, &wish);
}

/* Its own session, which is the last one; nobody obeys. */
static enum kth_status do_session_steer(struct one *one)
{
    struct kth_session_list *list = NULL;
    int wish = KTH_WISH_NONE;
    enum kth_status status = kth_sessions(one->client, 1000, NULL, &list);
    if (status == KTH_OK) {
        const struct kth_id *last = &list->sessions[list->count - 1].id;
        status = kth_session_steer(one->client, last, KTH_WISH_QUIET, &wish);
    }
    kth_session_list_free(list);
    return status == KTH_OK && wish != KTH_WISH_QUIET ? KTH_ERR_STATE : status;
}

static enum kth_status do_batch_open(struct one *one)
{
    struct kth_new_batch batch;
    kth_new_batch_init(&batch);
    batch.id = one->id;
    batch.job.worker = "test";
    enum kth_status status = kth_batch_open(one->client, &batch);
    one->id = batch.id;
    return status;
}

static enum kth_status do_batch_open_patient(struct one *one)
{
    struct kth_new_batch batch;
    kth_new_batch_init(&batch);
    batch.id = one->id;
    enum kth_status status = kth_batch_open_patient(one->client, &batch);
    one->id = batch.id;
    return status;
}

static enum kth_status do_batch_open_keyed(struct one *one)
{
    struct kth_new_batch batch;
    struct kth_keyed_batch keyed;
    kth_new_batch_init(&batch);
    batch.id = one->id;
    enum kth_status status = kth_batch_open_keyed(one->client, &batch, NULL, false, &keyed);
    one->id = batch.id;
    return status;
}

static enum kth_status do_batch_enqueue(struct one *one)
{
    struct kth_keyed_batch keyed = {.id = one->id};
    struct kth_new_job job;
    kth_new_job_init(&job);
    job.worker = "test";
    job.queue = one->queue;
    enum kth_status status = kth_batch_enqueue(one->client, &keyed, &job, 1);
    return status != KTH_OK || job.status == KTH_ERR_EXISTS ? status : job.status;
}

static enum kth_status do_batch_close(struct one *one)
{
    return kth_batch_close(one->client, &one->id);
}

static enum kth_status do_batch_cancel(struct one *one)
{
    return kth_batch_cancel(one->client, &one->id);
}

static enum kth_status do_batch_delete(struct one *one)
{
    return kth_batch_delete(one->client, &one->id);
}

static enum kth_status do_checkpoint_save(struct one *one)
{
    return kth_checkpoint_save(one->client,
                               &(struct kth_checkpoint){one->id, one->token, 1, "c", 1});
}

static enum kth_status do_checkpoint_load(struct one *one)
{
    struct kth_bytes *checkpoint = NULL;
    enum kth_status status = kth_checkpoint_load(one->client, &one->id, &checkpoint);
    kth_checkpoint_free(checkpoint);
    return status;
}

static enum kth_status do_groups(struct one *one)
{
    struct kth_group_list *list = NULL;
    enum kth_status status = kth_groups(one->client, one->queue, 10, NULL, &list);
    kth_group_list_free(list);
    return status;
}

static enum kth_status do_group(struct one *one)
{
    struct kth_group_list *list = NULL;
    enum kth_status status = kth_group(one->client, one->queue, "g", &list);
    kth_group_list_free(list);
    return status;
}

static enum kth_status do_group_resume(struct one *one)
{
    return kth_group_resume(one->client, one->queue, "g");
}

static enum kth_status do_stats(struct one *one)
{
    struct kth_stats stats;
    return kth_stats(one->client, &stats);
}

const struct subject subjects[] = {
    {"enqueue", NOTHING, do_enqueue, KTH_JOB_AVAILABLE},
    {"enqueue_many", NOTHING, do_enqueue_many, KTH_JOB_AVAILABLE},
    {"claim", WAITING, do_claim, KTH_JOB_EXECUTING},
    {"complete", CLAIMED, do_complete, KTH_JOB_COMPLETED},
    {"complete_many", CLAIMED, do_complete_many, KTH_JOB_COMPLETED},
    {"fail", CLAIMED, do_fail, KTH_JOB_DISCARDED},
    {"snooze", CLAIMED, do_snooze, KTH_JOB_SCHEDULED},
    {"snooze_with", CLAIMED, do_snooze_with, KTH_JOB_SCHEDULED},
    {"release", CLAIMED, do_release, KTH_JOB_AVAILABLE},
    {"extend", CLAIMED, do_extend, KTH_JOB_EXECUTING},
    {"progress", CLAIMED, do_progress, KTH_JOB_EXECUTING},
    {"checkpoint_save", CLAIMED, do_checkpoint_save, KTH_JOB_EXECUTING},
    {"checkpoint_load", WAITING, do_checkpoint_load, KTH_JOB_AVAILABLE},
    {"groups", WAITING, do_groups, KTH_JOB_AVAILABLE},
    {"group", WAITING, do_group, KTH_JOB_AVAILABLE},
    {"group_resume", WAITING, do_group_resume, KTH_JOB_AVAILABLE},
    {"heartbeat", CLAIMED, do_heartbeat, KTH_JOB_EXECUTING},
    {"cancel", WAITING, do_cancel, KTH_JOB_CANCELLED},
    {"retry", DISCARDED, do_retry, KTH_JOB_AVAILABLE},
    {"rerun", COMPLETED, do_rerun, KTH_JOB_COMPLETED},
    {"delete", COMPLETED, do_delete, 0},
    {"change_job", WAITING, do_change, KTH_JOB_AVAILABLE},
    {"get", WAITING, do_get, KTH_JOB_AVAILABLE},
    {"before", WAITING, do_before, KTH_JOB_AVAILABLE},
    {"wait", COMPLETED, do_wait, KTH_JOB_COMPLETED},
    {"events", WAITING, do_events, KTH_JOB_AVAILABLE},
    {"list", WAITING, do_list, KTH_JOB_AVAILABLE},
    {"dead_list", DISCARDED, do_dead_list, KTH_JOB_DISCARDED},
    {"dead_run", DISCARDED, do_dead_run, KTH_JOB_AVAILABLE},
    {"queues", WAITING, do_queues, KTH_JOB_AVAILABLE},
    {"queue", QUEUE, do_queue, 0},
    {"queue_set", NOTHING, do_queue_set, 0},
    {"queue_pause", NOTHING, do_queue_pause, 0},
    {"queue_paused", QUEUE, do_queue_paused, 0},
    {"queue_rules", QUEUE, do_queue_rules, 0},
    {"queue_set_rules", NOTHING, do_queue_set_rules, 0},
    {"queue_redrive", WAITING, do_queue_redrive, KTH_JOB_AVAILABLE},
    {"queue_delete", QUEUE, do_queue_delete, 0},
    {"queue_purge", WAITING, do_queue_purge, 0},
    {"schedule_set", NOTHING, do_schedule_set, 0},
    {"schedule_pause", SCHEDULE, do_schedule_pause, 0},
    {"schedule_run", SCHEDULE, do_schedule_run, KTH_JOB_AVAILABLE},
    {"schedule_delete", SCHEDULE, do_schedule_delete, 0},
    {"schedule", SCHEDULE, do_schedule, 0},
    {"schedules", SCHEDULE, do_schedules, 0},
    {"sessions", CLAIMED, do_sessions, KTH_JOB_EXECUTING},
    {"session_steer", CLAIMED, do_session_steer, KTH_JOB_EXECUTING},
    {"wish", CLAIMED, do_wish, KTH_JOB_EXECUTING},
    {"batch_open", NOTHING, do_batch_open, 0},
    {"batch_open_patient", NOTHING, do_batch_open_patient, 0},
    {"batch_open_keyed", NOTHING, do_batch_open_keyed, 0},
    {"batch_enqueue", BATCH, do_batch_enqueue, 0},
    {"batch_close", BATCH, do_batch_close, 0},
    {"batch_cancel", BATCH, do_batch_cancel, 0},
    {"batch_jobs", BATCH, do_batch_jobs, 0},
    {"batch_delete", ENDED_BATCH, do_batch_delete, 0},
    {"batch_wait", ENDED_BATCH, do_batch_wait, 0},
    {"batch", BATCH, do_batch, 0},
    {"batches", BATCH, do_batches, 0},
    {"stats", NOTHING, do_stats, 0},
    {"cluster", NOTHING, do_cluster, 0},
};
const size_t subject_count = sizeof subjects / sizeof *subjects;

/* ---- What is there before ---- */

static void must(const struct one *one, const char *what, enum kth_status status)
{
    if (status == KTH_OK) return;
    process_fail("%s: %s: %s", one->subject->name, what, kth_client_error(one->client));
}

void one_prepare(struct one *one)
{
    struct kth_stats stats;
    enum need need = one->subject->need;
    must(one, "stats", kth_stats(one->client, &stats)); /* so that it has a connection */
    if (need == QUEUE) must(one, "set", do_queue_set(one));
    if (need == BATCH || need == ENDED_BATCH) must(one, "batch", do_batch_open(one));
    if (need == ENDED_BATCH) must(one, "close", do_batch_close(one));
    if (need == SCHEDULE) must(one, "schedule", do_schedule_set(one));
    if (need == WAITING || need == CLAIMED || need == COMPLETED || need == DISCARDED) {
        must(one, "enqueue", do_enqueue(one));
    }
    if (need == CLAIMED || need == COMPLETED || need == DISCARDED) {
        must(one, "claim", do_claim(one));
    }
    if (need == COMPLETED) must(one, "complete", do_complete(one));
    if (need == DISCARDED) must(one, "fail", do_fail(one));
    if (one->subject->call == do_claim) {
        /* Its session is opened with the first claim: that one finds nothing. */
        char queue[sizeof one->queue];
        (void)snprintf(queue, sizeof queue, "%s", one->queue);
        (void)snprintf(one->queue, sizeof one->queue, "nothing");
        if (do_claim(one) != KTH_ERR_NOT_FOUND) process_fail("claim: there is a job");
        (void)snprintf(one->queue, sizeof one->queue, "%s", queue);
    }
}
