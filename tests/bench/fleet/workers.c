/* The simulated workers. They follow claimer.py and process.py in Python. */
#include "tests/bench/fleet/workers.h"

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "tests/bench/fleet/rhythm.h"
#include "tests/bench/fleet/transport.h"

#define QUEUES          100
#define CONCURRENCY     4
#define HOLDER_EVERY    10
#define JOB_MS          20
#define LEASE_MS        30000
#define CALL_TIMEOUT_MS (INT64_C(2) * RESPONSE_TIMEOUT_MS)
#define EXPIRY_CHECK_MS 100
#define CLAIM_SIZE      160
#define SESSION         "00000000-0000-4000-8000-%012d"

struct worker {
    struct transport claims, watchdog;
    int number, claim_number;
    bool is_new; /* Otherwise, its watchdog starts connected and at a random point of its period. */
    bool has_lost_session, has_lost_lease;
    int64_t pause_ms; /* The backoff, or 0 if the latest claim has succeeded. */
    int64_t leased_at, served_at, heartbeat_at, renewed_at;
    bool is_busy, is_direct;
    bool sends_singly; /* A node of an earlier release has rejected a carried claim. */
    char job_id[33], token[21];
    int64_t completing_at,
        completed_at; /* When the latest, and the latest successful, completion began. */
    int completions;
};

static struct worker workers[WORKERS_MAX];
static int worker_count;
/* The timers are separate from the workers, so that a scan of all timers stays in the cache. */
static int64_t timers[WORKERS_MAX][2];

static void claim(void *owner);
static void complete(void *owner);
static void heartbeat(void *owner);
static void open_session(void *owner);

static bool is_holder(const struct worker *worker)
{
    return worker->number % HOLDER_EVERY == 0;
}

static int64_t heartbeat_interval(const struct worker *worker)
{
    return is_holder(worker) ? LEASE_MS / 3 : HEARTBEAT_MS;
}

/* Returns whether the call has succeeded. A worker that has lost its session stops. */
static bool check_status(struct worker *worker, int status, const char *response)
{
    if (status == 404 || status == 409) {
        worker->has_lost_session = true;
        worker->has_lost_lease = worker->leased_at != 0;
    } else if (status >= 300) {
        errx(1, "a node has rejected worker %d: %s", worker->number, response);
    }
    return status / 100 == 2;
}

static bool wants_lease(const struct worker *worker)
{
    return is_holder(worker) && worker->leased_at == 0;
}

static void back_off(struct worker *worker, void (*retry)(void *owner))
{
    if (worker->has_lost_session) return;
    worker->pause_ms = MIN(MAX(2 * worker->pause_ms, CALL_PAUSE_MS), CALL_PAUSE_MS_MAX);
    transport_sleep(&worker->claims, network_now_ms() + worker->pause_ms, retry);
}

/* Handles the result of a claim on either route. */
static void on_jobs(struct worker *worker, const char *result)
{
    bool has_job = strstr(result, "\"token\"") != NULL;
    const char *job = strstr(result, "{\"id\"");
    worker->served_at = network_now_ms();
    worker->pause_ms = 0;
    worker->claim_number++;
    if (!has_job || wants_lease(worker) || !worker->is_busy) {
        if (has_job) worker->leased_at = worker->served_at;
        claim(worker);
    } else if (job != NULL && sscanf(job, "{\"id\":\"%32[0-9a-f]\",\"token\":\"%20[0-9]",
                                     worker->job_id, worker->token) == 2) {
        transport_sleep(&worker->claims, network_now_ms() + JOB_MS, complete);
    } else {
        errx(1, "worker %d cannot read its job: %s", worker->number, result);
    }
}

static void on_claim(void *owner, int status, const char *response)
{
    struct worker *worker = owner;
    if (check_status(worker, status, response)) {
        on_jobs(worker, response);
    } else {
        back_off(worker, claim);
    }
}

/* Writes the keys of the next claim, except for wait_ms. */
static void write_claim(const struct worker *worker, char keys[CLAIM_SIZE])
{
    char queue[24];
    int count = 1;
    (void)snprintf(queue, sizeof queue, wants_lease(worker) ? "held" : "busy");
    if (!wants_lease(worker) && !worker->is_busy) {
        (void)snprintf(queue, sizeof queue, "idle-%d", worker->number % QUEUES);
        count = CONCURRENCY - is_holder(worker);
    }
    (void)snprintf(keys, CLAIM_SIZE,
                   "\"queues\":[\"%s\"],\"count\":%d,\"session\":\"" SESSION "\",\"number\":%d",
                   queue, count, worker->number, worker->claim_number);
}

static void claim(void *owner)
{
    struct worker *worker = owner;
    struct call call = {"POST /v1/jobs/claim", "", CLAIM_WAIT_MS, CLAIM_WAIT_MS, on_claim};
    if (worker->pause_ms > 0) call.timeout_ms = CALL_TIMEOUT_MS;
    write_claim(worker, call.fields);
    transport_call(&worker->claims, &call);
}

static void on_complete(void *owner, int status, const char *response)
{
    struct worker *worker = owner;
    if (status == 400 && !worker->sends_singly) {
        worker->sends_singly = true;
        complete(worker);
        return;
    }
    const char *carried = strstr(response, "\"claim\":{\"jobs\"");
    if (status == 200) {
        worker->completions++;
        worker->completed_at = worker->completing_at;
        worker->is_direct = leader_invites(response);
    } else if (status == 207 && strstr(response, "\"status\":409") != NULL) {
        worker->has_lost_lease = true;
    } else {
        (void)check_status(worker, status, response);
        back_off(worker, complete);
        return;
    }
    if (carried != NULL) {
        on_jobs(worker, carried);
    } else {
        claim(worker);
    }
}

