#include "node/config/config_internal.h"

#include <stdio.h>
#include <string.h>

#include "raft_fsm/base/assert.h"

#define PAGE_BYTES       4096u
#define HTTP_PORT_OFFSET 80u /* The default HTTP port is the client port plus this number. */
#define PORT_TEXT_MAX    6u  /* Length of the longest port suffix, ":65535". */

static const struct config_member *self_of(const struct config *config)
{
    for (uint32_t i = 0; i < config->members.count; i++) {
        if (config->members.at[i].id == config->node_id) return &config->members.at[i];
    }
    return NULL;
}

static void copy_address(char to[ADDRESS_TEXT_MAX + 1], const char *from)
{
    memcpy(to, from, strlen(from) + 1); /* Both buffers have the same size limit. */
}

static bool is_wildcard(const char *text)
{
    struct address address;
    struct sockaddr_storage socket;
    struct error err;
    return address_parse(text, &address, &err) == KTH_OK && address_numeric(&address, &socket) &&
           address_is_any((const struct sockaddr *)&socket);
}

/* Returns true for a loopback address or "localhost". Other host names count as remote. */
static bool is_local(const char *text)
{
    struct address address;
    struct sockaddr_storage socket;
    struct error err;
    if (address_parse(text, &address, &err) != KTH_OK) return false;
    if (strcmp(address.host, "localhost") == 0) return true;
    return address_numeric(&address, &socket) &&
           address_is_loopback((const struct sockaddr *)&socket);
}

/* Finds the first non-loopback address in @list. Returns false if there is none. */
static bool find_remote(const char *list, char found_out[ADDRESS_TEXT_MAX + 2])
{
    while (address_next(&list, found_out)) {
        if (!is_local(found_out)) return true;
    }
    return false;
}

/* Chooses the address to advertise for a port that listens on @list. This is the first non-loopback
 * address, or else the first address. */
static void choose_address(const char *list, char chosen_out[ADDRESS_TEXT_MAX + 1])
{
    char one[ADDRESS_TEXT_MAX + 2];
    if (!find_remote(list, one)) {
        bool any = address_next(&list, one);
        KTH_ASSERT(any);
    }
    copy_address(chosen_out, one);
}

static bool has_port(const char *text)
{
    struct address address;
    struct error err;
    return address_parse(text, &address, &err) == KTH_OK && address.port != 0;
}

static enum kth_status check_members(struct config *config, struct error *err)
{
    if (config->join && config->members.count > 0) {
        return error_set(err, KTH_ERR_INVALID,
                         "join = yes conflicts with members: set only members to bootstrap a new "
                         "cluster, or only join = yes to join an existing cluster");
    }
    if (config->join && config->listen_peer[0] == '\0') {
        return error_set(err, KTH_ERR_INVALID,
                         "listen_peer is required with join = yes: set it to the address that the "
                         "other nodes will connect to");
    }
    if (config->members.count == 0) return KTH_OK;
    const struct config_member *self = self_of(config);
    if (self == NULL) {
        return error_set(err, KTH_ERR_INVALID,
                         "the members setting does not include this node (node_id = %llu): add "
                         "this node to members, or correct node_id",
                         (unsigned long long)config->node_id);
    }
    for (uint32_t i = 0; i < config->members.count; i++) {
        const struct config_member *member = &config->members.at[i];
        if (!has_port(member->address) || is_wildcard(member->address)) {
            return error_set(err, KTH_ERR_INVALID,
                             "members: the address of node %llu (%s) is a wildcard address or has "
                             "port 0; specify an address that the other nodes can connect to",
                             (unsigned long long)member->id, member->address);
        }
    }
    if (config->listen_peer[0] == '\0') copy_address(config->listen_peer, self->address);
    return KTH_OK;
}

/* Makes this node the only member of a single-node cluster. If the node has no peer port, no other
 * nodes can be added, and nothing connects to the member address that is chosen here. */
