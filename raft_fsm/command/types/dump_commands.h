/* dump_commands.h - Moves jobs between clusters: the query behind `cluster dump`, the command behind
 * `cluster load`, and the record of a forced recovery that makes a load a merge. Included by
 * command.h. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_DUMP_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_DUMP_COMMANDS_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/command/job_export.h"

/* QUERY_EXPORT returns the record of one job; see job_export.h. */
struct query_export {
    struct kth_id id;
    bool with_occurrence; /* Version 2. */
    uint8_t version;      /* Set by the decoder. See LINKS_TABLE. */
};
#define FIELDS_query_export(F) F(id, id)

/* COMMAND_SPLIT records where the log that a forced recovery inherited from the old cluster ends.
 * The recovered node proposes it before any other command. The result has no body. */
struct command_split_point {
    uint64_t cluster_id; /* The id of the old cluster. Not 0. */
    uint64_t wall_ms;    /* The wall clock at the end of the inherited log. */
    uint64_t seq;        /* The seq of the last job that the inherited log stored. */
};
#define FIELDS_command_split_point(F) F(u64, cluster_id), F(u64, wall_ms), F(u64, seq)

#define IMPORT_DRY_RUN 1u /* Report each job's outcome, but store nothing. */
#define IMPORT_RUN     2u /* In a merge, do not hold a job that may have run here already. */
/* No missing job will arrive any more. A merge holds a job whose dependency or holder is unknown instead
 * of rejecting it. A job that is safe without its link to an unknown job is stored without that link. */
#define IMPORT_HOLD_ORPHANS 4u

#define IMPORT_COUNT_MAX 1000u

/* The error of a job that a merge has stored as cancelled. */
#define IMPORT_ERROR_HELD "held by the merge"

/* The error of an attempt that the import has ended. After a last attempt, the job is cancelled. */
#define IMPORT_ERROR_INTERRUPTED "the attempt was running when the job was exported"

/* COMMAND_IMPORT stores exported jobs in their state. It never changes a job whose id is known, so
 * the command is idempotent. A job is merged if its source is the cluster of the last SPLIT. */
struct command_import {
    uint8_t flags;
    /* If not 0, the jobs of other sources are merged too, and count as new from this time on. */
    uint64_t split_at_ms;
    /* The id of this cluster, which the state machine does not know. If not 0, a job from a cluster
     * that this one replaced is rejected unless it can be merged. */
    uint64_t cluster_id;
    /* 0 to IMPORT_COUNT_MAX items, each {u64 source, slice32 record}. Read with import_next(). */
    struct slice items;
};
#define FIELDS_command_import(F) \
    F(u8, flags), F(u64, split_at_ms), F(u64, cluster_id), F(slice32, items)

struct import_item {
    uint64_t source; /* The id of the cluster that exported the job, or 0 if unknown. */
    struct slice record;
};

/* Reads the next item from @items. Returns false at the end, or if the item is truncated. */
bool import_next(struct reader *items, struct import_item *item_out);

/* Returns the number of items in @import, which must be valid. */
uint32_t import_count(const struct command_import *import);

/* Adds a job to the IMPORT in @command. The buffer must contain only that command. */
void import_add(struct buffer *command, uint64_t source, const struct job_export *export);

/* What IMPORT did with a job. These numbers are sent over the network. */
enum import_outcome {
    IMPORT_REJECTED = 0, /* The row's status and text give the reason. */

    /* The job was stored. */
    IMPORT_STORED = 1,       /* It will run. */
    IMPORT_WITHOUT_KEY = 2,  /* It will run, but another job holds its unique key. */
    IMPORT_FINISHED = 3,     /* It had finished, or it is cancelled now as was decided before. */
    IMPORT_LAST_ATTEMPT = 4, /* It is cancelled, because it was executing its last attempt. */
    IMPORT_HELD = 5,         /* It is cancelled, because the merge cannot tell whether it ran. */

    /* The id is known, so nothing changed. */
    IMPORT_KNOWN = 6,
    IMPORT_OTHER_CONTENT = 7, /* The id belongs to a different job. */
    IMPORT_OTHER_END = 8,     /* The old cluster finished or retried the job differently. */

    /* The merge skipped a job from before the split, which has finished and been removed here. */
    IMPORT_FORGOTTEN = 9,
    IMPORT_FORGOTTEN_RETRIED = 10, /* The old cluster retried the job after the split. */

    IMPORT_OUTCOME_COUNT
};

static inline bool import_outcome_is_stored(uint8_t outcome)
{
    return outcome >= IMPORT_STORED && outcome <= IMPORT_HELD;
}

/* The result of IMPORT is the u64 cluster id of the last SPLIT, or 0 if there was none. One row for
 * each item follows. */
struct import_row {
    uint8_t outcome; /* enum import_outcome */
    uint16_t status; /* KTH_OK unless the job was rejected. KTH_ERR_NOT_FOUND: a job is missing. */
    struct slice text; /* For a stored job, a warning about its link, or empty. */
};
#define FIELDS_import_row(F) F(u8, outcome), F(u16, status), F(slice16, text)

void import_row_encode(struct buffer *to, const struct import_row *it);
bool import_row_next(struct reader *from, struct import_row *row_out);

#endif
