/* testing.c - Runs a temporary node for an application's tests. A shell supervises the node and
 * watches a pipe from this process. When the pipe closes for any reason, the shell kills the node
 * and removes its directory. */
#include <kathikon/testing.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/lib/core/spawn.h"
#include "rpc/client/os.h"

#define TIMEOUT_MS_DEFAULT 30000u
#define POLL_MS            2
#define PATH_BYTES         512u
#define LOG_BYTES          8192u /* Far more than a node logs at startup. */

struct kth_testing_node {
    pid_t shell;
    int pipe; /* Closing this pipe stops the node. */
    char directory[PATH_BYTES];
    char address[32];
};

static thread_local char error[512];

static void note(const char *what, int error_number)
{
    char text[128];
    /* The GNU strerror_r() returns the message. */
    const char *message = strerror_r(error_number, text, sizeof text);
    (void)snprintf(error, sizeof error, "%s: %s", what, message);
}

/* The supervisor script. $0 is the program, $1 is the directory, and standard input is the pipe. */
static const char script[] =
    "exec 3<&0 2>/dev/null\n"
    "PATH=$PATH:/usr/local/sbin:/usr/sbin\n"
    "\"$0\" --config \"$1/conf\" --data \"$1/data\" --listen_client 127.0.0.1:0 "
    "</dev/null >/dev/null 2>\"$1/log\" 3<&- &\n"
    "node=$!\n"
    "(cat <&3 >/dev/null; [ -e \"$1/ended\" ] || kill -KILL $node) 2>/dev/null &\n"
    "wait $node\n"
    "echo $? >\"$1/ended\"\n"
    "wait\n"
    "rm -rf -- \"$1\"\n";

void kth_testing_options_init(struct kth_testing_options *options)
{
    if (options == NULL) return;
    *options = (struct kth_testing_options){
        .size = sizeof *options,
        .timeout_ms = TIMEOUT_MS_DEFAULT,
    };
}

/* ---- Files ---- */

static FILE *open_in(const struct kth_testing_node *node, const char *name, const char *mode)
{
    char path[PATH_BYTES + 16];
    (void)snprintf(path, sizeof path, "%s/%s", node->directory, name);
    return fopen(path, mode);
}

/* Reads up to @size - 1 bytes of a file into @text. A missing file reads as "". */
static void read_file(const struct kth_testing_node *node, const char *name, char *text,
                      size_t size)
{
    FILE *file = open_in(node, name, "re");
    size_t used = file == NULL ? 0 : fread(text, 1, size - 1, file);
    text[used] = '\0';
    if (file != NULL) (void)fclose(file);
}

static bool create_directory(struct kth_testing_node *node, const char *settings)
{
    const char *base = getenv("TMPDIR"); /* NOLINT(concurrency-mt-unsafe): read only */
    int size = snprintf(node->directory, sizeof node->directory, "%s/kathikon-node-XXXXXX",
                        base == NULL || base[0] == '\0' ? "/tmp" : base);
    if (size < 0 || (size_t)size >= sizeof node->directory || mkdtemp(node->directory) == NULL) {
        note("cannot create the node's directory", errno);
        return false;
    }
    FILE *file = open_in(node, "conf", "we");
    bool written = file != NULL && fprintf(file, "election_timeout = 100\n%s\n",
                                           settings == NULL ? "" : settings) > 0;
    if (file != NULL && fclose(file) != 0) written = false;
    if (!written) (void)snprintf(error, sizeof error, "cannot write the node's configuration file");
    return written;
}

/* ---- The process ---- */

/* Returns the environment without KATHIKON_* variables, or NULL if memory runs out. */
static char **environment_of_node(void)
{
    size_t count = 0;
    size_t kept = 0;
    while (environ[count] != NULL) {
        count++;
    }
    char **list = calloc(count + 1, sizeof *list);
    for (size_t i = 0; list != NULL && i < count; i++) {
        if (strncmp(environ[i], "KATHIKON_", 9) != 0) list[kept++] = environ[i];
    }
    return list;
}

static int start_shell(struct kth_testing_node *node, char *program, int pipe_end,
                       char **environment)
{
    char text[sizeof script];
    char shell[] = "/bin/sh";
    char option[] = "-c";
    char *argv[] = {shell, option, text, program, node->directory, NULL};
    memcpy(text, script, sizeof script);
    return spawn_program(shell, argv, environment, pipe_end, &node->shell);
}

