/* record_decode.h - Decodes and validates individual snapshot records, which are untrusted input.
 *
 * The functions return KTH_ERR_FORMAT if a record is malformed, and KTH_ERR_CORRUPT if it is well
 * formed but has impossible values. They allocate nothing on error. */
#ifndef KTH_RAFT_FSM_SNAPSHOT_RECORD_DECODE_H
#define KTH_RAFT_FSM_SNAPSHOT_RECORD_DECODE_H

#include "raft_fsm/snapshot/snapshot_format.h"
#include "raft_fsm/state/state.h"

struct head {
    struct fsm_core core;
    struct fsm_options options;
    struct snapshot_sums sums;
};

/* Decodes the head record. Returns KTH_ERR_VERSION, before checking any other value, if the feature
 * level is above @level_max. */
enum kth_status head_decode(struct slice fields, uint64_t level_max, struct head *head_out);

/* Decodes a queue. @level is the feature level from the head record. The name is not copied into
 * @queue_out. Instead, *@name_out points into @fields. */
enum kth_status queue_decode(struct slice fields, uint64_t level, struct queue *queue_out,
                             uint32_t *slot_out, struct slice *name_out);

enum kth_status session_decode(struct slice fields, uint64_t level, struct session *session_out);

/* Decodes a schedule. Allocates its text in @cow, and the caller owns the blob. */
enum kth_status schedule_decode(struct slice fields, struct cow *cow,
                                struct schedule *schedule_out);

/* Decodes a batch. Allocates its text in @cow, and the caller owns the blob. */
enum kth_status batch_decode_record(struct slice fields, uint64_t level, struct cow *cow,
                                    struct batch *batch_out);

/* Decodes a job. Allocates its blobs in @cow, and the caller owns them. Does not check the
 * references to the queue and the session. */
enum kth_status job_decode(struct slice fields, struct cow *cow, struct job *job_out);

/* Decodes the record of the last forced recovery into @fsm. */
enum kth_status split_record_restore(struct fsm *fsm, struct slice fields);

/* Restores the payload counters, which must precede the queues. */
enum kth_status payloads_record_restore(struct fsm *fsm, struct slice fields);

/* Restores what the disks can hold. */
enum kth_status disk_space_record_restore(struct fsm *fsm, struct slice fields);
enum kth_status evictions_record_restore(struct fsm *fsm, struct slice fields);
enum kth_status clock_lead_record_restore(struct fsm *fsm, struct slice fields);
enum kth_status lost_record_restore(struct fsm *fsm, struct slice fields);

#endif
