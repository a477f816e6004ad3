#include "tests/support/cluster_net.h"

#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"

#define OPEN_MS_MAX  20u
#define RETRY_MS_MAX 200u
#define PIECE_MS     50u /* A slow link delivers a piece of a frame this often. */

/* ---- What happens when: a heap by time and number ---- */

static bool is_before(const struct cluster_event *a, const struct cluster_event *b)
{
    return a->at_ms != b->at_ms ? a->at_ms < b->at_ms : a->number < b->number;
}

static void put(struct cluster_net *net, struct cluster_event event)
{
    if (net->count == net->capacity) {
        net->capacity = net->capacity == 0 ? 1024 : net->capacity * 2;
        struct cluster_event *heap = realloc(net->heap, net->capacity * sizeof(*heap));
        KTH_ASSERT(heap != NULL);
        net->heap = heap;
    }
    size_t at = net->count++;
    while (at > 0 && is_before(&event, &net->heap[(at - 1) / 2])) {
        net->heap[at] = net->heap[(at - 1) / 2];
        at = (at - 1) / 2;
    }
    net->heap[at] = event;
}

static void add(struct cluster_net *net, struct cluster_event event)
{
    event.number = ++net->number_last;
    put(net, event);
}

static struct cluster_event take_first(struct cluster_net *net)
{
    KTH_ASSERT(net->count > 0);
    struct cluster_event first = net->heap[0];
    struct cluster_event last = net->heap[--net->count];
    size_t at = 0;
    for (;;) {
        size_t child = at * 2 + 1;
        if (child >= net->count) break;
        if (child + 1 < net->count && is_before(&net->heap[child + 1], &net->heap[child])) child++;
        if (!is_before(&net->heap[child], &last)) break;
        net->heap[at] = net->heap[child];
        at = child;
    }
    if (net->count > 0) net->heap[at] = last;
    return first;
}

static struct cluster_link *link_of(struct cluster_net *net, uint64_t from, uint64_t to,
                                    uint8_t channel)
{
    return &net->links[from - 1][to - 1][channel];
}

static bool still_counts(struct cluster_net *net, const struct cluster_event *event)
{
    switch (event->kind) {
    case CLUSTER_FRAME:
    case CLUSTER_HELLO:
    case CLUSTER_HANG_UP:
        return link_of(net, event->from, event->to, event->channel)->life == event->life;
    case CLUSTER_DOWN: return net->lives[event->from - 1] == event->life;
    case CLUSTER_DISK:
    case CLUSTER_CALL: break;
    }
    return true;
}

/* Drops from the front what does not count any more. */
static void settle(struct cluster_net *net)
{
    while (net->count > 0 && !still_counts(net, &net->heap[0])) {
        struct cluster_event dead = take_first(net);
        free(dead.frame);
    }
}

uint64_t cluster_net_due(struct cluster_net *net)
{
    settle(net);
    return net->count == 0 ? UINT64_MAX : net->heap[0].at_ms;
}

struct cluster_event cluster_net_take(struct cluster_net *net)
{
    settle(net);
    return take_first(net);
}

void cluster_net_disk(struct cluster_net *net, uint64_t at_ms, uint64_t id, int lane)
{
    add(net, (struct cluster_event){
                 .at_ms = at_ms, .kind = CLUSTER_DISK, .to = id, .channel = (uint8_t)lane});
}

void cluster_net_call(struct cluster_net *net, uint64_t at_ms, void (*act)(void *context),
                      void *context)
{
    add(net, (struct cluster_event){
                 .at_ms = at_ms, .kind = CLUSTER_CALL, .act = act, .context = context});
}

void cluster_net_put_off(struct cluster_net *net, struct cluster_event event, uint64_t at_ms)
{
    event.at_ms = at_ms; /* and its number stays: what came first on a link is first then, too */
    put(net, event);
}

/* ---- Links ---- */

