/* soak.c - Runs a steady load for hours with a fault every few minutes. Resource use must not
 * grow, and no job may be rejected or lost. Side loads add ordered groups and SQS clients. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/loadtest/chaos_load.h"
#include "tests/chaos/faults/faults.h"
#include "tests/chaos/faults/nemesis.h"
#include "tests/chaos/scenarios/scenarios.h"
#include "tests/chaos/side_loads/groups.h"
#include "tests/chaos/side_loads/sqs.h"
#include "tests/chaos/side_loads/sqs_connection.h"
#include "tests/chaos/statistics.h"

#define SAMPLE_MS  500u
#define MIB        (1024.0 * 1024)
#define PARTS      12u /* of the time: each has a line */
#define SETTLED    2u /* parts pass until the room for jobs is taken, and removed ids are forgotten */
#define PROBES_MAX 4096u /* in a part */

/* Resource use rises for this long, so a shorter run cannot check for growth. */
#define SETTLE_MINUTES 20u

/* They strike in turn. */
static const char *const kinds[] = {
    "kill-leader",  "isolate-leader", "full",        "clock", "stop",
    "pause-leader", "partition",      "full-leader", "roll",  "kill"};
#define KINDS (sizeof(kinds) / sizeof(*kinds))

static const struct side_load_options *const sides[] = {&side_load_groups, &side_load_sqs_standard,
                                                        &side_load_sqs_fifo};
#define SIDES (sizeof(sides) / sizeof(sides[0]))

/* What a node takes, and how much more it may take in the end than when it had settled. */
enum taken { STATE, MEMORY, DISK, FDS, TAKEN_COUNT };
static const struct {
    const char *name;
    double unit;
    double
        more; /* beside a fifth: files of the log, a heap in pieces, connections that just came */
} taken[TAKEN_COUNT] = {
    [STATE] = {"jobs (MiB)", MIB, 2048 * MIB}, /* completed ones stay while there is room */
    [MEMORY] = {"other memory", MIB, 64 * MIB},
    [DISK] = {"disk (MiB)", MIB, 256 * MIB},
    [FDS] = {"descriptors", 1, 16},
};

/* Sums of samples. */
struct part {
    double sums[TAKEN_COUNT];
    double samples;
};

/* The part that goes on. */
struct current {
    unsigned part;
    uint64_t begin_ms;
    uint64_t done; /* jobs at its beginning */
    uint64_t probes_us[PROBES_MAX];
    size_t probe_count;
};

struct soak {
    struct field field;
    struct chaos_load *load;
    struct side_load *sides[SIDES];
    uint64_t no_room;          /* new jobs refused while a disk was full, as they must be */
    struct kth_client *client; /* for probes, and for stats, which any node gives */
    double state;              /* bytes of the jobs, when last heard of */
    uint64_t begin_ms;
    uint64_t ms;
    struct part parts[PARTS];
    struct current current;
    uint64_t pause_ms_max;
    unsigned faults;
    unsigned left_out;
};

/* A setting of `make soak`. */
static uint64_t setting(const char *name, uint64_t normal, uint64_t max)
{
    const char *text = getenv(name);
    char *end = NULL;
    if (text == NULL || text[0] == '\0') return normal;
    errno = 0;
    uint64_t value = strtoull(text, &end, 10);
    if (errno != 0 || *end != '\0' || text[0] == '-' || value == 0 || value > max) {
        process_fail("%s = %s: it must be 1 to %llu", name, text, (unsigned long long)max);
    }
    return value;
}

/* ---- Samples ---- */

static double memory_of(pid_t pid)
{
    char path[64];
    unsigned long long pages = 0;
    unsigned long long shared = 0;
    (void)snprintf(path, sizeof(path), "/proc/%d/statm", (int)pid);
    FILE *file = fopen(path, "re");
    if (file == NULL) return 0;
    if (fscanf(file, "%*s %llu %llu", &pages, &shared) != 2) pages = shared;
    (void)fclose(file);
    return (double)(pages - shared) * (double)sysconf(_SC_PAGESIZE);
}

