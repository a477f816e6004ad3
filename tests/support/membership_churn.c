#include "tests/support/membership_churn.h"

#include "node/replica/replica_internal.h"
#include "raft_fsm/command/result.h"
#include "tests/support/decoded.h"

#define FIRST_MS     1500u
#define PAUSE_MS_MAX 1500u
#define AGAIN_MS     100u

void keeper_init(struct keeper *keeper, struct cluster *cluster, uint64_t seed)
{
    *keeper = (struct keeper){.cluster = cluster, .next_ms = FIRST_MS};
    prng_init(&keeper->prng, seed);
}

static bool is_asked(const struct keeper *keeper)
{
    return keeper->asks && !keeper->answered && cluster_is_up(keeper->cluster, keeper->node) &&
           cluster_life(keeper->cluster, keeper->node) == keeper->life;
}

void keeper_release(struct keeper *keeper)
{
    if (!is_asked(keeper)) return;
    replica_cancel(cluster_replica(keeper->cluster, keeper->node), &keeper->proposal);
}

static const struct replica *leader_of(const struct keeper *keeper)
{
    uint64_t leader = cluster_leader(keeper->cluster);
    return leader == 0 ? NULL : cluster_replica(keeper->cluster, leader);
}

static const struct member *member_of(const struct keeper *keeper, uint64_t id)
{
    const struct replica *leader = leader_of(keeper);
    return leader == NULL ? NULL : members_find_const(&leader->members, id);
}

/* ---- Asking ---- */

static void on_answer(struct proposal *proposal, enum kth_status status, struct slice result)
{
    struct keeper *keeper = proposal->context;
    struct result_header header;
    keeper->answered = true;
    keeper->done = false;
    if (status != KTH_OK || result_decode(result, &header) != KTH_OK) return;
    keeper->done = header.status == KTH_OK;
    cluster_say(keeper->cluster, "keeper is told: %s %.*s", kth_status_name(header.status),
                (int)header.text.size, (const char *)header.text.data);
}

static void ask(struct keeper *keeper, enum cluster_action action, uint64_t id)
{
    uint64_t leader = cluster_leader(keeper->cluster);
    bool has_address = action == CLUSTER_ADD || action == CLUSTER_REPLACE;
    struct query_change change = {.action = (uint8_t)action, .id = id};
    struct buffer bytes;
    if (has_address) change.address = slice_text(cluster_address(id));
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    command_encode_query_change(&bytes, &change);
    cluster_say(keeper->cluster, "keeper asks n%llu: %d of n%llu", (unsigned long long)leader,
                (int)action, (unsigned long long)id);
    keeper->proposal = (struct proposal){.done = on_answer, .context = keeper};
    keeper->answered = false;
    keeper->action = action;
    keeper->node = leader;
    keeper->life = cluster_life(keeper->cluster, leader);
    struct replica *replica = cluster_replica(keeper->cluster, leader);
    keeper->asks =
        replica_query(replica, decoded(buffer_slice(&bytes)), &keeper->proposal) == KTH_OK;
    buffer_release(&bytes);
    cluster_touch(keeper->cluster, leader);
}

/* True: there is nothing more to hear. */
static bool listen(struct keeper *keeper)
{
    if (is_asked(keeper)) return false;
    if (keeper->asks && keeper->answered && keeper->done) {
        keeper->changes++;
        if (keeper->action == CLUSTER_REPLACE) keeper->emptied = 0;
    }
    keeper->asks = false;
    return true;
}

/* ---- Emptied nodes ---- */

/* The rest has a majority without this node, and is sure of who belongs to the cluster. */
static bool may_empty(const struct keeper *keeper, uint64_t id)
{
    const struct replica *leader = leader_of(keeper);
    const struct member *member = member_of(keeper, id);
    struct error why;
    if (member == NULL || !member->voter || leader->options.id == id) return false;
    if (members_voters(&leader->members) < 3) return false;
    return membership_can_change(cluster_replica(keeper->cluster, leader->options.id), id, &why);
}

static void empty(struct keeper *keeper, uint64_t id)
{
    cluster_say(keeper->cluster, "keeper empties n%llu", (unsigned long long)id);
    cluster_crash(keeper->cluster, id, DISK_MEM_KEEP_ALL);
    keeper->asks_itself = prng_percent(&keeper->prng, 50);
    if (keeper->asks_itself) {
        cluster_rejoin(keeper->cluster, id);
    } else {
        cluster_wipe(keeper->cluster, id);
    }
    cluster_start(keeper->cluster, id);
    keeper->emptied = id;
}

static void bring_back(struct keeper *keeper)
{
    uint64_t id = keeper->emptied;
    const struct member *member = member_of(keeper, id);
    cluster_start(keeper->cluster, id);
    if (!keeper->asks_itself) {
        ask(keeper, CLUSTER_REPLACE, id);
    } else if (member != NULL && cluster_is_up(keeper->cluster, id) &&
               member->instance == cluster_replica(keeper->cluster, id)->instance) {
        keeper->emptied = 0;
        keeper->changes++;
    }
}

/* ---- What it does ---- */

static void do_something(struct keeper *keeper)
{
    uint64_t id = 1 + prng_below(&keeper->prng, cluster_node_count(keeper->cluster));
    uint64_t dice = prng_below(&keeper->prng, 100);
    cluster_start(keeper->cluster, id);
    const struct member *member = member_of(keeper, id);
    if (member == NULL) {
        ask(keeper, CLUSTER_ADD, id);
    } else if (dice < 40) {
        ask(keeper, CLUSTER_REMOVE, id);
    } else if (dice < 60) {
        ask(keeper, CLUSTER_TRANSFER, id);
    } else if (dice < 80 && may_empty(keeper, id)) {
        empty(keeper, id);
    } else if (dice >= 90) {
        ask(keeper, member->permanent ? CLUSTER_VOTER : CLUSTER_STANDBY, id);
    }
}

static void complete(struct keeper *keeper)
{
    for (uint64_t id = 1; id <= cluster_node_count(keeper->cluster); id++) {
        const struct member *member = member_of(keeper, id);
        if (member != NULL && !member->permanent) continue;
        cluster_start(keeper->cluster, id);
        ask(keeper, member == NULL ? CLUSTER_ADD : CLUSTER_VOTER, id);
        return;
    }
}

void keeper_turn(struct keeper *keeper, bool peace)
{
    uint64_t now = cluster_now_ms(keeper->cluster);
    if (!listen(keeper) || now < keeper->next_ms) return;
    uint64_t leader = cluster_leader(keeper->cluster);
    if (leader == 0 || cluster_paused_until(keeper->cluster, leader) > now) return;
    keeper->next_ms = now + AGAIN_MS;
    if (keeper->emptied != 0) {
        bring_back(keeper);
    } else if (peace) {
        complete(keeper);
    } else {
        do_something(keeper);
        keeper->next_ms = now + prng_below(&keeper->prng, PAUSE_MS_MAX);
    }
}

bool keeper_is_done(struct keeper *keeper)
{
    const struct replica *leader = leader_of(keeper);
    if (leader == NULL || keeper->asks || keeper->emptied != 0) return false;
    return members_voters(&leader->committed) == cluster_node_count(keeper->cluster);
}
