/* fsm.h - the whole face of the state machine: what is true about jobs, queues, leases and sessions.
 *
 * The next state is a function of (state, entry). No clock, random number, address or thread has a
 * part in it: time comes in the header of each entry. Replicas that applied the same entries have
 * the same state, the same answers and the same digest; replicas that restored a snapshot too.
 *
 * Threads: one owner (the loop). Only snapshot_write() may run on another thread, beside the
 * owner's changes. Memory: malloc failing inside fsm_apply() stops the process, for a replica must
 * not diverge. */
#ifndef KTH_RAFT_FSM_FSM_H
#define KTH_RAFT_FSM_FSM_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/features.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"

struct command;
struct job_spec;
struct fsm;

/* What this release knows (command/level_command.h). Whoever adds something to the log or the state that the release
 * before does not know raises it, gives it a line in base/features.h, and keeps to the old ways while fsm_level() is
 * lower. */
#define FSM_LEVEL 3u

/* The bounds that a state begins with; tests make them small. They decide what is refused and removed, so
 * that they are part of the state: a restored one keeps those of its snapshot. */
struct fsm_options {
    uint32_t jobs_max;        /* finished jobs included, and at level 1 remembered ids */
    uint64_t state_bytes_max; /* holds until the cluster agrees on another one: fsm_state_max() */
    uint64_t retention_ms;
    uint64_t dedup_window_ms;
    uint32_t tick_work_max;
    uint32_t events_max; /* kept for subscribers */
    uint32_t level_max;  /* FSM_LEVEL; tests pretend to be another release. May differ */
    /* KTH_QUEUES_KEPT and KTH_QUEUE_IDLE_MS; only tests make them small. No snapshot has them. */
    uint32_t queues_kept;
    uint64_t queue_idle_ms;
};

/* What every cluster has begun with since release 0.1.0. They never change, for its log may be replayed from
 * the first entry on: other ones come with a feature level (snapshot/README.md). */
void fsm_options_init(struct fsm_options *options);

/* An empty state machine, or NULL: no memory. @options is copied; NULL means defaults. */
struct fsm *fsm_new(const struct fsm_options *options);
void fsm_free(struct fsm *fsm);

/* Applies the payload of the log entry @index, which must be above the last one applied, and appends
 * one result for each command to @results (NULL: nobody asks). All commands get an answer; what
 * cannot be applied gets a status. KTH_ERR_FORMAT, KTH_ERR_VERSION: the entry as a whole cannot be
 * read; nothing but the index changes, on every node alike. */
enum kth_status fsm_apply(struct fsm *fsm, uint64_t index, struct slice batch,
                          struct buffer *results);

/* What the asker of a query may see; NULL: everything. Rows of other queues are left out of lists, and an id or a
 * name there is answered as one that nobody has. */
struct fsm_visibility {
    /* True if he may do any of @verbs (enum command_verb) on the queue or the schedule @name; if that is empty, on
     * all that there are or will be. */
    bool (*sees)(const struct fsm_visibility *visible, struct slice name, uint8_t verbs);
    struct slice user; /* his name: of the users he sees himself */
};

/* Answers a query (QUERY_TABLE in command/command_table.h) by appending one result. Changes nothing. */
void fsm_query(const struct fsm *fsm, struct slice query, const struct fsm_visibility *visible,
               struct buffer *result);

/* The feature level of the cluster, from 1, and the highest that this node knows: once the first is above
 * the second the node must not go on. */
uint64_t fsm_level(const struct fsm *fsm);
uint64_t fsm_level_known(const struct fsm *fsm);

uint64_t fsm_applied_index(const struct fsm *fsm);
uint64_t fsm_wall_ms(const struct fsm *fsm); /* replicated clocks, as of the last entry */
uint64_t fsm_lease_ms(const struct fsm *fsm);

/* When a tick is to be written: the earliest due time on each clock, UINT64_MAX for never. It is due once the
 * entry's wall_ms or lease_ms would reach the one or the other. Removals alone ask for one a second late, so that
 * one entry takes what a second brought, not one entry each; but at once while room is short. */
#define FSM_REMOVALS_LATE_MS 1000u
uint64_t fsm_due_wall_ms(const struct fsm *fsm);
uint64_t fsm_due_lease_ms(const struct fsm *fsm);

/* A schedule that the leader has to look at: see command/schedule_commands.h. Valid until the next
 * fsm_apply(). */
struct fsm_schedule {
    struct slice name;
    struct slice cron;
    struct slice zone;
    uint64_t revision;
    uint64_t due_ms; /* 0: it is to be planned, from changed_ms on */
    uint64_t changed_ms;
    uint8_t missed; /* enum schedule_missed */
};

