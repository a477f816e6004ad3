/* model.h - A deliberately naive reference implementation of the state machine.
 *
 * The model uses plain arrays and full scans, and stores no derived data. It applies the same
 * log entries as fsm_apply() and must return the same results. The two share only the codecs.
 * The model is written from the documented job model, which decides any disagreement. It suits
 * small tests only, because it frees memory only at the end. Not thread-safe. */
#ifndef KTH_TESTS_MODEL_MODEL_H
#define KTH_TESTS_MODEL_MODEL_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/result.h"
#include "raft_fsm/command/types/error_worker.h"
#include "raft_fsm/fsm.h"

/* The verb that ended the last lease, if it may be repeated. */
enum model_verb { VERB_NONE, VERB_COMPLETE, VERB_FAIL, VERB_SNOOZE, VERB_RELEASE };

struct model_batch;

struct model_group {
    struct model_group *next; /* In order of creation. */
    bool removed;
    struct slice queue;
    struct slice key;
    uint64_t turn; /* 0 if the group is not ready. */
    /* The priority of the first job, and the number of executing jobs, when the turn was taken. */
    uint16_t priority;
    uint32_t executing;
    uint64_t full_us;
    uint64_t throttled_until_ms;
};

/* The classes of finished jobs, in the order of their eviction. */
enum model_class {
    CLASS_NONE,
    CLASS_HISTORY,
    CLASS_UNDO,
    CLASS_DEAD_INPUT,
    CLASS_KEY,
    CLASS_DEPENDENCY,
    CLASS_MEMBER,
    CLASS_REPAIR,
    CLASS_CAUSE,
    CLASS_STOPPED_UNDO,
    CLASS_STOPPED_WORK,
    CLASS_WORK
};

struct model_kept {
    enum model_class as;
    enum model_class cancelled_as;
    bool is_passed;
    bool is_overdue;
    bool is_superseded; /* The job had lost its key, and has taken its successor's outcome. */
};

/* What a follower waits for, or what has stopped or replaced a cancelled job. */
struct model_link {
    bool exists;
    bool resumes;
    enum link_kind kind;
    struct model_job *job;     /* NULL if the link names a batch, or nothing. */
    struct model_batch *batch; /* Only for LINK_BATCH. */
};
#define MODEL_NO_LINK ((struct model_link){.exists = false})

struct model_job {
    struct kth_job view;    /* all that the outside sees */
    struct slice content;   /* as enqueued: same id and same content means the same job */
    bool gone;              /* removed; id, content and the last lease are remembered */
    uint64_t gone_at_ms;    /* on the lease clock if it has a gone_no */
    unsigned gone_queue;    /* From level 4 on: the place of a removed job's queue, plus 1. */
    uint64_t gone_no;       /* from level 2 on: by a counter; 0: it still takes a place */
    uint64_t order;         /* when it entered the state it is in, by a counter */
    bool due;               /* retryable and claimable */
    bool started;           /* claimed since it was enqueued, or retried after its end */
    bool displaced;         /* another job took the key that it held for a time */
    enum model_verb verb;   /* that ended the last lease */
    uint64_t session_no;    /* executing: the holder */
    uint64_t claim_no;      /* executing: the claim that took it */
    uint64_t deadline_ms;   /* executing: on the lease clock */
    uint32_t held_lease_ms; /* executing: what a heartbeat renews it by */
    struct slice checkpoint;
    uint64_t saves; /* While executing: the number of the last save of the checkpoint. */
    uint64_t waits; /* Bit i is set while the i-th dependency is unmet. */
    struct model_job *upstreams[KTH_AFTER_MAX]; /* The dependencies whose bits are set. */
    struct model_link link;
    uint64_t payload;   /* Identifies the args on disk, which reruns share. 0 for args in memory. */
    uint64_t retry_seq; /* The seq that its last retry took to wait again, or 0. */
    struct model_batch *batch; /* that it joined, be it gone by now; NULL: none */
    struct model_group *group; /* While the job is claimable, executing or the holder, else NULL. */
    bool is_hidden;            /* The consumer has changed the visibility timeout of this lease. */
    bool holds;                /* The job is the holder of its group. */
    bool goes_first;           /* The job is a due retry that passes its group's other jobs. */
    struct model_kept kept;
    unsigned crashes;      /* How many of the last errors were crashes. */
    uint64_t postponed_ms; /* When a claim first postponed the retryable job, or 0. */
    bool is_prefetched;    /* These flags describe the latest lease. */
    bool is_isolated;
    bool is_receive;
    bool is_cancelling;          /* The cancel of its batch covers the job. */
    bool has_explicit_limit;     /* Its queue had set 20 attempts. */
    bool is_dropped;             /* A relayed duplicate that has left only a tombstone. */
    struct kth_id duplicate_of;  /* The holder, if it was cancelled or dropped as a duplicate. */
    struct model_job *original;  /* The first original of a rerun, or NULL. */
    struct model_job *copies[4]; /* Its linked reruns, newest first, and then NULL. */
    struct error_worker workers[KTH_ERRORS_MAX]; /* One for each error. */
};