/* Returns the other process that has the node id of @process. */
static uint64_t twin_of(const struct cluster_net *net, uint64_t process)
{
    return process > net->node_count ? process - net->node_count : process + net->node_count;
}

uint64_t cluster_net_node_id(const struct cluster_net *net, uint64_t process)
{
    return process > net->node_count ? process - net->node_count : process;
}

/* Returns true if @from dials @to at its current address, and the link is not cut. */
static bool reaches(const struct cluster_net *net, uint64_t from, uint64_t to)
{
    const char *dialed = net->endpoints[from - 1].dialed[cluster_net_node_id(net, to) - 1];
    if (!net->up[from - 1] || !net->up[to - 1]) return false;
    if (net->links[from - 1][to - 1][NET_CHANNEL_RAFT].cut) return false;
    return strcmp(dialed, net->endpoints[to - 1].address) == 0;
}

static void link_open_later(struct cluster_net *net, uint64_t now_ms, uint64_t from, uint64_t to,
                            uint8_t channel, uint32_t ms_max)
{
    struct cluster_link *link = link_of(net, from, to, channel);
    if (link->open || link->opening || !reaches(net, from, to)) return;
    link->opening = true;
    add(net, (struct cluster_event){.at_ms = now_ms + 1 + prng_below(net->prng, ms_max),
                                    .kind = CLUSTER_HELLO,
                                    .from = from,
                                    .to = to,
                                    .channel = channel,
                                    .life = link->life});
}

static void link_break(struct cluster_net *net, uint64_t now_ms, uint64_t from, uint64_t to,
                       uint8_t channel)
{
    struct cluster_link *link = link_of(net, from, to, channel);
    bool was_open = link->open;
    link->open = link->opening = false;
    link->life++;
    link->last_ms = 0;
    frame_reader_release(&link->reader);
    frame_reader_init(&link->reader, false);
    if (was_open && net->up[from - 1]) {
        add(net, (struct cluster_event){.at_ms = now_ms,
                                        .kind = CLUSTER_DOWN,
                                        .from = from,
                                        .to = to,
                                        .channel = channel,
                                        .life = net->lives[from - 1]});
    }
}

static void link_reset(struct cluster_net *net, uint64_t now_ms, uint64_t from, uint64_t to,
                       uint8_t channel)
{
    link_break(net, now_ms, from, to, channel);
    link_open_later(net, now_ms, from, to, channel, RETRY_MS_MAX);
}

void cluster_net_replace_older(struct cluster_net *net, const struct cluster_event *event)
{
    uint64_t twin = twin_of(net, event->from);
    if (!link_of(net, twin, event->to, event->channel)->open) return;
    link_reset(net, *net->now_ms, twin, event->to, event->channel);
}

bool cluster_net_open(struct cluster_net *net, const struct cluster_event *event)
{
    struct cluster_link *link = link_of(net, event->from, event->to, event->channel);
    if (!still_counts(net, event)) return false;
    link->opening = false;
    link->open = true;
    return true;
}

void cluster_net_close(struct cluster_net *net, const struct cluster_event *event)
{
    if (!still_counts(net, event)) return;
    link_reset(net, *net->now_ms, event->from, event->to, event->channel);
}

static void each_link(struct cluster_net *net, uint64_t now_ms, uint64_t id,
                      void (*act)(struct cluster_net *net, uint64_t now_ms, uint64_t from,
                                  uint64_t to, uint8_t channel))
{
    for (uint64_t other = 1; other <= 2ull * net->node_count; other++) {
        for (uint8_t channel = 0; channel < 2 && other != id; channel++) {
            act(net, now_ms, id, other, channel);
            act(net, now_ms, other, id, channel);
        }
    }
}

static void link_open_soon(struct cluster_net *net, uint64_t now_ms, uint64_t from, uint64_t to,
                           uint8_t channel)
{
    link_open_later(net, now_ms, from, to, channel, OPEN_MS_MAX);
}