static void complete(void *owner)
{
    struct worker *worker = owner;
    struct call call = {"POST /v1/jobs/complete", "", 0, CALL_TIMEOUT_MS, on_complete};
    char keys[CLAIM_SIZE];
    char carried[CLAIM_SIZE + sizeof ",\"claim\":{}"] = "";
    write_claim(worker, keys);
    if (!worker->sends_singly) (void)snprintf(carried, sizeof carried, ",\"claim\":{%s}", keys);
    (void)snprintf(call.fields, sizeof call.fields, "\"jobs\":[{\"id\":\"%s\",\"token\":\"%s\"}]%s",
                   worker->job_id, worker->token, carried);
    worker->completing_at = network_now_ms();
    transport_call(&worker->claims, &call);
}

static void schedule_heartbeat(struct worker *worker, bool has_succeeded)
{
    if (worker->has_lost_session) return;
    int64_t interval = has_succeeded ? heartbeat_interval(worker) : HEARTBEAT_RETRY_MS;
    transport_sleep(&worker->watchdog, worker->heartbeat_at + interval, heartbeat);
}

static void on_heartbeat(void *owner, int status, const char *response)
{
    struct worker *worker = owner;
    bool has_succeeded = check_status(worker, status, response);
    if (has_succeeded) {
        bool had_lease = worker->leased_at != 0 && worker->leased_at < worker->heartbeat_at;
        if (had_lease && strstr(response, "\"token\"") == NULL) worker->has_lost_lease = true;
        worker->renewed_at = worker->heartbeat_at;
    }
    schedule_heartbeat(worker, has_succeeded);
}

static void heartbeat(void *owner)
{
    struct worker *worker = owner;
    struct call call = {.timeout_ms = CALL_TIMEOUT_MS, .on_end = on_heartbeat};
    (void)snprintf(call.request, sizeof call.request, "POST /v1/sessions/" SESSION "/heartbeat",
                   worker->number);
    worker->heartbeat_at = network_now_ms();
    transport_call(&worker->watchdog, &call);
}

static void on_open(void *owner, int status, const char *response)
{
    struct worker *worker = owner;
    if (!check_status(worker, status, response)) {
        transport_sleep(&worker->watchdog, network_now_ms() + CALL_PAUSE_MS, open_session);
        return;
    }
    int64_t age = worker->is_new ? 0 : network_random(HEARTBEAT_MS);
    worker->heartbeat_at = network_now_ms() - age % heartbeat_interval(worker);
    schedule_heartbeat(worker, true);
    claim(worker);
}

static void open_session(void *owner)
{
    struct worker *worker = owner;
    struct call call = {.timeout_ms = CALL_TIMEOUT_MS, .on_end = on_open};
    (void)snprintf(call.request, sizeof call.request, "PUT /v1/sessions/" SESSION, worker->number);
    (void)snprintf(call.fields, sizeof call.fields,
                   "\"name\":\"fleet\",\"host\":\"bench\",\"pid\":%d", worker->number);
    transport_call(worker->is_new ? &worker->claims : &worker->watchdog, &call);
}

void workers_start(int first, int count, int last_busy, int64_t ramp_ms, enum survey_mode mode)
{
    worker_count = count;
    for (int i = 0; i < count; i++) {
        struct worker *worker = &workers[i];
        *worker = (struct worker){.number = first + i, .claim_number = 1};
        worker->is_busy = worker->number <= last_busy;
        worker->is_new = mode == SURVEYS_STARTING;
        transport_init(&worker->claims, worker, &timers[i][0], mode);
        transport_init(&worker->watchdog, worker, &timers[i][1], mode);
        transport_sleep(&worker->watchdog, network_now_ms() + ramp_ms * i / count, open_session);
    }
}

void workers_run_timers(void)
{
    int64_t now = network_now_ms();
    for (int i = 0; i < worker_count; i++) {
        if (timers[i][0] <= now) transport_on_timer(&workers[i].claims);
        if (timers[i][1] <= now) transport_on_timer(&workers[i].watchdog);
    }
    static int64_t checked_at;
    if (now < checked_at + EXPIRY_CHECK_MS) return;
    checked_at = now;
    for (int i = 0; i < worker_count; i++) {
        transport_expire_probes(&workers[i].claims);
        transport_expire_probes(&workers[i].watchdog);
    }
}

void workers_print(int64_t since_ms)
{
    int64_t recently = network_now_ms() - INT64_C(2) * CLAIM_WAIT_MS;
    struct {
        int served, renewed, leases, lost_sessions, lost_leases, working, direct, completions;
    } sum = {0};
    for (int i = 0; i < worker_count; i++) {
        const struct worker *worker = &workers[i];
        sum.served += worker->served_at > recently && worker->claims.failed_at < recently;
        sum.renewed += worker->renewed_at > since_ms && !worker->has_lost_session;
        sum.leases += worker->leased_at != 0;
        sum.lost_sessions += worker->has_lost_session;
        sum.lost_leases += worker->has_lost_lease;
        sum.working += worker->completed_at > since_ms;
        sum.direct += worker->is_direct;
        sum.completions += worker->completions;
    }
    printf("{\"served\":%d,\"renewed\":%d,\"leases\":%d,\"lost_sessions\":%d,\"lost_leases\":%d,"
           "\"working\":%d,\"direct\":%d,\"completions\":%d,\"connects\":%" PRIu64 "}\n",
           sum.served, sum.renewed, sum.leases, sum.lost_sessions, sum.lost_leases, sum.working,
           sum.direct, sum.completions, network_connects());
    (void)fflush(stdout);
}
