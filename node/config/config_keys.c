/* config_keys.c - The table of settings, with their types, defaults, ranges and help texts. */
#include <string.h>

#include "node/config/config.h"
#include "raft_fsm/base/assert.h"

#define KIB 1024ull
#define MIB (1024ull * 1024)
#define GIB (1024ull * 1024 * 1024)

#define KEY(name, type, default_text, min, max, help)                            \
    {                                                                            \
#name, type, offsetof(struct config, name), default_text, min, max, help \
    }

static const struct config_key keys[] = {
    KEY(data, CONFIG_TEXT, "", 0, 0,
        "The data directory. The node creates it if it does not exist. Required."),
    KEY(node_id, CONFIG_NUMBER, "1", 1, INT64_MAX,
        "This node's id. It must be unique in the cluster and must never change."),
    KEY(members, CONFIG_MEMBERS_LIST, "", 0, 0,
        "The initial members of the cluster and their peer addresses. If empty, the node forms a "
        "single-node cluster. Used only on the first start."),
    KEY(join, CONFIG_BOOL, "no", 0, 0,
        "Wait to be added to a running cluster (kathikon cluster add) instead of bootstrapping a "
        "new one."),
    KEY(listen_peer, CONFIG_ADDRESSES, "", 0, 0,
        "The addresses on which this node listens for other nodes. Default: this node's address in "
        "members."),
    KEY(listen_client, CONFIG_ADDRESSES, "127.0.0.1:7600", 0, 0,
        "The addresses on which this node listens for clients."),
    KEY(advertise_client, CONFIG_ADDRESS, "", 0, 0,
        "The address that clients and other nodes use to reach the client port. Default: the first "
        "non-loopback address of listen_client, or else its first address."),
    KEY(listen_http, CONFIG_ADDRESSES, "", 0, 0,
        "The addresses on which this node serves the JSON API, dashboard, metrics and health "
        "probes. An empty value disables HTTP. Default: the client port + 80, on each loopback "
        "address of listen_client."),
    KEY(http_hosts, CONFIG_HOSTS, "", 0, 0,
        "Host names that the HTTP port accepts in addition to its address, localhost and the names "
        "in the certificate, such as a.example,b.example."),
    KEY(http_tls, CONFIG_BOOL, "no", 0, 0,
        "Serve HTTPS with this node's certificate, for clients on other machines."),
    KEY(http_idle, CONFIG_MS, "75000", 1000, 86400000,
        "How long the HTTP port keeps an idle connection open. This must exceed the idle timeout "
        "of your load balancer, which is often 60 s."),
    KEY(http_hsts, CONFIG_NUMBER, "0", 0, 730,
        "With http_tls, the number of days that browsers must use HTTPS for all ports of this host "
        "name (HSTS). 0 disables HSTS."),
    KEY(first_admin, CONFIG_TEXT, "", 0, 0,
        "A file with an access token (see kathikon token). A cluster without users rejects all "
        "clients until it has created the user 'admin' with this token. 'anonymous' gets no "
        "permissions."),
    KEY(audit_log, CONFIG_TEXT, "", 0, 0,
        "A file to which the node appends one line of JSON for each command that changes state and "
        "for each rejected request. SIGHUP reopens the file."),
    KEY(election_timeout, CONFIG_MS, "1000", 100, 60000,
        "Followers start an election if the leader is silent for one to two times this long."),
    KEY(heartbeat, CONFIG_MS, "", 10, 30000,
        "The interval between the leader's heartbeats. Default: one tenth of election_timeout."),
    KEY(log_level, CONFIG_LEVEL, "info", 0, 0,
        "The lowest severity to log. SIGHUP reloads this setting."),
    KEY(segment_size, CONFIG_SIZE, "64M", 8 * MIB, 256 * MIB, "The size of each Raft log file."),
    KEY(snapshot_min, CONFIG_SIZE, "64M", 64 * KIB, 1024 * GIB,
        "The minimum amount of new log data that triggers a snapshot. The new data must also be as "
        "large as the previous snapshot."),
    KEY(log_keep, CONFIG_SIZE, "64M", 0, 1024 * GIB,
        "How much of the log to keep after a snapshot, so that lagging nodes can catch up."),
    KEY(io_uring, CONFIG_BOOL, "yes", 0, 0,
        "Write the Raft log with io_uring if the system allows it. Otherwise, use a thread."),
    KEY(tls_ca, CONFIG_TEXT, "", 0, 0,
        "The certificate of the cluster's certificate authority (CA). If set, the client and peer "
        "ports accept only TLS."),
    KEY(tls_cert, CONFIG_TEXT, "", 0, 0, "This node's certificate, signed by the cluster's CA."),
    KEY(tls_key, CONFIG_TEXT, "", 0, 0,
        "The private key for tls_cert. SIGHUP reloads all three TLS files."),
    KEY(tls_clients, CONFIG_BOOL, "no", 0, 0,
        "Require clients to present a certificate signed by the cluster's CA."),
    KEY(insecure, CONFIG_BOOL, "no", 0, 0,
        "Allow unencrypted connections from other machines. Use this only on trusted networks."),
    KEY(connections_max, CONFIG_NUMBER, "4096", 1, 1000000,
        "The maximum number of concurrent client connections."),
    KEY(requests_max, CONFIG_NUMBER, "1024", 1, 65536,
        "The maximum number of pending requests per connection. At the limit, the node stops "
        "reading from the connection."),
    KEY(memory_max, CONFIG_SIZE, "1G", 16 * MIB, 1024 * GIB,
        "The memory limit for all connection buffers. At the limit, the node rejects requests."),
    KEY(state_max, CONFIG_SIZE, "", 16 * MIB, 1024 * GIB,
        "The memory limit for jobs. At the limit, the cluster rejects new jobs. Default: half of "
        "the memory of the machine or container."),
    KEY(grace, CONFIG_MS, "5000", 0, 600000,
        "How long a graceful shutdown waits for pending requests."),
    KEY(max_inflight_batches, CONFIG_NUMBER, "4", 1, 64,
        "The maximum number of Raft log entries being written and replicated at once. This is "
        "unrelated to batches of jobs."),
};

_Static_assert(sizeof(keys) / sizeof(keys[0]) == CONFIG_KEYS, "CONFIG_KEYS must match the table");

const struct config_key *config_keys(void)
{
    return keys;
}

size_t config_key_index(const char *name)
{
    size_t at = 0;
    while (at < CONFIG_KEYS && strcmp(keys[at].name, name) != 0) {
        at++;
    }
    KTH_ASSERT(at < CONFIG_KEYS);
    return at;
}