void cluster_net_node_up(struct cluster_net *net, uint64_t now_ms, uint64_t id)
{
    net->up[id - 1] = true;
    net->lives[id - 1]++;
    each_link(net, now_ms, id, link_open_soon);
}

void cluster_net_node_down(struct cluster_net *net, uint64_t now_ms, uint64_t id)
{
    net->up[id - 1] = false;
    memset(net->endpoints[id - 1].dialed, 0, sizeof(net->endpoints[id - 1].dialed));
    each_link(net, now_ms, id, link_break);
}

void cluster_net_cut(struct cluster_net *net, uint64_t now_ms, uint64_t from, uint64_t to, bool cut)
{
    for (uint8_t channel = 0; channel < 2; channel++) {
        struct cluster_link *link = link_of(net, from, to, channel);
        if (link->cut == cut) continue;
        link->cut = cut;
        if (cut) {
            link_break(net, now_ms, from, to, channel);
        } else {
            link_open_later(net, now_ms, from, to, channel, RETRY_MS_MAX);
        }
    }
}

void cluster_net_clog(struct cluster_net *net, uint64_t until_ms, uint64_t from, uint64_t to)
{
    for (uint8_t channel = 0; channel < 2; channel++) {
        link_of(net, from, to, channel)->clogged_until_ms = until_ms;
    }
}

void cluster_net_reset(struct cluster_net *net, uint64_t now_ms, uint64_t from, uint64_t to)
{
    for (uint8_t channel = 0; channel < 2; channel++) {
        link_reset(net, now_ms, from, to, channel);
    }
}

static void hello_repeat(struct cluster_net *net, uint64_t now_ms, uint64_t from, uint64_t to,
                         bool answers)
{
    const struct cluster_link *link = link_of(net, from, to, NET_CHANNEL_RAFT);
    if (!link->open) return;
    add(net, (struct cluster_event){.at_ms = now_ms + 1 + prng_below(net->prng, OPEN_MS_MAX),
                                    .kind = CLUSTER_HELLO,
                                    .from = from,
                                    .to = to,
                                    .again = true,
                                    .answers = answers,
                                    .channel = NET_CHANNEL_RAFT,
                                    .life = link->life});
}

void cluster_net_hello_changed(struct cluster_net *net, uint64_t now_ms, uint64_t id)
{
    for (uint64_t other = 1; other <= 2ull * net->node_count; other++) {
        hello_repeat(net, now_ms, id, other, false);
        hello_repeat(net, now_ms, other, id, true);
    }
}

/* ---- net.h ---- */

static struct cluster_endpoint *endpoint_of(struct net *net)
{
    return (struct cluster_endpoint *)net; /* it is the first member */
}

/* Returns the bytes per millisecond of the links to node @to, or 0 if they have no limit. */
static size_t rate_to(const struct cluster_net *net, uint64_t to)
{
    return net->trouble.slow_to == 0 || net->trouble.slow_to == to ? net->trouble.bytes_per_ms : 0;
}

/* When @size bytes that are sent now have arrived. */
static uint64_t arrival(struct cluster_net *net, struct cluster_link *link, size_t size,
                        size_t rate)
{
    uint64_t now = *net->now_ms;
    uint64_t at = now + prng_below(net->prng, net->delay_ms_max + 1);
    if (at < link->clogged_until_ms) at = link->clogged_until_ms;
    if (prng_percent(net->prng, net->trouble.late_percent)) {
        at += prng_below(net->prng, net->trouble.late_ms_max + 1);
        if (!net->trouble.in_order) return at; /* and is overtaken */
    }
    if (at < link->last_ms) at = link->last_ms;
    if (rate > 0) at += size / rate;
    link->last_ms = at;
    return at;
}

