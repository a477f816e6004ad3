/* schedule_fields.h - Parses a cron schedule from a request. */
#ifndef KTH_RPC_API_PARSE_SCHEDULE_FIELDS_H
#define KTH_RPC_API_PARSE_SCHEDULE_FIELDS_H

#include "rpc/json/fields.h"

extern const char *const schedule_missed_words[]; /* Indexed by enum schedule_missed. */

/* Parses @object and encodes the command that sets the schedule @name. Returns true for a dry run,
 * in which case @command only queries the next due times. */
bool schedule_read(struct slice object, struct slice name, struct buffer *texts,
                   struct buffer *command, struct field_error *fault);

/* What an exported schedule needs besides the command that sets it. */
struct exported_schedule {
    struct buffer *fallback; /* Set by the caller; see schedule_import_encode(). */
    bool paused;
};

/* Works like schedule_read() for a schedule exported by another cluster. Returns false and sets
 * @fault on error. */
bool schedule_read_exported(struct slice object, struct buffer *texts, struct buffer *command,
                            struct exported_schedule *to, struct field_error *fault);

#endif
