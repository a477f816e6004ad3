#include "tests/bench/cluster/contention.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>

#include "raft_fsm/command/command.h"
#include "rpc/wire/frame.h"
#include "tests/bench/cluster/blocked.h"
#include "tests/bench/cluster/paired_runs.h"

#define CLAIMS  10000u  /* that wait */
#define WAITING 100000u /* queries of each kind that do */
#define LISTED  20000u  /* jobs that a listing looks at and leaves out */
#define QUEUES  100000u /* with a job each that nobody does */
#define REMOVED 200000u /* jobs whose ids are remembered */
#define AT_ONCE 1000u
#define HALT_MS 1u

/* A snapshot would slow one side down for many slices. */
#define SETTINGS "snapshot_min = 100G\n"

struct halting {
    pid_t leader;
    atomic_bool over;
};

/* Two clusters side by side: each crowd comes to one of them, and the other one stays alone. */
struct sides {
    struct bench *bench;
    struct bench quiet;
};

/* Four connections with 64 enqueues in flight on each: whatever holds up the leader's loop shows here. */
static const struct load_options enqueues = {.producers = 4, .window = 64, .queue = "bench"};

static void measure(struct sides *sides, const char *name, const struct load_options *beside)
{
    char text[32];
    (void)snprintf(text, sizeof(text), "share-%s", name);
    pairs_run(text, PAIRS_RATE, &(struct side){&sides->quiet, enqueues},
              &(struct side){sides->bench, *beside});
}

static void beside_waiting(struct sides *sides, const char *name, enum blocked_kind kind,
                           unsigned count)
{
    uint16_t port = sides->bench->cluster.client_ports[sides->bench->leader];
    struct blocked *blocked = blocked_open(port, kind, count);
    measure(sides, name, &enqueues);
    blocked_close(blocked);
}

/* Four connections that ask the same again and again, 250 times at once on each. */
static struct load_options asking(const struct buffer *ask)
{
    struct load_options load = enqueues;
    load.askers = 4;
    load.ask = buffer_slice(ask);
    return load;
}

/* Those from the node's own state do not ask the other nodes whether it still leads. */
static void listings(struct sides *sides)
{
    struct load_options jobs = {.producers = 4,
                                .window = 4,
                                .list = 100,
                                .milliseconds = 60000,
                                .jobs_max = LISTED,
                                .queue = "listed"};
    struct query_jobs listing = {.queue = slice_text("listed"),
                                 .state = KTH_JOB_AVAILABLE,
                                 .limit = 10,
                                 .worker = slice_text("nobody")};
    struct buffer ask;
    (void)phase(sides->bench, "listed-preload", &jobs);
    buffer_init(&ask, 1024);
    command_encode_query_jobs(&ask, &listing);
    struct load_options load = asking(&ask);
    measure(sides, "listings", &load);
    load.ask_flags = FRAME_FLAG_STALE;
    measure(sides, "stale-listings", &load);
    buffer_release(&ask);
}

/* A thousand who want to know of each event. */
static void followers(struct sides *sides)
{
    struct query_events events = {.cursor = EVENTS_FROM_NOW, .limit = 100, .wait_ms = 60000};
    struct buffer ask;
    buffer_init(&ask, 1024);
    command_encode_query_events(&ask, &events);
    struct load_options load = asking(&ask);
    measure(sides, "followers", &load);
    buffer_release(&ask);
}

static void fill_queues(struct kth_client *client, unsigned first)
{
    static struct kth_new_job jobs[AT_ONCE];
    static char names[AT_ONCE][16];
    for (unsigned i = 0; i < AT_ONCE; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "user-%u", first + i);
        kth_new_job_init(&jobs[i]);
        jobs[i].queue = names[i];
        jobs[i].worker = "bench";
    }
    PROCESS_CHECK(kth_enqueue_many(client, jobs, AT_ONCE) == KTH_OK);
}

static void queues(struct sides *sides)
{
    struct kth_client *client = cluster_client(&sides->bench->cluster, 60000);
    for (unsigned first = 0; first < QUEUES; first += AT_ONCE) {
        fill_queues(client, first);
    }
    kth_client_close(client, 0);
    measure(sides, "queues", &enqueues);
}

static void removed(struct sides *sides)
{
    struct kth_client *client = cluster_client(&sides->bench->cluster, 60000);
    struct kth_purge purge;
    struct load_options load = {.producers = 4,
                                .window = 4,
                                .list = 100,
                                .milliseconds = 60000,
                                .jobs_max = REMOVED,
                                .queue = "removed"};
    (void)phase(sides->bench, "removed-preload", &load);
    kth_purge_init(&purge);
    purge.state = KTH_JOB_AVAILABLE;
    do {
        PROCESS_CHECK(kth_queue_purge(client, load.queue, &purge) == KTH_OK);
    } while (purge.more);
    kth_client_close(client, 0);
    measure(sides, "removed", &enqueues);
}

/* A leader that stands still for a fifth of the time: a share that is known. */
static void *halt(void *context)
{
    const struct halting *halting = context;
    while (!atomic_load(&halting->over)) {
        PROCESS_CHECK(kill(halting->leader, SIGSTOP) == 0);
        pause_ms(HALT_MS);
        PROCESS_CHECK(kill(halting->leader, SIGCONT) == 0);
        pause_ms(4 * HALT_MS);
    }
    return NULL;
}

static void halted(struct sides *sides)
{
    const struct cluster *cluster = &sides->bench->cluster;
    struct halting halting = {.leader = cluster->nodes[sides->bench->leader].pid};
    pthread_t thread;
    PROCESS_CHECK(pthread_create(&thread, NULL, halt, &halting) == 0);
    measure(sides, "halted", &enqueues);
    atomic_store(&halting.over, true);
    PROCESS_CHECK(pthread_join(thread, NULL) == 0);
}

static void up(struct sides *sides)
{
    bench_up_own(sides->bench, SETTINGS);
    bench_up_own(&sides->quiet, SETTINGS);
}

static void down(struct sides *sides)
{
    cluster_free(&sides->bench->cluster);
    cluster_free(&sides->quiet.cluster);
}

/* Before one and a half million jobs wait: the index of one side would grow before the other's. And after a crowd that
 * leaves something behind. */
static void renew(struct sides *sides)
{
    down(sides);
    up(sides);
}

void shares(struct bench *bench)
{
    struct sides sides = {.bench = bench, .quiet = *bench};
    bench_first(true);
    up(&sides);
    measure(&sides, "none", &enqueues);
    halted(&sides);
    beside_waiting(&sides, "claims", BLOCKED_CLAIMS, CLAIMS);
    renew(&sides);
    beside_waiting(&sides, "waits", BLOCKED_WAITS, WAITING);
    beside_waiting(&sides, "quiet-followers", BLOCKED_EVENTS, WAITING);
    followers(&sides);
    renew(&sides);
    listings(&sides);
    renew(&sides);
    removed(&sides);
    renew(&sides);
    queues(&sides);
    down(&sides);
    bench_first(false);
}