static uint8_t *copy_of(const uint8_t *bytes, size_t size)
{
    uint8_t *copy = malloc(size);
    KTH_ASSERT(copy != NULL);
    memcpy(copy, bytes, size);
    return copy;
}

/* Adds bytes of a frame. A slow link that keeps the order delivers them in pieces, as TCP does. */
static void part_add(struct cluster_net *net, uint64_t from, uint64_t to, uint8_t channel,
                     uint8_t *frame, size_t size)
{
    struct cluster_link *link = link_of(net, from, to, channel);
    struct cluster_event event = {
        .kind = CLUSTER_FRAME, .from = from, .to = to, .channel = channel, .life = link->life};
    uint64_t end_ms = arrival(net, link, size, rate_to(net, to));
    size_t rate = net->trouble.in_order ? rate_to(net, to) : 0;
    size_t piece = rate > 0 ? rate * PIECE_MS : size;
    for (size_t at = 0; at < size; at += piece) {
        event.size = size - at < piece ? size - at : piece;
        event.frame = copy_of(frame + at, event.size);
        event.at_ms = end_ms - (rate > 0 ? (size - at - event.size) / rate : 0);
        add(net, event);
    }
    free(frame);
}

/* Whole, or in two parts between which the connection may break. */
static void frame_add(struct cluster_net *net, uint64_t from, uint64_t to, uint8_t channel,
                      uint8_t *frame, size_t size)
{
    if (!prng_percent(net->prng, net->trouble.half_percent)) {
        part_add(net, from, to, channel, frame, size);
        return;
    }
    size_t first = 1 + (size_t)prng_below(net->prng, size - 1);
    part_add(net, from, to, channel, copy_of(frame, first), first);
    part_add(net, from, to, channel, copy_of(frame + first, size - first), size - first);
    free(frame);
}

struct slice cluster_net_frame(struct cluster_net *net, const struct cluster_event *event,
                               struct slice *input)
{
    struct cluster_link *link = link_of(net, event->from, event->to, event->channel);
    struct slice frame = slice_of(NULL, 0);
    struct error err;
    enum kth_status status = frame_reader_next(&link->reader, input, &frame, &err);
    KTH_ASSERT(status == KTH_OK);
    return frame;
}

bool cluster_net_has_large_part(struct cluster_net *net, const struct cluster_event *event)
{
    const struct cluster_link *link = link_of(net, event->from, event->to, event->channel);
    return frame_reader_has_large_part(&link->reader);
}

static void op_dial(struct net *endpoint, uint64_t id, const char *address)
{
    struct cluster_endpoint *from = endpoint_of(endpoint);
    struct cluster_net *net = from->whole;
    if (id > net->node_count || strcmp(from->dialed[id - 1], address) == 0) return;
    (void)snprintf(from->dialed[id - 1], sizeof(from->dialed[id - 1]), "%s", address);
    for (uint64_t to = id; to <= 2ull * net->node_count; to += net->node_count) {
        for (uint8_t channel = 0; channel < 2; channel++) {
            /* A node is not notified about a link that it closes itself. */
            link_of(net, from->id, to, channel)->open = false;
            link_break(net, *net->now_ms, from->id, to, channel);
            link_open_soon(net, *net->now_ms, from->id, to, channel);
        }
    }
}

static void op_hang_up(struct net *endpoint, uint64_t id)
{
    struct cluster_net *net = endpoint_of(endpoint)->whole;
    uint64_t to = endpoint_of(endpoint)->id;
    if (id > net->node_count) return;
    op_dial(endpoint, id, "");
    for (uint64_t from = id; from <= 2ull * net->node_count; from += net->node_count) {
        for (uint8_t channel = 0; channel < 2; channel++) {
            const struct cluster_link *link = link_of(net, from, to, channel);
            if (!link->open) continue;
            /* The link closes in a separate event, because one of its frames may be in use. */
            add(net, (struct cluster_event){.at_ms = *net->now_ms,
                                            .kind = CLUSTER_HANG_UP,
                                            .from = from,
                                            .to = to,
                                            .channel = channel,
                                            .life = link->life});
        }
    }
}

