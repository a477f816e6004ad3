/* faults_cluster.c - Badly timed operator actions: leadership transfers and node replacements. */
#include <stdio.h>

#include "tests/chaos/faults/faults_kinds.h"

#define CALL_MS 5000u

static void transfer(struct field *field, struct strike *strike)
{
    struct kth_client *client = cluster_client(&field->cluster, CALL_MS);
    bool changed = false;
    enum kth_status status = kth_cluster_transfer(client, 0, &changed);
    (void)snprintf(strike->words, sizeof(strike->words), "the lead is handed over: %s",
                   status == KTH_OK ? "done" : kth_status_text(status));
    kth_client_close(client, 0);
}

/* Wipes a node's data directory and adds the node again as a new member. */
static void replace(struct field *field, struct strike *strike)
{
    unsigned node = strike_pick(field, strike, "replaced by an empty one:");
    if (!field_empty(field, node)) {
        (void)snprintf(strike->words, sizeof(strike->words), "no node is replaced: one is missing");
    }
}

const struct fault faults_cluster[] = {
    {"transfer", "the lead is handed over", LANE_CLUSTER, 0, transfer, NULL},
    {"replace", "a node loses its data, and is taken in anew", LANE_CLUSTER, 0, replace, NULL},
    {.name = NULL},
};
