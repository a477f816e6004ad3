#include "rpc/client/dial.h"

#include <errno.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"
#include "rpc/net/address.h"

#define UPLOAD_BYTES_MIN 4096 /* Fewer unacknowledged bytes do not delay a ping noticeably. */

static void set_why(struct dial *dial, const char *what, int error_number)
{
    char text[128];
    /* The GNU strerror_r() returns the message. */
    const char *message = strerror_r(error_number, text, sizeof text);
    (void)snprintf(dial->why, sizeof dial->why, "%s: %s", what, message);
}

void dial_init(struct dial *dial)
{
    *dial = (struct dial){.state = DIAL_CLOSED, .fd = -1, .program = ""};
    protocol_init(&dial->protocol);
}

void dial_init_like(struct dial *dial, const struct dial *model)
{
    dial_init(dial);
    dial->program = model->program;
    dial->tls = model->tls;
    dial->home_id = model->home_id;
    dial->get_token = model->get_token;
    dial->token_context = model->token_context;
}

/* Closes the descriptor. The owner must stop polling it first, because the descriptor number may be
 * reused. */
static void drop_fd(struct dial *dial)
{
    if (dial->fd < 0 && dial->lookup == NULL) return;
    if (dial->leave_fd != NULL) dial->leave_fd(dial->leave_context);
    if (dial->fd >= 0) (void)close(dial->fd);
    lookup_drop(dial->lookup);
    dial->fd = -1;
    dial->lookup = NULL;
}

void dial_close(struct dial *dial)
{
    drop_fd(dial);
    tls_socket_free(dial->secure);
    dial->secure = NULL;
    dial->state = DIAL_CLOSED;
    protocol_release(&dial->protocol);
}

/* Starts connecting to the current address or the next usable one. Returns false if none is
 * left. */
static bool try_address(struct dial *dial, uint64_t now_ms)
{
    for (; dial->address < dial->address_count; dial->address++) {
        const struct sockaddr *address = &dial->addresses[dial->address].any;
        if (now_ms >= dial->deadline_ms) break;
        dial->address_deadline_ms = now_ms + address_share_ms(dial->address_count - dial->address,
                                                              dial->deadline_ms - now_ms);
        int fd = socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0) {
            set_why(dial, "cannot create a socket", errno);
            continue;
        }
        int on = 1;
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
        if (connect(fd, address, address_size(address)) == 0 || errno == EINPROGRESS) {
            dial->state = DIAL_CONNECTING;
            dial->fd = fd;
            return true;
        }
        set_why(dial, "cannot connect", errno);
        (void)close(fd);
    }
    return false;
}

/* Parses a numeric address, which never blocks. Returns false if the host is a name. */
static bool read_number(const struct endpoint *endpoint, struct host_addresses *addresses_out)
{
    char port[8];
    struct addrinfo *found = NULL;
    struct addrinfo hints = {
        .ai_family = AF_UNSPEC,
        .ai_socktype = SOCK_STREAM,
        .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
    };
    (void)snprintf(port, sizeof port, "%u", (unsigned)endpoint->port);
    if (getaddrinfo(endpoint->host, port, &hints, &found) != 0) return false;
    *addresses_out = (struct host_addresses){.count = 1};
    memcpy(&addresses_out->at[0], found->ai_addr, address_size(found->ai_addr));
    freeaddrinfo(found);
    return true;
}

static bool is_same_address(const struct sockaddr *one, const struct sockaddr *other)
{
    return address_same_host(one, other) && address_port(one) == address_port(other);
}

/* Starts connecting to the addresses in @found, beginning with dial->first_address. */
static bool begin_connect(struct dial *dial, const struct host_addresses *found, uint64_t now_ms)
{
    uint32_t first = 0;
    drop_fd(dial);
    for (uint32_t i = 0; i < found->count; i++) {
        if (is_same_address(&found->at[i].any, &dial->first_address.any)) first = i;
    }
    for (uint32_t i = 0; i < found->count; i++) {
        dial->addresses[i] = found->at[(first + i) % found->count];
    }
    dial->address_count = found->count;
    return try_address(dial, now_ms);
}

/* Returns false if the name has no last known addresses, or if the client must not use them. */
static bool get_last_known(const struct dial *dial, struct host_addresses *known_out)
{
    return dial->home_id != 0 && last_known_get(&dial->name, known_out);
}

/* Stops waiting for DNS, and starts connecting to the last known addresses with a new deadline. */
static bool connect_last_known(struct dial *dial, const struct host_addresses *known,
                               uint64_t now_ms)
{
    dial->uses_last_known = true;
    dial->deadline_ms = now_ms + dial->connect_ms;
    return begin_connect(dial, known, now_ms);
}

