/* capacity.h - what to do when disk or memory get full. */
#ifndef KTH_NODE_REPLICA_LOG_CAPACITY_H
#define KTH_NODE_REPLICA_LOG_CAPACITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "rpc/net/error.h"

#define CAPACITY_UNIT 4096u /* of disk capacity as peers tell it each other */

struct replica;

struct capacity {
    bool log_can_grow; /* the disk had room for another segment when it was last looked at */
    bool is_short;     /* as leader: refuses new jobs */
    bool is_awaited;   /* the log has said that the node does not begin for want of it */
};

void capacity_update(struct replica *r);
/* @jobs: it makes some, now or later. KTH_ERR_MEMORY, KTH_ERR_NOSPACE. */
enum kth_status capacity_for_command(const struct replica *r, bool jobs, size_t size);
bool capacity_for_entries(const struct replica *r, uint64_t payload_bytes, uint64_t count);
bool capacity_to_lead(const struct replica *r); /* for the first entry of a new leader */
uint64_t capacity_to_begin_bytes(const struct replica *r);
bool capacity_to_enter(const struct replica *r); /* a cluster, with a log that is yet to be made */
uint16_t capacity_units(const struct replica *r);

#endif
