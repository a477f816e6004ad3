/* capacity.h - Admission control for disk space and memory. */
#ifndef KTH_NODE_REPLICA_LOG_CAPACITY_H
#define KTH_NODE_REPLICA_LOG_CAPACITY_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/net/error.h"

#define CAPACITY_UNIT 4096u /* Peers report free log space in units of this many bytes. */

struct buffer;
struct peer;
struct replica;

struct capacity {
    bool log_can_grow; /* At the last check, the disk had space for another segment. */
    bool rejects_all;  /* Leader only: new jobs are being rejected regardless of their size. */
    bool is_short;     /* Leader only: all new jobs, or only large ones, are being rejected. */
    /* Leader only: the size of the largest rejected command while smaller jobs still fit, or 0. */
    size_t rejected_bytes;
    /* While is_short is true: when the leader may next transfer leadership to a node with space. */
    uint64_t transfer_ms;
    /* The node has already logged that it cannot start until disk space is freed. */
    bool is_awaited;
};

void capacity_update(struct replica *r);
/* Checks that there is capacity for a command of @size bytes. @jobs is true if the command creates
 * jobs, now or later. Returns KTH_OK, KTH_ERR_MEMORY or KTH_ERR_NOSPACE. */
enum kth_status capacity_for_command(const struct replica *r, bool jobs, size_t size);
/* Checks the same for jobs that a running job enqueues. They may use half of the reserved disk space,
 * and only the state machine limits their memory. */
enum kth_status capacity_for_running_job(const struct replica *r, size_t size);
/* Proposes the leader's own @command if there is capacity for it. Returns true if there was. */
bool capacity_propose(struct replica *r, const struct buffer *command);
/* Records that a command with jobs, of @size bytes, got KTH_ERR_NOSPACE. Space then counts as short
 * until such a command would fit. Smaller jobs that fit are still accepted. */
void capacity_on_rejected_jobs(struct replica *r, size_t size);
bool capacity_for_entries(const struct replica *r, uint64_t payload_bytes, uint64_t count);
/* Returns true if the log has space for the first entry of a new leader. */
bool capacity_to_lead(const struct replica *r);
uint64_t capacity_to_begin_bytes(const struct replica *r);
/* Returns true if the disk has space to create the log of a node that is joining a cluster. */
bool capacity_to_enter(const struct replica *r);
uint16_t capacity_units(const struct replica *r);
/* Returns true unless @peer has told this leader that it has less than @bytes of log space. */
bool capacity_peer_has(const struct peer *peer, uint64_t bytes);
/* Returns true if @peer has told this leader that it has too little disk space for new jobs. */
bool capacity_peer_is_short(const struct replica *r, const struct peer *peer);
/* Returns true if this node has too little disk space to accept new jobs. */
bool capacity_self_is_short(const struct replica *r);

#endif