struct model_session {
    bool open;
    struct session_row row;
    uint64_t deadline_ms; /* on the lease clock */
    bool renewed;         /* while it holds jobs, its time begins anew */
    bool expired;         /* open only for its leases */
    uint64_t *given;      /* every claim number that gave jobs */
    unsigned given_count;
    uint64_t process;
    struct slice tasks; /* The declared names, or empty for all tasks. */
};

struct model_queue {
    struct slice name; /* empty: deleted; the place is given to the next new queue */
    bool woken;
    struct kth_queue_settings settings;
    uint64_t parts; /* of the rate limit's bucket, at parts_at_ms on the lease clock */
    uint64_t parts_at_ms;
    uint64_t served;
    uint64_t ungrouped_turn;
    uint64_t closed_until_ms;
    uint64_t purge_cutoff; /* A purge selects the scheduled jobs up to it, until the next time. */
    uint64_t purge_until_ms;
    uint64_t throttled_until_ms; /* 0 once a tick or a resume has ended the throttle. */
    unsigned scarce_starts;      /* Consecutive starts that found the rate scarce. */
    uint64_t expiry_ms;          /* When the queue may expire if it stays idle; 0 if unknown. */
    struct pause_result pause;   /* since_ms 0: nobody has said who paused it */
    struct queue_attributes attributes;
    /* Name of the expired queue, which keeps its slot while events refer to it. */
    struct slice lapsed_name;
};

struct model_schedule {
    bool deleted;
    struct schedule_row row; /* all that the outside sees */
    uint64_t look_ms;        /* when the leader has to look at it */
    struct kth_id last_job;
};

struct model_member {
    struct kth_id id;  /* a job, or a batch */
    uint8_t state;     /* in which it ended; 0: it has not */
    uint64_t ended_no; /* by a counter */
    bool is_uncounted; /* It meets no `need`. */
};

struct model_batch {
    bool deleted;
    bool patient;         /* it waits for the retry of members that failed */
    struct slice owner;   /* a pattern of queues; empty: none */
    struct batch_row row; /* all that the outside sees */
    unsigned depth;
    uint64_t seq; /* The model's seq when the batch was opened. */
    struct model_batch *outer;
    bool counts_once;   /* It was opened at level 10. */
    bool cancels_inner; /* It was cancelled at level 10. */
    bool is_prevented;  /* It has stored its callback job as cancelled, and not succeeded since. */
    bool may_reopen;    /* It has failed, and the retry of a member undoes that. */
    uint64_t idle_since_ms;
    bool is_missed; /* It was removed below level 6, so its outer batch reports a lost result. */
    struct model_member *members;
    unsigned member_count;
    uint64_t dropped_no; /* the last failure that the list of them has no room for */
};

struct model_user {
    bool deleted;
    unsigned number; /* from 1, and never given again */
    struct slice name;
    struct slice rights;
    uint8_t right_count;
};

struct model_token {
    bool gone;
    bool revoked;   /* It went at feature level 10 or later. */
    unsigned owner; /* the number of a user, who may be deleted */
    uint64_t created_ms;
    uint64_t expires_ms;
    uint8_t hash[KTH_TOKEN_HASH_BYTES];
};

