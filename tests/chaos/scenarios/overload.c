/* overload.c - Scenarios with an isolated node, lost responses, and 5,000 clients at once. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include <kathikon/async.h>
#include <kathikon/users.h>

#include "tests/chaos/faults/faults.h"
#include "tests/chaos/scenarios/scenarios.h"
#include "tests/chaos/statistics.h"

/* False: this machine has no network for it. */
static bool network_field(struct field *field, const struct bar_options *options, const char *conf)
{
    const struct field_options field_options = {.nodes = 3, .seed = options->seed, .conf = conf};
    field_open(field, &field_options);
    if (field->net == NULL) return false;
    field_start_all(field);
    (void)cluster_wait_leader(&field->cluster, 20000);
    return true;
}

/* ---- R16 ---- */

static bool deaf_follower(const struct bar_options *options)
{
    static struct field field;
    static struct ledger ledger;
    if (!network_field(&field, options, NULL)) {
        return bar_say("r16", true, "left out: %s", field.left_out);
    }
    bar_load(&ledger, &field, 2, 4, 10000);
    unsigned leader = cluster_wait_leader(&field.cluster, 20000);
    unsigned deaf = (leader + 1) % 3;
    uint64_t term = field_term(&field);
    for (unsigned i = 0; i <= 3; i++) {
        if (i != deaf + 1 && i != 0) net_cut(field.net, i, deaf + 1);
    }
    pause_ms(options->count * 1000);
    uint64_t during = field_term(&field) - term;
    net_heal(field.net);
    pause_ms(5000);
    uint64_t after = field_term(&field) - term - during;
    struct service service = service_of(&ledger);
    bar_end(&field, &ledger);
    return bar_say(
        "r16", during + after <= 1,
        "a follower that heard nobody for %u s: %llu changes of leader meanwhile, %llu when it "
        "heard again (bar: 1), longest outage %llu ms",
        options->count, (unsigned long long)during, (unsigned long long)after,
        (unsigned long long)service.outages.max);
}

/* ---- R20 ---- */

static bool lost_replies(const struct bar_options *options)
{
    static struct field field;
    static struct ledger ledger;
    const struct net_trouble trouble = {.reset_percent = 10};
    if (!network_field(&field, options, NULL)) {
        return bar_say("r20", true, "left out: %s", field.left_out);
    }
    for (unsigned i = 1; i <= 3; i++) {
        net_link(field.net, i, 0, &trouble);
    }
    bar_load(&ledger, &field, 24, 4, 0);
    while (ledger_acked(&ledger) < options->count) {
        ledger_wait_progress(&ledger, ledger_acked(&ledger), 1, 30000);
        pause_ms(100);
    }
    uint64_t resets = net_resets(field.net);
    size_t jobs = ledger_acked(&ledger);
    bar_end(&field, &ledger);
    return bar_say("r20", true,
                   "%zu enqueues, %llu replies lost with their connection: no job twice", jobs,
                   (unsigned long long)resets);
}

/* ---- R22 ---- */

#define WRONG_EVERY 20u /* 5 % of the clients show a token that nobody has */

struct crowd {
    uv_loop_t loop;
    struct kth_async **handles;
    struct kth_new_job *jobs;
    unsigned count;
    unsigned served;
    unsigned refused;
    unsigned failed;
};

static void on_served(struct kth_async *async, struct kth_async_result *result, void *data)
{
    struct crowd *crowd = data;
    (void)async;
    crowd->served++;
    if (result->status == KTH_ERR_REFUSED) {
        crowd->refused++;
    } else if (result->status != KTH_OK) {
        crowd->failed++;
    }
}

/* Every client enqueues one job; returns when the last one was answered. */
static uint64_t crowd_ask(struct crowd *crowd)
{
    uint64_t begin_ms = now_ms();
    crowd->served = 0;
    crowd->refused = 0;
    for (unsigned i = 0; i < crowd->count; i++) {
        struct kth_async_call call = {.done = on_served, .data = crowd, .timeout_ms = 120000};
        kth_new_job_init(&crowd->jobs[i]);
        crowd->jobs[i].worker = "crowd";
        PROCESS_CHECK(kth_async_enqueue(crowd->handles[i], &crowd->jobs[i], 1, &call) == KTH_OK);
    }
    (void)uv_run(&crowd->loop, UV_RUN_DEFAULT);
    PROCESS_CHECK(crowd->served == crowd->count);
    return now_ms() - begin_ms;
}

/* Has client @i show @token, or one that is nobody's. */
static void show_token(struct crowd *crowd, unsigned i, const char *token)
{
    char wrong[KTH_TOKEN_SIZE];
    PROCESS_CHECK(kth_token_new(wrong) == KTH_OK);
    if (i % WRONG_EVERY == WRONG_EVERY - 1) token = wrong;
    PROCESS_CHECK(kth_async_set_token(crowd->handles[i], token) == KTH_OK);
}

/* @token: of a user who may enqueue. */
static void crowd_open(struct crowd *crowd, const struct field *field, unsigned count,
                       const char *token)
{
    struct kth_async_options options;
    kth_async_options_init(&options);
    options.nodes = field->cluster.list;
    *crowd = (struct crowd){.count = count};
    crowd->handles = calloc(count, sizeof(struct kth_async *));
    crowd->jobs = calloc(count, sizeof(*crowd->jobs));
    PROCESS_CHECK(crowd->handles != NULL && crowd->jobs != NULL);
    PROCESS_CHECK(uv_loop_init(&crowd->loop) == 0);
    for (unsigned i = 0; i < count; i++) {
        PROCESS_CHECK(kth_async_open(&crowd->loop, &options, &crowd->handles[i], NULL) == KTH_OK);
        show_token(crowd, i, token);
    }
}

