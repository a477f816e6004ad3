/* load.h - A client workload for an in-memory cluster, with consistency checks.
 *
 * Producers enqueue, readers read, and workers claim, complete, fail and snooze. Like the client
 * library, they retry with the same ids when they get no response. Each response is checked: a
 * job completes under only one lease token, and a read sees all earlier acknowledged writes. A
 * final check verifies that no acknowledged job was lost. */
#ifndef KTH_TESTS_UNIT_NODE_REPLICA_LOAD_H
#define KTH_TESTS_UNIT_NODE_REPLICA_LOAD_H

#include "tests/support/cluster_mem.h"

struct load;

struct load *load_new(struct cluster *cluster, uint32_t producers, uint32_t workers,
                      uint32_t readers);
void load_free(struct load *load); /* Cancels any requests in flight. */

/* Lets each client do what it is ready for. To be called every few ms of virtual time. */
void load_turn(struct load *load);

/* Producers start no new jobs from now on, but finish what they began. */
void load_stop_producing(struct load *load);
bool load_has_stopped(const struct load *load); /* all began are acknowledged */

uint64_t load_acknowledged(const struct load *load); /* jobs */
uint64_t load_completed(const struct load *load);

/* Every acknowledged job is there on node @id, completed if that was promised; else it is a fault. */
void load_check(struct load *load, uint64_t id);

#endif
