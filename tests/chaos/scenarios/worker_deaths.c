/* worker_deaths.c - Kills workers that hold jobs, measures when the jobs are reassigned, and
 * checks that stale lease tokens are rejected. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/chaos/scenarios/scenarios.h"

#define THREADS      12u
#define CLAIM_MAX    8u
#define LEASE_MS     1000u
#define BACKLOG_MAX  400u
#define DEAD_MAX     4096u /* handles of workers that died */
#define DEATH_OF_100 2u    /* claims after which the worker dies */

struct given {         /* the last time that a job was given out */
    uint64_t asked_ms; /* the lease began after this, */
    uint64_t got_ms;   /* and before this */
    uint64_t token;
    bool open; /* nobody has completed it */
};

struct undead { /* one that comes back with an old token */
    struct kth_id id;
    uint64_t token;
    uint32_t number;
};

struct leases {
    const struct cluster *cluster;
    uint64_t claims_max;
    pthread_mutex_t lock; /* guards what follows */
    struct given *given;
    uint32_t made;
    uint32_t made_max;
    uint32_t done;
    uint64_t claims;
    uint64_t again; /* Claims of jobs that another worker held before. */
    uint64_t early;
    uint64_t late_max_ms; /* after the end of the lease */
    uint64_t stale;       /* completions by the dead that were refused... */
    uint64_t stale_taken; /* ...and that were not */
    struct kth_client *dead[DEAD_MAX];
    unsigned dead_count;
};

/* Makes jobs as they are done: with a short queue a job that comes back is given out at once. */
static void *producer_run(void *argument)
{
    struct leases *leases = argument;
    struct kth_client *client = cluster_client(leases->cluster, 20000);
    for (;;) {
        static struct kth_new_job jobs[100];
        static char args[100][16];
        (void)pthread_mutex_lock(&leases->lock);
        uint32_t first = leases->made;
        bool room = first - leases->done < BACKLOG_MAX;
        bool over = leases->claims >= leases->claims_max || first + 100 > leases->made_max;
        (void)pthread_mutex_unlock(&leases->lock);
        if (over) break;
        if (!room) {
            pause_ms(1);
            continue;
        }
        for (uint32_t i = 0; i < 100; i++) {
            kth_new_job_init(&jobs[i]);
            (void)snprintf(args[i], sizeof(args[i]), "%u", first + i);
            jobs[i].worker = "mortal";
            jobs[i].args = args[i];
            jobs[i].args_size = strlen(args[i]);
            jobs[i].lease_ms = LEASE_MS;
            jobs[i].max_attempts = 1000;
        }
        while (kth_enqueue_many(client, jobs, 100) != KTH_OK) {
            pause_ms(10);
        }
        (void)pthread_mutex_lock(&leases->lock);
        leases->made += 100;
        (void)pthread_mutex_unlock(&leases->lock);
    }
    kth_client_close(client, 1000);
    return NULL;
}

static uint32_t number_of(const struct kth_claimed *job)
{
    return (uint32_t)strtoul(job->args, NULL, 10);
}

/* What a claim gave, against what was given before. */
static void claimed(struct leases *leases, const struct kth_claimed_list *list, uint64_t asked_ms)
{
    uint64_t got_ms = now_ms();
    (void)pthread_mutex_lock(&leases->lock);
    for (size_t i = 0; i < list->count; i++) {
        struct given *given = &leases->given[number_of(&list->jobs[i])];
        leases->claims++;
        if (given->open) {
            uint64_t end_ms = given->got_ms + LEASE_MS;
            leases->again++;
            if (got_ms < given->asked_ms + LEASE_MS) leases->early++;
            if (got_ms > end_ms && got_ms - end_ms > leases->late_max_ms) {
                leases->late_max_ms = got_ms - end_ms;
            }
        }
        *given = (struct given){
            .asked_ms = asked_ms, .got_ms = got_ms, .token = list->jobs[i].token, .open = true};
    }
    (void)pthread_mutex_unlock(&leases->lock);
}

static void completed(struct leases *leases, const struct kth_claimed_list *list,
                      const struct kth_done *done)
{
    (void)pthread_mutex_lock(&leases->lock);
    for (size_t i = 0; i < list->count; i++) {
        if (done[i].status != KTH_OK) continue; /* it took longer than its lease */
        leases->given[number_of(&list->jobs[i])].open = false;
        leases->done++;
    }
    (void)pthread_mutex_unlock(&leases->lock);
}

/* Sends a dead worker's late report after another worker has claimed the job. */
static void haunt(struct leases *leases, struct kth_client *client, struct undead *undead)
{
    if (undead->token == 0) return;
    (void)pthread_mutex_lock(&leases->lock);
    bool other_has_it = leases->given[undead->number].token != undead->token;
    (void)pthread_mutex_unlock(&leases->lock);
    if (!other_has_it) return;
    enum kth_status status = kth_complete(client, &undead->id, undead->token, "late", 4);
    (void)pthread_mutex_lock(&leases->lock);
    if (status == KTH_ERR_FENCED) leases->stale++;
    if (status == KTH_OK) leases->stale_taken++;
    (void)pthread_mutex_unlock(&leases->lock);
    undead->token = 0;
}

