/* chaos_main.c - Injects faults into real clusters and checks their guarantees.
 *
 *   chaos_main [--seed S] [--seconds N] [--users | --dead | --large] [--verbose] [SET...]
 *   chaos_main [--seed S] [--count N] [--verbose] SCENARIO...
 *   chaos_main --list
 *
 * SET is a fault set, a family of sets, or "all". SCENARIO is a measurement such as "r4", or
 * "bars" for all measurements. Each run is a separate process in private Linux namespaces, so it
 * leaves nothing behind however it exits. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "tests/chaos/faults/faults.h"
#include "tests/chaos/run.h"
#include "tests/chaos/scenarios/scenarios.h"
#include "tests/integration/harness/worker_program.h"

#define BESIDE_S 300u /* a run may take so much longer than its faults */
#define MISSED   4    /* exit code of a bar whose figure is too high; every promise was kept */

static volatile sig_atomic_t interrupted;

static void on_signal(int number)
{
    interrupted = number;
}

static void list(void)
{
    (void)printf("sets:\n");
    for (const struct set *set = sets_all; set->name != NULL; set++) {
        (void)printf("  %-32s %u nodes, %3u s  %s\n", set->name, set->nodes, set->seconds,
                     set->faults);
    }
    (void)printf("bars:\n");
    for (unsigned i = 0; i < BARS_LISTS; i++) {
        for (const struct bar *bar = bars_lists[i]; bar->name != NULL; bar++) {
            (void)printf("  %-6s %s (%u %s)\n", bar->name, bar->help, bar->count, bar->unit);
        }
    }
    (void)printf("faults:\n");
    for (unsigned i = 0; i < FAULTS_LISTS; i++) {
        for (const struct fault *fault = faults_lists[i]; fault->name != NULL; fault++) {
            (void)printf("  %-16s %s\n", fault->name, fault->help);
        }
    }
}

static void folder_remove(const char *folder)
{
    const char *const argv[] = {"rm", "-rf", "--", folder, NULL};
    char output[64];
    (void)command_run(argv, NULL, output, sizeof(output), NULL, 0, 60000);
}

/* Waits for the run; ends it when it takes too long or this program is told to stop. */
static int child_wait(pid_t child, uint64_t end_ms)
{
    int how = 0;
    while (waitpid(child, &how, WNOHANG) == 0) {
        if (interrupted != 0 || now_ms() > end_ms) {
            (void)kill(child, SIGKILL); /* and with it all that it started */
            if (interrupted == 0) (void)fprintf(stderr, "the run took too long\n");
        }
        pause_ms(20);
    }
    return WIFEXITED(how) ? WEXITSTATUS(how) : 128 + WTERMSIG(how);
}

/* What one run does: a set of faults, or a measurement. */
struct job {
    const struct set *set;
    const struct bar *bar;
    const struct run_options *options;
    unsigned count; /* of the bar */
    char folder[32];
};

[[noreturn]] static void job_run(const struct job *job)
{
    const struct bar_options bar_options = {
        .seed = job->options->seed, .count = job->count, .verbose = job->options->verbose};
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)signal(SIGINT, SIG_IGN); /* the parent ends it */
    if (setenv("TMPDIR", job->folder, 1) != 0) _exit(FIELD_BROKEN);
    if (job->bar != NULL) exit(job->bar->run(&bar_options) ? 0 : MISSED);
    run_set(job->set, job->options);
    exit(0);
}

/* In a process of its own. Returns how it ended; 0 is well. */
static int job_run_apart(struct job *job, uint64_t ms)
{
    (void)snprintf(job->folder, sizeof(job->folder), "/tmp/kathikon-chaos-XXXXXX");
    if (mkdtemp(job->folder) == NULL) {
        (void)fprintf(stderr, "cannot make %s: %s\n", job->folder, strerror(errno));
        return FIELD_BROKEN;
    }
    (void)fflush(NULL);
    pid_t child = fork();
    if (child == 0) job_run(job);
    int code = child_wait(child, now_ms() + scaled_ms(ms + BESIDE_S * 1000ull));
    bool canary = job->set != NULL && job->set->canary;
    if (code == 0 || code == MISSED || canary || interrupted != 0) folder_remove(job->folder);
    return code;
}

static const char *const load_flags[] = {[LOAD_LEDGER] = "",
                                         [LOAD_DEAD] = "--dead ",
                                         [LOAD_LARGE] = "--large ",
                                         [LOAD_USERS] = "--users "};

/* Runs one fault set. On failure, prints the reason, keeps the run's directory and returns
 * false. */
