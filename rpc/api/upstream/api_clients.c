#include "rpc/api/upstream/api_clients.h"

#include <stdlib.h>
#include <xxhash.h>

#include "raft_fsm/base/assert.h"
#include "rpc/client/os.h"

#define LOOK_MS 1000u

static void end_if_closed(struct visitors *visitors)
{
    bool timer_ended = visitors->timer.data == NULL;
    if (timer_ended && visitors->closing == 0) visitors->closed(visitors);
}

static void on_uplink_closed(struct uplink *uplink)
{
    struct visitor *visitor = RING_OWNER(uplink, struct visitor, uplink);
    struct visitors *visitors = visitor->visitors;
    token_wipe(&visitor->token);
    free(visitor);
    visitors->closing--;
    end_if_closed(visitors);
}

static void visitor_close(struct visitor *visitor)
{
    KTH_ASSERT(visitor->holders == 0);
    ring_remove(&visitor->link);
    visitor->visitors->count--;
    visitor->visitors->closing++;
    leases_release(&visitor->leases);
    uplink_close(&visitor->uplink, on_uplink_closed);
}

/* True if nothing would be lost with him. */
static bool is_gone(const struct visitor *visitor)
{
    return visitor->holders == 0 && !uplink_is_open(&visitor->uplink) && visitor->leases.count == 0;
}

static void on_timer(uv_timer_t *timer)
{
    struct visitors *visitors = timer->data;
    struct ring *next;
    for (struct ring *at = visitors->all.next; at != &visitors->all; at = next) {
        struct visitor *visitor = RING_OWNER(at, struct visitor, link);
        next = at->next;
        leases_look(&visitor->leases);
        if (is_gone(visitor)) visitor_close(visitor);
    }
}

void visitors_init(struct visitors *visitors, uv_loop_t *loop, int (*open_fd)(void *context),
                   void *context, uint32_t count_max)
{
    *visitors = (struct visitors){
        .loop = loop, .open_fd = open_fd, .context = context, .count_max = count_max};
    ring_init(&visitors->all);
    os_random_fill(&visitors->seed, sizeof visitors->seed);
    (void)uv_timer_init(loop, &visitors->timer);
    visitors->timer.data = visitors;
    (void)uv_timer_start(&visitors->timer, on_timer, LOOK_MS, LOOK_MS);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct visitors *visitors = handle->data;
    handle->data = NULL;
    end_if_closed(visitors);
}

void visitors_close(struct visitors *visitors, void (*closed)(struct visitors *visitors))
{
    visitors->closed = closed;
    while (!ring_is_empty(&visitors->all)) {
        visitor_close(RING_OWNER(visitors->all.next, struct visitor, link));
    }
    uv_close((uv_handle_t *)&visitors->timer, on_timer_closed);
}

static uint32_t count_new(const struct visitors *visitors)
{
    uint32_t count = 0;
    for (struct ring *at = visitors->all.next; at != &visitors->all; at = at->next) {
        const struct visitor *visitor = RING_OWNER(at, struct visitor, link);
        count += !uplink_is_open(&visitor->uplink) && visitor->leases.count == 0;
    }
    return count;
}

/* False: all that are there are at something. Who was away for the longest time goes first. */
static bool make_room(struct visitors *visitors, bool urgent)
{
    uint32_t kept = urgent ? visitors->count_max / VISITORS_KEPT_PART : 0;
    uint32_t new_max = visitors->count_max / VISITORS_NEW_PART + kept;
    if (visitors->count >= new_max && count_new(visitors) >= new_max) return false;
    if (visitors->count < visitors->count_max + kept) return true;
    for (struct ring *at = visitors->all.next; at != &visitors->all; at = at->next) {
        struct visitor *visitor = RING_OWNER(at, struct visitor, link);
        if (visitor->holders > 0) continue;
        visitor_close(visitor);
        return true;
    }
    return false;
}

static struct visitor *visitor_new(struct visitors *visitors, const struct token *token,
                                   bool urgent)
{
    if (!make_room(visitors, urgent)) return NULL;
    struct visitor *visitor = calloc(1, sizeof *visitor);
    if (visitor == NULL) return NULL;
    visitor->visitors = visitors;
    visitor->token = *token;
    uplink_init(&visitor->uplink, visitors->loop, visitors->open_fd, visitors->context,
                &visitor->token);
    visitor->uplink.names_each = visitors->names_each;
    leases_init(&visitor->leases, &visitor->uplink);
    ring_init(&visitor->link);
    visitors->count++;
    return visitor;
}

/* By a hash that nobody outside knows: how long it takes tells nothing of the tokens of others. */
struct visitor *visitors_find(struct visitors *visitors, const struct token *token, bool urgent)
{
    uint64_t hash = XXH3_64bits_withSeed(token->text, token->size, visitors->seed);
    struct visitor *visitor = NULL;
    for (struct ring *at = visitors->all.previous; at != &visitors->all; at = at->previous) {
        visitor = RING_OWNER(at, struct visitor, link);
        if (visitor->hash == hash &&
            slice_equal(token_slice(&visitor->token), token_slice(token))) {
            break;
        }
        visitor = NULL;
    }
    if (visitor == NULL) visitor = visitor_new(visitors, token, urgent);
    if (visitor == NULL) return NULL;
    visitor->hash = hash;
    ring_remove(&visitor->link);
    ring_add(&visitors->all, &visitor->link);
    visitor_hold(visitor);
    return visitor;
}

void visitor_hold(struct visitor *visitor)
{
    visitor->holders++;
}

/* One who was not let in is forgotten at once, so that wrong tokens take nobody's place. */
void visitor_leave(struct visitor *visitor)
{
    KTH_ASSERT(visitor->holders > 0);
    visitor->holders--;
    if (is_gone(visitor)) visitor_close(visitor);
}
