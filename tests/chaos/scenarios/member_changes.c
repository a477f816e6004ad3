/* member_changes.c - Adds, removes and wipes members while other faults are active. */
#include <stdio.h>

#include "tests/chaos/faults/faults.h"
#include "tests/chaos/scenarios/scenarios.h"

#define NODES   5u
#define FOUNDED 3u
#define TRY_MS  1000u  /* a call that is not answered by then is made again */
#define LONG_MS 90000u /* a change that is not through by then never will be */

enum step { STEP_GROW, STEP_SHRINK, STEP_REMOVE_LEADER, STEP_REPLACE, STEP_COUNT };

static const char *const step_words[] = {"added", "removed", "removed, the leader", "replaced"};

static const char *const disturbances[] = {"kill",    "kill-leader",    "pause",   "pause-leader",
                                           "isolate", "isolate-leader", "one-way", "partition"};

#define DISTURBANCES (sizeof(disturbances) / sizeof(disturbances[0]))

struct rig {
    struct field field;
    struct ledger ledger;
    struct kth_client *client;
    bool is_member[NODES];
    unsigned members;
    unsigned tries;
    unsigned done[STEP_COUNT];
};

/* ---- Whom it is about ---- */

static unsigned pick(struct rig *rig, bool member)
{
    unsigned node = (unsigned)prng_below(&rig->field.prng, NODES);
    while (rig->is_member[node] != member) {
        node = (node + 1) % NODES;
    }
    return node;
}

/* Two are left at least: one alone may be gone with a step that replaces it. */
static enum step step_pick(struct rig *rig)
{
    for (;;) {
        enum step step = (enum step)prng_below(&rig->field.prng, STEP_COUNT);
        if (step == STEP_GROW && rig->members == NODES) continue;
        if ((step == STEP_SHRINK || step == STEP_REMOVE_LEADER) && rig->members <= 2) continue;
        if (step == STEP_REPLACE && rig->members <= 2) continue; /* the other is no majority */
        return step;
    }
}

static unsigned node_pick(struct rig *rig, enum step step)
{
    if (step == STEP_GROW) return pick(rig, false);
    if (step != STEP_REMOVE_LEADER) return pick(rig, true);
    unsigned leader = field_leader(&rig->field);
    return rig->is_member[leader] ? leader : pick(rig, true);
}

/* ---- A step ---- */

static enum kth_status change_try(struct rig *rig, enum step step, unsigned node)
{
    char address[32];
    cluster_peer_address(&rig->field.cluster, node, address);
    rig->tries++;
    if (step == STEP_GROW) return kth_cluster_add(rig->client, node + 1, address, NULL);
    if (step == STEP_REPLACE) return kth_cluster_replace(rig->client, node + 1, address, NULL);
    return kth_cluster_remove(rig->client, node + 1, NULL);
}

static void end_if_late(struct rig *rig, uint64_t end_ms, const char *what, unsigned node)
{
    if (now_ms() < end_ms) return;
    process_fail("node %u is not %s after %u s: %s (see %s)", node + 1, what, LONG_MS / 1000,
                 kth_client_error(rig->client), rig->field.cluster.folder);
}

/* The call is made until it is answered, while a fault begins, lasts and ends. */
static void change(struct rig *rig, enum step step, unsigned node, bool verbose)
{
    struct prng *prng = &rig->field.prng;
    struct strike strike = {.fault = faults_find(disturbances[prng_below(prng, DISTURBANCES)])};
    uint64_t end_ms = now_ms() + scaled_ms(LONG_MS);
    strike.fault->begin(&rig->field, &strike);
    uint64_t heal_ms = now_ms() + prng_below(prng, 1500);
    bool done = false;
    while (!done || strike.fault != NULL) {
        if (!done) done = change_try(rig, step, node) == KTH_OK;
        if (strike.fault != NULL && now_ms() >= heal_ms) {
            strike.fault->end(&rig->field, &strike);
            strike.fault = NULL;
        }
        end_if_late(rig, end_ms, step_words[step], node);
        pause_ms(20);
    }
    if (verbose) {
        (void)printf("node %u %s; %s\n", node + 1, step_words[step], strike.words);
        (void)fflush(stdout);
    }
}