static enum kth_status set_single_member(struct config *config, struct error *err)
{
    if (config->join) return KTH_OK;
    struct config_member self = {.id = config->node_id};
    choose_address(config->listen_peer[0] == '\0' ? "127.0.0.1:7700" : config->listen_peer,
                   self.address);
    if (is_wildcard(self.address) || !has_port(self.address)) {
        return error_set(err, KTH_ERR_INVALID,
                         "listen_peer = %s is a wildcard address or has port 0; set members = "
                         "%llu=HOST:PORT to an address that other nodes can reach",
                         self.address, (unsigned long long)config->node_id);
    }
    config->members = (struct config_members){.count = 1, .at = {self}};
    return KTH_OK;
}

static enum kth_status check_client(struct config *config, struct error *err)
{
    bool alone = config->members.count <= 1 && config->listen_peer[0] == '\0';
    if (config->advertise_client[0] == '\0') {
        const char *what = NULL;
        choose_address(config->listen_client, config->advertise_client);
        if (is_wildcard(config->advertise_client)) what = "listens on all addresses";
        if (!has_port(config->advertise_client)) what = "lets the system choose the port";
        if (what != NULL && !alone) {
            return error_set(err, KTH_ERR_INVALID,
                             "advertise_client is required: listen_client = %s %s, so the other "
                             "nodes cannot know where to send clients",
                             config->advertise_client, what);
        }
    }
    if (!alone && (is_wildcard(config->advertise_client) || !has_port(config->advertise_client))) {
        return error_set(err, KTH_ERR_INVALID,
                         "advertise_client = %s is a wildcard address or has port 0; specify the "
                         "host and port at which clients can reach this node",
                         config->advertise_client);
    }
    char open[ADDRESS_TEXT_MAX + 2];
    if (!config->insecure && config->tls_ca[0] == '\0' &&
        find_remote(config->listen_client, open)) {
        return error_set(
            err, KTH_ERR_INVALID,
            "listen_client = %s accepts unencrypted connections from other machines: set tls_ca, "
            "tls_cert and tls_key, listen on 127.0.0.1, or set insecure = yes on a trusted network",
            open);
    }
    return KTH_OK;
}

/* Sets the default for listen_http. For each loopback address in listen_client, HTTP listens on the
 * same address and on the client port plus 80. If the client port is 0, the system chooses the HTTP
 * port too. */
static void default_http(struct config *config)
{
    const struct config_source *source = &config->sources[config_key_index("listen_http")];
    char one[ADDRESS_TEXT_MAX + 2];
    size_t used = 0;
    if (source->where[0] != '\0') return;
    for (const char *at = config->listen_client; address_next(&at, one);) {
        struct address client;
        struct error err;
        if (!is_local(one) || address_parse(one, &client, &err) != KTH_OK) continue;
        if (client.port > UINT16_MAX - HTTP_PORT_OFFSET) continue;
        unsigned port = client.port == 0 ? 0 : client.port + HTTP_PORT_OFFSET;
        size_t host = (size_t)(strrchr(one, ':') - one);
        if (host + PORT_TEXT_MAX > ADDRESS_TEXT_MAX) continue;
        used += (size_t)snprintf(config->listen_http + used, sizeof(config->listen_http) - used,
                                 "%s%.*s:%u", used > 0 ? "," : "", (int)host, one, port);
        config->http_is_default = true;
    }
}

static enum kth_status check_http(const struct config *config, struct error *err)
{
    char open[ADDRESS_TEXT_MAX + 2];
    if (config->insecure || config->http_tls || !find_remote(config->listen_http, open)) {
        return KTH_OK;
    }
    return error_set(
        err, KTH_ERR_INVALID,
        "listen_http = %s accepts unencrypted connections from other machines: set http_tls = yes, "
        "listen on 127.0.0.1, or set insecure = yes on a trusted network",
        open);
}