static void crowd_close(struct crowd *crowd)
{
    for (unsigned i = 0; i < crowd->count; i++) {
        kth_async_close(crowd->handles[i], NULL, NULL);
    }
    (void)uv_run(&crowd->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&crowd->loop);
    free(crowd->handles);
    free(crowd->jobs);
}

/* Makes an authority, and one certificate that is good for each node; clients find it in the environment.
 * @conf: the nodes' settings. */
static void tls_make(char *conf, size_t size)
{
    static const char program[] = "deploy/tls/make-certs";
    char folder[PROCESS_PATH_MAX / 4];
    char ca[PROCESS_PATH_MAX / 2];
    char said[512];
    const char *where = getenv("TMPDIR");
    (void)snprintf(folder, sizeof(folder), "%s/certs", where == NULL ? "/tmp" : where);
    (void)snprintf(ca, sizeof(ca), "%s/ca.crt", folder);
    const char *authority[] = {program, folder, "ca", NULL};
    const char *node[] = {program,           folder,      "node", "1", "node-2.kathikon",
                          "node-3.kathikon", "127.0.0.1", NULL};
    if (access(program, X_OK) != 0)
        process_fail("%s is not here: run it in the project's root", program);
    PROCESS_CHECK(command_run(authority, NULL, said, sizeof(said), NULL, 0, 20000) == 0);
    PROCESS_CHECK(command_run(node, NULL, said, sizeof(said), NULL, 0, 20000) == 0);
    PROCESS_CHECK(setenv("KATHIKON_TLS_CA", ca, 1) == 0);
    (void)snprintf(conf, size,
                   "connections_max = 20000\ntls_ca = %s\ntls_cert = %s/node-1.crt\ntls_key = "
                   "%s/node-1.key\n",
                   ca, folder, folder);
}

/* Creates the user "crowd", who may only enqueue. Anonymous clients, including this harness,
 * keep full access. */
static void crowd_user(const struct field *field, char token_out[KTH_TOKEN_SIZE])
{
    struct kth_user_change change;
    struct kth_client *client = cluster_client(&field->cluster, 20000);
    kth_user_change_init(&change);
    change.rights = "cluster";
    PROCESS_CHECK(kth_user_set(client, "anonymous", &change, NULL) == KTH_OK);
    change.rights = "enqueue:default";
    change.token = token_out;
    PROCESS_CHECK(kth_token_new(token_out) == KTH_OK);
    PROCESS_CHECK(kth_user_set(client, "crowd", &change, NULL) == KTH_OK);
    kth_client_close(client, 0);
}

/* Returns the CPU time that the running nodes have used so far, in all of their threads. */
static double nodes_cpu_seconds(const struct field *field)
{
    double sum = 0;
    for (unsigned i = 0; i < field->cluster.count; i++) {
        clockid_t clock = 0;
        struct timespec used;
        if (!field->nodes[i].wanted) continue;
        PROCESS_CHECK(clock_getcpuclockid(field->cluster.nodes[i].pid, &clock) == 0);
        PROCESS_CHECK(clock_gettime(clock, &used) == 0);
        sum += (double)used.tv_sec + (double)used.tv_nsec / 1e9;
    }
    return sum;
}

static bool all_at_once(const struct bar_options *options)
{
    char conf[1024];
    char token[KTH_TOKEN_SIZE];
    static struct field field;
    static struct crowd crowd;
    struct rlimit files;
    PROCESS_CHECK(getrlimit(RLIMIT_NOFILE, &files) == 0);
    files.rlim_cur = files.rlim_max;
    PROCESS_CHECK(setrlimit(RLIMIT_NOFILE, &files) == 0);
    PROCESS_CHECK(files.rlim_max > options->count + 100);
    tls_make(conf, sizeof(conf));
    bar_field(&field, options, conf);
    crowd_user(&field, token);
    crowd_open(&crowd, &field, options->count, token);
    uint64_t first = crowd_ask(&crowd);
    uint64_t term = field_term(&field);
    field_kill(&field, cluster_wait_leader(&field.cluster, 20000));
    /* All clients share one thread, so the elapsed time mostly measures that thread. */
    double nodes_before = nodes_cpu_seconds(&field);
    double clients_before = cpu_seconds();
    uint64_t again = crowd_ask(&crowd);
    (void)printf("r22    CPU time per reconnect: %.2f ms in the nodes, %.2f ms in the client\n",
                 (nodes_cpu_seconds(&field) - nodes_before) * 1000 / options->count,
                 (cpu_seconds() - clients_before) * 1000 / options->count);
    uint64_t elections = field_term(&field) - term;
    unsigned failed = crowd.failed;
    unsigned refused = crowd.refused;
    crowd_close(&crowd);
    field_close(&field);
    return bar_say(
        "r22",
        again <= 30000 && elections == 1 && failed == 0 && refused == options->count / WRONG_EVERY,
        "%u clients when their leader was killed: all answered %llu ms later (bar: 30000), %u "
        "refused for a wrong token, %u failed, %llu elections (bar: 1); when they first came: "
        "%llu ms",
        options->count, (unsigned long long)again, refused, failed, (unsigned long long)elections,
        (unsigned long long)first);
}

const struct bar bars_load[] = {
    {"r16", "a follower hears nobody for a long time, and then again", "seconds", 600, 2000,
     deaf_follower},
    {"r20", "a tenth of all replies is lost", "enqueues", 100000, 20, lost_replies},
    {"r22", "thousands of clients come back at once after a fail-over, with TLS and tokens",
     "clients", 5000, 50, all_at_once},
    {.name = NULL},
};