struct model {
    struct event_row *events; /* all that ever happened; queues are left out... */
    unsigned *event_queues;   /* ...and stand here, by their places */
    uint64_t event_count;
    struct fsm_options options;
    bool limits_waiting;           /* The job that is being enqueued comes from a client. */
    const struct model_job *adder; /* The running job that is enqueueing, or NULL. */
    struct kth_id holder;          /* The holder that the latest KTH_ERR_DUPLICATE names. */
    uint32_t level;
    uint64_t payload_max;
    uint64_t payload_space; /* What the disks can hold, or 0 for plenty. */
    uint64_t lead_end_ms;   /* When real time catches up with the wall clock, or 0. */
    uint64_t wall_ms;
    uint64_t lease_ms;
    uint64_t seq;
    uint64_t order;
    uint64_t gone_no;
    uint64_t token;
    uint64_t session_no;
    uint64_t schedule_no;
    struct stats_result totals; /* the ever rising ones; the others are counted when asked for */

    struct model_job **jobs; /* by seq; gone ones stay until they are forgotten */
    unsigned job_count;
    struct model_session *sessions; /* by number; ended ones stay */
    unsigned session_count;
    struct model_schedule *schedules; /* by creation; deleted ones stay */
    unsigned schedule_count;
    struct model_batch **batches; /* by creation; deleted ones stay */
    unsigned batch_count;
    uint64_t member_ended_no;
    struct model_group *groups;
    struct model_user *users; /* by creation; deleted ones stay, like the tokens */
    unsigned user_count;
    struct model_token *user_tokens;
    unsigned user_token_count;
    struct model_queue *queues; /* in the order of first use */
    unsigned queue_count;
    unsigned *woken; /* queues in which a job became claimable, in that order */
    unsigned woken_count;

    void **memory; /* all that was allocated, freed at the end */
    unsigned memory_count;
};

struct model *model_new(const struct fsm_options *options);
void model_free(struct model *model);

/* As fsm_apply(), but results carry no texts. */
enum kth_status model_apply(struct model *model, struct slice entry, struct buffer *results);

/* --- questions; each is a scan --- */

/* The job, not gone; NULL: none. */
const struct model_job *model_job_find(const struct model *model, const struct kth_id *id);

bool model_claimable(const struct model_job *job);

/* The queue of that name; NULL: none. */
struct model_queue *model_queue_find(const struct model *model, struct slice name);

/* Claims that the rate limit of @queue allows now; UINT32_MAX: it has none. */
uint32_t model_rate_left(const struct model *model, const struct model_queue *queue);

/* True if the settings of @queue let a job out now. */
bool model_is_open(const struct model *model, struct slice queue);

/* The job of @queue that is claimed next, open or not; NULL: none. */
struct model_job *model_claim_next(const struct model *model, struct slice queue);

/* The same for @session, which may be NULL for a session that takes all tasks. */
struct model_job *model_claim_next_for(const struct model *model, struct slice queue,
                                       const struct model_session *session);

/* Returns true if @session has declared @task. */
bool model_declares(const struct model_session *session, struct slice task);

/* Returns true if a claim of @session would skip @job. @session may be NULL. */
bool model_skips(const struct model_session *session, const struct model_job *job);

/* The jobs of a queue and state in the order of that state; returns how many, at most @count_max. */
unsigned model_list(const struct model *model, struct slice queue, uint8_t state,
                    const struct model_job **jobs_out, unsigned count_max);

/* Counts by state and what else can be counted; memory and digest are 0. */
void model_stats(const struct model *model, struct stats_result *stats_out);
void model_queue_row(const struct model *model, struct slice queue, struct queue_row *row_out);
unsigned model_leases(const struct model *model, uint64_t session_no);

/* As fsm_claim_is_settled(). */
bool model_claim_is_settled(const struct model *model, const struct kth_id *session,
                            uint64_t claim_no);

uint64_t model_due_wall_ms(const struct model *model);
uint64_t model_due_lease_ms(const struct model *model);

/* Returns the time on the lease clock at which the next lease or session ends. */
uint64_t model_next_deadline_ms(const struct model *model);

/* As fsm_due_schedule_ms(). */
uint64_t model_due_schedule_ms(const struct model *model);

/* As fsm_take_woken(). */
bool model_take_woken(struct model *model, struct slice *queue_out);

/* The meta of a generated SQS message. */
#define MODEL_MESSAGE_META "{\"sqs\":{\"sender\":\"a\"}}"
bool model_is_message(const struct model_job *job);

/* Returns when its queue's retention period ends for @job, or 0 if no such period applies. */
uint64_t model_retention_end_ms(const struct model *model, const struct model_job *job);

#endif