/* Handles a lookup that failed because of @why. Returns false if the connection has failed too. */
static bool fail_lookup(struct dial *dial, const char *why, uint64_t now_ms)
{
    struct host_addresses known;
    if (get_last_known(dial, &known)) return connect_last_known(dial, &known, now_ms);
    (void)snprintf(dial->why, sizeof dial->why, "cannot resolve the host name: %s", why);
    return false;
}

static bool take_fd(struct dial *dial)
{
    dial->fd = dial->open_fd(dial->open_context);
    if (dial->fd < 0) {
        (void)snprintf(dial->why, sizeof dial->why, "the node is not accepting connections");
        return false;
    }
    dial->address_deadline_ms = dial->deadline_ms;
    dial->state = DIAL_CONNECTING;
    return true;
}

static void reset(struct dial *dial, uint64_t now_ms, uint32_t connect_ms, uint32_t handshake_ms)
{
    KTH_ASSERT(dial->state == DIAL_CLOSED);
    dial->deadline_ms = now_ms + connect_ms;
    dial->connect_ms = connect_ms;
    dial->handshake_ms = handshake_ms;
    dial->uses_last_known = false;
    dial->why[0] = '\0';
    dial->more = dial->handshake_timed_out = dial->misconfigured = false;
    dial->address = dial->address_count = 0;
}

bool dial_start(struct dial *dial, const struct endpoint *endpoint, uint64_t now_ms,
                uint32_t connect_ms, uint32_t handshake_ms)
{
    struct host_addresses addresses;
    const char *why = NULL;
    reset(dial, now_ms, connect_ms, handshake_ms);
    dial->name = endpoint_name(endpoint);
    dial->first_address = endpoint->first_address;
    if (dial->open_fd != NULL) return take_fd(dial);
    if (read_number(endpoint, &addresses)) return begin_connect(dial, &addresses, now_ms);
    dial->lookup = lookup_start(endpoint->host, endpoint->port, &why);
    if (dial->lookup == NULL) return fail_lookup(dial, why, now_ms);
    bool waits_fully = endpoint->needs_lookup || connect_ms < LOOKUP_WAIT_MS;
    dial->address_deadline_ms = waits_fully ? dial->deadline_ms : now_ms + LOOKUP_WAIT_MS;
    dial->state = DIAL_RESOLVING;
    return true;
}

bool dial_start_at(struct dial *dial, const struct address *name,
                   const union socket_address *address, uint64_t now_ms, uint32_t timeout_ms)
{
    reset(dial, now_ms, timeout_ms, timeout_ms);
    dial->name = *name;
    dial->addresses[dial->address_count++] = *address;
    return try_address(dial, now_ms);
}

uint32_t dial_untried_count(const struct dial *dial)
{
    return dial->address < dial->address_count ? dial->address_count - dial->address - 1 : 0;
}

void dial_keep_address(const struct dial *dial, struct endpoint *endpoint)
{
    if (dial->address >= dial->address_count) return;
    endpoint->first_address = dial->addresses[dial->address];
}

void dial_skip_address(const struct dial *dial, struct endpoint *endpoint)
{
    if (dial->address >= dial->address_count) return;
    endpoint->first_address = dial->addresses[(dial->address + 1) % dial->address_count];
}

/* Checks on the DNS lookup. Returns false if the connection has failed. */
static bool finish_lookup(struct dial *dial, uint64_t now_ms)
{
    struct host_addresses addresses;
    int code = 0;
    if (lookup_take(dial->lookup, &code, &addresses)) {
        return code == 0 ? begin_connect(dial, &addresses, now_ms)
                         : fail_lookup(dial, gai_strerror(code), now_ms);
    }
    if (now_ms < dial->address_deadline_ms) return true;
    if (get_last_known(dial, &addresses)) return connect_last_known(dial, &addresses, now_ms);
    dial->address_deadline_ms = dial->deadline_ms;
    if (now_ms < dial->deadline_ms) return true;
    (void)snprintf(dial->why, sizeof dial->why, "timed out resolving the host name");
    return false;
}

/* Abandons the current address and tries the next one. */
static bool next_address(struct dial *dial, uint64_t now_ms)
{
    drop_fd(dial);
    dial->address++;
    return try_address(dial, now_ms);
}