/* Counts the entries of @path, or their bytes on the disk; what the rig fills it with is none of the node's. */
static double folder_sum(const char *path, bool bytes)
{
    DIR *folder = opendir(path);
    double sum = 0;
    struct dirent *entry = NULL;
    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        struct stat about;
        if (entry->d_name[0] == '.' || strcmp(entry->d_name, "balloon") == 0) continue;
        if (!bytes) {
            sum++;
        } else if (fstatat(dirfd(folder), entry->d_name, &about, 0) == 0) {
            sum += 512.0 * (double)about.st_blocks;
        }
    }
    if (folder != NULL) (void)closedir(folder);
    return sum;
}

static void sample(struct soak *soak)
{
    struct part *part = &soak->parts[soak->current.part];
    struct kth_stats stats;
    if (kth_stats(soak->client, &stats) == KTH_OK) soak->state = (double)stats.state_bytes;
    for (unsigned i = 0; i < soak->field.cluster.count; i++) {
        char path[PROCESS_PATH_MAX];
        pid_t pid = soak->field.cluster.nodes[i].pid;
        if (pid == 0 || !soak->field.nodes[i].wanted) continue;
        cluster_data(&soak->field.cluster, i, path);
        part->sums[STATE] += soak->state;
        part->sums[MEMORY] += memory_of(pid) - soak->state;
        part->sums[DISK] += folder_sum(path, true);
        (void)snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
        part->sums[FDS] += folder_sum(path, false);
        part->samples++;
    }
}

/* Times one enqueue beside the load. An enqueue that fails counts with the time that it took. */
static void probe(struct soak *soak)
{
    struct current *current = &soak->current;
    struct kth_new_job job;
    struct timespec begin;
    struct timespec end;
    if (current->probe_count == PROBES_MAX) return;
    kth_new_job_init(&job);
    job.queue = job.worker = "probe";
    (void)clock_gettime(CLOCK_MONOTONIC, &begin);
    enum kth_status status = kth_enqueue(soak->client, &job);
    (void)clock_gettime(CLOCK_MONOTONIC, &end);
    current->probes_us[current->probe_count++] =
        (uint64_t)((end.tv_sec - begin.tv_sec) * 1000000 + (end.tv_nsec - begin.tv_nsec) / 1000);
    if (status != KTH_OK) (void)printf("an enqueue between faults: %s\n", kth_status_text(status));
}

static void heading_print(void)
{
    (void)printf("%11s %8s", "until", "jobs/s");
    for (unsigned i = 0; i < TAKEN_COUNT; i++) {
        (void)printf(" %13s", taken[i].name);
    }
    (void)printf("  enqueue p50, p99 (us)\n");
    (void)fflush(stdout);
}

/* Prints the line of the current part, and begins the next. */
static void part_end(struct soak *soak)
{
    struct current *current = &soak->current;
    const struct part *part = &soak->parts[current->part];
    struct figures probes = figures_of(current->probes_us, current->probe_count);
    uint64_t now = now_ms();
    uint64_t done = atomic_load(&soak->load->done_count);
    (void)printf("%7.1f min %8.0f", (double)(now - soak->begin_ms) / 60000,
                 (double)(done - current->done) * 1000 / (double)(now - current->begin_ms));
    for (unsigned i = 0; i < TAKEN_COUNT; i++) {
        (void)printf(" %13.0f", part->sums[i] / part->samples / taken[i].unit);
    }
    (void)printf("  %11llu %9llu\n", (unsigned long long)probes.p50,
                 (unsigned long long)probes.p99);
    (void)fflush(stdout);
    *current = (struct current){.part = current->part + 1, .begin_ms = now, .done = done};
}

/* ---- Faults ---- */

/* Until @until_ms. With @probes: no fault is at work. */
static void watch(struct soak *soak, uint64_t until_ms, bool probes)
{
    for (uint64_t now = now_ms(); now < until_ms; now = now_ms()) {
        uint64_t left_ms = until_ms - now;
        unsigned next = soak->current.part + 1;
        sample(soak);
        if (probes) probe(soak);
        if (next < PARTS && now - soak->begin_ms >= next * soak->ms / PARTS) part_end(soak);
        field_check_alive(&soak->field);
        pause_ms((uint32_t)(left_ms < SAMPLE_MS ? left_ms : SAMPLE_MS));
    }
}

