#include "node/offline/quorum_probe.h"

#include <stddef.h>
#include <stdlib.h>

#include "node/config/certificates.h"
#include "node/peers/peers.h"
#include "node/service/node_time.h"
#include "raft_fsm/base/cluster_id.h"
#include "rpc/net/address.h"

#define PROBE_TIMEOUT_MS 5000u /* The same as the hello timeout of a running node. */

enum voter_state {
    VOTER_ABSENT,
    VOTER_UNVERIFIED, /* Its address responds, but TLS fails, so it may or may not be running. */
    VOTER_AVAILABLE,
};

struct probe {
    const struct identity *identity;
    const struct members *members;
    uint64_t members_index;
    enum voter_state voters[MEMBERS_MAX]; /* In the order of `members`. */
    struct error tls_failures[MEMBERS_MAX];
    uint64_t recovered; /* A node that already runs a successor of this cluster, or 0. */
    uint64_t newer;     /* A node that has committed a newer configuration, or 0. */
    char addresses[MEMBERS_MAX][ADDRESS_NAME_MAX][ADDRESS_SHOW_MAX]; /* Empty if unused. */
    struct peers *plain[ADDRESS_NAME_MAX];     /* The connections to each member's nth address. */
    struct peers *encrypted[ADDRESS_NAME_MAX]; /* NULL without TLS settings. */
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
    for (uint32_t n = 0; n < ADDRESS_NAME_MAX; n++) {
        if (probe->plain[n] != NULL) peers_stop(probe->plain[n], on_stopped, probe);
        if (probe->encrypted[n] != NULL) peers_stop(probe->encrypted[n], on_stopped, probe);
    }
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

/* Returns the cluster that the recovery replaces, even if the command has already run once. */
static uint64_t old_cluster_id(const struct identity *identity)
{
    return identity->forced && identity->replaced_id != 0 ? identity->replaced_id
                                                          : identity->cluster_id;
}

/* Returns true if the sender of @hello runs a successor of this node's cluster. A fenced-off node
 * also reports the successor's id, but it still knows this node's instance id. */
static bool is_recovered(const struct identity *identity, const struct peer_hello *hello)
{
    bool is_old_peer =
        (hello->flags & PEER_HELLO_KNOWN) != 0 && hello->to_instance == identity->instance;
    return hello->membership == PEER_MEMBER_FULL && !is_old_peer &&
           cluster_id_has_replaced(hello->cluster_id, old_cluster_id(identity));
}

/* Counts the sender of @hello as available if it is a voter. A node that was fenced off or lost its
 * data is not counted, because it cannot vote. */
static bool hello_check(void *context, const struct peer_hello *hello, struct error *why)
{
    struct probe *probe = context;
    const struct member *member = members_find_const(probe->members, hello->from);
    bool is_in_cluster = hello->membership == PEER_MEMBER_FULL &&
                         hello->cluster_id == old_cluster_id(probe->identity);
    bool is_voter =
        is_in_cluster && member != NULL && member->voter && member->instance == hello->instance;
    /* Reject every connection, because the probe needs only the hello. */
    (void)error_set(
        why, KTH_ERR_REFUSED,
        "this connection only checked whether the other node is running; closing it is expected");
    bool was_decided = is_decided(probe);
    if (is_voter) probe->voters[member - probe->members->at] = VOTER_AVAILABLE;
    if (is_recovered(probe->identity, hello)) probe->recovered = hello->from;
    /* The sender's role and instance id do not matter, because both may have changed since. */
    if (is_in_cluster && hello->committed > probe->members_index) probe->newer = hello->from;
    /* Stop through the timer, because peers_stop() must not be called inside this callback. */
    if (!was_decided && is_decided(probe)) (void)uv_timer_start(&probe->timer, on_timeout, 0, 0);
    return false;
}

/* Resolves the other members before the timeout starts, because DNS can be slow during an outage.
 * A member whose name does not resolve gets no address, as a running node could not reach it. */
static void resolve(struct probe *probe)
{
    for (uint32_t i = 0; i < probe->members->count; i++) {
        const struct member *member = &probe->members->at[i];
        struct address_list list;
        struct error ignored;
        if (member->id == probe->identity->node_id) continue;
        if (address_resolve(member->address, &list, &ignored) != KTH_OK) continue;
        for (uint32_t n = 0; n < list.count && n < ADDRESS_NAME_MAX; n++) {
            (void)address_show((const struct sockaddr *)&list.at[n], probe->addresses[i][n]);
        }
    }
}

/* Connects to address number @n of each member that has one: with TLS if @tls is set, and also
 * without it. The command's settings may differ from those of the running nodes. */
static enum kth_status connect_all(struct probe *probe, uint32_t n, const struct tls *tls,
                                   struct error *err)
{
    struct peers_member others[MEMBERS_MAX];
    struct peers_options options = {
        .loop = &probe->loop,
        .self_id = probe->identity->node_id,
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
        const char *address = probe->addresses[i][n];
        if (address[0] == '\0') continue;
        others[options.member_count++] = (struct peers_member){probe->members->at[i].id, address};
    }
    if (options.member_count == 0) return KTH_OK;
    if (tls != NULL) {
        enum kth_status status = peers_start(&options, &probe->encrypted[n], err);
        if (status != KTH_OK) return status;
        options.tls = NULL;
        options.on_tls_failure = NULL; /* The encrypted connection identifies a node with TLS. */
    }
    return peers_start(&options, &probe->plain[n], err);
}

/* Tries all addresses at once, so that a silent address cannot hide a working one. */
static enum kth_status start(struct probe *probe, const struct tls *tls, struct error *err)
{
    enum kth_status status = KTH_OK;
    resolve(probe);
    uv_update_time(&probe->loop);
    for (uint32_t n = 0; n < ADDRESS_NAME_MAX && status == KTH_OK; n++) {
        status = connect_all(probe, n, tls, err);
    }
    bool should_wait = status == KTH_OK && probe->plain[0] != NULL;
    (void)uv_timer_init(&probe->loop, &probe->timer);
    probe->timer.data = probe;
    (void)uv_timer_start(&probe->timer, on_timeout, should_wait ? PROBE_TIMEOUT_MS : 0, 0);
    return status;
}

static enum kth_status reject(const struct probe *probe, struct error *err)
{
    char nodes[MEMBERS_MAX * 24] = "";
    size_t used = 0;
    if (probe->recovered != 0) {
        return error_set(
            err, KTH_ERR_REFUSED,
            "node %llu already runs a recovered cluster, so nothing was changed: run "
            "kathikond --rejoin on this node, then kathikon cluster add. To recover "
            "from this node instead, first stop all nodes of the recovered cluster, and "
            "run --rejoin on them",
            (unsigned long long)probe->recovered);
    }
    for (uint32_t i = 0; i < probe->members->count; i++) {
        if (probe->voters[i] != VOTER_AVAILABLE) continue;
        used += (size_t)snprintf(nodes + used, sizeof(nodes) - used, "%s%llu", used > 0 ? ", " : "",
                                 (unsigned long long)probe->members->at[i].id);
    }
    if (probe->identity->forced) {
        return error_set(err, KTH_ERR_REFUSED,
                         "the old voters are running again (node ids: %.50s), so nothing was "
                         "changed. This node was already recovered, and starting it would fence "
                         "them off: to keep their cluster, run kathikond --rejoin on this node",
                         nodes);
    }
    return error_set(err, KTH_ERR_REFUSED,
                     "a majority of voters is available (node ids: %.50s), so nothing was changed: "
                     "start this node normally. To force a new cluster anyway, stop the other "
                     "voters first. To copy a cluster, restore a backup",
                     nodes);
}

/* Rejects the recovery because this node does not know the current voters, so it cannot count them. */
static enum kth_status reject_outdated(const struct probe *probe, struct error *err)
{
    return error_set(err, KTH_ERR_REFUSED,
                     "node %llu has a newer list of members, so nothing was changed. If kathikon "
                     "cluster status shows a leader, %s. Otherwise, recover that node instead, or "
                     "stop it and repeat this command",
                     (unsigned long long)probe->newer,
                     probe->identity->forced ? "run kathikond --rejoin before you start this node"
                                             : "start this node normally");
}

/* Rejects the recovery if the voters with which TLS has failed would complete a majority. */
static enum kth_status check_unverified(const struct probe *probe, struct error *err)
{
    if (!has_majority(probe, VOTER_UNVERIFIED)) return KTH_OK;
    uint32_t at = 0;
    while (probe->voters[at] != VOTER_UNVERIFIED) {
        at++;
    }
    return error_set(
        err, KTH_ERR_REFUSED,
        "a majority of voters may be running, so nothing was changed: fix the "
        "TLS setup and retry, or stop node %llu. Its address responds, but the connection "
        "fails: %.100s",
        (unsigned long long)probe->members->at[at].id, probe->tls_failures[at].text);
}

static enum kth_status run(struct probe *probe, const struct tls *tls, struct error *err)
{
    const struct member *self = members_find_const(probe->members, probe->identity->node_id);
    /* After an earlier recovery, this node can no longer vote in the old cluster. */
    if (self != NULL && self->voter && !probe->identity->forced) {
        probe->voters[self - probe->members->at] = VOTER_AVAILABLE;
    }
    if (uv_loop_init(&probe->loop) != 0) {
        return error_set(
            err, KTH_ERR_NOMEM,
            "cannot check whether the other voters are running: cannot create an event loop");
    }
    enum kth_status status = start(probe, tls, err);
    (void)uv_run(&probe->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&probe->loop);
    if (status != KTH_OK) return status;
    if (is_decided(probe)) return reject(probe, err);
    return probe->newer != 0 ? reject_outdated(probe, err) : check_unverified(probe, err);
}

enum kth_status quorum_probe_check(const struct config *config, const struct identity *identity,
                                   const struct members *members, uint64_t members_index,
                                   struct error *err)
{
    struct tls *tls = NULL;
    struct probe *probe = calloc(1, sizeof(*probe));
    if (probe == NULL) return error_set(err, KTH_ERR_NOMEM, "out of memory");
    probe->identity = identity;
    probe->members = members;
    probe->members_index = members_index;
    enum kth_status status = certificates_open(config, &tls, err);
    if (status == KTH_OK) status = run(probe, tls, err);
    tls_free(tls);
    free(probe);
    return status;
}
