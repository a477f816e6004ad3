#include "client/cli/sandbox/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/sandbox/configuration.h"
#include "client/cli/sandbox/ports.h"
#include "client/lib/core/spawn.h"

/* NOLINTBEGIN(concurrency-mt-unsafe): the proxy's thread calls none of these functions */

bool sandbox_fail(struct sandbox *sandbox, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(sandbox->error, sizeof(sandbox->error), format, arguments);
    va_end(arguments);
    return false;
}

const char *sandbox_path(const struct sandbox *sandbox, const struct sandbox_node *node,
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

static bool ports_reserve(struct sandbox *sandbox, uint16_t *ports, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        ports[i] = port_reserve();
        if (ports[i] != 0) continue;
        return sandbox_fail(sandbox, "cannot reserve a port on " PORTS_HOST ": %s",
                            strerror(errno));
    }
    return true;
}

uint16_t sandbox_shared_port(const struct sandbox *sandbox, enum sandbox_port port)
{
    uint16_t first = sandbox->options.port;
    return first != 0 && port == SANDBOX_HTTP ? (uint16_t)(first + SANDBOX_HTTP_OFFSET) : first;
}

static bool configuration_write(struct sandbox *sandbox, const struct sandbox_node *node)
{
    char path[PATH_MAX];
    FILE *file = fopen(sandbox_path(sandbox, node, ".conf", path), "we");
    if (file == NULL) return sandbox_fail(sandbox, "cannot create %s: %s", path, strerror(errno));
    sandbox_configuration_print(sandbox, node, file);
    bool is_written = ferror(file) == 0;
    if (fclose(file) == 0 && is_written) return true;
    return sandbox_fail(sandbox, "cannot write %s: %s", path, strerror(errno));
}

bool sandbox_open(struct sandbox *sandbox, const struct sandbox_options *options)
{
    *sandbox = (struct sandbox){.options = *options, .cleaner_pipe = -1};
    environment_clear();
    (void)signal(SIGCHLD, SIG_DFL); /* If the caller ignored it, waitpid() would fail. */
    if (!directory_create(sandbox)) return false;
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        struct sandbox_node *node = &sandbox->nodes[i];
        node->id = i + 1;
        if (!ports_reserve(sandbox, node->ports, SANDBOX_PORTS)) return false;
        memcpy(node->public_ports, node->ports, sizeof(node->public_ports));
        if (!options->is_proxied) continue;
        if (!ports_reserve(sandbox, node->public_ports, SANDBOX_PROXIED_PORTS)) return false;
    }
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        if (!configuration_write(sandbox, &sandbox->nodes[i])) return false;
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

static int entry_remove(const char *path, const struct stat *status, int type, struct FTW *place)
{
    (void)status;
    (void)type;
    (void)place;
    return remove(path);
}

bool sandbox_erase(struct sandbox *sandbox)
{
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        char path[PATH_MAX];
        (void)sandbox_path(sandbox, &sandbox->nodes[i], "", path);
        if (nftw(path, entry_remove, 8, FTW_DEPTH | FTW_PHYS) == 0 || errno == ENOENT) continue;
        return sandbox_fail(sandbox, "cannot remove %s: %s", path, strerror(errno));
    }
    return true;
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

[[noreturn]] static void node_exec(const struct sandbox *sandbox, const struct sandbox_node *node,
                                   pid_t parent)
{
    char found[PATH_MAX];
    char path[PATH_MAX];
    char data[PATH_MAX];
    const char *program = program_find(found);
    (void)setpgid(0, 0); /* Ctrl-C reaches only the parent. */
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent) _exit(126);
    if (freopen("/dev/null", "r", stdin) == NULL ||
        freopen(sandbox_path(sandbox, node, ".log", path), "a", stderr) == NULL ||
        dup2(sandbox->cleaner_pipe, STDOUT_FILENO) < 0) {
        _exit(126);
    }
    (void)execlp(program, program, "--config", sandbox_path(sandbox, node, ".conf", path), "--data",
                 sandbox_path(sandbox, node, "", data), (char *)NULL);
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
    node->state = sandbox->options.is_proxied ? SANDBOX_STARTING : SANDBOX_UP;
    return true;
}

void sandbox_signal(struct sandbox_node *node, int number)
{
    siginfo_t info;
    if (node->pid == 0) return;
    if (number == SIGSTOP && node->state != SANDBOX_UP) return;
    if (number == SIGCONT && node->state != SANDBOX_FROZEN) return;
    (void)kill(-node->pid, number);
    if (number == SIGSTOP) {
        (void)waitid(P_PID, (id_t)node->pid, &info, WSTOPPED | WEXITED | WNOWAIT);
        node->state = SANDBOX_FROZEN;
        return;
    }
    if (number == SIGTERM && node->state == SANDBOX_FROZEN) (void)kill(-node->pid, SIGCONT);
    node->state = number == SIGCONT ? SANDBOX_UP : SANDBOX_STOPPING;
}

static bool exit_report(struct sandbox *sandbox, const struct sandbox_node *node, int how)
{
    char path[PATH_MAX];
    char line[1024] = "";
    if (WIFSIGNALED(how)) {
        return sandbox_fail(sandbox, "node %u was killed by signal %d", node->id, WTERMSIG(how));
    }
    FILE *log = fopen(sandbox_path(sandbox, node, ".log", path), "re");
    while (log != NULL && fgets(line, sizeof(line), log) != NULL) {
        line[strcspn(line, "\n")] = '\0';
    }
    if (log != NULL) (void)fclose(log);
    return sandbox_fail(sandbox, "node %u exited with code %d: %s", node->id, WEXITSTATUS(how),
                        line);
}

static bool is_listening(const struct sandbox_node *node)
{
    for (unsigned port = 0; port < SANDBOX_PROXIED_PORTS; port++) {
        int fd = port_connect(node->ports[port], 0);
        if (fd < 0) return false;
        (void)close(fd);
    }
    return true;
}

bool sandbox_reap(struct sandbox *sandbox)
{
    bool is_expected = true;
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        struct sandbox_node *node = &sandbox->nodes[i];
        int how = 0;
        if (node->state == SANDBOX_STARTING && is_listening(node)) node->state = SANDBOX_UP;
        if (node->pid == 0 || waitpid(node->pid, &how, WNOHANG) == 0) continue;
        if (node->state != SANDBOX_STOPPING) is_expected = exit_report(sandbox, node, how);
        node->pid = 0;
        node->state = SANDBOX_DOWN;
    }
    return is_expected;
}

bool sandbox_has_majority(const struct sandbox_node nodes[SANDBOX_NODES])
{
    unsigned up = 0;
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        up += nodes[i].state == SANDBOX_UP;
    }
    return up > SANDBOX_NODES / 2;
}

/* NOLINTEND(concurrency-mt-unsafe) */
