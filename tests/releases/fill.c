/* fill.c - Stores one of everything through the installed library, and reads it back.
 *
 *   fill PREFIX      prefix for queue, schedule and key names; nodes come from KATHIKON_NODES
 *
 * The program is built with one release's headers, with RELEASE defined as 100 * major + minor.
 * It writes the golden data (tests/releases/golden) and runs in mixed-version clusters
 * (test_upgrade.sh). Every call must behave as in the release that introduced it. On exit it
 * leaves jobs leased and their session open. */
#include "fill.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct kth_client *client;
struct kth_id deleted_job;
char long_text[TEXT_BYTES];
const char any_bytes[6] = {'a', '\0', '\n', '\xff', '"', '\x01'};
static const char *prefix;

const char *named(const char *name)
{
    static char names[16][128];
    static unsigned next;
    char *to = names[next++ % 16];
    (void)snprintf(to, sizeof names[0], "%s.%s", prefix, name);
    return to;
}

struct kth_id id_named(const char *name)
{
    struct kth_id id = {{0}};
    const char *text = named(name);
    expect(strlen(text) <= sizeof id.bytes, "the prefix is too long for an id");
    memcpy(id.bytes, text, strlen(text));
    return id;
}

void must_by(struct kth_client *who, enum kth_status status, const char *what)
{
    if (status == KTH_OK) return;
    (void)fprintf(stderr, "fill: %s: %s: %s\n", what, kth_status_name(status),
                  kth_client_error(who));
    exit(1);
}

void must(enum kth_status status, const char *what)
{
    must_by(client, status, what);
}

void expect(bool is_true, const char *what)
{
    if (is_true) return;
    (void)fprintf(stderr, "fill: %s\n", what);
    exit(1);
}

/* ---- Jobs, and hands on them ---- */

struct kth_new_job job_in(const char *queue)
{
    struct kth_new_job job;
    kth_new_job_init(&job);
    job.queue = named(queue);
    job.worker = "work";
    job.args = "{\"to\":\"ada\"}";
    job.args_size = strlen(job.args);
    job.lease_ms = DAY_MS;
    return job;
}

static struct kth_id put(struct kth_new_job *job)
{
    must(kth_enqueue(client, job), "enqueue");
    return job->id;
}

static struct kth_id put_in(const char *queue)
{
    struct kth_new_job job = job_in(queue);
    return put(&job);
}

struct lease claim_by(struct kth_client *who, const char *queue)
{
    struct kth_claim_options options;
    struct kth_claimed_list *list = NULL;
    const char *name = named(queue);
    kth_claim_options_init(&options);
    options.queues = &name;
    options.queue_count = 1;
    options.wait_ms = WAIT_MS;
    enum kth_status status = kth_claim(who, &options, &list);
    if (status == KTH_ERR_SESSION) { /* it was silent for too long; another one is opened */
        status = kth_claim(who, &options, &list);
    }
    must_by(who, status, "claim");
    expect(list->count == 1, "a job that is there cannot be claimed");
    struct lease lease = {list->jobs[0].id, list->jobs[0].token};
    kth_claimed_list_free(list);
    return lease;
}

static struct lease take(const char *queue)
{
    (void)put_in(queue);
    return claim_by(client, queue);
}

static void complete(struct lease lease)
{
    must(kth_complete(client, &lease.id, lease.token, "done", 4), "complete");
}

void fail_with(struct lease lease, const char *reason, bool permanent, uint64_t retry_in_ms)
{
    struct kth_fail_options options;
    kth_fail_options_init(&options);
    options.reason = reason;
    options.permanent = permanent;
    options.retry_in_set = retry_in_ms != UINT64_MAX;
    options.retry_in_ms = options.retry_in_set ? retry_in_ms : 0;
    must(kth_fail(client, &lease.id, lease.token, &options, NULL), "fail");
}

static struct kth_id discarded_in(const char *queue)
{
    struct lease lease = take(queue);
    fail_with(lease, "no such address", true, UINT64_MAX);
    return lease.id;
}

/* ---- What jobs can be ---- */