/* As many as there should be, and each with a vote: by what the leader says, for one that was cut off when it
 * was removed still believes otherwise. */
static bool is_settled(struct rig *rig)
{
    struct kth_member_list *list = NULL;
    struct cluster *cluster = &rig->field.cluster;
    int leader = cluster_leader(cluster);
    if (leader < 0) return false;
    struct kth_client *client = cluster_client_of(cluster, (unsigned)leader, TRY_MS);
    bool settled = kth_cluster(client, &list) == KTH_OK && list->count == rig->members;
    for (size_t i = 0; settled && i < list->count; i++) {
        settled = list->members[i].voter && rig->is_member[list->members[i].id - 1];
    }
    kth_member_list_free(list);
    kth_client_close(client, 0);
    return settled;
}

static void take_step(struct rig *rig, enum step step, bool verbose)
{
    struct field *field = &rig->field;
    unsigned node = node_pick(rig, step);
    uint64_t end_ms = now_ms() + scaled_ms(LONG_MS);
    bool comes = step == STEP_GROW || step == STEP_REPLACE;
    if (comes) {
        field_kill(field, node);
        cluster_wipe(&field->cluster, node);
        field_start(field, node);
    }
    change(rig, step, node, verbose);
    rig->is_member[node] = comes;
    if (step != STEP_REPLACE) rig->members += comes ? 1u : -1u;
    while (!is_settled(rig)) {
        end_if_late(rig, end_ms, step_words[step], node);
        pause_ms(20);
    }
    if (!comes) field_kill(field, node);
    rig->done[step]++;
    ledger_wait_progress(&rig->ledger, ledger_acked(&rig->ledger), 20, LONG_MS);
}

/* ---- R15 ---- */

static void rig_start(struct rig *rig, const struct bar_options *options)
{
    const struct field_options field_options = {
        .nodes = NODES,
        .seed = options->seed,
        .conf = "election_timeout = 500\nsnapshot_min = 64K\nlog_keep = 0\n"};
    const struct ledger_options load = {
        .producers = 2, .workers = 2, .pause_us = 2000, .lease_ms = 5000};
    field_open(&rig->field, &field_options);
    cluster_found_by(&rig->field.cluster, FOUNDED);
    for (unsigned i = 0; i < FOUNDED; i++) {
        field_start(&rig->field, i);
        rig->is_member[i] = true;
    }
    rig->members = FOUNDED;
    (void)cluster_wait_leader(&rig->field.cluster, 20000);
    rig->client = cluster_client(&rig->field.cluster, TRY_MS);
    ledger_start_with(&rig->ledger, &rig->field.cluster, &load);
}

static bool members_change(const struct bar_options *options)
{
    static struct rig rig;
    rig_start(&rig, options);
    for (unsigned i = 0; i < options->count; i++) {
        take_step(&rig, step_pick(&rig), options->verbose);
        field_check_alive(&rig.field);
    }
    while (rig.members < NODES) {
        take_step(&rig, STEP_GROW, options->verbose);
    }
    kth_client_close(rig.client, 0);
    size_t jobs = ledger_acked(&rig.ledger);
    bar_end(&rig.field, &rig.ledger);
    return bar_say(
        "r15", true,
        "%u nodes added, %u removed, %u leaders removed, %u replaced, each beside a kill, a "
        "pause or a partition: all %zu jobs complete, once; %u calls for it",
        rig.done[STEP_GROW], rig.done[STEP_SHRINK], rig.done[STEP_REMOVE_LEADER],
        rig.done[STEP_REPLACE], jobs, rig.tries);
}

const struct bar bars_members[] = {
    {"r15", "members come, go and are replaced beside other faults", "changes", 300, 10000,
     members_change},
    {.name = NULL},
};