static bool run_one_set(const struct set *set, const struct run_options *options)
{
    struct job job = {.set = set, .options = options};
    unsigned seconds = options->seconds == 0 ? set->seconds : options->seconds;
    int code = job_run_apart(&job, seconds * 1000ull);
    if (set->canary && interrupted == 0) {
        (void)printf("%-30s %s\n", set->name,
                     code == 1              ? "ok  the loss was seen"
                     : code == FIELD_BROKEN ? "FAILED: nothing could get lost"
                                            : "FAILED: jobs were lost, and nobody saw it");
        return code == 1;
    }
    if (code == 0 || interrupted != 0) return code == 0;
    (void)printf("%-30s FAILED with %d; again: --seed %llu --seconds %u %s%s (files: %s)\n",
                 set->name, code, (unsigned long long)options->seed, seconds,
                 load_flags[options->load], set->name, job.folder);
    return false;
}

static bool run_one_bar(const struct bar *bar, const struct run_options *options, unsigned count)
{
    struct job job = {.bar = bar, .options = options, .count = count == 0 ? bar->count : count};
    int code = job_run_apart(&job, (uint64_t)job.count * bar->count_ms);
    if (code == 0 || code == MISSED || interrupted != 0) return code == 0;
    (void)printf("%-6s FAILED with %d; again: --seed %llu --count %u %s (files: %s)\n", bar->name,
                 code, (unsigned long long)options->seed, job.count, bar->name, job.folder);
    return false;
}

struct tally {
    unsigned runs;
    unsigned failed;
};

static void run_matching(const char *pattern, const struct run_options *options, unsigned count,
                         struct tally *tally)
{
    for (const struct set *set = sets_all; set->name != NULL && interrupted == 0; set++) {
        if (!set_matches(set, pattern)) continue;
        tally->runs++;
        if (!run_one_set(set, options)) tally->failed++;
    }
    for (unsigned i = 0; i < BARS_LISTS; i++) {
        for (const struct bar *bar = bars_lists[i]; bar->name != NULL && interrupted == 0; bar++) {
            bool is_meant = strcmp(pattern, "bars") == 0 && bars_lists[i] != bars_soak;
            if (!is_meant && strcmp(pattern, bar->name) != 0) continue;
            tally->runs++;
            if (!run_one_bar(bar, options, count)) tally->failed++;
        }
    }
}

[[noreturn]] static void usage(const char *why)
{
    (void)fprintf(
        stderr,
        "%s\nusage: chaos_main [--seed S] [--seconds N] [--users | --dead | --large] [--verbose] "
        "SET...\n"
        "       chaos_main [--seed S] [--count N] [--verbose] BAR...\n"
        "       chaos_main --list\n",
        why);
    exit(2);
}

int main(int argc, char **argv)
{
    struct run_options options = {.seed = (uint64_t)time(NULL)};
    struct tally tally = {.runs = 0};
    unsigned count = 0;
    int i = 1;
    if (argc > 1 && strcmp(argv[1], WORKER_PROGRAM) == 0) return worker_program(argc, argv);
    for (; i < argc && argv[i][0] == '-'; i++) {
        if (strcmp(argv[i], "--list") == 0) {
            list();
            return 0;
        }
        if (strcmp(argv[i], "--verbose") == 0) {
            options.verbose = true;
        } else if (strcmp(argv[i], "--users") == 0) {
            options.load = LOAD_USERS;
        } else if (strcmp(argv[i], "--dead") == 0) {
            options.load = LOAD_DEAD;
        } else if (strcmp(argv[i], "--large") == 0) {
            options.load = LOAD_LARGE;
        } else if (strcmp(argv[i], "--seed") == 0 && i + 1 < argc) {
            options.seed = prng_seed_parse(argv[++i], options.seed);
        } else if (strcmp(argv[i], "--seconds") == 0 && i + 1 < argc) {
            options.seconds = (unsigned)prng_seed_parse(argv[++i], 0);
        } else if (strcmp(argv[i], "--count") == 0 && i + 1 < argc) {
            count = (unsigned)prng_seed_parse(argv[++i], 0);
        } else {
            usage("an argument is unknown, or its value is missing");
        }
    }
    if (i == argc) usage("which set? --list shows them");
    const struct sigaction action = {.sa_handler = on_signal};
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
    (void)printf("seed %llu\n", (unsigned long long)options.seed);
    for (; i < argc; i++) {
        unsigned before = tally.runs;
        run_matching(argv[i], &options, count, &tally);
        if (tally.runs == before && interrupted == 0) usage("there is no such set or bar");
    }
    if (interrupted != 0) return 128 + interrupted;
    (void)printf("%u of %u runs kept every promise\n", tally.runs - tally.failed, tally.runs);
    return tally.failed == 0 ? 0 : 1;
}
