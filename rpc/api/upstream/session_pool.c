#include "rpc/api/upstream/session_pool.h"

#include <stdlib.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/types/pooled_session.h"
#include "rpc/client/new_id.h"
#include "rpc/client/os.h"

#define HOUR_MS    (60u * 60 * 1000)
#define RENEW_MS   HOUR_MS
#define FORGET_MS  (7u * 24 * HOUR_MS)
#define TIMEOUT_MS 30000u

void lease_session_encode_open(const struct lease_session *session, struct buffer *to)
{
    const struct command_session_open open = {
        .session = session->id,
        .name = slice_text(SESSION_POOLED_NAME),
        .pid = (uint32_t)getpid(),
        .ttl_ms = SESSION_POOLED_TTL_MS,
    };
    command_encode_session_open(to, &open);
}

static void forget(struct session_pool *pool, struct lease_session *session)
{
    ring_remove(&session->link);
    free(session);
    pool->count--;
}

static void on_renewed(struct call *call)
{
    struct session_pool *pool = call->owner;
    struct lease_session *session = pool->renewed;
    node_conn_finished(&pool->renewal);
    pool->renewed = NULL;
    /* A failed renewal is retried on a later tick. If the user has lost permission to claim, the
     * session is dropped. */
    if (call->status == KTH_OK) session->opened_ms = os_now_ms();
    /* The session returns to its place. At the tail, a claim would take it, and no session of a
     * busy pool would ever be unused for a week. */
    struct ring *later = pool->free.next;
    while (later != &pool->free &&
           RING_OWNER(later, struct lease_session, link)->used_ms < session->used_ms) {
        later = later->next;
    }
    ring_add(later, &session->link);
    if (call->status == KTH_ERR_REFUSED) forget(pool, session);
}

/* Returns a session that has not been renewed for an hour, or NULL. Such sessions take turns. Also
 * drops the sessions that have been unused for a week. */
static struct lease_session *find_due(struct session_pool *pool, uint64_t now_ms)
{
    struct lease_session *due = NULL;
    struct ring *next = NULL;
    for (struct ring *at = pool->free.next; at != &pool->free; at = next) {
        struct lease_session *session = RING_OWNER(at, struct lease_session, link);
        next = at->next;
        if (now_ms - session->used_ms > FORGET_MS) {
            forget(pool, session);
        } else if (now_ms - session->opened_ms > RENEW_MS) {
            if (due == NULL || session->tried_ms < due->tried_ms) due = session;
        }
    }
    return due;
}

void session_pool_tick(struct session_pool *pool)
{
    struct call *call = &pool->renewal.call;
    if (pool->renewed != NULL) return;
    struct lease_session *session = find_due(pool, os_now_ms());
    if (session == NULL) return;
    call_reset(call);
    buffer_clear(&call->command);
    lease_session_encode_open(session, &call->command);
    /* Without an address, the node would log the last client that used the connection. */
    call->from = "internal";
    call->owner = pool;
    call->done = on_renewed;
    call->deadline_ms = os_now_ms() + TIMEOUT_MS;
    if (!node_conn_submit(pool->node_conn, &pool->renewal, false)) return;
    ring_remove(&session->link);
    session->tried_ms = os_now_ms();
    pool->renewed = session;
}

void session_pool_init(struct session_pool *pool, struct node_conn *node_conn)
{
    *pool = (struct session_pool){.node_conn = node_conn};
    ring_init(&pool->free);
    call_init(&pool->renewal.call, KTH_COMMAND_BYTES_MAX);
}

void session_pool_release(struct session_pool *pool)
{
    node_conn_cancel(&pool->renewal);
    call_release(&pool->renewal.call);
    free(pool->renewed);
    if (pool->renewed != NULL) pool->count--;
    struct ring *next;
    for (struct ring *link = pool->free.next; link != &pool->free; link = next) {
        next = link->next;
        forget(pool, RING_OWNER(link, struct lease_session, link));
    }
    KTH_ASSERT(pool->count == 0);
}

struct lease_session *session_pool_take(struct session_pool *pool)
{
    uint64_t now_ms = os_now_ms();
    for (struct ring *at = pool->free.previous; at != &pool->free; at = at->previous) {
        struct lease_session *session = RING_OWNER(at, struct lease_session, link);
        if (session->full_until_ms > now_ms) continue;
        ring_remove(&session->link);
        return session;
    }
    if (pool->count == LEASE_SESSIONS_MAX) return NULL;
    struct lease_session *session = calloc(1, sizeof *session);
    if (session == NULL) return NULL;
    ring_init(&session->link);
    new_id(&session->id);
    pool->count++;
    return session;
}

void session_pool_give_back(struct session_pool *pool, struct lease_session *session)
{
    session->used_ms = os_now_ms();
    ring_add(&pool->free, &session->link);
    /* Drop a session that is not open in the cluster. */
    if (session->opened_ms == 0) forget(pool, session);
}