static void waiting(void)
{
    static const char *const tags[] = {"red", "green"};
    static const int lengths[] = {KTH_UNIQUE_START, KTH_UNIQUE_DONE, KTH_UNIQUE_SPAN};
    struct kth_new_job job = job_in("waiting");
    job.priority = 9;
    job.max_attempts = 3;
    job.tags = tags;
    job.tag_count = 2;
    job.meta = "{\"trace\":1}";
    job.meta_size = strlen(job.meta);
    (void)put(&job);
    job = job_in("waiting");
    job.args = long_text;
    job.args_size = sizeof long_text;
    (void)put(&job);
    job = job_in("waiting");
    job.args = any_bytes;
    job.args_size = sizeof any_bytes;
    (void)put(&job);
    for (unsigned i = 0; i < 3; i++) {
        char key[16];
        (void)snprintf(key, sizeof key, "key-%u", i);
        job = job_in("unique");
        job.unique_key = named(key);
        job.unique_until = lengths[i];
        job.unique_ms = lengths[i] == KTH_UNIQUE_SPAN ? DAY_MS : 0;
        (void)put(&job);
    }
    job.id = (struct kth_id){{0}};
    expect(kth_enqueue(client, &job) == KTH_ERR_DUPLICATE, "a unique key is given twice");
    job = job_in("later");
    job.schedule_in_ms = 3600000;
    (void)put(&job);
    job = job_in("later");
    job.schedule_at_ms = NEVER_MS;
    (void)put(&job);
}

static void under_leases(void)
{
    struct kth_held_list *held = NULL;
    uint8_t state = 0;
    struct lease lease = take("executing");
    must(kth_progress(client, &lease.id, lease.token, 42, "page 7 of 17"), "progress");
    lease = take("executing");
    must(kth_extend(client, &lease.id, lease.token, DAY_MS / 2), "extend");
    must(kth_cancel(client, &lease.id, true, &state), "cancel");
    expect(state == KTH_JOB_EXECUTING, "a request to cancel has ended a job");
    must(kth_heartbeat(client, &held), "heartbeat");
    expect(held->count == 2, "a lease is missing");
    kth_held_list_free(held);
}

static void finished(void)
{
    struct lease lease = take("finished");
    complete(lease);
    complete(lease); /* the same again */
    struct lease other = take("finished");
    struct kth_done done = {.id = other.id, .token = other.token};
    must(kth_complete_many(client, &done, 1), "complete_many");
    must(done.status, "one of complete_many");
    (void)discarded_in("finished");

    struct kth_fail_options options;
    lease = take("finished");
    must(kth_cancel(client, &lease.id, true, NULL), "cancel");
    kth_fail_options_init(&options);
    options.confirm_cancel = true;
    must(kth_fail(client, &lease.id, lease.token, &options, NULL), "fail");
    struct kth_id id = put_in("finished");
    must(kth_cancel(client, &id, false, NULL), "cancel");
}

/* A worker that says goodbye gives its job back. */
static void goodbye(void)
{
    struct kth_client *other = NULL;
    struct kth_job *job = NULL;
    must(kth_client_open(NULL, &other, NULL), "client_open");
    struct kth_id id = put_in("given-back");
    (void)claim_by(other, "given-back");
    kth_client_close(other, WAIT_MS);
    must(kth_get(client, &id, &job), "get");
    expect(job->state == KTH_JOB_AVAILABLE && job->attempts == 0, "a job was not given back");
    kth_job_free(job);
}

static void coming_back(void)
{
    struct kth_id copy = {{0}};
    goodbye();
    struct lease lease = take("back");
    fail_with(lease, "first", false, 0);
    fail_with(claim_by(client, "back"), "second", false, 0);
    fail_with(claim_by(client, "back"), long_text, false, UINT64_MAX);
    lease = take("back");
    must(kth_snooze(client, &lease.id, lease.token, DAY_MS), "snooze");
    lease = take("back");
    must(kth_release(client, &lease.id, lease.token), "release");
    complete(claim_by(client, "back"));
    must(kth_rerun(client, &lease.id, &copy, NULL), "rerun");

    struct kth_id id = discarded_in("retried");
    must(kth_retry(client, &id, true, NULL), "retry");
    struct kth_change change;
    kth_change_init(&change);
    change.priority_set = true;
    change.priority = 65535;
    change.queue = named("changed");
    must(kth_change_job(client, &id, &change, NULL), "change_job");
}

