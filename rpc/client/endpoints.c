#include "rpc/client/endpoints.h"

#include <stdio.h>
#include <string.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/cluster_id.h"
#include "rpc/json/user_input.h"

#define SCHEME "kathikon://"

static uint64_t next_random(struct endpoints *endpoints)
{
    endpoints->random += 0x9e3779b97f4a7c15u;
    uint64_t mixed = endpoints->random;
    mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9u;
    mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111ebu;
    return mixed ^ (mixed >> 31);
}

static bool is_host_byte(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '-' || c == '_';
}

/* A bracketed address has hex digits, colons, dots and an optional zone after '%'. */
static bool is_v6_byte(uint8_t c)
{
    return is_host_byte(c) || c == ':' || c == '%';
}

/* Parses a decimal port from 1 to 65535. */
static bool read_port(struct slice text, uint16_t *port_out)
{
    uint32_t port = 0;
    if (text.size < 1 || text.size > 5) return false;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9') return false;
        port = port * 10 + (uint32_t)(text.data[i] - '0');
    }
    if (port < 1 || port > 65535) return false;
    *port_out = (uint16_t)port;
    return true;
}

static size_t find_byte(struct slice text, uint8_t byte)
{
    size_t i = 0;
    while (i < text.size && text.data[i] != byte) {
        i++;
    }
    return i;
}

/* Splits @text into the host and the rest. Returns an error message, or NULL on success. */
static const char *split(struct slice text, struct slice *host_out, struct slice *rest_out)
{
    bool bracketed = text.size > 0 && text.data[0] == '[';
    size_t end = find_byte(text, bracketed ? ']' : ':');
    if (bracketed) {
        if (end == text.size) return "the closing bracket is missing from the IPv6 address";
        *host_out = slice_of(text.data + 1, end - 1);
        end++;
    } else {
        *host_out = slice_of(text.data, end);
    }
    *rest_out = slice_of(text.data + end, text.size - end);
    if (rest_out->size > 0 && rest_out->data[0] != ':') return "expected a colon before the port";
    if (!bracketed && rest_out->size > 0 &&
        find_byte(slice_of(rest_out->data + 1, rest_out->size - 1), ':') < rest_out->size - 1) {
        return "an IPv6 address must be in brackets, as in [::1]:7600";
    }
    if (host_out->size == 0) return "the host is missing";
    if (host_out->size > ENDPOINT_HOST_MAX) return "the host is longer than 253 bytes";
    for (size_t i = 0; i < host_out->size; i++) {
        uint8_t c = host_out->data[i];
        if (bracketed ? is_v6_byte(c) : is_host_byte(c)) continue;
        return "a host may contain only letters, digits, dots, dashes and underscores";
    }
    return NULL;
}

static bool is_url(struct slice text)
{
    return text.size > 7 &&
           (memcmp(text.data, "http://", 7) == 0 || memcmp(text.data, "https:/", 7) == 0);
}

/* Parses one list entry. Returns an error message, or NULL on success. */
static const char *parse_one(struct slice text, struct endpoint *endpoint_out)
{
    struct slice host;
    struct slice rest;
    uint16_t port = ENDPOINT_PORT_DEFAULT;
    if (is_url(text)) {
        return "this is an HTTP URL; use the node's client port instead (7600 by default)";
    }
    const char *why = split(text, &host, &rest);
    if (why != NULL) return why;
    if (rest.size > 0 && !read_port(slice_of(rest.data + 1, rest.size - 1), &port)) {
        return "the port must be a number from 1 to 65535";
    }
    *endpoint_out = (struct endpoint){.port = port};
    memcpy(endpoint_out->host, host.data, host.size);
    return NULL;
}

/* Removes and returns the next entry of *@list. Returns an empty slice at the end. */
static struct slice item_next(struct slice *list)
{
    static const char between[] = ",; \t\r\n";
    size_t begin = 0;
    while (begin < list->size && memchr(between, list->data[begin], sizeof between - 1) != NULL) {
        begin++;
    }
    size_t end = begin;
    while (end < list->size && memchr(between, list->data[end], sizeof between - 1) == NULL) {
        end++;
    }
    struct slice item = slice_of(list->data + begin, end - begin);
    *list = slice_of(list->data + end, list->size - end);
    return item;
}

static bool same_node(const struct endpoint *a, const struct endpoint *b)
{
    return a->port == b->port && strcmp(a->host, b->host) == 0;
}

static uint32_t find_node(const struct endpoints *endpoints, const struct endpoint *wanted)
{
    for (uint32_t i = 0; i < endpoints->count; i++) {
        if (same_node(&endpoints->nodes[i], wanted)) return i;
    }
    return ENDPOINTS_NONE;
}

/* Truncates user input and replaces control characters, for use in an error message. */
static void quote(struct slice text, char shown[64])
{
    size_t used = 0;
    /* Omit everything up to the last '@', because that part may contain a password. */
    for (size_t at; (at = find_byte(text, '@')) < text.size;) {
        text = slice_of(text.data + at + 1, text.size - at - 1);
    }
    for (; used < text.size && used < 60; used++) {
        char c = (char)text.data[used];
        shown[used] = '?';
        if (c >= 0x20 && c < 0x7f) shown[used] = c;
    }
    shown[used] = '\0';
}

