/* main.c - Entry point of kathikond. Loads the settings and runs the selected mode. */
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/config/certificates.h"
#include "node/config/config.h"
#include "node/log/log.h"
#include "node/node.h"
#include "node/offline/offline.h"
#include "node/path_check.h"
#include "node/system/heap_prefault.h"
#include "node/system/process.h"
#include "node/version.h"
#include "raft_fsm/base/containers/key_hash.h"
#include "raft_fsm/base/memory.h"
#include "rpc/net/std_fds.h"

static struct {
    int argc;
    char **argv;
    struct config config;
    struct log log;
} process;

static enum node_exit exit_of(enum kth_status status)
{
    return status == KTH_ERR_MISUSE ? NODE_EXIT_USAGE : NODE_EXIT_CONFIG;
}

/* Logs a failed allocation and exits. Any thread may call this, so it bypasses the log's queue. */
static void on_memory_exhausted(void)
{
    static atomic_flag is_logged = ATOMIC_FLAG_INIT;
    struct log log;
    if (atomic_flag_test_and_set(&is_logged)) {
        process_pause(LOG_END_MS); /* Another thread is writing the line. */
    } else {
        log_init(&log, STDERR_FILENO, LOG_LEVEL_ERROR);
        log_write(&log, LOG_LEVEL_ERROR, "node",
                  "event=out_of_memory text=\"the operating system has rejected a request for "
                  "memory, so kathikond exits. No acknowledged job is lost. Add memory, or lower "
                  "state_max and memory_max, and start the node again\"");
    }
    _exit(NODE_EXIT_FATAL);
}

/* Handles SIGHUP. Applies the new log level, and logs a warning for every other changed setting,
 * because those settings require a restart. */
static void on_reload(void)
{
    struct error err;
    struct config *fresh = malloc(sizeof(*fresh));
    if (fresh == NULL) return;
    if (config_load(process.argc, process.argv, environ, fresh, &err) != KTH_OK) {
        log_write(&process.log, LOG_LEVEL_ERROR, "node", "event=reload_failed why=\"%s\"",
                  err.text);
        free(fresh);
        return;
    }
    process.log.level = fresh->log_level;
    log_write(&process.log, LOG_LEVEL_INFO, "node", "event=reloaded log_level=%s",
              log_level_name(fresh->log_level));
    for (size_t i = 0; i < CONFIG_KEYS; i++) {
        const char *name = config_keys()[i].name;
        if (strcmp(name, "log_level") == 0) continue;
        if (strcmp(fresh->sources[i].text, process.config.sources[i].text) == 0) continue;
        log_write(&process.log, LOG_LEVEL_WARNING, "node",
                  "event=setting_unchanged key=%s why=\"this setting requires a restart\"", name);
    }
    free(fresh);
}

/* Implements --check-config, which runs every startup check that is possible without starting the
 * node. If run as root, the process first switches to the owner of the data directory, because root
 * would not notice files that the service cannot read. */
static enum node_exit check(void)
{
    struct tls *tls = NULL;
    struct error err;
    config_print(&process.config, stdout);
    enum kth_status status = process_become_owner(process.config.data, &err);
    if (status == KTH_OK) {
        status = config_load(process.argc, process.argv, environ, &process.config, &err);
    }
    if (status == KTH_OK) status = certificates_open(&process.config, &tls, &err);
    /* Reload the certificates, because a reload also checks whether they have expired. */
    if (status == KTH_OK && tls != NULL) status = tls_reload(tls, &err);
    tls_free(tls);
    if (status == KTH_OK) status = path_check(&process.config, &err);
    if (status == KTH_OK) return NODE_EXIT_OK;
    (void)fprintf(stderr, "kathikond: %s\n", err.text);
    return NODE_EXIT_CONFIG;
}

/* Prints the settings for --check-config if each of them is valid, although they conflict or are
 * incomplete. kathikon-setup reads partial files this way. */
static void print_rejected_settings(void)
{
    struct error ignored;
    if (config_read(process.argc, process.argv, environ, &process.config, &ignored) == KTH_OK &&
        process.config.mode == CONFIG_CHECK) {
        config_print(&process.config, stdout);
        (void)fflush(stdout);
    }
}

int main(int argc, char **argv)
{
    struct error err;
    std_fds_reserve();
    process.argc = argc;
    process.argv = argv;
    (void)umask(077);
    memory_exhausted_hook = on_memory_exhausted;
    enum kth_status status = config_load(argc, argv, environ, &process.config, &err);
    if (status != KTH_OK) {
        print_rejected_settings();
        (void)fprintf(stderr, "%skathikond: %s\n", log_priority(STDERR_FILENO, LOG_LEVEL_ERROR),
                      err.text);
        return (int)exit_of(status);
    }
    switch (process.config.mode) {
    case CONFIG_HELP: config_help(stdout); return NODE_EXIT_OK;
    case CONFIG_VERSION: (void)puts("kathikond " NODE_VERSION); return NODE_EXIT_OK;
    case CONFIG_CHECK: return (int)check();
    case CONFIG_RESTORE: return (int)offline_restore(&process.config);
    case CONFIG_VERIFY: return (int)offline_verify(process.config.path);
    case CONFIG_REJOIN: return (int)rescue_rejoin(&process.config);
    case CONFIG_FORCE: return (int)rescue_force(&process.config);
    case CONFIG_RUN: break;
    }
    /* Reads of payloads must not occupy the threads that create the next log segment. */
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has started yet */
    (void)setenv("UV_THREADPOOL_SIZE", "12", 0);
    heap_prefault_start(node_is_small(&process.config) ? HEAP_SMALL_STEP_BYTES : HEAP_STEP_BYTES);
    const uint64_t secret[2] = {process_seed(), process_seed()};
    key_hash_set_secret(secret);
    log_init(&process.log, STDERR_FILENO, process.config.log_level);
    log_start(&process.log);
    struct node_options options = {
        .config = &process.config, .log = &process.log, .on_reload = on_reload};
    enum node_exit exit = node_run(&options);
    log_end(&process.log);
    return (int)exit;
}