static void dead_run(const char *queue, int action)
{
    struct kth_dead_run run;
    (void)discarded_in(queue);
    kth_dead_run_init(&run);
    run.action = action;
    run.filter.queue = named(queue);
    run.filter.error = "address";
    do {
        must(kth_dead_run(client, &run), "dead_run");
    } while (run.more);
}

static void removed(void)
{
    struct kth_purge purge;
    struct lease lease = take("removed");
    complete(lease);
    must(kth_delete(client, &lease.id), "delete");
    deleted_job = lease.id;
    dead_run("removed", KTH_DEAD_DELETE);
    dead_run("dead", KTH_DEAD_RETRY);
    (void)put_in("removed");
    kth_purge_init(&purge);
    purge.state = KTH_JOB_AVAILABLE;
    must(kth_queue_purge(client, named("removed"), &purge), "queue_purge");
    expect(purge.removed == 1, "a purge has left a job");
    must(kth_queue_delete(client, named("removed")), "queue_delete");
}

/* ---- All else ---- */

static void queues(void)
{
    const struct kth_queue_settings settings = {
        .rate_period_ms = 60000,
        .backoff_base_ms = 1000,
        .backoff_cap_ms = 60000,
        .completed_ms = DAY_MS,
        .cancelled_ms = 2 * DAY_MS,
        .discarded_ms = 3 * DAY_MS,
        .completed_count = 100,
        .cancelled_count = 200,
        .discarded_count = 300,
        .executing_max = 5,
        .rate_count = 7,
        .lease_ms = 45000,
        .max_attempts = 11,
        .backoff = KTH_BACKOFF_EXPONENTIAL,
        .jitter_percent = 20,
    };
    const struct kth_queue_settings paused = {.paused = 1};
    must(kth_queue_set(client, named("set"), KTH_QUEUE_ALL, &settings, NULL), "queue_set");
    (void)take("set"); /* from its bucket, too */
    must(kth_queue_set(client, named("paused"), KTH_QUEUE_PAUSED, &paused, NULL), "queue_set");
    (void)put_in("paused");
}

static void schedule(const char *name, const char *cron)
{
    static const char *const tags[] = {"nightly"};
    struct kth_new_schedule new;
    kth_new_schedule_init(&new);
    new.name = named(name);
    new.cron = cron;
    new.zone = "Europe/Berlin";
    new.skip_overlap = true;
    new.job = job_in("made");
    new.job.tags = tags;
    new.job.tag_count = 1;
    must(kth_schedule_set(client, &new, NULL), "schedule_set");
}

static void schedules(void)
{
    struct kth_id id = {{0}};
    schedule("yearly", "30 3 29 2 *");
    must(kth_schedule_run(client, named("yearly"), &id, NULL), "schedule_run");
    schedule("paused", "@daily");
    must(kth_schedule_pause(client, named("paused"), true), "schedule_pause");
    schedule("resumed", "@monthly");
    must(kth_schedule_pause(client, named("resumed"), true), "schedule_pause");
    must(kth_schedule_pause(client, named("resumed"), false), "schedule_pause");
    schedule("deleted", "@hourly");
    must(kth_schedule_delete(client, named("deleted")), "schedule_delete");
    schedule("minutes", "* * * * *");
}

static struct kth_id batch(uint8_t when, const struct kth_id *outer)
{
    struct kth_new_batch new;
    kth_new_batch_init(&new);
    new.note = "pictures of the day";
    new.job = job_in("batches");
    new.when = when;
    if (outer != NULL) new.outer = *outer;
    must(kth_batch_open(client, &new), "batch_open");
    return new.id;
}

/* A job of the batch, claimed. */
static struct lease member(const struct kth_id *of)
{
    struct kth_new_job job = job_in("members");
    job.batch = *of;
    (void)put(&job);
    return claim_by(client, "members");
}