/* True if @query asks to be held (QUERY_WAIT, QUERY_BATCH, QUERY_EVENTS with a wait_ms) and there is nothing to tell
 * it yet. For events *@cursor_out is how far was looked, which may be before the newest one: move the query
 * there with query_events_set_cursor() before the next look. */
bool fsm_query_waits(const struct fsm *fsm, const struct command *query,
                     const struct fsm_visibility *visible, uint64_t *cursor_out);

/* --- who may do what: see command/user_commands.h. Asked before a command enters the log, never after --- */

/* Valid until the next fsm_apply(). */
struct fsm_user {
    struct slice name;
    struct slice rights; /* see user_right_next() */
    uint8_t right_count;
    uint32_t token; /* its id; 0: the user was found by name */
    uint64_t token_expires_ms;
};

/* The entry that changed a user last; 0: there never was one. After a restore that of the snapshot, if it has users.
 * Not part of the replicated state. */
uint64_t fsm_users_index(const struct fsm *fsm);

/* USER_ANONYMOUS is always found, and has CLUSTER until somebody sets it. */
bool fsm_user_find(const struct fsm *fsm, struct slice name, struct fsm_user *user_out);

/* Also if the token has expired. */
bool fsm_user_by_token(const struct fsm *fsm, const uint8_t hash[KTH_TOKEN_HASH_BYTES],
                       struct fsm_user *user_out);
bool fsm_user_has_token(const struct fsm *fsm, struct slice name, uint32_t token);

/* The queue of a job; false: there is no such job, or not any more. */
bool fsm_job_queue(const struct fsm *fsm, const struct kth_id *job, struct slice *queue_out);

/* True while an enqueue under @id is answered by what had it, also if that was removed. */
bool fsm_job_is_known(const struct fsm *fsm, const struct kth_id *id);

/* True if what has or had the id of @spec was enqueued with the same content: the bytes behind the id of its item. */
bool fsm_job_is_same(const struct fsm *fsm, const struct job_spec *spec, struct slice content);

/* The batch that counts a job; false: there is no such job, or it is in none that goes on. */
bool fsm_job_batch(const struct fsm *fsm, const struct kth_id *job, struct kth_id *batch_out);

/* The queue of a batch's completion job, or the pattern of its owner, or empty if it has neither; false: there is no such batch. */
bool fsm_batch_queue(const struct fsm *fsm, const struct kth_id *batch, struct slice *queue_out);

/* The seq of the newest event. */
uint64_t fsm_event_last(const struct fsm *fsm);

/* What a query may be held for: an event of a job, or the end of a batch. */
struct fsm_news {
    struct kth_id id;   /* of the job or batch */
    struct slice queue; /* of the job; empty: it is a batch */
    uint64_t seq;       /* of the event */
    uint8_t state;      /* that the job is in after it */
};

/* From now on fsm_apply() calls @hear for each piece of news, in order; it must not call the state machine.
 * NULL: nobody listens. Not part of the replicated state. */
void fsm_listen(struct fsm *fsm, void (*hear)(void *context, const struct fsm_news *news),
                void *context);

/* What happened to a job, as the figures of a node want it. */
struct fsm_move {
    struct slice queue;
    struct slice worker;
    struct slice error; /* why an attempt failed; else empty */
    uint64_t at_ms;     /* on the wall clock, like since_ms */
    uint64_t since_ms;  /* of a claim: it could be since then; of an attempt's end: it began then */
    uint8_t event;      /* enum kth_job_event */
    uint8_t state;      /* that the job is in after it */
};

/* From now on fsm_apply() calls @see for each of them, in order. As with fsm_listen(), it must not call the state
 * machine, and is no part of the replicated state. */
void fsm_observe(struct fsm *fsm, void (*see)(void *context, const struct fsm_move *move),
                 void *context);

/* Records looked at so far by commands and queries, wherever in memory they lie; a job that moves counts for
 * eight. What a turn of the loop is measured in. Not part of the replicated state. */
uint64_t fsm_steps(const struct fsm *fsm);

/* When the first schedule is to be looked at, on the wall clock; UINT64_MAX: never. No tick helps it:
 * the leader proposes COMMAND_SCHEDULE_FIRE. */
uint64_t fsm_due_schedule_ms(const struct fsm *fsm);

#define FSM_SCHEDULES_AT_ONCE 128u

