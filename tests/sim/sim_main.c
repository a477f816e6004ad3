/* sim_main.c - Runs simulation seeds, reports invariant violations and shrinks failing seeds.
 *
 *   sim_main [--seed S] [--count N] [--jobs N] [--without FAULT,...] [--ops N] [--verbose]
 *            [--shrink] */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "raft_fsm/command/command.h"
#include "tests/sim/sim.h"

#define SAY_EVERY 500u /* seeds, in a long run */

struct settings {
    const char *program;
    uint64_t seed;
    uint64_t count;
    uint64_t jobs;
    uint64_t operations; /* 0: as drawn */
    bool without[SIM_FAULT_COUNT];
    bool verbose;
    bool shrink;
    bool hashes;
    bool first; /* ends with the first that breaks a promise */
};

static void plan_make(const struct settings *settings, uint64_t seed, struct plan *plan)
{
    plan_draw(plan, seed);
    plan_draw_payloads(plan);
    if (settings->operations > 0) plan_shorten(plan, (uint32_t)settings->operations);
    for (unsigned i = 0; i < SIM_FAULT_COUNT; i++) {
        if (settings->without[i]) plan->allowed[i] = false;
    }
}

static void print_replay(const struct settings *settings, const struct plan *plan)
{
    printf("again: %s --seed %llu --ops %u", settings->program, (unsigned long long)plan->seed,
           plan->operations);
    struct plan drawn;
    plan_draw(&drawn, plan->seed);
    const char *before = " --without ";
    for (unsigned i = 0; i < SIM_FAULT_COUNT; i++) {
        if (plan->allowed[i] || !drawn.allowed[i]) continue;
        printf("%s%s", before, plan_fault_text(i));
        before = ",";
    }
    printf(" --verbose\n");
}

/* ---- One seed in a process of its own, so that a crash is a finding like any other ---- */

