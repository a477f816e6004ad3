#include "tests/integration/harness/cluster.h"

#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/integration/harness/agreement.h"
#include "tests/integration/harness/ports.h"
#include "tests/integration/harness/raw.h"

static void path_join(const struct cluster *cluster, unsigned node, const char *suffix,
                      char path[PROCESS_PATH_MAX])
{
    PROCESS_CHECK(node < cluster->count);
    (void)snprintf(path, PROCESS_PATH_MAX, "%s/node%u%s", cluster->folder, node + 1, suffix);
}

void cluster_data(const struct cluster *cluster, unsigned node, char path[PROCESS_PATH_MAX])
{
    path_join(cluster, node, "", path);
}

void cluster_conf(const struct cluster *cluster, unsigned node, char path[PROCESS_PATH_MAX])
{
    path_join(cluster, node, ".conf", path);
}

void cluster_log(const struct cluster *cluster, unsigned node, char path[PROCESS_PATH_MAX])
{
    path_join(cluster, node, ".log", path);
}

static void conf_write(const struct cluster *cluster, unsigned node)
{
    char path[PROCESS_PATH_MAX];
    char data[PROCESS_PATH_MAX];
    cluster_conf(cluster, node, path);
    cluster_data(cluster, node, data);
    FILE *file = fopen(path, "we");
    PROCESS_CHECK(file != NULL);
    (void)fprintf(file, "node_id = %u\ndata = %s\nlisten_client = %s:%u\n", node + 1, data,
                  cluster->hosts[node], cluster->client_ports[node]);
    if (cluster->proxy_ports[node] != 0) {
        (void)fprintf(file, "advertise_client = 127.0.0.1:%u\n", cluster->proxy_ports[node]);
    }
    if (node >= cluster->founders) {
        (void)fprintf(file, "join = yes\nlisten_peer = %s:%u\n", cluster->hosts[node],
                      cluster->peer_ports[node]);
    } else if (cluster->count > 1) {
        (void)fputs("members =", file);
        for (unsigned i = 0; i < cluster->founders; i++) {
            (void)fprintf(file, " %u=%s:%u", i + 1, cluster->hosts[i], cluster->peer_ports[i]);
        }
        (void)fputc('\n', file);
    }
    (void)fputs(cluster->extra, file);
    PROCESS_CHECK(fclose(file) == 0);
}

void cluster_init_hosts(struct cluster *cluster, unsigned count, const char *extra,
                        const char hosts[][16])
{
    PROCESS_CHECK(count >= 1 && count <= CLUSTER_NODES_MAX);
    *cluster = (struct cluster){.count = count, .founders = count};
    const char *base = getenv("TMPDIR");
    (void)snprintf(cluster->folder, sizeof(cluster->folder), "%s/kathikon-test-XXXXXX",
                   base == NULL ? "/tmp" : base);
    PROCESS_CHECK(mkdtemp(cluster->folder) != NULL);
    (void)snprintf(cluster->extra, sizeof(cluster->extra), "%s", extra == NULL ? "" : extra);

    uint16_t ports[2 * CLUSTER_NODES_MAX];
    ports_find(ports, 2 * count);
    size_t used = 0;
    for (unsigned i = 0; i < count; i++) {
        cluster->client_ports[i] = ports[2 * i];
        cluster->peer_ports[i] = ports[2 * i + 1];
        memcpy(cluster->hosts[i], hosts[i], sizeof(cluster->hosts[i]));
        used += (size_t)snprintf(cluster->list + used, sizeof(cluster->list) - used, "%s%s:%u",
                                 i == 0 ? "" : ",", hosts[i], ports[2 * i]);
    }
    for (unsigned i = 0; i < count; i++) {
        conf_write(cluster, i);
    }
}

void cluster_init(struct cluster *cluster, unsigned count, const char *extra)
{
    static const char hosts[CLUSTER_NODES_MAX][16] = {"127.0.0.1", "127.0.0.1", "127.0.0.1",
                                                      "127.0.0.1", "127.0.0.1"};
    cluster_init_hosts(cluster, count, extra, hosts);
}

void cluster_found_by(struct cluster *cluster, unsigned founders)
{
    PROCESS_CHECK(founders >= 1 && founders <= cluster->count);
    cluster->founders = founders;
    for (unsigned i = 0; i < cluster->count; i++) {
        conf_write(cluster, i);
    }
}

