#include "client/cli/sandbox/tunnel.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/wire/message.h"

#define READ_BYTES      65536u
#define INPUT_BYTES_MAX (FRAME_HEADER_BYTES + FRAME_RESULT_BYTES_MAX + READ_BYTES)
/* A package sends its access token without TLS only after a response to this request. */
#define PROBE "GET /v1 "

void tunnel_open(struct tunnel *tunnel, const int fds[TUNNEL_ENDS], bool is_framed,
                 const struct faults *faults, struct fault_counts *counts)
{
    *tunnel = (struct tunnel){.faults = faults, .counts = counts, .is_framed = is_framed};
    twice_init(&tunnel->twice);
    for (int end = 0; end < TUNNEL_ENDS; end++) {
        tunnel->ends[end].fd = fds[end];
        buffer_init(&tunnel->ends[end].input, INPUT_BYTES_MAX);
    }
}

void tunnel_close(struct tunnel *tunnel)
{
    for (int end = 0; end < TUNNEL_ENDS; end++) {
        (void)close(tunnel->ends[end].fd);
        buffer_release(&tunnel->ends[end].input);
        delay_queue_release(&tunnel->ends[end].output);
    }
    twice_release(&tunnel->twice);
}

/* ---- Faults ---- */

static uint32_t one_way_ms(const struct tunnel *tunnel)
{
    return tunnel->is_from_node ? 0 : (tunnel->faults->delay_ms + 1) / 2;
}

static void pass(struct tunnel *tunnel, int to, struct slice bytes, uint64_t arrived_ms)
{
    if (!delay_queue_add(&tunnel->ends[to].output, bytes, arrived_ms)) tunnel->has_failed = true;
}

/* Sends the requests of `twice` without a delay, and finally the frames that it has held. */
static void held_advance(struct tunnel *tunnel)
{
    struct twice *twice = &tunnel->twice;
    bool is_done = twice_advance(twice);
    if (twice->held.failed || twice->jobs.failed || twice->requests.failed) {
        tunnel->has_failed = true;
    }
    if (twice->requests.size > 0) pass(tunnel, TUNNEL_NODE, buffer_slice(&twice->requests), 0);
    buffer_clear(&twice->requests);
    if (!is_done || twice->held.size == 0) return;
    pass(tunnel, TUNNEL_NODE, buffer_slice(&twice->held), tunnel->held_ms);
    twice_release(twice);
    twice_init(twice);
}

/* In the next two functions, @frame is zeroed unless @bytes are a valid frame. */

static void on_client_bytes(struct tunnel *tunnel, struct slice bytes, const struct frame *frame,
                            uint64_t now_ms)
{
    struct wire_hello hello;
    if (frame->type == FRAME_HELLO && wire_hello_decode(frame->payload, &hello) == KTH_OK) {
        tunnel->is_from_node = slice_equal(hello.client, slice_text("kathikond"));
    }
    bool is_request = tunnel->is_framed ? frame->type == FRAME_REQUEST : !tunnel->awaits_response;
    tunnel->awaits_response = true;
    if (is_request && !tunnel->is_framed) {
        tunnel->is_probing =
            bytes.size > strlen(PROBE) && memcmp(bytes.data, PROBE, strlen(PROBE)) == 0;
    }
    if (is_request && one_way_ms(tunnel) > 0) tunnel->counts->delayed++;
    if (tunnel->faults->freeze && !tunnel->is_from_node) {
        tunnel->counts->while_frozen += is_request || frame->type == FRAME_HELLO;
    }
    if (tunnel->faults->twice && twice_hold(&tunnel->twice, bytes, frame)) {
        tunnel->held_ms = now_ms;
    } else {
        pass(tunnel, TUNNEL_NODE, bytes, now_ms);
    }
}

/* Returns false for the handshakes without which a client would not send its request. */
static bool is_response(const struct tunnel *tunnel, struct slice bytes, const struct frame *frame)
{
    if (!tunnel->is_framed) return !slice_equal(bytes, slice_text("HTTP/1.1 100 Continue\r\n\r\n"));
    return frame->request_id != 0 && (frame->type == FRAME_RESULT || frame->type == FRAME_ERROR);
}

