#include "node/offline/quorum_probe.h"

#include <stddef.h>

#include "node/config/certificates.h"
#include "node/peers/peers.h"
#include "node/service/node_time.h"
#include "raft_fsm/base/cluster_id.h"

#define PROBE_TIMEOUT_MS 5000u /* The same as the hello timeout of a running node. */

enum voter_state {
    VOTER_ABSENT,
    VOTER_UNVERIFIED, /* Its address responds, but TLS fails, so it may or may not be running. */
    VOTER_AVAILABLE,
};

struct probe {
    const struct identity *identity;
    const struct members *members;
    enum voter_state voters[MEMBERS_MAX]; /* In the order of `members`. */
    struct error tls_failures[MEMBERS_MAX];
    uint64_t recovered; /* A node that already runs a successor of this cluster, or 0. */
    struct peers *plain;
    struct peers *encrypted; /* NULL without TLS settings. */
    uv_loop_t loop;
    uv_timer_t timer;
};

static void hello_fill(void *context, struct peer_hello *hello)
{
    const struct probe *probe = context;
    /* Leave the hello's configuration fields at 0, so that the other nodes do not act on this
     * node's view of the membership. */
    hello->membership = PEER_MEMBER_FULL;
    hello->cluster_id = probe->identity->cluster_id;
    hello->instance = probe->identity->instance;
    hello->wall_ms = node_time().wall_ms;
}

static void on_stopped(void *context)
{
    (void)context; /* The event loop ends once all handles are closed. */
}

static void on_timeout(uv_timer_t *timer)
{
    struct probe *probe = timer->data;
    if (probe->plain != NULL) peers_stop(probe->plain, on_stopped, probe);
    if (probe->encrypted != NULL) peers_stop(probe->encrypted, on_stopped, probe);
    uv_close((uv_handle_t *)timer, NULL);
}

static bool has_majority(const struct probe *probe, enum voter_state at_least)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < probe->members->count; i++) {
        if (probe->voters[i] >= at_least) count++;
    }
    return count > members_voters(probe->members) / 2;
}

static bool is_decided(const struct probe *probe)
{
    return has_majority(probe, VOTER_AVAILABLE) || probe->recovered != 0;
}

static void on_tls_failure(void *context, uint64_t id, const struct error *why)
{
    struct probe *probe = context;
    const struct member *member = members_find_const(probe->members, id);
    if (member == NULL || !member->voter) return;
    ptrdiff_t at = member - probe->members->at;
    if (probe->voters[at] == VOTER_AVAILABLE) return;
    probe->voters[at] = VOTER_UNVERIFIED;
    probe->tls_failures[at] = *why;
}

/* Returns true if the sender of @hello runs a successor of this node's cluster. A fenced-off node
 * also reports the successor's id, but it still knows this node's instance id. */
static bool is_recovered(const struct identity *identity, const struct peer_hello *hello)
{
    bool is_old_peer =
        (hello->flags & PEER_HELLO_KNOWN) != 0 && hello->to_instance == identity->instance;
    return hello->membership == PEER_MEMBER_FULL && !is_old_peer &&
           cluster_id_has_replaced(hello->cluster_id, identity->cluster_id);
}

/* Counts the sender of @hello as available if it is a voter. A node that was fenced off or lost its
 * data is not counted, because it cannot vote. */
static bool hello_check(void *context, const struct peer_hello *hello, struct error *why)
{
    struct probe *probe = context;
    const struct member *member = members_find_const(probe->members, hello->from);
    bool is_voter = member != NULL && member->voter && member->instance == hello->instance &&
                    hello->membership == PEER_MEMBER_FULL &&
                    hello->cluster_id == probe->identity->cluster_id;
    /* Reject every connection, because the probe needs only the hello. */
    (void)error_set(
        why, KTH_ERR_REFUSED,
        "this connection only checked whether the other node is running; closing it is expected");
    bool was_decided = is_decided(probe);
    if (is_voter) probe->voters[member - probe->members->at] = VOTER_AVAILABLE;
    if (is_recovered(probe->identity, hello)) probe->recovered = hello->from;
    /* Stop through the timer, because peers_stop() must not be called inside this callback. */
    if (!was_decided && is_decided(probe)) (void)uv_timer_start(&probe->timer, on_timeout, 0, 0);
    return false;
}

/* Connects to the other members with TLS, if @tls is set, and also without it. The command's
 * settings may differ from those of the running nodes, and must not hide them. */
