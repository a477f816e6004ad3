#include "client/cli/sandbox/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/cluster/ready.h"
#include "client/lib/core/spawn.h"

#define PROBE_MS 1000u

/* NOLINTBEGIN(concurrency-mt-unsafe): the command is single-threaded */

bool sandbox_fail(struct sandbox *sandbox, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(sandbox->error, sizeof(sandbox->error), format, arguments);
    va_end(arguments);
    return false;
}

static const char *path_of(const struct sandbox *sandbox, const struct sandbox_node *node,
                           const char *suffix, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/node%u%s", sandbox->directory, node->id, suffix);
    return path;
}

/* ---- Setup and cleanup ---- */

static void environment_clear(void)
{
    size_t kept = 0;
    for (size_t i = 0; environ[i] != NULL; i++) {
        if (strncmp(environ[i], "KATHIKON_", strlen("KATHIKON_")) == 0) continue;
        environ[kept++] = environ[i];
    }
    environ[kept] = NULL;
}

/* Starts the cleanup process. Returns 0 or an errno value. */
static int cleaner_start(struct sandbox *sandbox)
{
    char shell[] = "/bin/sh";
    char option[] = "-c";
    char script[] = "trap '' HUP INT TERM; PATH=$PATH:/bin:/usr/bin; cat; exec rm -rf -- \"$0\"";
    char *argv[] = {shell, option, script, sandbox->directory, NULL};
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) return errno;
    int code = spawn_program(shell, argv, environ, ends[0], &sandbox->cleaner);
    (void)close(ends[0]);
    sandbox->cleaner_pipe = ends[1];
    return code;
}

static bool directory_create(struct sandbox *sandbox)
{
    const char *base = getenv("TMPDIR");
    if (base == NULL || base[0] == '\0') base = "/tmp";
    (void)snprintf(sandbox->directory, sizeof(sandbox->directory), "%s/kathikon-sandbox-XXXXXX",
                   base);
    if (mkdtemp(sandbox->directory) == NULL) {
        return sandbox_fail(sandbox, "cannot create a directory in %s: %s; check TMPDIR", base,
                            strerror(errno));
    }
    int code = cleaner_start(sandbox);
    if (code == 0) return true;
    (void)rmdir(sandbox->directory);
    return sandbox_fail(sandbox, "cannot start /bin/sh: %s", strerror(code));
}

/* Binds a free port without listening on it. A node can still listen there, but the kernel does not
 * assign the port to another program while the node is down. */
static bool port_reserve(struct sandbox *sandbox, char address_out[SANDBOX_ADDRESS_SIZE])
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof(address);
    int on = 1;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
        bind(fd, (struct sockaddr *)&address, size) != 0 ||
        getsockname(fd, (struct sockaddr *)&address, &size) != 0) {
        return sandbox_fail(sandbox, "cannot reserve a port on 127.0.0.1: %s", strerror(errno));
    }
    (void)snprintf(address_out, SANDBOX_ADDRESS_SIZE, "127.0.0.1:%hu", ntohs(address.sin_port));
    return true;
}

static bool configuration_write(struct sandbox *sandbox, const struct sandbox_node *node,
                                const char *settings)
{
    char path[PATH_MAX];
    FILE *file = fopen(path_of(sandbox, node, ".conf", path), "we");
    if (file == NULL) return sandbox_fail(sandbox, "cannot create %s: %s", path, strerror(errno));
    (void)fprintf(file, "node_id = %u\nlisten_client = %s\nlisten_http = %s\nmembers =", node->id,
                  node->addresses[SANDBOX_CLIENT], node->addresses[SANDBOX_HTTP]);
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        (void)fprintf(file, " %u=%s", i + 1, sandbox->nodes[i].addresses[SANDBOX_PEER]);
    }
    /* These defaults shorten the startup. A node rejects a key that is set twice. */
    if (strstr(settings, "segment_size") == NULL) (void)fputs("\nsegment_size = 8M", file);
    if (strstr(settings, "election_timeout") == NULL) (void)fputs("\nelection_timeout = 300", file);
    bool is_written = fprintf(file, "\n%s\n", settings) > 0;
    if (fclose(file) == 0 && is_written) return true;
    return sandbox_fail(sandbox, "cannot write %s: %s", path, strerror(errno));
}