enum kth_status endpoints_parse(const char *text, uint64_t seed, struct endpoints *endpoints_out,
                                char why[ENDPOINTS_WHY_SIZE])
{
    struct endpoints found = {.hinted = ENDPOINTS_NONE, .random = seed};
    char stray[USER_INPUT_WHY_SIZE];
    struct slice rest;
    if (!user_input_setting(slice_text(text), &rest, stray)) {
        (void)snprintf(why, ENDPOINTS_WHY_SIZE, "the list of nodes %s", stray);
        return KTH_ERR_INVALID;
    }
    if (rest.size >= sizeof SCHEME - 1 && memcmp(rest.data, SCHEME, sizeof SCHEME - 1) == 0) {
        rest = slice_of(rest.data + sizeof SCHEME - 1, rest.size - (sizeof SCHEME - 1));
        if (rest.size > 0 && rest.data[rest.size - 1] == '/') rest.size--;
    }
    struct slice item = item_next(&rest);
    for (uint32_t number = 1; number == 1 || item.size > 0; number++, item = item_next(&rest)) {
        struct endpoint endpoint;
        const char *fault = parse_one(item, &endpoint);
        if (fault == NULL && found.count == ENDPOINTS_MAX) {
            fault = "the list has more than 32 nodes";
        }
        if (fault != NULL) {
            char shown[64];
            quote(item, shown);
            (void)snprintf(why, ENDPOINTS_WHY_SIZE,
                           "node %u of the list, '%s': %s (expected host:port,host:port,...)",
                           number, shown, fault);
            return KTH_ERR_INVALID;
        }
        if (find_node(&found, &endpoint) == ENDPOINTS_NONE) found.nodes[found.count++] = endpoint;
    }
    KTH_ASSERT(found.count > 0);
    found.configured = found.count;
    found.rotation = (uint32_t)(next_random(&found) % found.count);
    *endpoints_out = found;
    return KTH_OK;
}

void endpoint_show(const struct endpoint *endpoint, char text[ENDPOINT_TEXT_SIZE])
{
    bool v6 = strchr(endpoint->host, ':') != NULL;
    if (endpoint->port == 0) { /* An in-process endpoint has no port. */
        (void)snprintf(text, ENDPOINT_TEXT_SIZE, "%s", endpoint->host);
        return;
    }
    (void)snprintf(text, ENDPOINT_TEXT_SIZE, v6 ? "[%s]:%u" : "%s:%u", endpoint->host,
                   (unsigned)endpoint->port);
}

struct address endpoint_name(const struct endpoint *endpoint)
{
    struct address name = {.port = endpoint->port};
    static_assert(sizeof name.host == sizeof endpoint->host, "both hold the longest DNS name");
    memcpy(name.host, endpoint->host, sizeof name.host);
    return name;
}

bool endpoint_is(const struct endpoint *endpoint, struct slice address)
{
    struct endpoint named;
    return address.size > 0 && parse_one(address, &named) == NULL && same_node(endpoint, &named);
}

static bool failed_recently(const struct endpoint *endpoint, uint64_t now_ms)
{
    return endpoint->failed_at_ms != 0 && now_ms - endpoint->failed_at_ms < ENDPOINT_HINT_IGNORE_MS;
}

uint32_t endpoints_spare(const struct endpoints *endpoints, uint32_t excluded, uint64_t now_ms)
{
    const struct endpoint *nodes = endpoints->nodes;
    uint32_t best = ENDPOINTS_NONE;
    for (uint32_t i = 0; i < endpoints->count; i++) {
        uint32_t node = (endpoints->rotation + i) % endpoints->count;
        if ((excluded >> node & 1u) != 0 || failed_recently(&nodes[node], now_ms)) continue;
        if (best == ENDPOINTS_NONE || nodes[node].failed_no < nodes[best].failed_no) best = node;
    }
    return best;
}

void endpoints_prefer(struct endpoints *endpoints, uint32_t node)
{
    KTH_ASSERT(node <= endpoints->count);
    endpoints->hinted = node;
    endpoints->unlisted.host[0] = '\0';
}

uint32_t endpoints_take(struct endpoints *endpoints)
{
    KTH_ASSERT(endpoints->count > 0);
    uint32_t best = endpoints->hinted;
    endpoints->hinted = ENDPOINTS_NONE;
    if (endpoints->unlisted.host[0] != '\0') {
        best = find_node(endpoints, &endpoints->unlisted);
        if (best == ENDPOINTS_NONE) {
            best = endpoints->count;
            endpoints->nodes[best] = endpoints->unlisted;
        }
        endpoints->unlisted.host[0] = '\0';
    }
    if (best != ENDPOINTS_NONE) return best;
    best = endpoints->rotation;
    for (uint32_t i = 1; i < endpoints->count; i++) {
        uint32_t node = (endpoints->rotation + i) % endpoints->count;
        if (endpoints->nodes[node].failed_no < endpoints->nodes[best].failed_no) best = node;
    }
    endpoints->rotation = (best + 1) % endpoints->count;
    return best;
}