static enum kth_status start(struct probe *probe, const struct config *config,
                             const struct tls *tls, struct error *err)
{
    struct peers_member others[MEMBERS_MAX];
    struct peers_options options = {
        .loop = &probe->loop,
        .self_id = config->node_id,
        .listen = "127.0.0.1:0", /* The probe expects no incoming connections. */
        .insecure = true, /* A hello contains no secret, and a reply can only stop the recovery. */
        .tls = tls,
        .members = others,
        .hello_ms = PROBE_TIMEOUT_MS,
        .context = probe,
        .hello_fill = hello_fill,
        .hello_check = hello_check,
        .on_tls_failure = on_tls_failure,
    };
    for (uint32_t i = 0; i < probe->members->count; i++) {
        const struct member *member = &probe->members->at[i];
        if (member->id == config->node_id) continue;
        others[options.member_count++] = (struct peers_member){member->id, member->address};
    }
    if (options.member_count == 0) return KTH_OK;
    enum kth_status status = KTH_OK;
    if (tls != NULL) {
        status = peers_start(&options, &probe->encrypted, err);
        options.tls = NULL;
        options.on_tls_failure = NULL; /* The encrypted connection identifies a node with TLS. */
    }
    if (status == KTH_OK) status = peers_start(&options, &probe->plain, err);
    (void)uv_timer_init(&probe->loop, &probe->timer);
    probe->timer.data = probe;
    (void)uv_timer_start(&probe->timer, on_timeout, status == KTH_OK ? PROBE_TIMEOUT_MS : 0, 0);
    return status;
}

static enum kth_status reject(const struct probe *probe, struct error *err)
{
    char nodes[MEMBERS_MAX * 24] = "";
    size_t used = 0;
    if (probe->recovered != 0) {
        return error_set(err, KTH_ERR_REFUSED,
                         "node %llu already runs a recovered cluster, so nothing was changed: run "
                         "kathikond --rejoin on this node, then kathikon cluster add. To recover "
                         "from this node instead, first stop all nodes of the recovered cluster",
                         (unsigned long long)probe->recovered);
    }
    for (uint32_t i = 0; i < probe->members->count; i++) {
        if (probe->voters[i] != VOTER_AVAILABLE) continue;
        used += (size_t)snprintf(nodes + used, sizeof(nodes) - used, "%s%llu", used > 0 ? ", " : "",
                                 (unsigned long long)probe->members->at[i].id);
    }
    return error_set(err, KTH_ERR_REFUSED,
                     "a majority of voters is available (node ids: %.50s), so nothing was changed: "
                     "start this node normally. To force a new cluster anyway, stop the other "
                     "voters first. To copy a cluster, restore a backup",
                     nodes);
}

/* Rejects the recovery if the voters with which TLS has failed would complete a majority. */
static enum kth_status check_unverified(const struct probe *probe, struct error *err)
{
    if (!has_majority(probe, VOTER_UNVERIFIED)) return KTH_OK;
    uint32_t at = 0;
    while (probe->voters[at] != VOTER_UNVERIFIED) {
        at++;
    }
    return error_set(err, KTH_ERR_REFUSED,
                     "a majority of voters may be running, so nothing was changed: fix the "
                     "TLS setup, or stop node %llu. Its address responds, but the connection "
                     "fails: %.100s",
                     (unsigned long long)probe->members->at[at].id, probe->tls_failures[at].text);
}

enum kth_status quorum_probe_check(const struct config *config, const struct identity *identity,
                                   const struct members *members, struct error *err)
{
    struct probe probe = {.identity = identity, .members = members};
    const struct member *self = members_find_const(members, config->node_id);
    struct tls *tls = NULL;
    if (self != NULL && self->voter) probe.voters[self - members->at] = VOTER_AVAILABLE;
    enum kth_status status = certificates_open(config, &tls, err);
    if (status != KTH_OK) return status;
    if (uv_loop_init(&probe.loop) != 0) {
        tls_free(tls);
        return error_set(
            err, KTH_ERR_NOMEM,
            "cannot check whether the other voters are running: cannot create an event loop");
    }
    status = start(&probe, config, tls, err);
    (void)uv_run(&probe.loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&probe.loop);
    tls_free(tls);
    if (status != KTH_OK) return status;
    return is_decided(&probe) ? reject(&probe, err) : check_unverified(&probe, err);
}