/* Returns the process at the end of the open link from @from to node @id, or 0. */
static uint64_t receiver_of(struct cluster_net *net, uint64_t from, uint64_t id,
                            enum net_channel channel)
{
    if (id > net->node_count) return 0;
    if (link_of(net, from, id, (uint8_t)channel)->open) return id;
    return link_of(net, from, twin_of(net, id), (uint8_t)channel)->open ? twin_of(net, id) : 0;
}

static bool op_send(struct net *endpoint, uint64_t id, enum net_channel channel, uint8_t *frame,
                    size_t size)
{
    struct cluster_net *net = endpoint_of(endpoint)->whole;
    uint64_t from = endpoint_of(endpoint)->id;
    uint64_t to = receiver_of(net, from, id, channel);
    if (net->on_send != NULL) net->on_send(net->on_send_context, from, id, slice_of(frame, size));
    if (to == 0) {
        free(frame);
        return false;
    }
    bool lost = prng_percent(net->prng, net->trouble.loss_percent);
    if (net->filter != NULL && !net->filter(net->filter_context, from, to, frame, size)) {
        lost = true;
    }
    if (lost) {
        free(frame);
        return true;
    }
    if (prng_percent(net->prng, net->trouble.double_percent)) {
        frame_add(net, from, to, (uint8_t)channel, copy_of(frame, size), size);
    }
    frame_add(net, from, to, (uint8_t)channel, frame, size);
    return true;
}

static bool op_connected(struct net *endpoint, uint64_t to, enum net_channel channel)
{
    struct cluster_net *net = endpoint_of(endpoint)->whole;
    return receiver_of(net, endpoint_of(endpoint)->id, to, channel) != 0;
}

static size_t op_queued_bytes(struct net *endpoint, uint64_t id, enum net_channel channel)
{
    const struct cluster_endpoint *from = (struct cluster_endpoint *)endpoint;
    struct cluster_net *net = from->whole;
    uint64_t to = receiver_of(net, from->id, id, channel);
    if (to == 0) return 0;
    const struct cluster_link *link = link_of(net, from->id, to, (uint8_t)channel);
    uint64_t now = *net->now_ms;
    return link->last_ms > now ? (link->last_ms - now) * rate_to(net, to) : 0;
}

void cluster_net_init(struct cluster_net *net, uint32_t node_count, uint32_t delay_ms_max,
                      struct prng *prng, const uint64_t *now_ms)
{
    static const struct net_ops ops = {
        .dial = op_dial,
        .probe = op_dial,
        .hang_up = op_hang_up,
        .send = op_send,
        .connected = op_connected,
        .queued_bytes = op_queued_bytes,
    };
    *net = (struct cluster_net){
        .node_count = node_count, .delay_ms_max = delay_ms_max, .prng = prng, .now_ms = now_ms};
    for (uint32_t i = 0; i < 2 * node_count; i++) {
        net->endpoints[i] =
            (struct cluster_endpoint){.net = {.ops = &ops}, .whole = net, .id = i + 1};
    }
}

void cluster_net_release(struct cluster_net *net)
{
    while (net->count > 0) {
        struct cluster_event event = take_first(net);
        free(event.frame);
    }
    for (uint32_t from = 0; from < CLUSTER_PROCESSES_MAX; from++) {
        for (uint32_t to = 0; to < CLUSTER_PROCESSES_MAX; to++) {
            frame_reader_release(&net->links[from][to][0].reader);
            frame_reader_release(&net->links[from][to][1].reader);
        }
    }
    free(net->heap);
    net->heap = NULL;
    net->capacity = 0;
}

struct net *cluster_net_of(struct cluster_net *net, uint64_t id)
{
    return &net->endpoints[id - 1].net;
}