static bool start_process(struct kth_testing_node *node, const char *program)
{
    int ends[2];
    const char *given = getenv("KATHIKOND"); /* NOLINT(concurrency-mt-unsafe): read only */
    if (program == NULL) program = given;
    char *name = strdup(program == NULL || program[0] == '\0' ? "kathikond" : program);
    char **environment = environment_of_node();
    bool memory = name != NULL && environment != NULL;
    int code = ENOMEM;
    if (memory) code = pipe2(ends, O_CLOEXEC) == 0 ? 0 : errno;
    if (code == 0) {
        code = start_shell(node, name, ends[0], environment);
        (void)close(ends[0]);
        node->pipe = ends[1];
    }
    free(name);
    free(environment);
    if (code != 0) note("cannot start the node", code);
    return code == 0;
}

/* ---- Waiting ---- */

/* Reports that the node exited, using its last log line as the error message. */
static enum kth_status why_ended(const char *code, char *log)
{
    size_t size = strlen(log);
    if (size > 0) log[size - 1] = '\0'; /* Strip the final newline. */
    const char *last = strrchr(log, '\n');
    (void)snprintf(error, sizeof error, "kathikond exited: %.400s", last == NULL ? log : last + 1);
    return strncmp(code, "127", 3) == 0 ? KTH_ERR_NOT_FOUND : KTH_ERR_INVALID;
}

static enum kth_status wait_ready(struct kth_testing_node *node, uint32_t timeout_ms)
{
    static const char ready[] = "event=ready ";
    char log[LOG_BYTES];
    char ended[8];
    uint64_t until_ms = os_now_ms() + timeout_ms;
    for (;;) {
        read_file(node, "ended", ended, sizeof ended);
        read_file(node, "log", log, sizeof log);
        const char *port = strstr(log, ready);
        if (port != NULL) port = strstr(port, " port=");
        if (port != NULL && strstr(port, "event=leader_ready") != NULL) {
            unsigned long number = strtoul(port + strlen(" port="), NULL, 10);
            (void)snprintf(node->address, sizeof node->address, "127.0.0.1:%lu", number);
            return KTH_OK;
        }
        if (ended[0] != '\0') return why_ended(ended, log);
        if (os_now_ms() >= until_ms) break;
        (void)poll(NULL, 0, POLL_MS);
    }
    (void)snprintf(error, sizeof error,
                   "the test node (kathikond) did not become ready within %u ms",
                   (unsigned)timeout_ms);
    return KTH_ERR_TIMEOUT;
}

/* ---- Public interface ---- */

enum kth_status kth_testing_node_start(const struct kth_testing_options *options,
                                       struct kth_testing_node **node_out, const char **error_out)
{
    struct kth_testing_options defaults;
    error[0] = '\0';
    if (error_out != NULL) *error_out = error;
    kth_testing_options_init(&defaults);
    if (options == NULL) options = &defaults;
    if (node_out == NULL || options->size != sizeof *options) {
        (void)snprintf(error, sizeof error,
                       "node_out is NULL, or kth_testing_options_init() was not called");
        return KTH_ERR_MISUSE;
    }
    struct kth_testing_node *node = calloc(1, sizeof *node);
    if (node == NULL) {
        (void)snprintf(error, sizeof error,
                       "not enough memory for a node handle in the test process");
        return KTH_ERR_NOMEM;
    }
    enum kth_status status = KTH_ERR_IO;
    if (create_directory(node, options->settings) && start_process(node, options->program)) {
        status = wait_ready(node, options->timeout_ms);
    }
    if (status != KTH_OK) {
        kth_testing_node_stop(node);
        return status;
    }
    *node_out = node;
    return KTH_OK;
}

const char *kth_testing_node_address(const struct kth_testing_node *node)
{
    return node == NULL ? "" : node->address;
}

/* Removes the directory if startup failed before the shell ran. */
static void remove_directory(const struct kth_testing_node *node)
{
    char path[PATH_BYTES + 16];
    (void)snprintf(path, sizeof path, "%s/conf", node->directory);
    (void)unlink(path);
    (void)rmdir(node->directory);
}

void kth_testing_node_stop(struct kth_testing_node *node)
{
    if (node == NULL) return;
    if (node->shell != 0) {
        (void)close(node->pipe);
        while (waitpid(node->shell, NULL, 0) < 0 && errno == EINTR) {
            /* Retry. If the application reaps children itself, waitpid() fails with ECHILD. */
        }
    } else {
        remove_directory(node);
    }
    free(node);
}
