/* level3.c - Stores and reads the data that release 0.3.0 added with feature level 3.
 *
 * Two teams, red and blue, may each use only their own queues. They choose the same ids and the
 * same unique key, so the cluster stores key namespaces, scoped ids and batch owners.
 * test_golden.sh derives the same access tokens and ids from the same names. */
#include "fill.h"

#if RELEASE >= 3 /* earlier headers lack these functions */

#include <kathikon/users.h>
#include <stdio.h>
#include <string.h>

static struct kth_client *red;
static struct kth_client *blue;
static struct kth_id follower;

/* Creates the user PREFIX.@name and returns a client for it. The access token is the user's name in hex, padded with zeros. */
static struct kth_client *team(const char *name)
{
    struct kth_client *own = NULL;
    struct kth_user_change change;
    char rights[160];
    char token[KTH_TOKEN_SIZE] = "kth_";
    const char *user = named(name);
    for (size_t i = 0; i < 32; i++) {
        (void)snprintf(token + 4 + 2 * i, 3, "%02x", i < strlen(user) ? (unsigned)user[i] : 0);
    }
    (void)snprintf(rights, sizeof rights, "enqueue,claim,manage:%s.*", user);
    kth_user_change_init(&change);
    change.rights = rights;
    change.token = token;
    must(kth_user_set(client, user, &change, NULL), "user_set");
    must(kth_client_open(NULL, &own, NULL), "client_open");
    must(kth_client_set_token(own, token), "client_set_token");
    return own;
}

static struct kth_new_job keyed_job(const char *queue, const char *key)
{
    struct kth_new_job job = job_in(queue);
    job.unique_key = named(key);
    job.unique_until = KTH_UNIQUE_START;
    return job;
}

/* Stores a job, a batch without a completion job, and a schedule for a team. The second team's job and batch get scoped ids. */
static void team_data(struct kth_client *own, const char *queue, bool waits)
{
    struct kth_new_job job = keyed_job(queue, "key");
    job.id = id_named("job");
    must_by(own, kth_enqueue(own, &job), "a team's enqueue");

    struct kth_new_batch batch;
    kth_new_batch_init(&batch);
    batch.id = id_named("batch");
    batch.note = named(queue);
    must_by(own, waits ? kth_batch_open_patient(own, &batch) : kth_batch_open(own, &batch),
            "a team's batch_open");

    struct kth_new_schedule schedule;
    kth_new_schedule_init(&schedule);
    schedule.name = named(queue);
    schedule.cron = "30 3 29 2 *";
    schedule.job = keyed_job(queue, "scheduled");
    must_by(own, kth_schedule_set(own, &schedule, NULL), "a team's schedule_set");
}

/* A running member adds a job with a unique key to its batch: a BATCH_ADD that carries a namespace. */
static void member_adds_job(void)
{
    struct kth_new_job job = job_in("red.members");
    job.batch = id_named("batch");
    must_by(red, kth_enqueue(red, &job), "a team's member");
    struct lease lease = claim_by(red, "red.members");
    job = keyed_job("red.members", "added");
    job.batch = id_named("batch");
    job.member = lease.id;
    job.member_token = lease.token;
    must_by(red, kth_enqueue(red, &job), "a job that a member adds");
    must_by(red, kth_complete(red, &lease.id, lease.token, NULL, 0), "a team's complete");
}

/* Opens and closes a batch that waits for retries. Its only member has the id PREFIX.@queue, and is in the queue of that name. */
static struct kth_id patient_batch(const char *name, const char *queue)
{
    struct kth_new_batch batch;
    kth_new_batch_init(&batch);
    batch.id = id_named(name);
    batch.job = job_in("after-retry");
    batch.when = KTH_BATCH_WHEN_SUCCEEDED;
    must(kth_batch_open_patient(client, &batch), "batch_open_patient");
    struct kth_new_job job = job_in(queue);
    job.id = id_named(queue);
    job.batch = batch.id;
    must(kth_enqueue(client, &job), "enqueue");
    must(kth_batch_close(client, &batch.id), "batch_close");
    return job.id;
}

