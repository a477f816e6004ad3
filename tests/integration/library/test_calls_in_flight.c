/* test_calls_in_flight.c - Tests every library call while its node is killed, paused or
 * partitioned: before the request is sent, between commit and response, and after the response.
 *
 * Each call has its own handle and queue, and all calls are in flight together, so one fault
 * affects them all. Proxies in front of the nodes drop the responses. */
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include <pthread.h>

#include "tests/integration/harness/cluster.h"
#include "tests/integration/harness/every_call.h"
#include "tests/support/test.h"

/* Keeps the leader stable until a round removes it. */
#define CONF      "election_timeout = 1000\n"
#define CALL_MS   30000u /* far beyond what a fail-over takes */
#define CALLS_MAX 64u

enum moment {
    BEFORE_SENT,
    BEFORE_ANSWER,
    AFTER_ANSWER,
};

enum fault {
    KILLED,
    PAUSED,
    CUT_OFF,
};

struct caller {
    struct one one;
    pthread_t thread;
    enum kth_status status;
    uint64_t took_ms;
    atomic_bool done;
    char words[256];
};

static struct cluster cluster;
static struct caller callers[CALLS_MAX];

static int setup(void **state)
{
    *state = &cluster;
    assert_true(subject_count <= CALLS_MAX);
    cluster_init(&cluster, 3, CONF);
    cluster_add_proxies(&cluster);
    cluster_start_all(&cluster);
    return 0;
}

/* ---- One round ---- */

static void prepare_all(unsigned round)
{
    struct kth_client_options options;
    kth_client_options_init(&options);
    options.nodes = cluster.proxy_list;
    options.timeout_ms = (uint32_t)scaled_ms(CALL_MS);
    for (size_t i = 0; i < subject_count; i++) {
        struct one *one = &callers[i].one;
        *one = (struct one){.subject = &subjects[i]};
        (void)snprintf(one->queue, sizeof one->queue, "%u-%s", round, subjects[i].name);
        kth_id_new(&one->id);
        if (kth_client_open(&options, &one->client, NULL) != KTH_OK) process_fail("no client");
        one_prepare(one);
    }
}

static void *call_run(void *argument)
{
    struct caller *caller = argument;
    uint64_t begun_at_ms = now_ms();
    caller->status = caller->one.subject->call(&caller->one);
    caller->took_ms = now_ms() - begun_at_ms;
    (void)snprintf(caller->words, sizeof caller->words, "%s", kth_client_error(caller->one.client));
    atomic_store(&caller->done, true);
    return NULL;
}

static void begin_all(void)
{
    for (size_t i = 0; i < subject_count; i++) {
        atomic_store(&callers[i].done, false);
        if (pthread_create(&callers[i].thread, NULL, call_run, &callers[i]) != 0) {
            process_fail("no thread");
        }
    }
}

static void strike(unsigned node, enum fault fault)
{
    switch (fault) {
    case KILLED: cluster_kill(&cluster, node); break;
    case PAUSED: process_signal(&cluster.nodes[node], SIGSTOP); break;
    case CUT_OFF: proxy_set(cluster.proxies[node], PROXY_CUT); break;
    }
}

static void heal(unsigned node, enum fault fault)
{
    if (fault == KILLED) cluster_start(&cluster, node);
    if (fault == PAUSED) process_signal(&cluster.nodes[node], SIGCONT);
    proxy_set(cluster.proxies[node], PROXY_PASS);
}

/* Those that went through another node, which is no client of the proxy, have their answers. */
static unsigned answered(unsigned node)
{
    unsigned count = proxy_swallowed(cluster.proxies[node]);
    for (size_t i = 0; i < subject_count; i++) {
        if (atomic_load(&callers[i].done)) count++;
    }
    return count;
}