bool endpoints_hint(struct endpoints *endpoints, struct slice address, uint64_t now_ms)
{
    struct endpoint wanted;
    if (endpoints->alone || parse_one(address, &wanted) != NULL) return false;
    uint32_t node = find_node(endpoints, &wanted);
    if (node == ENDPOINTS_NONE) {
        node = endpoints->count;
        if (!same_node(&endpoints->nodes[node], &wanted)) {
            endpoints->unlisted = wanted;
            return true;
        }
    }
    if (failed_recently(&endpoints->nodes[node], now_ms)) return false;
    endpoints_prefer(endpoints, node);
    return true;
}

void endpoints_learn(struct endpoints *endpoints, struct slice nodes)
{
    if (endpoints->count == 1) return;
    /* The slot after the list may hold a hinted leader to which the engine is connected. That
     * leader must keep its index, so it joins the list before any other node is added. */
    bool has_leader = endpoints->nodes[endpoints->count].host[0] != '\0';
    if (has_leader && endpoints->count < ENDPOINTS_MAX && nodes.size > 0) endpoints->count++;
    while (nodes.size > 0 && endpoints->count < ENDPOINTS_MAX) {
        size_t end = find_byte(nodes, ',');
        struct endpoint endpoint;
        bool good = parse_one(slice_of(nodes.data, end), &endpoint) == NULL;
        if (good && find_node(endpoints, &endpoint) == ENDPOINTS_NONE) {
            endpoint.failed_no = ++endpoints->failure_no;
            endpoints->nodes[endpoints->count++] = endpoint;
        }
        size_t skip = end < nodes.size ? end + 1 : end;
        nodes = slice_of(nodes.data + skip, nodes.size - skip);
    }
}

void endpoints_failed(struct endpoints *endpoints, uint32_t node, uint64_t now_ms)
{
    KTH_ASSERT(node <= endpoints->count);
    KTH_ASSERT(now_ms != 0);
    endpoints->nodes[node].failed_no = ++endpoints->failure_no;
    endpoints->nodes[node].failed_at_ms = now_ms;
    if (endpoints->streak < UINT32_MAX) endpoints->streak++;
}

void endpoints_succeeded(struct endpoints *endpoints, uint32_t node)
{
    KTH_ASSERT(node <= endpoints->count);
    endpoints->nodes[node].failed_no = 0;
    endpoints->nodes[node].failed_at_ms = 0;
    endpoints->nodes[node].is_http = false;
    endpoints->streak = 0;
}

void endpoints_defer(struct endpoints *endpoints, uint32_t node)
{
    KTH_ASSERT(node <= endpoints->count);
    endpoints->nodes[node].failed_no = ++endpoints->failure_no;
}

void endpoints_welcomed(struct endpoints *endpoints, uint32_t node, uint64_t cluster_id)
{
    KTH_ASSERT(node <= endpoints->count);
    endpoints->nodes[node].cluster_id = cluster_id;
    if (endpoints->home_id == 0 || cluster_id == 0) return;
    bool is_everywhere = true;
    for (uint32_t i = 0; i < endpoints->configured; i++) {
        if (endpoints->nodes[i].cluster_id == cluster_id) continue;
        is_everywhere = false;
        /* The home cluster is alive, so other clusters must start counting again. */
        if (cluster_id == endpoints->home_id) endpoints->nodes[i].cluster_id = 0;
    }
    if (is_everywhere || cluster_id_is_after(cluster_id, endpoints->home_id)) {
        endpoints->home_id = cluster_id;
    }
}

bool endpoints_are_foreign(const struct endpoints *endpoints, uint64_t cluster_id)
{
    for (uint32_t i = 0; i < endpoints->count; i++) {
        uint64_t id = endpoints->nodes[i].cluster_id;
        if (id == 0 || id == cluster_id) return false;
    }
    return true;
}

void endpoints_note_http(struct endpoints *endpoints, uint32_t node)
{
    KTH_ASSERT(node <= endpoints->count);
    endpoints->nodes[node].is_http = true;
}

bool endpoints_are_http(const struct endpoints *endpoints)
{
    for (uint32_t i = 0; i < endpoints->count; i++) {
        if (!endpoints->nodes[i].is_http) return false;
    }
    return true;
}

uint32_t endpoints_pause_ms(struct endpoints *endpoints)
{
    if (endpoints->streak < endpoints->count) return 0;
    return endpoints_backoff_ms(endpoints, endpoints->streak / endpoints->count);
}

uint32_t endpoints_backoff_ms(struct endpoints *endpoints, uint32_t attempt)
{
    uint32_t doublings = attempt <= 1 ? 0 : attempt - 1;
    uint32_t most = ENDPOINTS_PAUSE_MS_MAX;
    if (doublings < 6) most = ENDPOINTS_PAUSE_MS_MIN << doublings;
    if (most > ENDPOINTS_PAUSE_MS_MAX) most = ENDPOINTS_PAUSE_MS_MAX;
    return most / 2 + (uint32_t)(next_random(endpoints) % (most / 2 + 1));
}