/* A process that ends with this one: who stops a long run stops all of it. */
static pid_t fork_part(void)
{
    (void)fflush(stdout);
    pid_t child = fork();
    if (child == 0) (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    return child;
}

static void run_apart(const struct plan *plan, struct sim_outcome *outcome_out)
{
    int ends[2];
    int status = 0;
    *outcome_out = (struct sim_outcome){.fault = "no process could be made for it"};
    if (pipe(ends) != 0) return;
    pid_t child = fork_part();
    if (child == 0) {
        (void)close(ends[0]);
        struct sim_outcome outcome;
        sim_run(plan, false, &outcome);
        bool written = write(ends[1], &outcome, sizeof(outcome)) == (ssize_t)sizeof(outcome);
        exit(written ? 0 : 3); /* not _exit(): the leak checker looks then */
    }
    (void)close(ends[1]);
    bool whole = read(ends[0], outcome_out, sizeof(*outcome_out)) == (ssize_t)sizeof(*outcome_out);
    (void)close(ends[0]);
    if (child < 0) return;
    (void)waitpid(child, &status, 0);
    (void)check_i23_no_crash(status, whole, outcome_out->fault, sizeof(outcome_out->fault));
}

/* ---- Smaller ---- */

/* The promise that is broken, "I17": what stands between the time and the words. */
static void promise_of(const char *fault, char *to, size_t size)
{
    const char *begin = strstr(fault, "ms: ");
    begin = begin == NULL ? fault : begin + 4;
    (void)snprintf(to, size, "%.*s", (int)strcspn(begin, ": "), begin);
}

static bool still_fails(const struct plan *plan, const char *promise)
{
    struct sim_outcome outcome;
    char broken[32];
    run_apart(plan, &outcome);
    promise_of(outcome.fault, broken, sizeof(broken));
    return outcome.fault[0] != '\0' && strcmp(broken, promise) == 0;
}

static void shrink(const struct settings *settings, struct plan *plan, const char *fault)
{
    char promise[32];
    promise_of(fault, promise, sizeof(promise));
    for (unsigned i = 0; i < SIM_FAULT_COUNT; i++) {
        if (!plan->allowed[i]) continue;
        plan->allowed[i] = false;
        if (!still_fails(plan, promise)) plan->allowed[i] = true;
    }
    while (plan->operations > 50) {
        struct plan smaller = *plan;
        plan_shorten(&smaller, plan->operations * 2 / 3);
        if (!still_fails(&smaller, promise)) break;
        *plan = smaller;
    }
    printf("smaller: ");
    print_replay(settings, plan);
}

/* ---- Many seeds ---- */

struct sums {
    uint64_t runs;
    uint64_t broken;
    uint64_t answers;
    uint64_t virtual_ms;
    uint64_t jobs;
    uint64_t crashes;
    uint64_t entries;
    uint64_t done[HISTORY_TYPES];
    uint64_t linear[3];
};

static void run_seed(const struct settings *settings, uint64_t seed, struct sums *sums)
{
    struct plan plan;
    struct sim_outcome outcome;
    plan_make(settings, seed, &plan);
    run_apart(&plan, &outcome);
    sums->runs++;
    sums->answers += outcome.answers;
    sums->virtual_ms += outcome.virtual_ms;
    sums->jobs += outcome.jobs;
    sums->crashes += outcome.crashes;
    sums->entries += outcome.entries;
    for (unsigned i = 0; i < HISTORY_TYPES; i++) {
        sums->done[i] += outcome.done[i];
    }
    for (unsigned i = 0; i < 3; i++) {
        sums->linear[i] += outcome.linear[i];
    }
    if (settings->hashes) {
        printf("%llu %016llx\n", (unsigned long long)seed, (unsigned long long)outcome.hash);
    }
    if (outcome.fault[0] == '\0') return;
    sums->broken++;
    printf("seed %llu: %s\n", (unsigned long long)seed, outcome.fault);
    print_replay(settings, &plan);
    if (settings->shrink) shrink(settings, &plan, outcome.fault);
    (void)fflush(stdout);
}

/* The seeds number @part of settings->jobs. */
static void run_part(const struct settings *settings, uint64_t part, struct sums *sums)
{
    for (uint64_t i = part; i < settings->count; i += settings->jobs) {
        run_seed(settings, settings->seed + i, sums);
        if (settings->first && sums->broken > 0) return;
        if (sums->runs % SAY_EVERY != 0) continue;
        printf("%llu seeds done, %llu broke a promise\n", (unsigned long long)sums->runs,
               (unsigned long long)sums->broken);
        (void)fflush(stdout);
    }
}

static void add_part(struct sums *sums, const struct sums *part)
{
    sums->runs += part->runs;
    sums->broken += part->broken;
    sums->answers += part->answers;
    sums->virtual_ms += part->virtual_ms;
    sums->jobs += part->jobs;
    sums->crashes += part->crashes;
    sums->entries += part->entries;
    for (unsigned i = 0; i < HISTORY_TYPES; i++) {
        sums->done[i] += part->done[i];
    }
    for (unsigned i = 0; i < 3; i++) {
        sums->linear[i] += part->linear[i];
    }
}

static bool run_all(const struct settings *settings, struct sums *sums)
{
    int ends[2];
    if (pipe(ends) != 0) return false;
    for (uint64_t part = 0; part < settings->jobs; part++) {
        if (fork_part() != 0) continue;
        struct sums mine = {.runs = 0};
        (void)close(ends[0]);
        run_part(settings, part, &mine);
        bool written = write(ends[1], &mine, sizeof(mine)) == (ssize_t)sizeof(mine);
        exit(written ? 0 : 3);
    }
    (void)close(ends[1]);
    struct sums part;
    while (read(ends[0], &part, sizeof(part)) == (ssize_t)sizeof(part)) {
        add_part(sums, &part);
    }
    (void)close(ends[0]);
    while (wait(NULL) > 0) {
    }
    return sums->runs == settings->count;
}

/* What the clients got done: a command that is missing here is not tried. */
static void print_done(const struct sums *sums)
{
    printf("done:");
    for (unsigned i = 0; i < HISTORY_TYPES; i++) {
        if (sums->done[i] == 0) continue;
        printf(" %s%s %llu", command_info((uint16_t)i)->name,
               command_is_query((uint16_t)i) ? "?" : "", (unsigned long long)sums->done[i]);
    }
    printf("\nhistories of one queue: %llu linear, %llu not, %llu undecided\n",
           (unsigned long long)sums->linear[0], (unsigned long long)sums->linear[1],
           (unsigned long long)sums->linear[2]);
}

/* ---- Arguments ---- */

[[noreturn]] static void usage(const char *why)
{
    (void)fprintf(stderr,
                  "%s\nusage: sim_main [--seed S] [--count N] [--jobs N] [--ops N] "
                  "[--without FAULT,...] [--shrink] [--hashes] [--first] [--verbose]\nfaults:",
                  why);
    for (unsigned i = 0; i < SIM_FAULT_COUNT; i++) {
        (void)fprintf(stderr, " %s", plan_fault_text(i));
    }
    (void)fprintf(stderr, "\n");
    exit(2);
}

static void without_parse(struct settings *settings, char *list)
{
    char *rest = list;
    while (rest != NULL && *rest != '\0') {
        char *word = rest;
        rest = strchr(rest, ',');
        if (rest != NULL) *rest++ = '\0';
        unsigned fault;
        if (!plan_fault_parse(word, &fault)) usage("no such fault");
        settings->without[fault] = true;
    }
}

static void arguments_parse(int argc, char **argv, struct settings *settings)
{
    for (int i = 1; i < argc; i++) {
        const char *word = argv[i];
        if (strcmp(word, "--verbose") == 0) {
            settings->verbose = true;
        } else if (strcmp(word, "--shrink") == 0) {
            settings->shrink = true;
        } else if (strcmp(word, "--first") == 0) {
            settings->first = true;
        } else if (strcmp(word, "--hashes") == 0) {
            settings->hashes = true;
        } else if (i + 1 == argc) {
            usage("an argument is missing or unknown");
        } else if (strcmp(word, "--seed") == 0) {
            settings->seed = prng_seed_parse(argv[++i], 1);
        } else if (strcmp(word, "--count") == 0) {
            settings->count = prng_seed_parse(argv[++i], 1);
        } else if (strcmp(word, "--jobs") == 0) {
            settings->jobs = prng_seed_parse(argv[++i], 1);
        } else if (strcmp(word, "--ops") == 0) {
            settings->operations = prng_seed_parse(argv[++i], 0);
        } else if (strcmp(word, "--without") == 0) {
            without_parse(settings, argv[++i]);
        } else {
            usage("an argument is unknown");
        }
    }
    if (settings->jobs == 0 || settings->jobs > 64) usage("--jobs is 1 to 64");
}

static int run_one(const struct settings *settings)
{
    struct plan plan;
    struct sim_outcome outcome;
    plan_make(settings, settings->seed, &plan);
    plan_print(&plan, stdout);
    sim_run(&plan, settings->verbose, &outcome);
    printf("%llu operations, %llu jobs, %llu completed, %llu entries, %llu crashes, %llu.%03llu s "
           "of virtual time, trace %016llx: %s\n",
           (unsigned long long)outcome.answers, (unsigned long long)outcome.jobs,
           (unsigned long long)outcome.completed, (unsigned long long)outcome.entries,
           (unsigned long long)outcome.crashes, (unsigned long long)(outcome.virtual_ms / 1000),
           (unsigned long long)(outcome.virtual_ms % 1000), (unsigned long long)outcome.hash,
           outcome.fault[0] == '\0' ? "ok" : outcome.fault);
    return outcome.fault[0] == '\0' ? 0 : 1;
}

int main(int argc, char **argv)
{
    struct settings settings = {.program = argv[0], .seed = 1, .count = 1, .jobs = 1};
    arguments_parse(argc, argv, &settings);
    printf("seeds from %llu; again: %s --seed S [--shrink] [--verbose]\n",
           (unsigned long long)settings.seed, argv[0]);
    if (settings.count == 1 && !settings.shrink && !settings.first) return run_one(&settings);
    struct sums sums = {.runs = 0};
    struct timespec begin;
    struct timespec end;
    (void)clock_gettime(CLOCK_MONOTONIC, &begin);
    bool all = run_all(&settings, &sums);
    (void)clock_gettime(CLOCK_MONOTONIC, &end);
    uint64_t took =
        (uint64_t)((end.tv_sec - begin.tv_sec) * 1000 + (end.tv_nsec - begin.tv_nsec) / 1000000);
    print_done(&sums);
    printf("%llu seeds, %llu operations, %llu jobs, %llu entries, %llu crashes, %llu virtual hours "
           "in %llu s: %llu broke a promise\n",
           (unsigned long long)sums.runs, (unsigned long long)sums.answers,
           (unsigned long long)sums.jobs, (unsigned long long)sums.entries,
           (unsigned long long)sums.crashes, (unsigned long long)(sums.virtual_ms / 3600000),
           (unsigned long long)(took / 1000), (unsigned long long)sums.broken);
    return all && sums.broken == 0 ? 0 : 1;
}
