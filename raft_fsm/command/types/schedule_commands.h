/* schedule_commands.h - commands and queries about schedules: jobs that are made by the calendar.
 *
 * The state machine keeps cron text and zone as they were given and understands neither: the leader
 * reads them, and proposes COMMAND_SCHEDULE_FIRE with the times that follow from them, so that zone
 * files are no part of what replicas must agree on.
 * Decoders check every length and bound; slices point into the input. No I/O, any thread. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_SCHEDULE_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_SCHEDULE_COMMANDS_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"

struct command;
struct job_spec;

/* What becomes of occurrences whose time passed while nobody could fire them. */
enum schedule_missed {
    SCHEDULE_MISSED_SKIP = 0, /* they do not run */
    SCHEDULE_MISSED_ONCE = 1, /* the latest of them runs */
    SCHEDULE_MISSED_ALL = 2,  /* the latest KTH_SCHEDULE_CATCH_UP_MAX of them run */
};

/* What becomes of an occurrence whose predecessor's job has not ended. */
enum schedule_overlap { SCHEDULE_OVERLAP_ALLOW = 0, SCHEDULE_OVERLAP_SKIP = 1 };

/* COMMAND_SCHEDULE_SET: creates the schedule or changes it; the same again changes nothing. */
struct command_schedule_set {
    struct slice name; /* as a queue's */
    struct slice cron; /* 1 to KTH_CRON_MAX bytes */
    struct slice zone; /* 0 to KTH_ZONE_MAX bytes; empty: UTC */
    uint8_t missed;
    uint8_t overlap;
    struct slice job; /* an ENQUEUE command of one job, whose id is schedule_no_id() */
};
#define FIELDS_command_schedule_set(F)                                                \
    F(u8, missed), F(u8, overlap), F(size16, name), F(size16, cron), F(size16, zone), \
        F(size32, job), F(bytes, name), F(bytes, cron), F(bytes, zone), F(bytes, job)

/* The id that stands in a job that is not made yet: all bits set. */
struct kth_id schedule_no_id(void);

/* The id of the job that an occurrence of the schedule @name makes, unless another job had it already. */
struct kth_id schedule_job_id(struct slice name, uint64_t occurrence_ms);

/* COMMAND_SCHEDULE_DELETE, _PAUSE, _RESUME. Paused again, or resumed again, changes nothing. What
 * would have come due during a pause is not made up for. */
struct command_schedule_name {
    struct slice name;
};
#define FIELDS_command_schedule_name(F) F(slice16, name)

/* COMMAND_SCHEDULE_RUN: makes a job now, paused or not. The client makes the job's id, so that the
 * same again finds the job that is there. */
struct command_schedule_run {
    struct kth_id id;
    struct slice name;
};
#define FIELDS_command_schedule_run(F) F(id, id), F(slice16, name)

/* COMMAND_SCHEDULE_FIRE: only a leader proposes it. It changes nothing (KTH_ERR_STATE) unless the
 * schedule runs and revision and due time are the ones that the leader saw. */
enum schedule_fire_what {
    SCHEDULE_FIRE_PLAN = 1,  /* the schedule had no due time: it gets one */
    SCHEDULE_FIRE_RUN = 2,   /* makes the job of run_ms */
    SCHEDULE_FIRE_SKIP = 3,  /* makes none */
    SCHEDULE_FIRE_DEFER = 4, /* the leader could not tell: it will look again at next_ms */
};

struct command_schedule_fire {
    struct slice name;
    uint64_t revision;
    uint64_t due_ms;  /* as the leader saw it; 0: none was planned */
    uint64_t run_ms;  /* RUN: the occurrence, due_ms or later; else 0 */
    uint64_t next_ms; /* due after that; 0: it never comes due again */
    uint32_t missed;  /* RUN and SKIP: occurrences before the one that runs, or all, that do not */
    uint8_t what;
};
#define FIELDS_command_schedule_fire(F)                                                \
    F(u64, revision), F(u64, due_ms), F(u64, run_ms), F(u64, next_ms), F(u32, missed), \
        F(size16, name), F(u8, what), F(bytes, name)