/* Queues the hello. Returns false if the access token cannot be read. */
static bool queue_hello(struct dial *dial, const char *name)
{
    struct token token = {0};
    struct error err = {.status = KTH_OK};
    if (dial->get_token != NULL && !dial->get_token(dial->token_context, &token, &err)) {
        dial->misconfigured = true;
        (void)snprintf(dial->why, sizeof dial->why, "%.255s", err.text);
        return false;
    }
    /* Without TLS, others can read the traffic of a TCP connection. */
    bool is_open = dial->tls == NULL && dial->open_fd == NULL;
    if (is_open && token.size > 0) {
        protocol_hello_held(&dial->protocol, dial->program, name, token_slice(&token));
    } else {
        protocol_hello(&dial->protocol, dial->program, name, token_slice(&token));
    }
    token_wipe(&token);
    return true;
}

/* Checks on the pending connect. Returns false if the connection has failed. */
static bool finish_connect(struct dial *dial, uint64_t now_ms, const char *name)
{
    struct pollfd pollfd = {.fd = dial->fd, .events = POLLOUT};
    int error_number = 0;
    socklen_t size = sizeof error_number;
    if (poll(&pollfd, 1, 0) <= 0) {
        if (now_ms < dial->address_deadline_ms) return true;
        (void)snprintf(dial->why, sizeof dial->why, "cannot connect: timed out");
        return next_address(dial, now_ms);
    }
    if (getsockopt(dial->fd, SOL_SOCKET, SO_ERROR, &error_number, &size) != 0) {
        error_number = errno;
    }
    if (error_number != 0) {
        set_why(dial, "cannot connect", error_number);
        return next_address(dial, now_ms);
    }
    if (dial->tls != NULL) {
        dial->secure = tls_socket_new(dial->tls, dial->name.host);
        if (dial->secure == NULL) {
            (void)snprintf(dial->why, sizeof dial->why, "not enough memory for TLS");
            return false;
        }
    }
    dial->state = DIAL_HANDSHAKE;
    dial->deadline_ms = now_ms + dial->handshake_ms;
    dial->received_at_ms = now_ms;
    return queue_hello(dial, name);
}

/* Records the socket error or TLS error in dial->why. */
static void set_broken(struct dial *dial)
{
    if (errno == EPROTO && dial->secure != NULL) {
        dial->misconfigured = true;
        if (dial->secure->stale.status == KTH_OK) {
            (void)snprintf(dial->why, sizeof dial->why, "%.255s", dial->secure->err.text);
        } else {
            (void)snprintf(
                dial->why, sizeof dial->why,
                "TLS failed with the old certificates, and the new files are invalid: %.180s",
                dial->secure->stale.text);
        }
        return;
    }
    set_why(dial, "connection lost", errno);
}

static ssize_t send_bytes(struct dial *dial, struct slice bytes)
{
    if (dial->secure == NULL) {
        return send(dial->fd, bytes.data, bytes.size, MSG_NOSIGNAL);
    }
    return tls_socket_send(dial->secure, dial->fd, bytes.data, bytes.size);
}

static ssize_t receive_bytes(struct dial *dial, void *room, size_t size)
{
    if (dial->secure == NULL) return recv(dial->fd, room, size, 0);
    return tls_socket_recv(dial->secure, dial->fd, room, size);
}

bool dial_flush(struct dial *dial)
{
    if (dial->secure != NULL && !tls_socket_flush(dial->secure, dial->fd)) {
        set_broken(dial);
        return false;
    }
    for (;;) {
        struct slice bytes = protocol_pending(&dial->protocol);
        if (bytes.size == 0) return true;
        ssize_t sent = send_bytes(dial, bytes);
        if (sent < 0 && errno == EINTR) continue;
        if (sent < 0 && (errno == EAGAIN)) return true;
        if (sent < 0) {
            set_broken(dial);
            return false;
        }
        protocol_sent(&dial->protocol, (size_t)sent);
    }
}

static int queued_bytes(const struct dial *dial)
{
    int queued = 0;
    return ioctl(dial->fd, TIOCOUTQ, &queued) == 0 ? queued : 0;
}

/* Returns the socket's statistics. Those that the kernel lacks are 0. */
static struct tcp_info info_of(const struct dial *dial)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof info;
    (void)getsockopt(dial->fd, IPPROTO_TCP, TCP_INFO, &info, &size);
    return info;
}

uint64_t dial_acked_bytes(const struct dial *dial)
{
    return info_of(dial).tcpi_bytes_acked;
}

bool dial_is_sending(const struct dial *dial, uint32_t within_ms)
{
    struct tcp_info info = info_of(dial);
    /* If the node has stopped reading, its window is closed, so no segments are in flight. With an
     * open window, unsent bytes wait for this machine's own congested interface. */
    bool is_congested = info.tcpi_notsent_bytes > 0 && info.tcpi_snd_wnd > info.tcpi_snd_mss;
    return (info.tcpi_unacked > 0 || is_congested) && info.tcpi_last_ack_recv < within_ms;
}

