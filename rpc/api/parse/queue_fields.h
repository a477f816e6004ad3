/* queue_fields.h - Parses queue settings from a request. */
#ifndef KTH_RPC_API_PARSE_QUEUE_FIELDS_H
#define KTH_RPC_API_PARSE_QUEUE_FIELDS_H

#include "raft_fsm/command/command.h"
#include "rpc/json/fields.h"

/* Overwrites the settings and rules in @set with the fields of @object, where null selects the
 * default, and sets the masks. A command changes settings in groups, such as rate_count together with
 * rate_period_ms. @set must therefore start with the queue's current values. */
void queue_settings_read(struct slice object, struct buffer *texts,
                         struct command_queue_attributes *set, struct field_error *fault);

/* Parses a queue exported by another cluster. Returns false and sets @fault on error. */
bool queue_read_exported(struct slice object, struct buffer *texts,
                         struct command_queue_attributes *set_out, struct field_error *fault);

/* Appends the command for @set. That is a QUEUE_SET, unless @set changes attributes or has a
 * revision, which shows that the queue has attributes. */
void queue_change_encode(struct buffer *to, const struct command_queue_attributes *set);

#endif
