/* queue_fields.h - a queue's settings, as callers write them. */
#ifndef KTH_RPC_API_PARSE_QUEUE_FIELDS_H
#define KTH_RPC_API_PARSE_QUEUE_FIELDS_H

#include "raft_fsm/command/command.h"
#include "rpc/api/parse/fields.h"

/* Reads those that @object has over @settings, null being the default. Returns the groups that they belong to, since a
 * command sets whole groups (rate_count with rate_period_ms, say): so @settings begins with what the queue has. */
uint32_t queue_settings_read(struct slice object, struct buffer *texts,
                             struct kth_queue_settings *settings, struct field_error *fault);

/* A whole queue, as another cluster shows it. False: @fault. */
bool queue_read_shown(struct slice object, struct buffer *texts, struct command_queue_set *set_out,
                      struct field_error *fault);

#endif