void cluster_peer_address(const struct cluster *cluster, unsigned node, char address[32])
{
    (void)snprintf(address, 32, "%s:%u", cluster->hosts[node], cluster->peer_ports[node]);
}

void cluster_add_proxies(struct cluster *cluster)
{
    size_t used = 0;
    ports_find(cluster->proxy_ports, cluster->count);
    for (unsigned i = 0; i < cluster->count; i++) {
        uint16_t port = cluster->proxy_ports[i];
        used += (size_t)snprintf(cluster->proxy_list + used, sizeof(cluster->proxy_list) - used,
                                 "%s127.0.0.1:%u", i == 0 ? "" : ",", port);
        cluster->proxies[i] = proxy_start(port, cluster->client_ports[i]);
        conf_write(cluster, i);
    }
}

void cluster_free(struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->count; i++) {
        proxy_stop(cluster->proxies[i]);
        process_kill(&cluster->nodes[i]);
    }
    PROCESS_CHECK(strstr(cluster->folder, "kathikon-test-") != NULL);
    const char *argv[] = {"rm", "-rf", "--", cluster->folder, NULL};
    char output[64];
    (void)command_run(argv, NULL, output, sizeof(output), NULL, 0, 60000);
}

unsigned cluster_up(struct cluster *cluster, unsigned count, const char *extra)
{
    cluster_init(cluster, count, extra);
    cluster_start_all(cluster);
    return cluster_wait_leader(cluster, 20000);
}

const char *cluster_steady_conf(const char *extra)
{
    static char lines[512];
    unsigned ms = (unsigned)scaled_ms(1000);
    (void)snprintf(lines, sizeof(lines), "election_timeout = %u\n%s", ms < 10000 ? ms : 10000,
                   extra);
    return lines;
}

int cluster_teardown(void **state)
{
    cluster_free(*state);
    return 0;
}

void cluster_start(struct cluster *cluster, unsigned node)
{
    char program[PROCESS_PATH_MAX];
    char conf[PROCESS_PATH_MAX];
    char log[PROCESS_PATH_MAX];
    program_path("kathikond", program);
    cluster_conf(cluster, node, conf);
    cluster_log(cluster, node, log);
    const char *argv[] = {program, "--config", conf, NULL};
    process_start(&cluster->nodes[node], argv, log);
}

void cluster_start_all(struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->count; i++) {
        if (cluster->nodes[i].pid == 0) cluster_start(cluster, i);
    }
}

void cluster_kill(struct cluster *cluster, unsigned node)
{
    process_kill(&cluster->nodes[node]);
}

void cluster_stop(struct cluster *cluster, unsigned node)
{
    process_signal(&cluster->nodes[node], SIGTERM);
    if (!process_wait(&cluster->nodes[node], 15000)) {
        process_fail("node %u did not end after SIGTERM (see %s)", node + 1, cluster->folder);
    }
    if (cluster->nodes[node].exit_code != 0) {
        process_fail("node %u ended with %d after SIGTERM (see %s)", node + 1,
                     cluster->nodes[node].exit_code, cluster->folder);
    }
}

void cluster_wipe(struct cluster *cluster, unsigned node)
{
    char data[PROCESS_PATH_MAX];
    char output[64];
    cluster_data(cluster, node, data);
    PROCESS_CHECK(cluster->nodes[node].pid == 0);
    PROCESS_CHECK(strstr(data, "kathikon-test-") != NULL);
    const char *argv[] = {"rm", "-rf", "--", data, NULL};
    (void)command_run(argv, NULL, output, sizeof(output), NULL, 0, 60000);
}

int cluster_offline(struct cluster *cluster, unsigned node, const char *option, const char *value,
                    char *output, size_t output_size)
{
    char program[PROCESS_PATH_MAX];
    char conf[PROCESS_PATH_MAX];
    program_path("kathikond", program);
    cluster_conf(cluster, node, conf);
    PROCESS_CHECK(cluster->nodes[node].pid == 0);
    const char *argv[] = {program, "--config", conf, option, value, NULL};
    char errors[2048];
    int code = command_run(argv, NULL, output, output_size, errors, sizeof(errors), 60000);
    if (code != 0) (void)snprintf(output, output_size, "%s", errors);
    return code;
}

