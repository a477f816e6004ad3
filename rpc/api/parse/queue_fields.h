/* queue_fields.h - Parses queue settings from a request. */
#ifndef KTH_RPC_API_PARSE_QUEUE_FIELDS_H
#define KTH_RPC_API_PARSE_QUEUE_FIELDS_H

#include "raft_fsm/command/command.h"
#include "rpc/json/fields.h"

/* Overwrites @settings with the fields of @object, where null selects the default. A command
 * changes settings in groups, such as rate_count together with rate_period_ms. @settings must
 * therefore start with the queue's current values. Returns a bit mask of the affected groups. */
uint32_t queue_settings_read(struct slice object, struct buffer *texts,
                             struct kth_queue_settings *settings, struct field_error *fault);

/* Parses a queue exported by another cluster. Returns false and sets @fault on error. */
bool queue_read_exported(struct slice object, struct buffer *texts,
                         struct command_queue_set *set_out, struct field_error *fault);

#endif
