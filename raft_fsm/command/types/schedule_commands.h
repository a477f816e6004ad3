/* schedule_commands.h - Commands and queries for cron schedules, which create recurring jobs.
 *
 * The state machine stores the cron expression and the time zone without parsing them. The leader
 * computes the occurrence times and proposes them in COMMAND_SCHEDULE_FIRE. Replicas therefore do
 * not need identical time zone files. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_SCHEDULE_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_SCHEDULE_COMMANDS_H

#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"

struct command;
struct job_spec;

/* The policy for occurrences that were missed, for example because there was no leader. */
enum schedule_missed {
    SCHEDULE_MISSED_SKIP = 0, /* Skip all missed occurrences. */
    SCHEDULE_MISSED_ONCE = 1, /* Run only the latest missed occurrence. */
    /* Run the latest missed occurrences, up to KTH_SCHEDULE_CATCH_UP_MAX. */
    SCHEDULE_MISSED_ALL = 2,
};

/* The policy for an occurrence that is due while the schedule's previous job is unfinished. */
enum schedule_overlap { SCHEDULE_OVERLAP_ALLOW = 0, SCHEDULE_OVERLAP_SKIP = 1 };

#define SCHEDULE_REVISION_ANY    0u
#define SCHEDULE_REVISION_ABSENT UINT64_MAX

/* COMMAND_SCHEDULE_SET creates or updates a schedule. The command is idempotent. */
struct command_schedule_set {
    struct slice name; /* Follows the rules for queue names. */
    struct slice cron; /* 1 to KTH_CRON_MAX bytes. */
    struct slice zone; /* At most KTH_ZONE_MAX bytes. Empty means UTC. */
    uint8_t missed;
    uint8_t overlap;
    struct slice job; /* The job template: an ENQUEUE of one job whose id is schedule_no_id(). */
    /* Version 2: the revision that the schedule must have, or SCHEDULE_REVISION_ABSENT if it must not
     * exist. Otherwise the command gets KTH_ERR_CONFLICT, unless it would change nothing. */
    uint64_t revision;
};
#define FIELDS_command_schedule_set(F)                                                \
    F(u8, missed), F(u8, overlap), F(size16, name), F(size16, cron), F(size16, zone), \
        F(size32, job), F(bytes, name), F(bytes, cron), F(bytes, zone), F(bytes, job)

/* Returns the placeholder id used in job templates, which has all bits set. */
struct kth_id schedule_no_id(void);

/* Returns the job id for an occurrence of the schedule @name. If another job already has this id,
 * the state machine gives the occurrence's job a different id. */
struct kth_id schedule_job_id(struct slice name, uint64_t occurrence_ms);

/* The body of COMMAND_SCHEDULE_DELETE, _PAUSE and _RESUME. Pausing and resuming are idempotent.
 * Occurrences during a pause are skipped. */
struct command_schedule_name {
    struct slice name;
    /* Version 2 of QUERY_SCHEDULE, which query_raise_version() selects. The result has all options of
     * the job template. */
    bool is_whole;
};
#define FIELDS_command_schedule_name(F) F(slice16, name)

/* COMMAND_SCHEDULE_RUN creates the schedule's job now, even if the schedule is paused. The client
 * chooses the job id, so the command is idempotent. */
struct command_schedule_run {
    struct kth_id id;
    struct slice name;
};
#define FIELDS_command_schedule_run(F) F(id, id), F(slice16, name)

/* The action of a COMMAND_SCHEDULE_FIRE, which only the leader proposes. The command fails with
 * KTH_ERR_STATE and has no effect if the schedule is paused or deleted, or if its revision or due
 * time has changed since the leader read them. */
enum schedule_fire_what {
    SCHEDULE_FIRE_PLAN = 1, /* Sets the first due time. */
    SCHEDULE_FIRE_RUN = 2,  /* Creates the job for the occurrence at run_ms. */
    SCHEDULE_FIRE_SKIP = 3, /* Advances the schedule without creating a job. */
    /* The leader could not compute the occurrence times, for example because a time zone file is
     * missing. The leader tries again at next_ms. */
    SCHEDULE_FIRE_DEFER = 4,
};