/* It says nothing any more; its handle stays open, as that of a process that hangs. */
static struct kth_client *die(struct leases *leases, struct kth_client *client)
{
    (void)pthread_mutex_lock(&leases->lock);
    bool room = leases->dead_count < DEAD_MAX;
    if (room) leases->dead[leases->dead_count++] = client;
    (void)pthread_mutex_unlock(&leases->lock);
    return room ? cluster_client(leases->cluster, 20000) : client;
}

static bool is_over(struct leases *leases)
{
    (void)pthread_mutex_lock(&leases->lock);
    bool over = (leases->claims >= leases->claims_max || leases->made + 100 > leases->made_max) &&
                leases->done == leases->made;
    (void)pthread_mutex_unlock(&leases->lock);
    return over;
}

static void *worker_run(void *argument)
{
    struct leases *leases = argument;
    struct kth_client *client = cluster_client(leases->cluster, 20000);
    struct undead undead = {.token = 0};
    struct kth_claim_options options;
    struct prng prng;
    prng_init(&prng, now_ms() ^ (uint64_t)(uintptr_t)&prng);
    kth_claim_options_init(&options);
    options.count_max = CLAIM_MAX;
    options.wait_ms = 200;
    while (!is_over(leases)) {
        struct kth_claimed_list *list = NULL;
        uint64_t asked_ms = now_ms();
        if (kth_claim(client, &options, &list) != KTH_OK) continue;
        claimed(leases, list, asked_ms);
        if (list->count > 0 && prng_percent(&prng, DEATH_OF_100)) {
            undead = (struct undead){.id = list->jobs[0].id,
                                     .token = list->jobs[0].token,
                                     .number = number_of(&list->jobs[0])};
            client = die(leases, client);
        } else if (list->count > 0) {
            struct kth_done done[CLAIM_MAX];
            for (size_t i = 0; i < list->count; i++) {
                done[i] = (struct kth_done){.id = list->jobs[i].id, .token = list->jobs[i].token};
            }
            while (kth_complete_many(client, done, list->count) != KTH_OK) {
                pause_ms(10);
            }
            completed(leases, list, done);
        }
        kth_claimed_list_free(list);
        haunt(leases, client, &undead);
    }
    kth_client_close(client, 1000);
    return NULL;
}

/* A lease that ran out is a failed attempt: the next one comes at once here. */
static void queue_make(const struct cluster *cluster)
{
    const struct kth_queue_settings settings = {.backoff = KTH_BACKOFF_FIXED, .backoff_base_ms = 1};
    struct kth_client *client = cluster_client(cluster, 20000);
    if (kth_queue_set(client, "default", KTH_QUEUE_BACKOFF, &settings, NULL) != KTH_OK) {
        process_fail("cannot set the queue: %s", kth_client_error(client));
    }
    kth_client_close(client, 1000);
}

static bool workers_die(const struct bar_options *options)
{
    static struct field field;
    static struct leases leases;
    pthread_t threads[THREADS + 1];
    bar_field(&field, options, NULL);
    queue_make(&field.cluster);
    leases.cluster = &field.cluster;
    leases.claims_max = options->count;
    leases.made_max = options->count + 2 * BACKLOG_MAX;
    leases.given = calloc(leases.made_max, sizeof(*leases.given));
    PROCESS_CHECK(leases.given != NULL && pthread_mutex_init(&leases.lock, NULL) == 0);
    for (unsigned i = 0; i <= THREADS; i++) {
        void *(*run)(void *argument) = i == 0 ? producer_run : worker_run;
        PROCESS_CHECK(pthread_create(&threads[i], NULL, run, &leases) == 0);
    }
    for (unsigned i = 0; i <= THREADS; i++) {
        PROCESS_CHECK(pthread_join(threads[i], NULL) == 0);
    }
    for (unsigned i = 0; i < leases.dead_count; i++) {
        kth_client_close(leases.dead[i], 0);
    }
    free(leases.given);
    field_close(&field);
    return bar_say(
        "r18", leases.early == 0 && leases.stale_taken == 0 && leases.late_max_ms <= 1000,
        "%llu claims, %u workers died: %llu jobs given out again, %llu early (bar: 0), the last "
        "%llu ms after its lease (bar: 1000); %llu reports of the dead refused, %llu taken "
        "(bar: 0)",
        (unsigned long long)leases.claims, leases.dead_count, (unsigned long long)leases.again,
        (unsigned long long)leases.early, (unsigned long long)leases.late_max_ms,
        (unsigned long long)leases.stale, (unsigned long long)leases.stale_taken);
}

const struct bar bars_leases[] = {
    {"r18", "workers die with jobs in hand", "claims", 1000000, 5, workers_die},
    {.name = NULL},
};