static void on_node_bytes(struct tunnel *tunnel, struct slice bytes, const struct frame *frame,
                          uint64_t now_ms)
{
    if (!is_response(tunnel, bytes, frame)) {
        pass(tunnel, TUNNEL_CLIENT, bytes, now_ms);
        return;
    }
    if (twice_consume(&tunnel->twice, frame, tunnel->counts)) return;
    if (tunnel->faults->mute && !tunnel->is_from_node && !tunnel->is_probing) {
        tunnel->counts->lost += tunnel->is_framed || !tunnel->has_lost_bytes;
        tunnel->has_lost_bytes = true;
    } else {
        pass(tunnel, TUNNEL_CLIENT, bytes, now_ms);
    }
    tunnel->awaits_response = false;
}

/* ---- I/O ---- */

static void input_receive(struct tunnel *tunnel, struct tunnel_end *end)
{
    if (!buffer_reserve(&end->input, READ_BYTES)) {
        tunnel->has_failed = true;
        return;
    }
    ssize_t size = recv(end->fd, end->input.data + end->input.size, READ_BYTES, 0);
    if (size > 0) end->input.size += (size_t)size;
    if (size == 0 || (size < 0 && errno != EAGAIN)) end->has_ended = true;
}

static void input_examine(struct tunnel *tunnel, int end, uint64_t now_ms)
{
    struct buffer *input = &tunnel->ends[end].input;
    size_t used = 0;
    while (used < input->size) {
        struct slice bytes = slice_of(input->data + used, input->size - used);
        struct frame frame = {0};
        size_t size = frame_peek_size(bytes, FRAME_RESULT_BYTES_MAX);
        /* The node explains the mistake to a client that speaks another protocol. */
        if (size == SIZE_MAX) tunnel->is_framed = false;
        if (tunnel->is_framed) {
            if (size == 0 || size > bytes.size) break;
            bytes.size = size;
            (void)frame_decode(bytes, &frame);
        }
        (end == TUNNEL_CLIENT ? on_client_bytes : on_node_bytes)(tunnel, bytes, &frame, now_ms);
        used += bytes.size;
    }
    if (used == 0) return;
    input->size -= used;
    memmove(input->data, input->data + used, input->size);
    if (input->size > 0) return;
    buffer_release(input);
    buffer_init(input, INPUT_BYTES_MAX);
}

uint64_t tunnel_watch(const struct tunnel *tunnel, uint64_t now_ms,
                      struct pollfd polls_out[TUNNEL_ENDS])
{
    uint64_t next_ms = UINT64_MAX;
    for (int i = 0; i < TUNNEL_ENDS; i++) {
        const struct tunnel_end *end = &tunnel->ends[i];
        bool is_full = tunnel->ends[1 - i].output.memory >= DELAY_QUEUE_FULL_BYTES;
        uint64_t due_ms = delay_queue_due_ms(&end->output, one_way_ms(tunnel));
        int events = due_ms <= now_ms ? POLLOUT : 0;
        /* Later requests must not overtake the held ones. */
        bool is_paused = i == TUNNEL_CLIENT && tunnel->twice.held.size > 0;
        if (!end->has_ended && !is_full && !is_paused) events |= POLLIN;
        if (due_ms > now_ms && due_ms < next_ms) next_ms = due_ms;
        /* poll() reports a closed socket even if no event is requested. */
        polls_out[i] = (struct pollfd){.fd = events == 0 ? -1 : end->fd, .events = (short)events};
    }
    return next_ms;
}

bool tunnel_pump(struct tunnel *tunnel, const struct pollfd polls[TUNNEL_ENDS], uint64_t now_ms)
{
    struct tunnel_end *client = &tunnel->ends[TUNNEL_CLIENT];
    struct tunnel_end *node = &tunnel->ends[TUNNEL_NODE];
    if (tunnel->has_lost_bytes && !tunnel->faults->mute) return false;
    for (int i = 0; i < TUNNEL_ENDS; i++) {
        if ((polls[i].events & POLLIN) == 0 || (polls[i].revents & ~POLLOUT) == 0) continue;
        input_receive(tunnel, &tunnel->ends[i]);
        input_examine(tunnel, i, now_ms);
    }
    held_advance(tunnel);
    if (tunnel->has_failed) return false;
    delay_queue_send(&node->output, node->fd, one_way_ms(tunnel), now_ms);
    delay_queue_send(&client->output, client->fd, one_way_ms(tunnel), now_ms);
    if (client->has_ended && node->output.first == NULL && !tunnel->is_half_closed) {
        (void)shutdown(node->fd, SHUT_WR);
        tunnel->is_half_closed = true;
    }
    /* The close that follows a lost HTTP response is lost too, so that the client times out. */
    bool hides_close = tunnel->has_lost_bytes && !tunnel->is_framed && !client->has_ended;
    return !node->has_ended || client->output.first != NULL || hides_close;
}