struct command_schedule_fire {
    struct slice name;
    uint64_t revision;
    /* The schedule's due time when the leader built this command, or 0 if no due time was set. */
    uint64_t due_ms;
    uint64_t run_ms;  /* For RUN, the occurrence to run, at or after due_ms. Otherwise 0. */
    uint64_t next_ms; /* The next due time, or 0 if there are no more occurrences. */
    uint32_t missed;  /* For RUN and SKIP, the number of occurrences that are skipped. */
    uint8_t what;
};
#define FIELDS_command_schedule_fire(F)                                                \
    F(u64, revision), F(u64, due_ms), F(u64, run_ms), F(u64, next_ms), F(u32, missed), \
        F(size16, name), F(u8, what), F(bytes, name)

/* Validates a job template, from which a schedule or a batch later creates a job. Returns KTH_OK,
 * or an error with a message in *@why. */
enum kth_status job_template_check(struct slice job, const char **why);

/* Like job_template_check(), but also rejects a job that belongs to a batch. */
enum kth_status schedule_job_check(struct slice job, const char **why);

/* Decodes the job template @job, which must already have been validated. */
void schedule_job_decode(struct slice job, struct job_spec *spec_out);

/* Appends @job to @to as a job template. The id of @job is ignored. */
void schedule_job_encode(struct buffer *to, const struct job_spec *job);

/* Encodes COMMAND_SCHEDULE_DELETE, _PAUSE or _RESUME, or QUERY_SCHEDULE. */
void command_encode_schedule_name(struct buffer *to, uint16_t type, struct slice name);

/* --- results --- */

/* The outcome of SCHEDULE_SET, SCHEDULE_PAUSE and SCHEDULE_RESUME, whose result is this value as a
 * u8 followed by the schedule's u64 revision. SCHEDULE_DELETE and SCHEDULE_FIRE return no body.
 * SCHEDULE_RUN returns a moved_result for the new job. */
enum schedule_set_what { SCHEDULE_SAME = 0, SCHEDULE_CREATED = 1, SCHEDULE_CHANGED = 2 };

struct schedule_set_result {
    uint8_t what;
    uint64_t revision;
};
#define FIELDS_schedule_set_result(F) F(u8, what), F(u64, revision)

void schedule_set_result_encode(struct buffer *to, const struct schedule_set_result *it);
enum kth_status schedule_set_result_decode(struct slice body,
                                           struct schedule_set_result *result_out);

/* The outcomes of an occurrence. Each row gives the constant's suffix, its number and its text. The
 * HTTP API returns these texts, so they must not change. */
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

/* Returns the static text for @outcome, or "unknown" for an unrecognized number. */
const char *schedule_outcome_text(int outcome);

struct schedule_past {
    uint64_t occurrence_ms; /* 0 for a manual run. */
    uint64_t at_ms;         /* When the occurrence was processed. */
    struct kth_id job;      /* Zero if no job was created. */
    uint32_t missed;        /* For MISSED, the number of missed occurrences. */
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
    struct slice job; /* The job template. Lists of schedules omit its args. */
    uint64_t revision;
    uint64_t created_ms;
    uint64_t changed_ms;
    uint64_t due_ms; /* The next due time, 0 if not yet computed, or SCHEDULE_NEVER. */
    uint64_t jobs;   /* Jobs created so far. */
    uint8_t missed;
    uint8_t overlap;
    uint8_t paused;
    uint8_t past_count;
    struct schedule_past past[KTH_SCHEDULE_PAST_MAX]; /* Oldest first. */
};
/* The past occurrences follow these fields. */
#define FIELDS_schedule_row(F)                                                               \
    F(slice16, name), F(slice16, cron), F(slice16, zone), F(slice32, job), F(u64, revision), \
        F(u64, created_ms), F(u64, changed_ms), F(u64, due_ms), F(u64, jobs), F(u8, missed), \
        F(u8, overlap), F(u8, paused), F(u8, past_count)

/* QUERY_SCHEDULE returns one row. QUERY_SCHEDULES returns a u16 count, the rows and a slice16
 * cursor. */
void schedule_row_encode(struct buffer *to, const struct schedule_row *it);
bool schedule_row_next(struct reader *from, struct schedule_row *row_out);

#endif
