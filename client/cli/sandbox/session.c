#include "client/cli/sandbox/session.h"

#include <poll.h>
#include <signal.h>

#include "client/cli/sandbox/readiness.h"
#include "rpc/client/os.h"

#define SETTLE_MS      120000u
#define SETTLE_POLL_MS 10

bool sandbox_session_open(struct sandbox_session *session, const struct sandbox_options *options,
                          bool (*is_interrupted)(void))
{
    struct error err = {.status = KTH_OK};
    *session = (struct sandbox_session){.is_interrupted = is_interrupted};
    if (!sandbox_open(&session->sandbox, options)) return false;
    if (!options->is_proxied) return true;
    session->proxy = fault_proxy_start(&session->sandbox, &err);
    return session->proxy != NULL || sandbox_fail(&session->sandbox, "%s", err.text);
}

void sandbox_session_close(struct sandbox_session *session)
{
    fault_proxy_stop(session->proxy);
    sandbox_close(&session->sandbox);
}

/* Passes the state of the nodes and the faults to the proxy. */
static bool publish(struct sandbox_session *session)
{
    struct error err = {.status = KTH_OK};
    struct routing routing = {.faults = session->faults};
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        const struct sandbox_node *node = &session->sandbox.nodes[i];
        routing.nodes[i] = *node;
        if (node->state == SANDBOX_FROZEN) routing.faults.freeze = true;
        if (node->state != SANDBOX_UP && node->id == session->leader) session->leader = 0;
    }
    if (!sandbox_has_majority(routing.nodes)) session->leader = 0;
    routing.leader = session->leader;
    if (session->proxy == NULL || fault_proxy_update(session->proxy, &routing, &err)) return true;
    return sandbox_fail(&session->sandbox, "%s", err.text);
}

bool sandbox_session_refresh(struct sandbox_session *session)
{
    bool is_expected = sandbox_reap(&session->sandbox);
    if (!publish(session) || !is_expected) return false;
    if (!session->faults.twice) return true; /* Only its routes depend on the leader. */
    session->leader = sandbox_leader_find(&session->sandbox, session->leader);
    return publish(session);
}

static bool settle(struct sandbox_session *session)
{
    struct sandbox *sandbox = &session->sandbox;
    uint64_t until_ms = os_now_ms() + SETTLE_MS;
    while (sandbox_session_refresh(session)) {
        if (sandbox_is_settled(sandbox, &session->leader)) return publish(session);
        if (session->is_interrupted()) return sandbox_fail(sandbox, "interrupted");
        if (os_now_ms() >= until_ms) break;
        (void)poll(NULL, 0, SETTLE_POLL_MS);
    }
    return false;
}

/* Sends signal @number to the nodes that @target names, or starts them if @number is 0. */
static bool nodes_change(struct sandbox_session *session, unsigned target, int number)
{
    struct sandbox *sandbox = &session->sandbox;
    if (target == TARGET_LEADER) {
        if (!settle(session)) return false;
        if (session->leader == 0) {
            return sandbox_fail(sandbox, "there is no leader, because a majority is down");
        }
        target = session->leader;
    }
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        struct sandbox_node *node = &sandbox->nodes[i];
        if (target != TARGET_ALL && target != node->id) continue;
        if (number != 0) sandbox_signal(node, number);
        if (number == 0 && !sandbox_start(sandbox, node)) return false;
    }
    return number == SIGSTOP ? publish(session) : settle(session);
}

static bool proxy_fault_begin(struct sandbox_session *session, const struct action *action)
{
    if (session->proxy == NULL) {
        return sandbox_fail(&session->sandbox, "this fault needs the proxy; start the sandbox with "
                                               "--faults, --port or -- COMMAND");
    }
    if (action->verb == VERB_MUTE) session->faults.mute = session->used.mute = true;
    if (action->verb == VERB_TWICE) session->faults.twice = session->used.twice = true;
    if (action->verb == VERB_DELAY) session->faults.delay_ms = action->delay_ms;
    if (action->delay_ms > 0) session->used.delay_ms = action->delay_ms;
    return sandbox_session_refresh(session);
}

bool sandbox_session_run(struct sandbox_session *session, const struct action *action)
{
    switch (action->verb) {
    case VERB_KILL: return nodes_change(session, action->target, SIGKILL);
    case VERB_STOP: return nodes_change(session, action->target, SIGTERM);
    case VERB_START: return nodes_change(session, action->target, 0);
    case VERB_FREEZE:
        session->used.freeze = true;
        return nodes_change(session, action->target, SIGSTOP);
    case VERB_DELAY:
    case VERB_MUTE:
    case VERB_TWICE: return proxy_fault_begin(session, action);
    case VERB_HEAL:
        session->faults = (struct faults){0};
        return nodes_change(session, TARGET_ALL, SIGCONT);
    case VERB_RESET:
        return nodes_change(session, TARGET_ALL, SIGKILL) && sandbox_erase(&session->sandbox) &&
               nodes_change(session, TARGET_ALL, 0);
    case VERB_QUIT: session->has_quit = true; return true;
    case VERB_STATUS:
    default: return settle(session);
    }
}
