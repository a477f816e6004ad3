/* job_format.h - The one reader and the one writer of a job's definition as JSON.
 *
 * The HTTP API, the CLI, the outbox, the spool and dumps use the same keys. Their released formats
 * differ in a few values, which cannot be told apart by looking at them:
 *
 *                  HTTP                LINE                    DUMP
 *   args           verbatim JSON       verbatim JSON           a string or {"base64": ...}
 *   meta           verbatim JSON       a string or other JSON  a string or {"base64": ...}
 *   unique_until   a name or a span    a name or a span        a number, with unique_ms
 *   if_failed      a name              a name                  a number
 *   the zero id    an error            the same as no id       an error
 *
 * The HTTP and LINE formats also accept a payload as NAME_text or NAME_base64. */
#ifndef KTH_RPC_JSON_JOB_FORMAT_H
#define KTH_RPC_JSON_JOB_FORMAT_H

#include "rpc/json/fields.h"
#include "rpc/json/job_fields.h"
#include "rpc/json/json_write.h"

enum job_format {
    JOB_FORMAT_HTTP, /* A request or a response. */
    /* Only for writing: like JOB_FORMAT_HTTP, but payloads are always strings, never verbatim
     * JSON. */
    JOB_FORMAT_HTTP_TEXT,
    /* Only for job_read_imported(): a job exported from another cluster's API. */
    JOB_FORMAT_IMPORT,
    JOB_FORMAT_LINE, /* A line of `enqueue --jsonl` or of a spool file. */
    /* Only for reading: like JOB_FORMAT_LINE, but an invalid trace is ignored. */
    JOB_FORMAT_SPOOL,
    /* Only for reading: the `options` column of the outbox, which is a line with only the job's
     * options. An invalid trace is ignored. */
    JOB_FORMAT_OPTIONS,
    JOB_FORMAT_DUMP, /* A line of `cluster dump`. Ignores unknown keys. */
};

/* Reads @object, which must be valid JSON, into @job. A key that is absent leaves its field
 * unchanged, so @job can hold defaults. Returns false and sets @error_out if the job is invalid.
 *
 * The strings in @job point into @object or @texts. @texts must have spare capacity for the size of
 * @object. */
bool job_read(struct slice object, enum job_format format, struct buffer *texts,
              struct job_fields *job, struct field_error *error_out);

/* Selects which optional parts of an imported job to read. */
struct job_import_parts {
    bool unique; /* The unique key and its options. */
    bool after;  /* The dependencies and if_failed. */
};

/* Works like job_read(), for a job exported from another cluster. Ignores unknown keys, the job's
 * batch, and the parts that are not selected in @parts. The ignored values are not validated. */
bool job_read_imported(struct slice object, struct job_import_parts parts, struct buffer *texts,
                       struct job_fields *job, struct field_error *error_out);

/* Adds everything but the id and the arguments of @job to the open object in @out. */
void job_write(struct json_out *out, const struct job_fields *job, enum job_format format);

/* Each function adds the keys of one option, which are the same in all formats. */
void job_write_group(struct json_out *out, const struct job_group *group);
void job_write_expiry(struct json_out *out, const struct job_expiry *expiry);

/* Adds a payload, such as "args" or "result", to the open object in @out. */
void job_write_payload(struct json_out *out, const char *name, struct slice bytes,
                       enum job_format format);

#endif