static struct kth_client *client_open(const char *list, uint32_t timeout_ms)
{
    struct kth_client_options options;
    struct kth_client *client = NULL;
    const char *why = "";
    kth_client_options_init(&options);
    options.nodes = list;
    options.name = PROXY_PASS_NAME;
    options.timeout_ms = (uint32_t)scaled_ms(timeout_ms);
    if (kth_client_open(&options, &client, &why) != KTH_OK) {
        process_fail("cannot make a client for %s: %s", list, why);
    }
    return client;
}

struct kth_client *cluster_client(const struct cluster *cluster, uint32_t timeout_ms)
{
    return client_open(cluster->list, timeout_ms);
}

struct kth_client *cluster_client_of(const struct cluster *cluster, unsigned node,
                                     uint32_t timeout_ms)
{
    char list[32];
    (void)snprintf(list, sizeof(list), "%s:%u", cluster->hosts[node], cluster->client_ports[node]);
    return client_open(list, timeout_ms);
}

bool cluster_self(const struct cluster *cluster, unsigned node, struct kth_member *self_out)
{
    struct kth_client *client = cluster_client_of(cluster, node, 1000);
    struct kth_member_list *list = NULL;
    bool found = false;
    if (kth_cluster(client, &list) == KTH_OK) {
        for (size_t i = 0; i < list->count; i++) {
            if (!list->members[i].self) continue;
            *self_out = list->members[i];
            found = true;
        }
    }
    kth_member_list_free(list);
    kth_client_close(client, 0);
    return found;
}

int cluster_leader(const struct cluster *cluster)
{
    struct kth_member self;
    for (unsigned i = 0; i < cluster->count; i++) {
        if (cluster->nodes[i].pid == 0 || !cluster_self(cluster, i, &self)) continue;
        if (self.leader) return (int)i;
    }
    return -1;
}

unsigned cluster_wait_leader(const struct cluster *cluster, uint64_t ms)
{
    uint64_t end = now_ms() + scaled_ms(ms);
    struct kth_client *client = cluster_client(cluster, 1000);
    struct kth_stats stats;
    for (;;) {
        int leader = kth_stats(client, &stats) == KTH_OK ? cluster_leader(cluster) : -1;
        if (leader >= 0) {
            kth_client_close(client, 0);
            return (unsigned)leader;
        }
        if (now_ms() >= end) {
            process_fail("no leader within %llu ms: %s (see %s)", (unsigned long long)ms,
                         kth_client_error(client), cluster->folder);
        }
        pause_ms(20);
    }
}

/* Asks every running node for its own state. 0: one did not answer; else the furthest index. */
static uint64_t nodes_look(const struct cluster *cluster, struct agreement *agreement)
{
    uint64_t furthest = 0;
    for (unsigned i = 0; i < cluster->count; i++) {
        struct stats_result stats;
        if (cluster->nodes[i].pid == 0) continue;
        if (!raw_stats_of_host(cluster->hosts[i], cluster->client_ports[i], &stats)) return 0;
        if (!agreement_see(agreement, i, stats.applied_index, stats.digest)) {
            process_fail("nodes differ at index %llu: node %u has digest %016llx (see %s)",
                         (unsigned long long)stats.applied_index, i + 1,
                         (unsigned long long)stats.digest, cluster->folder);
        }
        if (stats.applied_index > furthest) furthest = stats.applied_index;
    }
    return furthest;
}

static uint32_t running(const struct cluster *cluster)
{
    uint32_t nodes = 0;
    for (unsigned i = 0; i < cluster->count; i++) {
        if (cluster->nodes[i].pid != 0) nodes |= 1u << i;
    }
    return nodes;
}

void cluster_wait_equal(const struct cluster *cluster, uint64_t ms)
{
    struct agreement agreement = {0};
    uint64_t end = now_ms() + scaled_ms(ms);
    uint64_t from;
    while ((from = nodes_look(cluster, &agreement)) == 0 ||
           agreement.together != running(cluster)) {
        if (agreement.from == 0) agreement = (struct agreement){.from = from};
        if (now_ms() >= end) {
            process_fail("the nodes did not come to one state (see %s)", cluster->folder);
        }
        pause_ms(10);
    }
}