/* Returns the longest gap between acknowledged enqueues since the previous call. */
static uint64_t take_pause_ms(struct soak *soak)
{
    (void)pthread_mutex_lock(&soak->load->lock);
    uint64_t gap_ms = soak->load->pause_ms;
    soak->load->pause_ms = 0;
    (void)pthread_mutex_unlock(&soak->load->lock);
    if (gap_ms > soak->pause_ms_max) soak->pause_ms_max = gap_ms;
    return gap_ms;
}

static void strike(struct soak *soak, const char *kind, uint64_t hold_ms)
{
    struct strike strike = {.fault = faults_find(kind)};
    PROCESS_CHECK(strike.fault != NULL);
    if (!nemesis_is_possible(&soak->field, strike.fault)) {
        soak->left_out++;
        return;
    }
    bool fills = (strike.fault->needs & NEEDS_DISKS) != 0;
    uint64_t no_room = atomic_load(&soak->load->no_room);
    (void)take_pause_ms(soak);
    strike.fault->begin(&soak->field, &strike);
    soak->faults++;
    (void)printf("%7.1f min  %s\n", (double)(now_ms() - soak->begin_ms) / 60000, strike.words);
    (void)fflush(stdout);
    watch(soak, now_ms() + hold_ms, false);
    if (strike.fault->end != NULL) strike.fault->end(&soak->field, &strike);
    field_heal(&soak->field);
    field_wait_ready(&soak->field);
    PROCESS_CHECK(chaos_load_wait(soak->load, now_ms(), scaled_ms(60000)) != 0);
    watch(soak, now_ms() + SAMPLE_MS, false);
    (void)printf("%7.1f min  recovered from %s; longest pause %llu ms\n",
                 (double)(now_ms() - soak->begin_ms) / 60000, kind,
                 (unsigned long long)take_pause_ms(soak));
    (void)fflush(stdout);
    if (fills) soak->no_room += atomic_load(&soak->load->no_room) - no_room;
}

/* ---- The whole ---- */

/* The mean of two parts, from @first on. */
static double mean_of(const struct soak *soak, unsigned first, enum taken what)
{
    const struct part *parts = &soak->parts[first];
    return (parts[0].sums[what] + parts[1].sums[what]) / (parts[0].samples + parts[1].samples);
}

static void report(const struct soak *soak, const struct chaos_verdict *verdict)
{
    uint64_t done = atomic_load(&soak->load->done_count);
    (void)printf("%llu jobs done, %llu a second; %llu lost, %llu done twice\n"
                 "%llu refused (and %llu while a disk was full, as they must be)\n"
                 "longest pause %llu ms; %u faults, %u left out\n",
                 (unsigned long long)done, (unsigned long long)(done * 1000 / soak->ms),
                 (unsigned long long)verdict->lost, (unsigned long long)verdict->doubled,
                 (unsigned long long)verdict->refused, (unsigned long long)soak->no_room,
                 (unsigned long long)soak->pause_ms_max, soak->faults, soak->left_out);
}

/* Prints the nodes' early and late resource use. Returns true if nothing grew. */
static bool check_growth(const struct soak *soak)
{
    bool flat = true;
    (void)printf("%-14s second sixth  last sixth\n", "of a node");
    for (unsigned i = 0; i < TAKEN_COUNT; i++) {
        double first = mean_of(soak, SETTLED, i);
        double last = mean_of(soak, PARTS - 2, i);
        bool grows = !(last <= 1.2 * first + taken[i].more); /* also without samples */
        (void)printf("%-14s %12.0f %11.0f%s\n", taken[i].name, first / taken[i].unit,
                     last / taken[i].unit, grows ? "  GROWS" : "");
        if (grows) flat = false;
    }
    return flat;
}