/* All requests have reached the node, and it has answered them: they are committed. */
static void wait_all_answered(unsigned node)
{
    PROCESS_WAIT(10000, answered(node) >= subject_count, "%u of %zu calls were answered",
                 answered(node), subject_count);
}

/* What a call returned, and what the cluster has: exactly once. */
static void check_one(struct kth_client *checker, struct caller *caller)
{
    const struct subject *subject = caller->one.subject;
    struct kth_job *job = NULL;
    if (caller->status != KTH_OK) {
        process_fail("%s ended with %s after %llu ms: %s (see %s)", subject->name,
                     kth_status_name(caller->status), (unsigned long long)caller->took_ms,
                     caller->words, cluster.folder);
    }
    enum kth_status status = kth_get(checker, &caller->one.id, &job);
    if (status != KTH_OK && status != KTH_ERR_NOT_FOUND) {
        process_fail("get after %s: %s", subject->name, kth_client_error(checker));
    }
    uint8_t state = job == NULL ? 0 : job->state;
    if (state != subject->state || (job != NULL && job->attempts > 1)) {
        process_fail("after %s its job is '%s' with %u attempts, not '%s'", subject->name,
                     kth_job_state_text(state), job == NULL ? 0 : job->attempts,
                     kth_job_state_text(subject->state));
    }
    kth_job_free(job);
}

static void run_round(enum fault fault, enum moment moment)
{
    static unsigned round;
    unsigned leader = cluster_wait_leader(&cluster, 20000);
    uint64_t longest_ms = 0;
    prepare_all(++round);
    if (moment == BEFORE_SENT) strike(leader, fault);
    if (moment == BEFORE_ANSWER) proxy_set(cluster.proxies[leader], PROXY_SWALLOW);
    begin_all();
    if (moment == BEFORE_ANSWER) {
        wait_all_answered(leader);
        strike(leader, fault);
        if (fault != CUT_OFF) proxy_set(cluster.proxies[leader], PROXY_PASS);
    }
    for (size_t i = 0; i < subject_count; i++) {
        (void)pthread_join(callers[i].thread, NULL);
        if (callers[i].took_ms > longest_ms) longest_ms = callers[i].took_ms;
    }
    if (moment == AFTER_ANSWER) strike(leader, fault);
    struct kth_client *checker = cluster_client(&cluster, CALL_MS);
    for (size_t i = 0; i < subject_count; i++) {
        check_one(checker, &callers[i]);
    }
    kth_client_close(checker, 0);
    heal(leader, fault);
    for (size_t i = 0; i < subject_count; i++) {
        kth_client_close(callers[i].one.client, 0);
    }
    print_message("the longest call took %llu ms\n", (unsigned long long)longest_ms);
}

#define ROUND(name, fault, moment) \
    TEST(name)                     \
    {                              \
        run_round(fault, moment);  \
    }
ROUND(calls_find_the_next_leader_when_theirs_was_killed, KILLED, BEFORE_SENT)
ROUND(calls_find_the_next_leader_when_theirs_is_paused, PAUSED, BEFORE_SENT)
ROUND(calls_go_through_another_node_when_the_leader_cannot_be_reached, CUT_OFF, BEFORE_SENT)
ROUND(c34_calls_whose_leader_is_killed_before_it_answers_are_done_once, KILLED, BEFORE_ANSWER)
ROUND(c34_calls_whose_leader_is_paused_before_it_answers_are_done_once, PAUSED, BEFORE_ANSWER)
ROUND(c34_calls_whose_answer_is_lost_are_done_once, CUT_OFF, BEFORE_ANSWER)
ROUND(what_was_answered_holds_when_the_leader_is_killed, KILLED, AFTER_ANSWER)
ROUND(what_was_answered_holds_when_the_leader_is_paused, PAUSED, AFTER_ANSWER)
ROUND(what_was_answered_holds_when_the_leader_is_cut_off, CUT_OFF, AFTER_ANSWER)

ALL_TESTS_WITH(setup, cluster_teardown)
