#include "fill.h"

#include <stdio.h>
#include <string.h>

static unsigned seen[KTH_JOB_STATE_COUNT];
static unsigned texts; /* jobs whose arguments came back as they were */

static void look_at_job(const struct kth_id *id)
{
    struct kth_bytes tags[KTH_JOB_TAGS_MAX];
    struct kth_unique unique;
    struct kth_id ids[KTH_AFTER];
    struct kth_job *job = NULL;
    enum kth_status status = kth_get(client, id, &job);
    if (status == KTH_ERR_NOT_FOUND) return; /* others are at work, too */
    must(status, "get");
    const struct kth_bytes *args = &job->args;
    if (args->size == TEXT_BYTES && memcmp(args->data, long_text, TEXT_BYTES) == 0) texts++;
    if (args->size == sizeof any_bytes && memcmp(args->data, any_bytes, args->size) == 0) texts++;
    if (kth_job_tags(job, tags) == 2) expect(kth_job_meta(job).size > 0, "a job has lost its meta");
    if (kth_job_unique(job, &unique)) expect(unique.key.size > 0, "a unique key is empty");
    if (kth_job_after(job, ids, NULL) > 0) expect(!kth_id_is_zero(&ids[0]), "after no job");
    (void)kth_job_rerun_of(job, &ids[0]);
    (void)kth_job_batch(job, &ids[0]);
    seen[job->state]++;
    kth_job_free(job);
}

static void look_at_jobs(const char *queue, int state)
{
    char cursor[256] = "";
    for (bool more = true; more;) {
        struct kth_job_list *list = NULL;
        must(kth_list(client, queue, state, 3, cursor[0] == '\0' ? NULL : cursor, &list), "list");
        for (size_t i = 0; i < list->count; i++) {
            look_at_job(&list->jobs[i].id);
        }
        more = list->cursor != NULL;
        if (more) (void)snprintf(cursor, sizeof cursor, "%s", list->cursor);
        kth_job_list_free(list);
    }
}

static void look_at_queues(void)
{
    struct kth_queue_list *list = NULL;
    struct kth_queue_info *info = NULL;
    must(kth_queues(client, 1000, NULL, &list), "queues");
    for (size_t i = 0; i < list->count; i++) {
        const char *name = list->queues[i].name;
        if (strncmp(name, named(""), strlen(named(""))) != 0) continue;
        for (int state = 1; state < KTH_JOB_STATE_COUNT; state++) {
            look_at_jobs(name, state);
        }
    }
    kth_queue_list_free(list);
    for (int state = 1; state < KTH_JOB_STATE_COUNT; state++) {
        expect(seen[state] > 0, "there is no job in one of the states");
    }
    expect(texts == 2, "arguments are not as they were sent");
    must(kth_queue(client, named("set"), &info), "queue");
    expect(info->settings.lease_ms == 45000 && info->settings.max_attempts == 11 &&
               info->settings.rate_count == 7 && info->rate_left <= 7,
           "a queue has lost its settings");
    kth_queue_info_free(info);
}

static void look_for_jobs(void)
{
    struct kth_job_filter filter = {
        .queue = named("waiting"), .state = KTH_JOB_AVAILABLE, .worker = "work", .tag = "green"};
    struct kth_dead_filter dead = {.queue = named("lost"), .error = "lost"};
    struct kth_job_list *list = NULL;
    must(kth_find(client, &filter, 10, NULL, &list), "find");
    expect(list->count == 1 && list->jobs[0].priority == 9, "a tag does not lead to its job");
    kth_job_list_free(list);
    must(kth_dead_list(client, &dead, 10, NULL, &list), "dead_list");
    size_t sessions_lost = list->count; /* From level 10, that job's lease expires instead. */
    kth_job_list_free(list);
    dead.error = "expired";
    must(kth_dead_list(client, &dead, 10, NULL, &list), "dead_list");
    expect(sessions_lost <= 1 && list->count == 2 - sessions_lost && list->jobs[0].error_count == 1,
           "a dead job is not found");
    kth_job_list_free(list);
}

static void look_at_schedules(void)
{
    struct kth_schedule_list *list = NULL;
    must(kth_schedules(client, 100, NULL, &list), "schedules");
    expect(list->count >= 4, "schedules are missing");
    kth_schedule_list_free(list);
    must(kth_schedule(client, named("yearly"), &list), "schedule");
    const struct kth_schedule *schedule = list->schedules;
    expect(schedule->past_count == 1 && schedule->jobs == 1, "a schedule has forgotten its job");
    expect(strcmp(schedule->cron, "30 3 29 2 *") == 0, "a schedule has another time");
    expect(strcmp(schedule->zone, "Europe/Berlin") == 0, "a schedule has another zone");
    kth_schedule_list_free(list);
}

static void look_at_batches(void)
{
    struct kth_batch_list *list = NULL;
    unsigned states = 0;
    must(kth_batches(client, 100, NULL, &list), "batches");
    for (size_t i = 0; i < list->count; i++) {
        states |= 1u << list->batches[i].state;
    }
    expect((states & 1u << KTH_BATCH_OPEN) != 0 && (states & 1u << KTH_BATCH_SUCCEEDED) != 0 &&
               (states & 1u << KTH_BATCH_FAILED) != 0,
           "there is no batch in one of the states");
    struct kth_id id = list->batches[0].id;
    kth_batch_list_free(list);
    must(kth_batch(client, &id, &list), "batch");
    kth_batch_list_free(list);
}

static int count(void *context, const void *bytes, size_t size)
{
    (void)bytes;
    *(size_t *)context += size;
    return 0;
}

static void look_at_the_cluster(void)
{
    struct kth_session_list *sessions = NULL;
    struct kth_member_list *members = NULL;
    struct kth_events_options options;
    struct kth_event_list *events = NULL;
    struct kth_stats stats;
    size_t bytes = 0;
    must(kth_sessions(client, 100, NULL, &sessions), "sessions");
    expect(sessions->count > 0 && sessions->sessions[0].ttl_ms > 0, "no session is open");
    kth_session_list_free(sessions);
    must(kth_cluster(client, &members), "cluster");
    expect(members->count > 0, "a cluster has no members");
    kth_member_list_free(members);
    kth_events_options_init(&options);
    options.queue = named("finished");
    options.state = KTH_JOB_COMPLETED;
    must(kth_events(client, &options, &events), "events");
    expect(events->count == 2, "there are no events of the jobs that were completed");
    kth_event_list_free(events);
    must(kth_stats(client, &stats), "stats");
    expect(stats.completed_total > 0 && stats.expired_total > 0 && stats.tombstones > 0,
           "the counts have gaps");
    must(kth_backup(client, 0, count, &bytes, NULL), "backup");
    expect(bytes > 4096, "a backup is empty");
}

void look(void)
{
    look_at_queues();
    look_for_jobs();
    look_at_schedules();
    look_at_batches();
    look_at_the_cluster();
    look_at_users();
    look_at_level3();
    look_at_level4();
}
