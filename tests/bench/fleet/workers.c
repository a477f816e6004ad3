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
#define LEASE_MS        30000
#define CALL_TIMEOUT_MS (INT64_C(2) * RESPONSE_TIMEOUT_MS)
#define EXPIRY_CHECK_MS 100
#define SESSION         "00000000-0000-4000-8000-%012d"

struct worker {
    struct transport claims, watchdog;
    int number, claim_number;
    bool is_new; /* Otherwise, its watchdog starts connected and at a random point of its period. */
    bool has_lost_session, has_lost_lease;
    int64_t pause_ms; /* The backoff, or 0 if the latest claim has succeeded. */
    int64_t leased_at, served_at, heartbeat_at, renewed_at;
};

static struct worker workers[WORKERS_MAX];
static int worker_count;
/* The timers are separate from the workers, so that a scan of all timers stays in the cache. */
static int64_t timers[WORKERS_MAX][2];

static void claim(void *owner);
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

static void on_claim(void *owner, int status, const char *response)
{
    struct worker *worker = owner;
    if (check_status(worker, status, response)) {
        worker->served_at = network_now_ms();
        if (strstr(response, "\"token\"") != NULL) worker->leased_at = worker->served_at;
        worker->pause_ms = 0;
        worker->claim_number++;
        claim(worker);
    } else if (!worker->has_lost_session) {
        worker->pause_ms = MIN(MAX(2 * worker->pause_ms, CALL_PAUSE_MS), CALL_PAUSE_MS_MAX);
        transport_sleep(&worker->claims, network_now_ms() + worker->pause_ms, claim);
    }
}

static void claim(void *owner)
{
    struct worker *worker = owner;
    struct call call = {"POST /v1/jobs/claim", "", CLAIM_WAIT_MS, CLAIM_WAIT_MS, on_claim};
    if (worker->pause_ms > 0) call.timeout_ms = CALL_TIMEOUT_MS;
    char queue[24] = "held";
    int count = 1;
    if (!is_holder(worker) || worker->leased_at != 0) {
        (void)snprintf(queue, sizeof queue, "idle-%d", worker->number % QUEUES);
        count = CONCURRENCY - is_holder(worker);
    }
    (void)snprintf(call.fields, sizeof call.fields,
                   "\"queues\":[\"%s\"],\"count\":%d,\"session\":\"" SESSION "\",\"number\":%d",
                   queue, count, worker->number, worker->claim_number);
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

void workers_start(int first, int count, int64_t ramp_ms, enum survey_mode mode)
{
    worker_count = count;
    for (int i = 0; i < count; i++) {
        struct worker *worker = &workers[i];
        *worker = (struct worker){.number = first + i, .claim_number = 1};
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
        int served, renewed, leases, lost_sessions, lost_leases;
    } sum = {0};
    for (int i = 0; i < worker_count; i++) {
        const struct worker *worker = &workers[i];
        sum.served += worker->served_at > recently && worker->claims.failed_at < recently;
        sum.renewed += worker->renewed_at > since_ms && !worker->has_lost_session;
        sum.leases += worker->leased_at != 0;
        sum.lost_sessions += worker->has_lost_session;
        sum.lost_leases += worker->has_lost_lease;
    }
    printf("{\"served\":%d,\"renewed\":%d,\"leases\":%d,\"lost_sessions\":%d,\"lost_leases\":%d,"
           "\"connects\":%" PRIu64 "}\n",
           sum.served, sum.renewed, sum.leases, sum.lost_sessions, sum.lost_leases,
           network_connects());
    (void)fflush(stdout);
}