static void batches(void)
{
    struct kth_batch_list *list = NULL;
    struct kth_id open = batch(KTH_BATCH_WHEN_ENDED, NULL);
    (void)batch(KTH_BATCH_WHEN_ENDED, &open);
    complete(member(&open));

    struct kth_id good = batch(KTH_BATCH_WHEN_SUCCEEDED, NULL);
    struct lease lease = member(&good);
    must(kth_batch_close(client, &good), "batch_close");
    struct kth_new_job job = job_in("members");
    job.batch = good;
    job.member = lease.id;
    job.member_token = lease.token;
    (void)put(&job);
    complete(lease);
    complete(claim_by(client, "members"));
    must(kth_batch_wait(client, &good, WAIT_MS, &list), "batch_wait");
    expect(list->batches[0].state == KTH_BATCH_SUCCEEDED, "a batch has not succeeded");
    kth_batch_list_free(list);

    struct kth_id bad = batch(KTH_BATCH_WHEN_FAILED, NULL);
    fail_with(member(&bad), "broken", true, UINT64_MAX);
    must(kth_batch_close(client, &bad), "batch_close");
    struct kth_id gone = batch(KTH_BATCH_WHEN_SUCCEEDED, NULL);
    must(kth_batch_close(client, &gone), "batch_close");
    must(kth_batch_delete(client, &gone), "batch_delete");
}

static void chains(void)
{
    struct lease lease = take("chain");
    struct kth_id before[2] = {lease.id, put_in("chain")};
    for (uint8_t rule = KTH_IF_FAILED_CANCEL; rule <= KTH_IF_FAILED_WAIT; rule++) {
        struct kth_new_job job = job_in("chained");
        job.after = before;
        job.after_count = 2;
        job.if_failed = rule;
        (void)put(&job);
    }
    fail_with(lease, "the first of a chain", true, UINT64_MAX); /* cancels one of them */
}

/* Two jobs that nobody ends: a lease runs out, and a session is over. */
static void lost(void)
{
    struct kth_client_options options;
    struct kth_client *silent = NULL;
    kth_client_options_init(&options);
    options.session_ttl_ms = 2000;
    options.name = "silent";
    must(kth_client_open(&options, &silent, NULL), "client_open");
    struct kth_new_job job = job_in("lost");
    job.max_attempts = 1;
    job.lease_ms = 2 * options.session_ttl_ms; /* From level 10, the lease outlasts the session. */
    struct kth_id ids[2] = {put(&job)};
    (void)claim_by(silent, "lost");
    job.id = (struct kth_id){{0}};
    job.lease_ms = 1000;
    ids[1] = put(&job);
    (void)claim_by(client, "lost");
    for (unsigned i = 0; i < 2; i++) {
        struct kth_job *ended = NULL;
        must(kth_wait(client, &ids[i], WAIT_MS, &ended), "wait");
        expect(ended->state == KTH_JOB_DISCARDED && ended->error_count == 1,
               "a lost job has not failed");
        kth_job_free(ended);
    }
    kth_client_close(silent, 0);
}

int main(int argc, char **argv)
{
    struct kth_client_options options;
    const char *why = "";
    if (argc != 2) {
        (void)fprintf(stderr, "usage: fill PREFIX\n");
        return 2;
    }
    prefix = argv[1];
    for (unsigned i = 0; i < sizeof long_text; i++) {
        long_text[i] = (char)('a' + i / 100 % 26);
    }
    long_text[sizeof long_text - 1] = '\0';
    kth_client_options_init(&options);
    options.session_ttl_ms = DAY_MS;
    options.name = "fill";
    expect(kth_client_open(&options, &client, &why) == KTH_OK, why);
    waiting();
    under_leases();
    finished();
    coming_back();
    removed();
    queues();
    schedules();
    batches();
    chains();
    lost();
    fill_level3();
    fill_level4();
    operate();
    look();
    (void)puts("all of it is there");
    return 0; /* without a goodbye: the leases stay */
}