/* Drains and reports the side loads. Returns true if all of their checks passed. */
static bool sides_finish(struct soak *soak)
{
    bool have_passed = true;
    for (unsigned i = 0; i < SIDES; i++) {
        side_load_stop(soak->sides[i]);
    }
    for (unsigned i = 0; i < SIDES; i++) {
        if (!side_load_finish(soak->sides[i])) have_passed = false;
    }
    return have_passed;
}

static bool soak_run(const struct bar_options *options)
{
    static struct soak soak;
    uint64_t rate = setting("SOAK_RATE", 10000, 100000);
    uint64_t every_ms = 1000 * setting("SOAK_EVERY", 300, 86400);
    uint64_t hold_ms = every_ms / 3 < 30000 ? every_ms / 3 : 30000;
    char disk[24];
    (void)snprintf(disk, sizeof(disk), "%llum",
                   (unsigned long long)setting("SOAK_DISK", 4096, 1048576));
    char conf[32];
    (void)snprintf(conf, sizeof(conf), "state_max = %lluM\n",
                   (unsigned long long)setting("SOAK_STATE", 2048, 2048));
    const struct field_options field_options = {
        .nodes = 3, .seed = options->seed, .conf = conf, .disk = disk};
    field_open(&soak.field, &field_options);
    sqs_connection_configure(&soak.field.cluster);
    field_start_all(&soak.field);
    (void)cluster_wait_leader(&soak.field.cluster, 20000);
    soak.ms = options->count * 60000ull;
    soak.client = cluster_client(&soak.field.cluster, 1000);
    kth_client_set_stale(soak.client, true);
    const struct chaos_load_options load = {
        .nodes = soak.field.cluster.list,
        .queue = "soak",
        .per_second = (uint32_t)rate,
        .jobs_max =
            rate * (soak.ms + scaled_ms(600000)) / 1000, /* Recoveries can prolong the run. */
        .workers = 8,
        .args_bytes_max = (uint32_t)setting("SOAK_ARGS", KTH_ID_BYTES, 65536),
        .behind_max = 30 * rate,
        .forgets = true,
    };
    soak.load = chaos_load_start(&load);
    PROCESS_CHECK(soak.load != NULL);
    for (unsigned i = 0; i < SIDES; i++) {
        soak.sides[i] = side_load_start(sides[i], &soak.field.cluster, prng_u64(&soak.field.prng));
    }
    soak.begin_ms = soak.current.begin_ms = now_ms();
    heading_print();
    for (unsigned i = 1; i * every_ms + hold_ms < soak.ms; i++) {
        watch(&soak, soak.begin_ms + i * every_ms, true);
        strike(&soak, kinds[(i - 1) % KINDS], hold_ms);
    }
    watch(&soak, soak.begin_ms + soak.ms, true);
    part_end(&soak);
    soak.ms = now_ms() - soak.begin_ms;
    struct chaos_verdict verdict;
    PROCESS_CHECK(chaos_load_end(soak.load, scaled_ms(120000), &verdict));
    verdict.refused += atomic_load(&soak.load->no_room) - soak.no_room;
    PROCESS_CHECK(atomic_load(&soak.load->strange) == 0);
    bool sides_passed = sides_finish(&soak);
    cluster_wait_equal(&soak.field.cluster, 60000);
    field_check_traces(&soak.field);
    (void)take_pause_ms(&soak);
    report(&soak, &verdict);
    bool flat = options->count < SETTLE_MINUTES || check_growth(&soak);
    bool met = flat && sides_passed && verdict.lost + verdict.doubled + verdict.refused == 0;
    kth_client_close(soak.client, 0);
    chaos_load_free(soak.load);
    field_close(&soak.field);
    return bar_say("soak", met, "%u minutes at %llu jobs a second, a fault every %llu s",
                   options->count, (unsigned long long)rate, (unsigned long long)every_ms / 1000);
}

const struct bar bars_soak[] = {
    {"soak", "hours of steady work (make soak)", "minutes", 120, 60000, soak_run},
    {.name = NULL},
};