/* One batch has a member that has not run yet. The other has a discarded member, and a job runs after that member. */
static void patient_batches(void)
{
    (void)patient_batch("patient", "member");
    struct kth_id failed = patient_batch("waits", "failed");
    struct kth_new_job next = job_in("follows");
    next.after = &failed;
    next.after_count = 1;
    next.if_failed = KTH_IF_FAILED_RUN;
    must(kth_enqueue(client, &next), "enqueue");
    follower = next.id;
    fail_with(claim_by(client, "failed"), "retry me", true, UINT64_MAX);
}

void fill_level3(void)
{
    struct kth_new_job job = keyed_job("common", "key");
    must(kth_enqueue(client, &job), "enqueue");
    red = team("red");
    blue = team("blue");
    team_data(red, "red.jobs", false);
    team_data(blue, "blue.jobs", true);
    member_adds_job();
    must_by(red, kth_queue_pause(red, named("red.jobs"), "the database moves", NULL),
            "queue_pause");
    patient_batches();
}

static void look_at_team(struct kth_client *own, const char *queue, bool is_scoped)
{
    struct kth_job *job = NULL;
    struct kth_batch_list *list = NULL;
    struct kth_id id = id_named("job");
    must_by(own, kth_get(own, &id, &job), "a team's get");
    expect((memcmp(&job->id, &id, sizeof id) != 0) == is_scoped, "a team finds the wrong job");
    struct kth_new_job again = keyed_job(queue, "key");
    expect(kth_enqueue(own, &again) == KTH_ERR_DUPLICATE &&
               memcmp(&again.holder, &job->id, sizeof id) == 0,
           "a team's job does not hold its unique key");
    kth_job_free(job);
    id = id_named("batch");
    must_by(own, kth_batch(own, &id, &list), "a team's batch");
    expect((memcmp(&list->batches[0].id, &id, sizeof id) != 0) == is_scoped,
           "a team finds the wrong batch");
    kth_batch_list_free(list);
}

static void look_at_deleted_queue(void)
{
    struct kth_events_options options;
    struct kth_event_list *events = NULL;
    kth_events_options_init(&options);
    options.job = deleted_job;
    bool found = false;
    for (uint64_t before = UINT64_MAX; !found && options.cursor != before;) {
        before = options.cursor;
        must(kth_events(client, &options, &events), "events");
        found = events->count > 0 && strcmp(events->events[0].queue, named("removed")) == 0;
        options.cursor = events->cursor;
        kth_event_list_free(events);
    }
    expect(found, "the events of a deleted queue have lost its name");
}

void look_at_level3(void)
{
    struct kth_queue_note note;
    struct kth_batch_list *list = NULL;
    struct kth_before *before = NULL;
    look_at_team(red, "red.jobs", false);
    look_at_team(blue, "blue.jobs", true);
    look_at_deleted_queue();
    must(kth_queue_paused(client, named("red.jobs"), &note), "queue_paused");
    expect(note.since_at_ms > 0 && strcmp(note.by, named("red")) == 0 &&
               strcmp(note.reason, "the database moves") == 0,
           "a paused queue has lost its note");
    struct kth_id waits = id_named("waits");
    must(kth_batch(client, &waits, &list), "batch");
    expect(list->batches[0].state == KTH_BATCH_CLOSED, "a batch does not wait for a retry");
    kth_batch_list_free(list);
    must(kth_before(client, &follower, 10, NULL, &before), "before");
    expect(before->kind == KTH_BEFORE_JOBS && before->gone == 0 && before->jobs->count == 1 &&
               before->jobs->jobs[0].state == KTH_JOB_DISCARDED,
           "a job does not find the job that it waited for");
    kth_before_free(before);
}

#else

void fill_level3(void)
{
}

void look_at_level3(void)
{
}

#endif