bool dial_is_uploading(const struct dial *dial, uint32_t within_ms)
{
    return queued_bytes(dial) >= UPLOAD_BYTES_MIN && dial_is_sending(dial, within_ms);
}

void dial_abandon_upload(const struct dial *dial)
{
    const struct linger discard = {.l_onoff = 1, .l_linger = 0};
    if (dial->state != DIAL_OPEN || queued_bytes(dial) < UPLOAD_BYTES_MIN) return;
    (void)setsockopt(dial->fd, SOL_SOCKET, SO_LINGER, &discard, sizeof discard);
}

static bool read_some(struct dial *dial, uint64_t now_ms)
{
    size_t size = 0;
    ssize_t got = -1;
    uint8_t *room = protocol_read_buffer(&dial->protocol, &size);
    dial->more = false;
    if (room == NULL) {
        (void)snprintf(dial->why, sizeof dial->why, "not enough memory for the response");
        return false;
    }
    do {
        got = receive_bytes(dial, room, size);
    } while (got < 0 && errno == EINTR);
    if (got > 0) {
        protocol_received(&dial->protocol, (size_t)got);
        dial->received_at_ms = now_ms;
        dial->more =
            (size_t)got == size || (dial->secure != NULL && tls_socket_has_plain(dial->secure));
        return true;
    }
    if (got == 0) {
        (void)snprintf(dial->why, sizeof dial->why, "the node closed the connection");
        return false;
    }
    if (errno == EAGAIN) return true;
    set_broken(dial);
    return false;
}

static bool is_secured(const struct dial *dial)
{
    return dial->secure != NULL && tls_is_ready(dial->secure->session);
}

/* Advances the handshake. Reads before checking the deadline, because the node's response may
 * already be waiting if this process was stalled. */
static bool step_handshake(struct dial *dial, uint64_t now_ms)
{
    bool was_secured = is_secured(dial);
    if (!read_some(dial, now_ms)) return false;
    if (!was_secured && is_secured(dial)) {
        dial->deadline_ms = now_ms + dial->handshake_ms;
    }
    if (now_ms < dial->deadline_ms || dial->received_at_ms == now_ms) return true;
    (void)snprintf(dial->why, sizeof dial->why,
                   "the node accepted the connection, but the handshake timed out");
    dial->handshake_timed_out = true;
    dial->hello_was_stuck = dial_is_sending(dial, UINT32_MAX);
    return false;
}

bool dial_step(struct dial *dial, uint64_t now_ms, const char *name)
{
    if (dial->state == DIAL_RESOLVING && !finish_lookup(dial, now_ms)) return false;
    if (dial->state == DIAL_CONNECTING && !finish_connect(dial, now_ms, name)) {
        return false;
    }
    if (dial->state < DIAL_HANDSHAKE) return true;
    /* Read before writing. A node that is shutting down sends a goodbye frame, which would be
     * missed if the write failed first. */
    bool alive =
        dial->state == DIAL_HANDSHAKE ? step_handshake(dial, now_ms) : read_some(dial, now_ms);
    return alive && dial_flush(dial);
}

int dial_fd(const struct dial *dial)
{
    return dial->lookup != NULL ? lookup_fd(dial->lookup) : dial->fd;
}

short dial_events(const struct dial *dial)
{
    if (dial->state == DIAL_RESOLVING) return POLLIN;
    if (dial->state == DIAL_CONNECTING) return POLLOUT;
    if (dial->state == DIAL_CLOSED) return 0;
    bool waits = protocol_pending(&dial->protocol).size > 0;
    if (dial->secure != NULL) {
        /* Pending plaintext cannot be sent until the TLS handshake is complete, so it is no reason
         * to poll for writability before then. */
        waits = tls_socket_wants_to_send(dial->secure) ||
                (waits && tls_is_ready(dial->secure->session));
    }
    return waits ? POLLIN | POLLOUT : POLLIN;
}

void dial_welcomed(struct dial *dial)
{
    KTH_ASSERT(dial->state == DIAL_HANDSHAKE);
    dial->state = DIAL_OPEN;
    dial->was_welcomed = true;
}

bool dial_suspects_login(const struct dial *dial)
{
    /* A connection within the process has no link that could explain the silence instead. */
    if (dial->was_welcomed && dial->open_fd == NULL) return false;
    if (dial->handshake_timed_out) return !dial->hello_was_stuck;
    return dial->state == DIAL_HANDSHAKE && !dial_is_sending(dial, UINT32_MAX);
}
