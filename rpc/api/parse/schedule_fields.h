/* schedule_fields.h - a schedule, as callers write it. */
#ifndef KTH_RPC_API_PARSE_SCHEDULE_FIELDS_H
#define KTH_RPC_API_PARSE_SCHEDULE_FIELDS_H

#include "rpc/api/parse/fields.h"

extern const char *const schedule_missed_words[]; /* by enum schedule_missed; ends with NULL */

/* Encodes what @object says of the schedule @name into @command. True: it is dry, and the command asks only when it would
 * come due. */
bool schedule_read(struct slice object, struct slice name, struct buffer *texts,
                   struct buffer *command, struct field_error *fault);

/* The same for a schedule as another cluster shows it, which may be paused there. False: @fault. */
bool schedule_read_shown(struct slice object, struct buffer *texts, struct buffer *command,
                         bool *paused_out, struct field_error *fault);

#endif
