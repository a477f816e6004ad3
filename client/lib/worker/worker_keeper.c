/* worker_keeper.c - Starts the watchdog process, which fails a dead worker's jobs without waiting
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

#define LOOKS   200 /* How often to poll for an exiting child before killing it. */
#define LOOK_MS 5

/* ---- Environment ---- */

static void set(struct worker_keeper *keeper, const char *name, struct slice value)
{
    char *text = NULL;
    if (asprintf(&text, "%s=%.*s", name, (int)value.size, (const char *)value.data) < 0) {
        /* Without this setting, the watchdog could not find the cluster. */
        keeper->needless = true;
        return;
    }
    keeper->settings[keeper->setting_count++] = text;
}

void worker_keeper_init(struct worker_keeper *keeper, const struct kth_worker_options *options)
{
    const struct {
        const char *name;
        const char *value;
    } given[] = {{"KATHIKON_NODES", options->nodes},
                 {"KATHIKON_TLS_CA", options->tls_ca},
                 {"KATHIKON_TLS_CERT", options->tls_cert},
                 {"KATHIKON_TLS_KEY", options->tls_key}};
    *keeper = (struct worker_keeper){.socket = -1};
    for (size_t i = 0; i < sizeof given / sizeof *given; i++) {
        if (given[i].value != NULL) set(keeper, given[i].name, slice_text(given[i].value));
    }
}

/* Passes on the worker's credential, overriding the environment and the CLI's configuration
 * file. */
static void set_user(struct worker_keeper *keeper, struct kth_client *client)
{
    shared_engine_lock(&client->share);
    const struct credential *user = &client->credential;
    set(keeper, "KATHIKON_CONFIG", slice_text("/dev/null"));
    set(keeper, "KATHIKON_TOKEN", slice_text(""));
    set(keeper, "KATHIKON_TOKEN_FILE", slice_text(user->file == NULL ? "" : user->file));
    set(keeper, "KATHIKON_USER_TOKEN", token_slice(&user->token));
    shared_engine_unlock(&client->share);
}

static void forget_settings(struct worker_keeper *keeper)
{
    while (keeper->setting_count > 0) {
        char *text = keeper->settings[--keeper->setting_count];
        explicit_bzero(text, strlen(text)); /* One setting contains the access token. */
        free(text);
    }
}

/* ---- Lifecycle ---- */

static void start(struct worker_keeper *keeper)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return;
    /* The name avoids "kathikon", so that killing processes by that name spares the watchdog. */
    char name[] = "job-keeper";
    char command[] = "work";
    char flag[] = WORKER_KEEPER_FLAG;
    char *argv[] = {name, command, flag, NULL};
    char **environment = program_environment(keeper->settings, keeper->setting_count);
    if (environment != NULL &&
        program_start("kathikon", argv, environment, ends[1], &keeper->group) == 0) {
        keeper->socket = ends[0];
    } else {
        keeper->group = 0;
        (void)close(ends[0]);
    }
    (void)close(ends[1]);
    free(environment);
}

void worker_keeper_start(struct kth_worker *worker)
{
    struct worker_keeper *keeper = &worker->keeper;
    set_user(keeper, worker->client);
    /* The invoker of a setuid program must not control, through PATH, what that program starts. */
    if (!keeper->needless && secure_getenv("PATH") != NULL) start(keeper);
    forget_settings(keeper);
}

void worker_keeper_tell(struct kth_worker *worker)
{
    struct worker_keeper *keeper = &worker->keeper;
    struct kth_client *client = worker->client;
    struct kth_id sessions[CLIENT_LANES_MAX];
    size_t count = 0;
    if (keeper->socket < 0) return;
    shared_engine_lock(&client->share);
    for (size_t i = 0; i < CLIENT_LANES_MAX; i++) {
        if (client->lanes[i].open) sessions[count++] = client->lanes[i].id;
    }
    shared_engine_unlock(&client->share);
    size_t size = count * sizeof *sessions;
    if (count == keeper->told_count && memcmp(sessions, keeper->told, size) == 0) return;
    memcpy(keeper->told, sessions, size);
    keeper->told_count = count;
    /* If the watchdog has died, the worker continues without it. */
    (void)send(keeper->socket, sessions, size, MSG_NOSIGNAL | MSG_DONTWAIT);
}

void worker_keeper_dismiss(struct worker_keeper *keeper)
{
    const struct kth_id none = {{0}};
    if (keeper->socket < 0) return;
    (void)send(keeper->socket, &none, sizeof none, MSG_NOSIGNAL | MSG_DONTWAIT);
    (void)close(keeper->socket);
    keeper->socket = -1;
}

bool worker_keeper_reap(struct worker_keeper *keeper)
{
    pid_t pid = 1;
    if (keeper->group == 0) return true;
    while (pid > 0) {
        pid = waitpid(-keeper->group, NULL, WNOHANG);
    }
    if (pid < 0) keeper->group = 0;
    return pid < 0;
}

void worker_keeper_release(struct worker_keeper *keeper, bool mine)
{
    if (keeper->socket >= 0) (void)close(keeper->socket);
    keeper->socket = -1;
    forget_settings(keeper);
    if (!mine) return;
    for (int i = 0; i < 2 * LOOKS && !worker_keeper_reap(keeper); i++) {
        /* A real watchdog would have exited. */
        if (i == LOOKS) (void)kill(-keeper->group, SIGKILL);
        (void)poll(NULL, 0, LOOK_MS);
    }
}