bool sandbox_open(struct sandbox *sandbox, const char *settings)
{
    *sandbox = (struct sandbox){.cleaner_pipe = -1};
    environment_clear();
    (void)signal(SIGCHLD, SIG_DFL); /* If the caller ignored it, waitpid() would fail. */
    if (!directory_create(sandbox)) return false;
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        sandbox->nodes[i].id = i + 1;
        for (unsigned port = 0; port < SANDBOX_PORTS; port++) {
            if (!port_reserve(sandbox, sandbox->nodes[i].addresses[port])) return false;
        }
    }
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        if (!configuration_write(sandbox, &sandbox->nodes[i], settings)) return false;
    }
    return true;
}

void sandbox_close(struct sandbox *sandbox)
{
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        struct sandbox_node *node = &sandbox->nodes[i];
        sandbox_signal(node, SIGKILL);
        if (node->pid != 0) (void)waitpid(node->pid, NULL, 0);
    }
    if (sandbox->cleaner_pipe >= 0) (void)close(sandbox->cleaner_pipe);
    if (sandbox->cleaner != 0) (void)waitpid(sandbox->cleaner, NULL, 0);
}

/* ---- Node processes ---- */

/* Returns $KATHIKOND, or the kathikond in this program's directory, or the name to find on the
 * PATH. */
static const char *program_find(char path[PATH_MAX])
{
    static const char name[] = "kathikond";
    const char *given = getenv("KATHIKOND");
    if (given != NULL && given[0] != '\0') return given;
    ssize_t size = readlink("/proc/self/exe", path, PATH_MAX - sizeof(name));
    char *slash = size > 0 ? memrchr(path, '/', (size_t)size) : NULL;
    if (slash == NULL) return name;
    memcpy(slash + 1, name, sizeof(name));
    return access(path, X_OK) == 0 ? path : name;
}

static _Noreturn void node_exec(const struct sandbox *sandbox, const struct sandbox_node *node,
                                pid_t parent)
{
    char found[PATH_MAX];
    char path[PATH_MAX];
    char data[PATH_MAX];
    const char *program = program_find(found);
    (void)setpgid(0, 0); /* Ctrl-C reaches only the parent. */
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent) _exit(126);
    if (freopen("/dev/null", "r", stdin) == NULL ||
        freopen(path_of(sandbox, node, ".log", path), "a", stderr) == NULL ||
        dup2(sandbox->cleaner_pipe, STDOUT_FILENO) < 0) {
        _exit(126);
    }
    (void)execlp(program, program, "--config", path_of(sandbox, node, ".conf", path), "--data",
                 path_of(sandbox, node, "", data), (char *)NULL);
    (void)dprintf(STDERR_FILENO, "cannot run %s: %s; install kathikond, or set KATHIKOND\n",
                  program, strerror(errno));
    _exit(127);
}

bool sandbox_start(struct sandbox *sandbox, struct sandbox_node *node)
{
    if (node->pid != 0) return true;
    pid_t parent = getpid();
    pid_t pid = fork();
    if (pid < 0) return sandbox_fail(sandbox, "cannot start a process: %s", strerror(errno));
    if (pid == 0) node_exec(sandbox, node, parent);
    (void)setpgid(pid, pid); /* The child may not have run yet. */
    node->pid = pid;
    return true;
}

void sandbox_signal(struct sandbox_node *node, int number)
{
    if (node->pid == 0) return;
    (void)kill(-node->pid, number);
    node->is_stopping = true;
}

