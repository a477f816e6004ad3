#include "tests/chaos/testbed.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/chaos/power_loss.h"
#include "tests/integration/harness/disks.h"

static void leave_out(struct field *field, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static void leave_out(struct field *field, const char *format, ...)
{
    size_t used = strlen(field->left_out);
    va_list list;
    if (used > 0) used += (size_t)snprintf(field->left_out + used, 3, "; ");
    va_start(list, format);
    (void)vsnprintf(field->left_out + used, sizeof(field->left_out) - used, format, list);
    va_end(list);
    (void)printf("\nSKIPPED: this machine does not allow %s\n", field->left_out + used);
}

/* ---- A node's process ---- */

static void shim_path(const struct field *field, char path[PROCESS_PATH_MAX])
{
    (void)snprintf(path, PROCESS_PATH_MAX, "%s/shim.so", field->cluster.folder);
}

/* Links to the shim, because LD_PRELOAD cannot contain a path with a space or a colon, and the
 * project's path might. */
static void shim_link(const struct field *field)
{
    char shim[PROCESS_PATH_MAX];
    char link[PROCESS_PATH_MAX];
    program_path("tests/chaos/shim.so", shim);
    shim_path(field, link);
    PROCESS_CHECK(symlink(shim, link) == 0);
}

/* The loader only warns if it cannot load the shim; without it faults of disks and clocks would not happen. */
static void shim_wait(const struct field_node *node)
{
    PROCESS_WAIT(20000, atomic_load(&node->control->loaded) != 0, "node %u runs without shim.so",
                 node->number + 1);
}

/* In the child: its place in the network, room for a core file, the shim. */
static void prepare(void *context)
{
    const struct field_node *node = context;
    const struct field *field = node->field;
    const struct rlimit core = {.rlim_cur = RLIM_INFINITY, .rlim_max = RLIM_INFINITY};
    char shim[PROCESS_PATH_MAX];
    shim_path(field, shim);
    (void)setrlimit(RLIMIT_CORE, &core);
    if (field->net != NULL && !net_enter(field->net, node->number + 1)) _exit(125);
    if (setenv("LD_PRELOAD", shim, 1) != 0 || setenv(SHIM_VARIABLE, node->shim, 1) != 0 ||
        chdir(field->cluster.folder) != 0) {
        _exit(125);
    }
}

static void control_make(struct field_node *node)
{
    int fd = open(node->shim, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    PROCESS_CHECK(fd >= 0 && ftruncate(fd, 4096) == 0);
    void *page = mmap(NULL, sizeof(*node->control), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    PROCESS_CHECK(page != MAP_FAILED);
    node->control = page;
    (void)close(fd);
}

/* ---- The whole ---- */

static void network_open(struct field *field, const struct field_options *options,
                         char hosts[CLUSTER_NODES_MAX][16])
{
    const char *why = "";
    if (!options->plain_network) field->net = net_new(options->nodes + 1, options->seed, &why);
    if (field->net == NULL && !options->plain_network) leave_out(field, "network faults (%s)", why);
    for (unsigned i = 0; i < options->nodes; i++) {
        if (field->net != NULL) {
            net_host(i + 1, hosts[i]);
        } else {
            (void)snprintf(hosts[i], sizeof(hosts[i]), "127.0.0.1");
        }
    }
}

/* Makes the programs' path independent of the working directory. */
static void build_resolve(void)
{
    const char *build = getenv("KTH_BUILD");
    char *path = realpath(build == NULL ? "build/release" : build, NULL);
    if (path == NULL || setenv("KTH_BUILD", path, 1) != 0) process_fail("there is no build folder");
    free(path);
}

void field_open(struct field *field, const struct field_options *options)
{
    char conf[1024];
    char hosts[CLUSTER_NODES_MAX][16];
    *field = (struct field){.power = options->power, .shrinks = options->shrinks};
    prng_init(&field->prng, options->seed);
    build_resolve();
    bool mounts = disks_enter();
    field->disks = mounts && options->disk != NULL;
    field->disk = options->disk;
    if (!mounts && options->disk != NULL) leave_out(field, "full disks (no mount namespace)");
    network_open(field, options, hosts);
    (void)snprintf(conf, sizeof(conf), "insecure = yes\n%s",
                   options->conf == NULL ? "" : options->conf);
    cluster_init_hosts(&field->cluster, options->nodes, conf, (const char(*)[16])hosts);
    shim_link(field);
    for (unsigned i = 0; i < options->nodes; i++) {
        struct field_node *node = &field->nodes[i];
        char data[PROCESS_PATH_MAX];
        *node = (struct field_node){.field = field, .number = i};
        cluster_data(&field->cluster, i, data);
        (void)snprintf(node->shim, sizeof(node->shim), "%.480s.shim", data);
        control_make(node);
        atomic_store(&node->control->diary, field->power ? 1 : 0);
        field_disk_mend(field, i);
        if (field->disks) disk_mount(data, options->disk);
        field->cluster.nodes[i].prepare = prepare;
        field->cluster.nodes[i].context = node;
    }
}

void field_close(struct field *field)
{
    char data[PROCESS_PATH_MAX];
    for (unsigned i = 0; i < field->cluster.count; i++) {
        field_kill(field, i);
        (void)munmap(field->nodes[i].control, sizeof(*field->nodes[i].control));
        cluster_data(&field->cluster, i, data);
        if (field->disks) disk_unmount(data);
    }
    cluster_free(&field->cluster);
    net_free(field->net);
}

/* ---- Processes ---- */

void field_start(struct field *field, unsigned node)
{
    field->nodes[node].wanted = true;
    if (process_alive(&field->cluster.nodes[node])) return;
    cluster_start(&field->cluster, node);
}

void field_start_all(struct field *field)
{
    for (unsigned i = 0; i < field->cluster.count; i++) {
        field_start(field, i);
    }
    for (unsigned i = 0; i < field->cluster.count; i++) {
        shim_wait(&field->nodes[i]);
    }
}

void field_kill(struct field *field, unsigned node)
{
    field->nodes[node].wanted = false;
    field->nodes[node].paused = false;
    if (!process_alive(&field->cluster.nodes[node])) return;
    cluster_kill(&field->cluster, node);
    field->kills++;
}

void field_kill_all(struct field *field)
{
    for (unsigned i = 0; i < field->cluster.count; i++) {
        field->nodes[i].wanted = false;
        if (process_alive(&field->cluster.nodes[i])) {
            process_signal(&field->cluster.nodes[i], SIGKILL);
        }
    }
    for (unsigned i = 0; i < field->cluster.count; i++) {
        field_kill(field, i);
    }
}

void field_stop(struct field *field, unsigned node)
{
    field->nodes[node].wanted = false;
    field_resume(field, node);
    if (!process_alive(&field->cluster.nodes[node])) return;
    cluster_stop(&field->cluster, node);
}

static void power_lose(struct field *field, unsigned node)
{
    char data[PROCESS_PATH_MAX];
    struct power_loss loss;
    PROCESS_CHECK(field->power);
    cluster_data(&field->cluster, node, data);
    bool lied = atomic_load(&field->nodes[node].control->sync_lies) != 0;
    power_fail(data, field->nodes[node].shim, lied, &field->prng, &loss);
    field->cuts++;
    field->changes_lost += loss.undone;
}

void field_power_cut(struct field *field, unsigned node)
{
    field_kill(field, node);
    power_lose(field, node);
}

void field_power_cut_all(struct field *field)
{
    field_kill_all(field);
    for (unsigned i = 0; i < field->cluster.count; i++) {
        power_lose(field, i);
    }
}

void field_pause(struct field *field, unsigned node)
{
    if (!process_alive(&field->cluster.nodes[node])) return;
    process_signal(&field->cluster.nodes[node], SIGSTOP);
    field->nodes[node].paused = true;
}

void field_resume(struct field *field, unsigned node)
{
    field->nodes[node].paused = false;
    if (process_alive(&field->cluster.nodes[node])) {
        process_signal(&field->cluster.nodes[node], SIGCONT);
    }
}

/* ---- Disks ---- */

void field_disk_fill(struct field *field, unsigned node)
{
    char data[PROCESS_PATH_MAX];
    PROCESS_CHECK(field->disks);
    cluster_data(&field->cluster, node, data);
    if (field->shrinks) disk_shrink(data);
    disk_fill(data);
    field->nodes[node].full = true;
}

void field_disk_drain(struct field *field, unsigned node)
{
    char data[PROCESS_PATH_MAX];
    if (!field->nodes[node].full) return;
    cluster_data(&field->cluster, node, data);
    disk_drain(data);
    if (field->shrinks) disk_grow(data, field->disk);
    field->nodes[node].full = false;
}

void field_disk_mend(struct field *field, unsigned node)
{
    struct shim_control *control = field->nodes[node].control;
    atomic_store(&control->sync_us, field->power ? FIELD_SYNC_US : 0);
    atomic_store(&control->write_us, 0);
    atomic_store(&control->write_failure, 0);
    atomic_store(&control->sync_failure, 0);
}

/* All are there, with a vote. */
static bool is_whole(const struct field *field, struct kth_client *client)
{
    struct kth_member_list *list = NULL;
    bool whole = kth_cluster(client, &list) == KTH_OK && list->count == field->cluster.count;
    for (size_t i = 0; whole && i < list->count; i++) {
        const struct kth_member *member = &list->members[i];
        whole = member->voter && (member->connected || member->self);
    }
    kth_member_list_free(list);
    for (unsigned i = 0; i < field->cluster.count; i++) {
        if (field->nodes[i].empty || field->nodes[i].paused || !field->nodes[i].wanted)
            whole = false;
    }
    return whole;
}

/* Asks the cluster to take it in again; true: it did. */
static bool take_in(struct field *field, unsigned node, struct kth_client *client)
{
    char address[32];
    cluster_peer_address(&field->cluster, node, address);
    if (kth_cluster_replace(client, node + 1, address, NULL) != KTH_OK) return false;
    field->nodes[node].empty = false;
    return true;
}

bool field_empty(struct field *field, unsigned node)
{
    struct kth_client *client = cluster_client(&field->cluster, 3000);
    bool whole = is_whole(field, client);
    PROCESS_CHECK(!field->power);
    if (whole) {
        char data[PROCESS_PATH_MAX];
        cluster_data(&field->cluster, node, data);
        field_kill(field, node);
        if (field->disks) disk_unmount(data);
        cluster_wipe(&field->cluster, node);
        if (field->disks) disk_mount(data, field->disk);
        field->nodes[node].empty = true;
        field->nodes[node].full = false;
        field_start(field, node);
        (void)take_in(field, node, client);
    }
    kth_client_close(client, 0);
    return whole;
}

/* What was emptied while there was no majority to take it in. */
static void take_in_all(struct field *field)
{
    uint64_t end_ms = now_ms() + scaled_ms(60000);
    struct kth_client *client = cluster_client(&field->cluster, 10000);
    for (unsigned i = 0; i < field->cluster.count; i++) {
        while (field->nodes[i].empty && !take_in(field, i, client)) {
            if (now_ms() >= end_ms) {
                process_fail("node %u is not taken in again: %s (see %s)", i + 1,
                             kth_client_error(client), field->cluster.folder);
            }
            pause_ms(100);
        }
    }
    kth_client_close(client, 0);
}

void field_heal(struct field *field)
{
    if (field->net != NULL) net_heal(field->net);
    for (unsigned i = 0; i < field->cluster.count; i++) {
        atomic_store(&field->nodes[i].control->wall_step_ms, 0);
        field_disk_mend(field, i);
        field_disk_drain(field, i);
        field_resume(field, i);
        field_start(field, i);
        field->nodes[i].may_end = false;
    }
    take_in_all(field);
}

/* ---- What must never be ---- */

void field_check_alive(struct field *field)
{
    for (unsigned i = 0; i < field->cluster.count; i++) {
        struct process *process = &field->cluster.nodes[i];
        if (!field->nodes[i].wanted || process_alive(process)) continue;
        if (field->nodes[i].may_end && process->exit_code < 128) continue;
        process_fail("node %u ended by itself with %d (see %s)", i + 1, process->exit_code,
                     field->cluster.folder);
    }
}

/* No fault may cause these lines. A damaged payload counts, because a repair would otherwise hide
 * the bug that damaged it. */
static const char *const traces[] = {"assert",
                                     "Sanitizer",
                                     "runtime error:",
                                     "terminated",
                                     "event=two_leaders",
                                     "cannot run ",
                                     "event=payload_damaged"};

static void log_check(const char *path)
{
    FILE *file = fopen(path, "re");
    char line[4096];
    if (file == NULL) return;
    while (fgets(line, sizeof(line), file) != NULL) {
        for (unsigned i = 0; i < sizeof(traces) / sizeof(traces[0]); i++) {
            if (strstr(line, traces[i]) != NULL) process_fail("%s: %.300s", path, line);
        }
    }
    (void)fclose(file);
}

void field_check_traces(const struct field *field)
{
    char path[PROCESS_PATH_MAX + 8];
    (void)snprintf(path, sizeof(path), "%s/core", field->cluster.folder);
    if (access(path, F_OK) == 0) process_fail("there is a %s", path);
    for (unsigned i = 0; i < field->cluster.count; i++) {
        cluster_log(&field->cluster, i, path);
        log_check(path);
    }
}
