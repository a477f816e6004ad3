/* chaos_effect.h - Checks that a fault command has affected its node. A command that succeeds but
 * hits nothing would otherwise pass the test without a single failover. */
#ifndef KTH_CLIENT_CLI_LOADTEST_CHAOS_EFFECT_H
#define KTH_CLIENT_CLI_LOADTEST_CHAOS_EFFECT_H

#include <stdint.h>

#define CHAOS_EFFECT_MS 5000u /* How long a fault may take to show after its command has ended. */

/* What a node reports about itself. All fields are 0 if the node does not respond. */
struct node_sighting {
    uint64_t start_ms; /* When the node's process started. */
    uint64_t term;
    bool has_leader;
};

/* Queries the node at the client address @address. */
struct node_sighting chaos_sight(const char *address);

/* Returns true as soon as the node stops responding, has restarted, has lost its leader or is in
 * a later term than in @before. Returns false if none of that happens within CHAOS_EFFECT_MS. */
bool chaos_effect_wait(const char *address, const struct node_sighting *before);

#endif
