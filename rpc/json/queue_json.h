/* queue_json.h - Writes queues as JSON, with the same keys as `kathikon --json queues`. */
#ifndef KTH_RPC_JSON_QUEUE_JSON_H
#define KTH_RPC_JSON_QUEUE_JSON_H

#include "raft_fsm/command/result.h"
#include "rpc/json/json_write.h"

/* Adds "counts", the number of jobs in each state. */
void queue_json_counts(struct json_out *out, const uint64_t counts[KTH_JOB_STATE_COUNT]);

/* Writes a row of the queue list: the name, the counts, and the age of the oldest available job. */
void queue_json_row(struct json_out *out, const struct queue_row *row);

/* Writes the row plus the queue's settings. Adds the reason for a pause unless @pause is NULL. */
void queue_json(struct json_out *out, const struct queue_result *queue,
                const struct pause_result *pause);

#endif
