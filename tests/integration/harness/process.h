/* process.h - Starts a test's child processes, waits for them with deadlines, and stops them by
 * id.
 *
 * Any error fails the test: the function prints the reason to stderr and calls process_fail(),
 * which kills all of the test's processes and exits. Single-threaded. */
#ifndef KTH_TESTS_INTEGRATION_HARNESS_PROCESS_H
#define KTH_TESTS_INTEGRATION_HARNESS_PROCESS_H

#include <stdint.h>
#include <sys/types.h>

#define PROCESS_PATH_MAX 512

struct process {
    pid_t pid;                  /* 0: not running */
    int exit_code;              /* of the last run: 0..255, or 128 + signal */
    char log[PROCESS_PATH_MAX]; /* where its stdout and stderr go (appended) */
    /* Called in the child before it becomes @argv, if set: to give it a place or an environment of its own. */
    void (*prepare)(void *context);
    void *context;
};

/* Longer waits for slow builds: every deadline of a test goes through it. */
uint64_t scaled_ms(uint64_t ms);

uint64_t now_ns(void); /* monotonic */
uint64_t now_ms(void); /* the same clock */
void pause_ms(uint32_t ms);

double cpu_seconds(void); /* that this process has taken */

/* "build/release/NAME", from the variable KTH_BUILD or beside this program. */
void program_path(const char *name, char path[PROCESS_PATH_MAX]);

/* Puts this build first in PATH, so that libkathikon finds this build's CLI. */
void programs_into_path(void);

/* Starts @argv (ends with NULL) with stdout and stderr appended to @log. */
void process_start(struct process *process, const char *const *argv, const char *log);
void process_signal(struct process *process, int signal_number);

/* Waits until it ended; false: it did not within @ms. */
bool process_wait(struct process *process, uint64_t ms);
bool process_alive(struct process *process);

/* kill -9, and waits. Nothing happens if it does not run. */
void process_kill(struct process *process);

/* Runs @argv to its end; its stdout goes to @output (NUL-terminated, cut), stderr to @errors (may be
 * NULL: to this program's). @input may be NULL. Returns the exit code, or 128 + signal; a run over
 * @ms fails the test. */
int command_run(const char *const *argv, const char *input, char *output, size_t output_size,
                char *errors, size_t errors_size, uint64_t ms);

/* Returns the number of lines in the file that contain @text, or 0 if the file does not exist. */
unsigned file_count(const char *path, const char *text);
bool file_contains(const char *path, const char *text);

/* Ends the test program at once, after killing what it started. */
[[noreturn]] void process_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Waits until @cond holds, and fails with the words behind it if it does not within @ms. */
#define PROCESS_WAIT(ms, cond, ...)                                   \
    for (uint64_t wait_end_ms = now_ms() + scaled_ms(ms); !(cond);) { \
        process_wait_on(wait_end_ms, __VA_ARGS__);                    \
    }
void process_wait_on(uint64_t end_ms, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The exit code of process_fail() from now on; 1 at first. */
void process_fail_with(int code);

#define PROCESS_CHECK(cond)                                                          \
    do {                                                                             \
        if (!(cond)) process_fail("%s:%d: not true: %s", __FILE__, __LINE__, #cond); \
    } while (0)

#endif