/* What is wrong with the bytes of a job that is made later, by a schedule or a batch; KTH_OK: nothing. */
enum kth_status job_template_check(struct slice job, const char **why);

/* The same for a schedule's, which can be in no batch. */
enum kth_status schedule_job_check(struct slice job, const char **why);

/* The job that @set makes; fields are in range once the command was decoded. */
void schedule_job_decode(struct slice job, struct job_spec *spec_out);

/* Encodes @job (its id is not looked at) into @to as command_schedule_set.job. */
void schedule_job_encode(struct buffer *to, const struct job_spec *job);

/* COMMAND_SCHEDULE_DELETE, _PAUSE, _RESUME and QUERY_SCHEDULE */
void command_encode_schedule_name(struct buffer *to, uint16_t type, struct slice name);

/* --- results --- */

/* SCHEDULE_SET: {u8 what, u64 revision}. PAUSE, RESUME: the same. DELETE, FIRE: no body.
 * RUN: a moved_result of the job. */
enum schedule_set_what { SCHEDULE_SAME = 0, SCHEDULE_CREATED = 1, SCHEDULE_CHANGED = 2 };

struct schedule_set_result {
    uint8_t what;
    uint64_t revision;
};
#define FIELDS_schedule_set_result(F) F(u8, what), F(u64, revision)

void schedule_set_result_encode(struct buffer *to, const struct schedule_set_result *it);
enum kth_status schedule_set_result_decode(struct slice body,
                                           struct schedule_set_result *result_out);

/* X(NAME, number, text): what became of an occurrence. */
#define SCHEDULE_OUTCOME_MAP(X)                 \
    X(RAN, 1, "ran")                            \
    X(MISSED, 2, "missed")                      \
    X(OVERLAP, 3, "skipped: the last one runs") \
    X(REFUSED, 4, "refused: a limit")           \
    X(BY_HAND, 5, "run by hand")                \
    X(DEFERRED, 6, "deferred: no zone file")

enum schedule_outcome {
#define X(name, number, text) SCHEDULE_OUTCOME_##name = number,
    SCHEDULE_OUTCOME_MAP(X)
#undef X
};

/* Fixed English text; "unknown" for a number outside the list. */
const char *schedule_outcome_text(int outcome);

struct schedule_past {
    uint64_t occurrence_ms; /* 0: by hand */
    uint64_t at_ms;         /* when it was dealt with */
    struct kth_id job;      /* zero: none was made */
    uint32_t missed;        /* MISSED: how many */
    uint8_t outcome;
    uint8_t zero[3];
};
#define FIELDS_schedule_past(F) \
    F(u64, occurrence_ms), F(u64, at_ms), F(id, job), F(u32, missed), F(u8, outcome)

#define SCHEDULE_NEVER UINT64_MAX

struct schedule_row {
    struct slice name;
    struct slice cron;
    struct slice zone;
    struct slice job; /* see struct command_schedule_set; in a list its args are empty */
    uint64_t revision;
    uint64_t created_ms;
    uint64_t changed_ms;
    uint64_t due_ms; /* 0: not planned yet; SCHEDULE_NEVER */
    uint64_t jobs;   /* made so far */
    uint8_t missed;
    uint8_t overlap;
    uint8_t paused;
    uint8_t past_count;
    struct schedule_past past[KTH_SCHEDULE_PAST_MAX]; /* oldest first */
};
/* These, then the past ones. */
#define FIELDS_schedule_row(F)                                                               \
    F(slice16, name), F(slice16, cron), F(slice16, zone), F(slice32, job), F(u64, revision), \
        F(u64, created_ms), F(u64, changed_ms), F(u64, due_ms), F(u64, jobs), F(u8, missed), \
        F(u8, overlap), F(u8, paused), F(u8, past_count)

/* QUERY_SCHEDULE: one row. QUERY_SCHEDULES: u16 count, that many, slice16 cursor. */
void schedule_row_encode(struct buffer *to, const struct schedule_row *it);
bool schedule_row_next(struct reader *from, struct schedule_row *row_out);

#endif
