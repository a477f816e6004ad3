/* record_decode.h - one record of a snapshot back into what it was; trusts no byte.
 *
 * KTH_ERR_FORMAT: the bytes do not have the shape of the record. KTH_ERR_CORRUPT: they have, but say
 * what cannot be. On an error nothing is allocated. */
#ifndef KTH_RAFT_FSM_SNAPSHOT_RECORD_DECODE_H
#define KTH_RAFT_FSM_SNAPSHOT_RECORD_DECODE_H

#include "raft_fsm/snapshot/snapshot_format.h"
#include "raft_fsm/state/state.h"

struct head {
    struct fsm_core core;
    struct fsm_options options;
    struct snapshot_sums sums;
};

/* KTH_ERR_VERSION: the state has a feature level above @level_max, and nothing else of it is judged. */
enum kth_status head_decode(struct slice fields, uint64_t level_max, struct head *head_out);

/* @level is that of the head. @queue_out has all but the name, which is a slice of @fields. */
enum kth_status queue_decode(struct slice fields, uint64_t level, struct queue *queue_out,
                             uint32_t *slot_out, struct slice *name_out);

enum kth_status session_decode(struct slice fields, struct session *session_out);

/* The schedule's text is made in @cow; the caller owns it. */
enum kth_status schedule_decode(struct slice fields, struct cow *cow,
                                struct schedule *schedule_out);

/* The batch's text is made in @cow; the caller owns it. */
enum kth_status batch_decode_record(struct slice fields, uint64_t level, struct cow *cow,
                                    struct batch *batch_out);

/* The job's blobs are made in @cow; the caller owns them. References to queue and session are not
 * looked at. */
enum kth_status job_decode(struct slice fields, struct cow *cow, struct job *job_out);

#endif