/* Schedules to be looked at now, at most @count_max and FSM_SCHEDULES_AT_ONCE of them; returns how many. */
uint32_t fsm_schedules_due(const struct fsm *fsm, uint64_t wall_ms,
                           struct fsm_schedule *schedules_out, uint32_t count_max);

/* The name of a queue in which a job became claimable, or that opened, since the last call for it, in the order in
 * which that happened; false: none is left. For waking blocked claims; not part of the replicated
 * state. The slice is valid until the next fsm_apply(). */
bool fsm_take_woken(struct fsm *fsm, struct slice *queue_out);

/* True if a claim of @queue would find a job now. */
bool fsm_has_claimable(const struct fsm *fsm, struct slice queue);

/* True if a claim of @queue would find a job that was there: it is not paused and below its limits. */
bool fsm_queue_is_open(const struct fsm *fsm, struct slice queue);

/* True if a claim under this number would not look at any queue: it was answered with jobs before,
 * or would be refused (no such session, a number that is too old, too many leases). Such a claim must
 * not wait for jobs. */
bool fsm_claim_is_settled(const struct fsm *fsm, const struct kth_id *session, uint64_t claim_no);

/* Equal on every node that has applied the same entries. Kept up to date at O(1) per change. */
uint64_t fsm_digest(const struct fsm *fsm);

/* Bytes of memory that the state takes (records, payloads, indexes). */
uint64_t fsm_state_bytes(const struct fsm *fsm);

/* What they may come to: new jobs are refused beyond it, and completed ones go early on the way there. The same on
 * each node, whatever memory it has: see command/state_max_command.h. */
uint64_t fsm_state_max(const struct fsm *fsm);

/* About how many bytes it will have more once @command, which makes jobs, is applied. That may be far more than
 * the command is long: some make a job like one that is there. */
uint64_t fsm_growth(const struct fsm *fsm, const struct command *command);

/* Recounts everything from scratch: counters, indexes, timers, leases, digest. True: all agree.
 * Else *@why_out is fixed text that names what does not. O(state); for tests and --verify. */
bool fsm_check(const struct fsm *fsm, const char **why_out);

/* Makes the state, which was restored from a backup, the first one of another cluster: all sessions end,
 * their jobs are given back without counting an attempt, and no token of the old cluster fits. */
void fsm_reset_after_restore(struct fsm *fsm);

/* --- snapshots --- */

/* A frozen view: O(pages) to take, and the owner goes on changing the state meanwhile. At most one
 * at a time: NULL if one is open already or there is no memory. */
struct fsm_snapshot;
struct fsm_snapshot *fsm_snapshot_begin(struct fsm *fsm);
void fsm_snapshot_end(struct fsm *fsm, struct fsm_snapshot *snapshot); /* owner's thread only */

/* Gives back a part of the memory that only an ended snapshot needed. Entries do that by themselves; this is
 * for times without any. */
void fsm_tidy(struct fsm *fsm);

uint64_t fsm_snapshot_index(const struct fsm_snapshot *snapshot);
uint64_t fsm_snapshot_digest(const struct fsm_snapshot *snapshot);

/* Where the encoded snapshot goes: called with pieces of at most FSM_SNAPSHOT_PIECE_MAX bytes, in
 * order; a status other than KTH_OK ends the writing and is passed on. */
#define FSM_SNAPSHOT_PIECE_MAX (256u * 1024)
typedef enum kth_status (*fsm_snapshot_sink)(void *context, struct slice piece);

/* Writes the frozen state as a sequence of pieces. May run on a pool thread. */
enum kth_status fsm_snapshot_write(const struct fsm_snapshot *snapshot, fsm_snapshot_sink sink,
                                   void *context);

/* Builds a new state machine aside, piece by piece; the old one serves meanwhile. Of @options only what no
 * snapshot has holds for it: level_max, queues_kept and queue_idle_ms. */
struct fsm_restore;
struct fsm_restore *fsm_restore_begin(const struct fsm_options *options);
/* KTH_ERR_FORMAT, KTH_ERR_VERSION, KTH_ERR_CORRUPT: the bytes are no whole, sound snapshot. */
enum kth_status fsm_restore_piece(struct fsm_restore *restore, struct slice piece);
/* Checks all (counts, digest, invariants of the records) and hands over the new state machine. Frees
 * @restore in either case. */
enum kth_status fsm_restore_end(struct fsm_restore *restore, struct fsm **fsm_out);
void fsm_restore_abort(struct fsm_restore *restore); /* NULL is fine */

/* Returns true if @cursor, from a scan of a batch, points at completed, cancelled or discarded members. */
bool member_cursor_is_at_finished(struct slice cursor);

#endif
