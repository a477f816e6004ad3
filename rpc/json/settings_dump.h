/* settings_dump.h - Writes and reads the queues and schedules of a dump.
 *
 * The keys of a queue come from KTH_QUEUE_FIELDS, as its snapshot record does, so a new setting
 * needs no code here. A schedule has the key `record`, which holds the encoded options of its job in
 * base64, so neither does a new job option. The readable keys override that record. */
#ifndef KTH_RPC_JSON_SETTINGS_DUMP_H
#define KTH_RPC_JSON_SETTINGS_DUMP_H

#include "rpc/json/job_format.h"

/* Adds the kind, the name and the settings of a queue to the open object in @out. */
void queue_dump_add_line(struct json_out *out, struct slice name,
                         const struct kth_queue_settings *settings);

/* Reads the settings from @object, which must be valid JSON. Returns false and sets @error_out if a
 * setting is missing or out of range. */
bool queue_dump_read(struct slice object, struct kth_queue_settings *settings_out,
                     struct field_error *error_out);

/* Reads what queue_json_attributes() added to the line @object. The attributes point into @object or
 * @texts, which must have spare capacity for the size of @object. Returns false and sets @error_out
 * if an attribute is invalid. */
bool queue_dump_read_attributes(struct slice object, struct buffer *texts,
                                struct queue_attributes *attributes_out,
                                struct field_error *error_out);

/* Adds all keys of a schedule to the open object in @out. Marks the output as failed if the job's
 * args cannot be decompressed. */
void schedule_dump_add_line(struct json_out *out, const struct schedule_row *row);

/* Adds only the key `record` for the valid job template @job, unless the job has no options. */
void schedule_dump_add_record(struct json_out *out, struct slice job);

/* The commands that load a schedule. */
struct schedule_import {
    struct buffer set;   /* The SCHEDULE_SET. */
    struct buffer pause; /* The SCHEDULE_PAUSE to send afterwards. Empty if there is none. */
};

/* Reads the line @object, which must be valid JSON. Returns false and sets @error_out if the line is
 * invalid. The caller must release @import_out in both cases. */
bool schedule_import_read(struct slice object, struct schedule_import *import_out,
                          struct field_error *error_out);
void schedule_import_release(struct schedule_import *import);

/* Appends @set to @command, with the options that only the JSON value @record has. If there are
 * any, also appends @set unchanged to @fallback, which may be NULL. An absent @record has size 0.
 * Sets @error instead if the record is invalid. */
void schedule_import_encode(const struct command_schedule_set *set, struct slice record,
                            struct buffer *command, struct buffer *fallback,
                            struct field_error *error);

#endif
