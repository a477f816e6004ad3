#include "rpc/api/upstream/session_pool.h"

#include <stdlib.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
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
        .name = slice_text("http"),
        .pid = (uint32_t)getpid(),
        .ttl_ms = KTH_SESSION_TTL_MS_MAX,
    };
    command_encode_session_open(to, &open);
}

static void forget(struct session_pool *leases, struct lease_session *session)
{
    ring_remove(&session->link);
    free(session);
    leases->count--;
}

static void on_renewed(struct call *call)
{
    struct session_pool *leases = call->owner;
    struct lease_session *session = leases->renewed;
    node_conn_answered(&leases->renewal);
    leases->renewed = NULL;
    /* A failed renewal is retried on the next tick. If the user has lost permission to claim, the
     * session is dropped. */
    if (call->status == KTH_OK) session->opened_ms = os_now_ms();
    ring_add(&leases->free, &session->link);
    if (call->status == KTH_ERR_REFUSED) forget(leases, session);
}

/* Returns the first session that has not been renewed for an hour, or NULL. Also drops the sessions
 * that have been unused for a week. */
static struct lease_session *find_due(struct session_pool *leases, uint64_t now_ms)
{
    struct ring *next = NULL;
    for (struct ring *at = leases->free.next; at != &leases->free; at = next) {
        struct lease_session *session = RING_OWNER(at, struct lease_session, link);
        next = at->next;
        if (now_ms - session->used_ms > FORGET_MS) {
            forget(leases, session);
        } else if (now_ms - session->opened_ms > RENEW_MS) {
            return session;
        }
    }
    return NULL;
}

void session_pool_look(struct session_pool *leases)
{
    struct call *call = &leases->renewal.call;
    if (leases->renewed != NULL) return;
    struct lease_session *session = find_due(leases, os_now_ms());
    if (session == NULL) return;
    call_reset(call);
    buffer_clear(&call->command);
    lease_session_encode_open(session, &call->command);
    call->owner = leases;
    call->done = on_renewed;
    call->deadline_ms = os_now_ms() + TIMEOUT_MS;
    if (!node_conn_submit(leases->node_conn, &leases->renewal, false)) return;
    ring_remove(&session->link);
    leases->renewed = session;
}

void session_pool_init(struct session_pool *leases, struct node_conn *node_conn)
{
    *leases = (struct session_pool){.node_conn = node_conn};
    ring_init(&leases->free);
    call_init(&leases->renewal.call, KTH_COMMAND_BYTES_MAX);
}

void session_pool_release(struct session_pool *leases)
{
    node_conn_withdraw(&leases->renewal);
    call_release(&leases->renewal.call);
    free(leases->renewed);
    if (leases->renewed != NULL) leases->count--;
    struct ring *next;
    for (struct ring *link = leases->free.next; link != &leases->free; link = next) {
        next = link->next;
        forget(leases, RING_OWNER(link, struct lease_session, link));
    }
    KTH_ASSERT(leases->count == 0);
}

struct lease_session *session_pool_take(struct session_pool *leases)
{
    uint64_t now_ms = os_now_ms();
    for (struct ring *at = leases->free.previous; at != &leases->free; at = at->previous) {
        struct lease_session *session = RING_OWNER(at, struct lease_session, link);
        if (session->full_until_ms > now_ms) continue;
        ring_remove(&session->link);
        return session;
    }
    if (leases->count == LEASE_SESSIONS_MAX) return NULL;
    struct lease_session *session = calloc(1, sizeof *session);
    if (session == NULL) return NULL;
    ring_init(&session->link);
    new_id(&session->id);
    leases->count++;
    return session;
}

void session_pool_give_back(struct session_pool *leases, struct lease_session *session)
{
    session->used_ms = os_now_ms();
    ring_add(&leases->free, &session->link);
    if (session->opened_ms == 0) forget(leases, session); /* The cluster has no such session. */
}
