/* job_options.h - what only some jobs carry: a block of options behind the fields that all have.
 *
 * A block is a sequence of {u8 kind, u8 zero, u16 size, bytes}, by rising kind, each kind at most
 * once: so that the same options are the same bytes. It is checked once where it arrives, and read in
 * place from then on. README.md beside this file has the bytes of each kind. No I/O, any thread. */
#ifndef KTH_RAFT_FSM_COMMAND_JOB_OPTIONS_H
#define KTH_RAFT_FSM_COMMAND_JOB_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/bytes.h"
#include "raft_fsm/command/job.h"

/* Stored and sent: never reuse or change a number. */
enum job_option {
    JOB_OPTION_TAGS = 1, /* each {u8 size, bytes}: 1 to 64 bytes of printable UTF-8, 16 at most */
    JOB_OPTION_META =
        2, /* at most 4 KiB of any bytes, for people and programs; never interpreted */
    JOB_OPTION_UNIQUE = 3,   /* {u8 until, u8 replace, u64 span_ms, key}: see struct job_unique */
    JOB_OPTION_BATCH = 4,    /* the id of the batch that it is a member of */
    JOB_OPTION_AFTER = 5,    /* jobs that must be completed first: struct job_after */
    JOB_OPTION_RERUN_OF = 6, /* the id of the job that this one repeats; set by the cluster */
    /* These tell of whoever asked for the job, and are no part of what tells a repeated enqueue from another job. They are
     * always the last, for programs of earlier releases get the block without them.
     * The space of its unique key: the pattern of the right by which it was enqueued. Set by the cluster; without it the
     * space is the common one. */
    JOB_OPTION_NAMESPACE = 254,
    /* 1 to 640 bytes of printable UTF-8 that lead from the work to that one, never interpreted: a W3C traceparent. */
    JOB_OPTION_TRACE = 255,
};

struct job_unique {
    struct slice key;   /* 1 to 255 bytes of printable UTF-8; each space has each but once */
    struct slice space; /* JOB_OPTION_NAMESPACE, which job_unique_put() does not write */
    uint64_t span_ms;   /* 1 to KTH_DELAY_MS_MAX with KTH_UNIQUE_SPAN, else 0 */
    uint8_t until;      /* enum kth_unique_until */
    uint8_t replace;    /* 1: take the key from a holder that was never claimed; it is cancelled */
};

/* What is wrong with the block, in words that name option and limit; NULL: nothing. */
const char *job_options_error(struct slice options);

/* The same for what must have neither space nor trace. */
const char *job_options_untraced_error(struct slice options);

/* @options up to space and trace, if there are any. Requires: job_options_error() said NULL. */
struct slice job_options_untraced(struct slice options);

/* The bytes of the option @kind. False: the job has none. Requires: job_options_error() said NULL. */
bool job_option_find(struct slice options, enum job_option kind, struct slice *value_out);

/* True if the job has @tag. Requires as above. */
bool job_option_has_tag(struct slice options, struct slice tag);

/* The unique key that the job asks for. False: none. Requires: job_options_error() said NULL. */
bool job_unique_read(struct slice options, struct job_unique *unique_out);
static inline bool job_unique_find(struct slice options, struct job_unique *unique_out)
{
    return options.size > 0 && job_unique_read(options, unique_out); /* most jobs have no options */
}

/* Appends it, as job_option_put() does. */
void job_unique_put(struct buffer *to, const struct job_unique *unique);

/* Appends an option to a block that is being made. Requires: rising kinds. Too large a value marks the
 * buffer failed. */
void job_option_put(struct buffer *to, enum job_option kind, struct slice value);

/* What becomes of a job if one that it waits for is discarded or cancelled. */
enum job_after_failed {
    JOB_AFTER_CANCEL = 0, /* it is cancelled too */
    JOB_AFTER_RUN = 1,    /* it goes on as if that one were completed */
    JOB_AFTER_WAIT = 2,   /* it waits for a retry, and is cancelled if there can be none any more */
};

/* Encoded: {u8 failed, the ids}. */
struct job_after {
    uint8_t failed; /* enum job_after_failed */
    uint32_t count; /* 1 to KTH_AFTER_MAX */
    const uint8_t *ids;
};

/* False: a job with these options waits for none. */
bool job_after_find(struct slice options, struct job_after *after_out);
struct kth_id job_after_at(const struct job_after *after, uint32_t index);

/* Appends the option; as job_option_put(). */
void job_after_put(struct buffer *to, uint8_t failed, const struct kth_id *ids, size_t count);

/* The batch that a job with these options is a member of. False: it is in none. */
bool job_batch_find(struct slice options, struct kth_id *batch_out);

#endif