static enum kth_status check_peers(const struct config *config, struct error *err)
{
    if (config->insecure || config->tls_ca[0] != '\0') return KTH_OK;
    for (uint32_t i = 0; i < config->members.count; i++) {
        if (is_local(config->members.at[i].address)) continue;
        return error_set(
            err, KTH_ERR_INVALID,
            "members: %s is on another machine, and traffic between nodes would not be encrypted: "
            "set tls_ca, tls_cert and tls_key, or set insecure = yes on a trusted network",
            config->members.at[i].address);
    }
    char open[ADDRESS_TEXT_MAX + 2];
    if (find_remote(config->listen_peer, open)) {
        return error_set(
            err, KTH_ERR_INVALID,
            "listen_peer = %s accepts unencrypted connections from other machines: set tls_ca, "
            "tls_cert and tls_key, or set insecure = yes on a trusted network",
            open);
    }
    return KTH_OK;
}

static bool has_remote_address(const struct config *config)
{
    char found[ADDRESS_TEXT_MAX + 2];
    for (uint32_t i = 0; i < config->members.count; i++) {
        if (!is_local(config->members.at[i].address)) return true;
    }
    return find_remote(config->listen_client, found) || find_remote(config->listen_peer, found) ||
           find_remote(config->listen_http, found) || find_remote(config->advertise_client, found);
}

void config_ignore_client_tls(struct config *config)
{
    bool needs_tls = config->tls_clients || config->http_tls || has_remote_address(config);
    if (config->tls_ca[0] == '\0' || needs_tls) return;
    bool has_identity = config->tls_cert[0] != '\0' || config->tls_key[0] != '\0';
    if (has_identity && !pem_is_client_only(config->tls_cert)) return;
    config->tls_ca[0] = config->tls_cert[0] = config->tls_key[0] = '\0';
    config->ignores_client_tls = true;
}

static enum kth_status check_tls(const struct config *config, struct error *err)
{
    bool ca = config->tls_ca[0] != '\0';
    if (ca == (config->tls_cert[0] != '\0') && ca == (config->tls_key[0] != '\0')) {
        const char *key = config->tls_clients ? "tls_clients" : "http_tls";
        if (ca || !(config->tls_clients || config->http_tls)) return KTH_OK;
        return error_set(err, KTH_ERR_INVALID, "%s = yes requires tls_ca, tls_cert and tls_key",
                         key);
    }
    return error_set(err, KTH_ERR_INVALID,
                     "tls_ca, tls_cert and tls_key must be set together: set all three to use TLS, "
                     "or none of them");
}

static enum kth_status check_times(struct config *config, struct error *err)
{
    if (config->heartbeat == 0) config->heartbeat = config->election_timeout / 10;
    if (config->heartbeat > config->election_timeout / 2) {
        return error_set(err, KTH_ERR_INVALID,
                         "heartbeat = %llu ms is more than half of election_timeout = %llu ms, "
                         "which would cause "
                         "needless elections: lower heartbeat or raise election_timeout",
                         (unsigned long long)config->heartbeat,
                         (unsigned long long)config->election_timeout);
    }
    return KTH_OK;
}

enum kth_status config_complete(struct config *config, struct error *err)
{
    if (config->data[0] == '\0') {
        return error_set(
            err, KTH_ERR_INVALID,
            "data is required: specify this node's data directory (kathikond --data DIR)");
    }
    /* Round down, because a log segment consists of whole pages. */
    config->segment_size -= config->segment_size % PAGE_BYTES;
    enum kth_status status = check_members(config, err);
    if (status == KTH_OK) status = check_times(config, err);
    if (status == KTH_OK) status = check_tls(config, err);
    if (status == KTH_OK) status = pem_check(config, err);
    if (status == KTH_OK) status = check_client(config, err);
    if (status == KTH_OK) {
        default_http(config);
        status = check_http(config, err);
    }
    if (status == KTH_OK) status = check_peers(config, err);
    if (status == KTH_OK && config->members.count == 0) status = set_single_member(config, err);
    return status;
}
