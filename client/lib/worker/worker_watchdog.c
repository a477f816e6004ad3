/* worker_watchdog.c - Starts the watchdog process, which fails a dead worker's jobs without waiting
 * for their leases to expire. A library cannot execute itself, so the CLI provides the watchdog
 * (client/cli/work/crash_report.c). */
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/lib/core/spawn.h"
#include "client/lib/worker/worker_internal.h"

#define REAP_POLLS   200 /* Number of times to poll for a child's exit before killing the child. */
#define REAP_POLL_MS 5

/* ---- Environment ---- */

static void set(struct worker_watchdog *watchdog, const char *name, struct slice value)
{
    char *text = NULL;
    if (asprintf(&text, "%s=%.*s", name, (int)value.size, (const char *)value.data) < 0) {
        /* Without this setting, the watchdog could not find the cluster. */
        watchdog->disabled = true;
        return;
    }
    watchdog->settings[watchdog->setting_count++] = text;
}

void worker_watchdog_init(struct worker_watchdog *watchdog,
                          const struct kth_worker_options *options)
{
    const struct {
        const char *name;
        const char *value;
    } given[] = {{"KATHIKON_NODES", options->nodes},
                 {"KATHIKON_TLS_CA", options->tls_ca},
                 {"KATHIKON_TLS_CERT", options->tls_cert},
                 {"KATHIKON_TLS_KEY", options->tls_key}};
    *watchdog = (struct worker_watchdog){.socket = -1};
    for (size_t i = 0; i < sizeof given / sizeof *given; i++) {
        if (given[i].value != NULL) set(watchdog, given[i].name, slice_text(given[i].value));
    }
}

/* Passes on the worker's credential, overriding the environment and the CLI's configuration
 * file. */
static void set_user(struct worker_watchdog *watchdog, struct kth_client *client)
{
    shared_engine_lock(&client->engine);
    const struct credential *user = &client->credential;
    set(watchdog, "KATHIKON_CONFIG", slice_text("/dev/null"));
    set(watchdog, "KATHIKON_TOKEN", slice_text(""));
    set(watchdog, "KATHIKON_TOKEN_FILE", slice_text(user->file == NULL ? "" : user->file));
    set(watchdog, "KATHIKON_USER_TOKEN", token_slice(&user->token));
    shared_engine_unlock(&client->engine);
}

static void forget_settings(struct worker_watchdog *watchdog)
{
    while (watchdog->setting_count > 0) {
        char *text = watchdog->settings[--watchdog->setting_count];
        explicit_bzero(text, strlen(text)); /* One setting contains the access token. */
        free(text);
    }
}

/* ---- Lifecycle ---- */

static void start(struct worker_watchdog *watchdog)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return;
    /* The name avoids "kathikon", so that killing processes by that name spares the watchdog. */
    char name[] = "job-keeper";
    char command[] = "work";
    char flag[] = WORKER_WATCHDOG_FLAG;
    char *argv[] = {name, command, flag, NULL};
    char **environment = spawn_environment(watchdog->settings, watchdog->setting_count);
    if (environment != NULL &&
        spawn_program("kathikon", argv, environment, ends[1], &watchdog->group) == 0) {
        watchdog->socket = ends[0];
    } else {
        watchdog->group = 0;
        (void)close(ends[0]);
    }
    (void)close(ends[1]);
    free(environment);
}

void worker_watchdog_start(struct kth_worker *worker)
{
    struct worker_watchdog *watchdog = &worker->watchdog;
    set_user(watchdog, worker->client);
    /* The invoker of a setuid program must not control, through PATH, what that program starts. */
    if (!watchdog->disabled && secure_getenv("PATH") != NULL) start(watchdog);
    forget_settings(watchdog);
}

void worker_watchdog_update(struct kth_worker *worker)
{
    struct worker_watchdog *watchdog = &worker->watchdog;
    struct kth_client *client = worker->client;
    struct kth_id sessions[CLIENT_SESSIONS_MAX];
    size_t count = 0;
    if (watchdog->socket < 0) return;
    shared_engine_lock(&client->engine);
    for (size_t i = 0; i < CLIENT_SESSIONS_MAX; i++) {
        if (client->sessions[i].open) sessions[count++] = client->sessions[i].id;
    }
    shared_engine_unlock(&client->engine);
    size_t size = count * sizeof *sessions;
    if (count == watchdog->sent_count && memcmp(sessions, watchdog->sent_ids, size) == 0) return;
    memcpy(watchdog->sent_ids, sessions, size);
    watchdog->sent_count = count;
    /* If the watchdog has died, the worker continues without it. */
    (void)send(watchdog->socket, sessions, size, MSG_NOSIGNAL | MSG_DONTWAIT);
}

void worker_watchdog_dismiss(struct worker_watchdog *watchdog)
{
    const struct kth_id none = {{0}};
    if (watchdog->socket < 0) return;
    (void)send(watchdog->socket, &none, sizeof none, MSG_NOSIGNAL | MSG_DONTWAIT);
    (void)close(watchdog->socket);
    watchdog->socket = -1;
}

bool worker_watchdog_reap(struct worker_watchdog *watchdog)
{
    pid_t pid = 1;
    if (watchdog->group == 0) return true;
    while (pid > 0) {
        pid = waitpid(-watchdog->group, NULL, WNOHANG);
    }
    if (pid < 0) watchdog->group = 0;
    return pid < 0;
}

void worker_watchdog_release(struct worker_watchdog *watchdog, bool mine)
{
    if (watchdog->socket >= 0) (void)close(watchdog->socket);
    watchdog->socket = -1;
    forget_settings(watchdog);
    if (!mine) return;
    for (int i = 0; i < 2 * REAP_POLLS && !worker_watchdog_reap(watchdog); i++) {
        /* A working watchdog would have exited by now, so kill its process group. */
        if (i == REAP_POLLS) (void)kill(-watchdog->group, SIGKILL);
        (void)poll(NULL, 0, REAP_POLL_MS);
    }
}