static bool exit_report(struct sandbox *sandbox, const struct sandbox_node *node, int how)
{
    char path[PATH_MAX];
    char line[1024] = "";
    if (WIFSIGNALED(how)) {
        return sandbox_fail(sandbox, "node %u was killed by signal %d", node->id, WTERMSIG(how));
    }
    FILE *log = fopen(path_of(sandbox, node, ".log", path), "re");
    while (log != NULL && fgets(line, sizeof(line), log) != NULL) {
        line[strcspn(line, "\n")] = '\0';
    }
    if (log != NULL) (void)fclose(log);
    return sandbox_fail(sandbox, "node %u exited with code %d: %s", node->id, WEXITSTATUS(how),
                        line);
}

bool sandbox_reap(struct sandbox *sandbox)
{
    bool is_expected = true;
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        struct sandbox_node *node = &sandbox->nodes[i];
        int how = 0;
        if (node->pid == 0 || waitpid(node->pid, &how, WNOHANG) == 0) continue;
        if (!node->is_stopping) is_expected = exit_report(sandbox, node, how);
        node->pid = 0;
        node->is_stopping = false;
    }
    return is_expected;
}

/* ---- Readiness ---- */

/* Returns the member list of @node, or NULL. Uses the node's local admin token, because the test
 * may have created users. */
static struct kth_member_list *node_ask(struct sandbox *sandbox, const struct sandbox_node *node,
                                        struct health_report *health_out)
{
    char path[PATH_MAX];
    struct kth_client *client = NULL;
    struct kth_member_list *list = NULL;
    const char *why = "";
    (void)setenv("KATHIKON_TOKEN_FILE", path_of(sandbox, node, "/pass", path), 1);
    if (cli_open(node->addresses[SANDBOX_CLIENT], PROBE_MS, "kathikon sandbox", &client, &why) ==
        KTH_OK) {
        if (kth_cluster(client, &list) == KTH_OK) members_fetch_health(client, list, health_out);
        why = kth_client_error(client);
    }
    if (list == NULL) (void)sandbox_fail(sandbox, "node %u does not respond: %s", node->id, why);
    kth_client_close(client, 0);
    environment_clear();
    return list;
}

/* Returns the leader in @list, or 0 unless the sender is connected to exactly the running nodes, and
 * all of them vote. */
static unsigned leader_of(const struct sandbox *sandbox, const struct kth_member_list *list)
{
    unsigned leader = 0;
    for (unsigned id = 1; id <= SANDBOX_NODES; id++) {
        const struct kth_member *member = member_find(list, id);
        bool is_present = member != NULL && member->voter && (member->self || member->connected);
        if (is_present != (sandbox->nodes[id - 1].pid != 0)) return 0;
        if (is_present && member->leader) leader = id;
    }
    return leader;
}

bool sandbox_is_settled(struct sandbox *sandbox, unsigned *leader_out)
{
    unsigned running = 0;
    unsigned leader = 0;
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        const struct sandbox_node *node = &sandbox->nodes[i];
        if (node->is_stopping) return sandbox_fail(sandbox, "node %u has not exited", node->id);
        if (node->pid != 0) running++;
    }
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        const struct sandbox_node *node = &sandbox->nodes[i];
        struct health_report health;
        char why[WHY_SIZE];
        if (node->pid == 0) continue;
        struct kth_member_list *list = node_ask(sandbox, node, &health);
        if (list == NULL) return false;
        bool is_ready = ready_evaluate(list, node->id, 0, &health, why) <= READY_DEGRADED;
        unsigned seen = leader_of(sandbox, list);
        kth_member_list_free(list);
        if (running == 1) break;
        if (!is_ready) return sandbox_fail(sandbox, "node %u is not ready: %s", node->id, why);
        if (seen == 0 || (leader != 0 && seen != leader)) {
            return sandbox_fail(sandbox, "the nodes disagree about the leader or the voters");
        }
        leader = seen;
    }
    *leader_out = leader;
    return true;
}

/* NOLINTEND(concurrency-mt-unsafe) */
