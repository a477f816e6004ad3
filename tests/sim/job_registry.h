/* job_registry.h - Records the jobs and batches that clients requested, and each job's later
 * states.
 *
 * A client-generated id starts with the record's index, so lookup is direct. Jobs that the
 * cluster creates are found through a hash table. Job states come from the oracle's reference
 * model, so the checkers are independent of the state machine. */
#ifndef KTH_TESTS_SIM_JOB_REGISTRY_H
#define KTH_TESTS_SIM_JOB_REGISTRY_H

#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job.h"
#include "raft_fsm/command/job_rules.h"
#include "tests/support/prng.h"

#define BOOK_JOBS_MAX      8192u
#define BOOK_QUEUES_MAX    8u
#define BOOK_QUEUE_SPARE   6u /* has no jobs: see admin.c */
#define BOOK_QUEUE_CLERKS  7u /* see linear_client.c */
#define BOOK_SCHEDULES_MAX 3u
#define BOOK_RECENT        8u
#define BOOK_KEYS_MAX      6u
#define BOOK_AFTER_MAX     3u
#define BOOK_BATCHES_MAX   512u
#define BOOK_OPTIONS_MAX   192u
#define BOOK_BUCKETS       1024u

struct fact;
struct sim;

/* The groups of each queue. All jobs of one group have the same rules. */
enum book_group {
    BOOK_GROUP_NONE,
    BOOK_GROUP_FAIR,
    BOOK_GROUP_ALSO_FAIR,
    BOOK_GROUP_LIMITED,
    BOOK_GROUP_ORDERED,
    BOOK_GROUP_RATED,
    BOOK_GROUP_COUNT
};

struct job_view {  /* what of a job's record matters to checkers */
    uint8_t state; /* enum kth_job_state; 0: there is no such job (any more) */
    bool cancel_requested;
    uint8_t queue;      /* A removed job keeps its last queue. */
    uint8_t moved_from; /* The queue whose dead-letter rule moved the job, or BOOK_QUEUES_MAX. */
    uint16_t priority;
    uint32_t attempts;
    uint64_t token;
};

struct job_version { /* the job from entry @index on */
    uint64_t index;
    struct job_view view;
};

struct book_job {
    struct kth_id id;
    uint32_t number;
    uint32_t next; /* of those that the cluster made, in the same bucket; 0: none */
    /* As asked for; the same each time. */
    uint8_t queue;
    uint16_t priority;
    uint16_t max_attempts;
    uint32_t lease_ms;
    uint32_t args_begin;
    uint32_t args_size;
    uint64_t schedule_at_ms; /* A real time, which overrides the delay. */
    uint64_t schedule_in_ms;
    uint8_t key; /* that it wants for itself, from 1; 0: none */
    uint8_t key_until;
    bool key_replace;
    uint64_t key_span_ms;
    bool is_other_task;             /* Its task differs from the usual one, so its key does too. */
    uint64_t called_ms;             /* The call time of a relayed job, or 0. */
    uint32_t batch;                 /* that it is a member of, from 1; 0: none */
    uint32_t after[BOOK_AFTER_MAX]; /* jobs that it waits for */
    uint8_t after_count;
    uint8_t after_failed;              /* enum job_after_failed */
    uint8_t group;                     /* enum book_group */
    uint64_t expires_in_ms;            /* 0 for never. Below 1000, the job has already expired. */
    uint8_t options[BOOK_OPTIONS_MAX]; /* as it is encoded */
    size_t options_size;
    bool acked; /* a client was told that it is stored */
    /* As observed. */
    struct job_view view;
    uint64_t claimable_ms;        /* since when a claim may take it, in true time; 0: none may */
    struct job_version *versions; /* none: no node has stored it yet */
    uint32_t version_count;
    uint32_t version_capacity;
};

struct book_batch {
    struct kth_id id;
    struct kth_id job; /* that is made when it has ended */
    uint32_t need;
    uint8_t when; /* enum batch_when */
};

struct book {
    struct prng prng;
    struct book_job *jobs; /* BOOK_JOBS_MAX; the first is nobody's */
    uint32_t job_count;
    uint32_t buckets[BOOK_BUCKETS];              /* jobs that the cluster made */
    struct book_batch batches[BOOK_BATCHES_MAX]; /* the first is nobody's */
    uint32_t batch_count;
    uint32_t session_count;
    uint32_t recent[BOOK_RECENT]; /* jobs that changed last: where a stale read would show */
    uint32_t recent_count;
    uint32_t acked;
    uint32_t completed;
};

void book_init(struct book *book, uint64_t seed);
void book_release(struct book *book);

/* Makes a new one up; NULL: there are too many. */
struct book_job *book_job_new(struct book *book);
struct kth_id book_session_new(struct book *book);

/* 0: there are too many. */
uint32_t book_batch_new(struct book *book);
uint32_t book_batch_find(const struct book *book, const struct kth_id *id); /* 0: none */

/* Brings what became of the jobs up to date, after the command @fact. */
void book_follow(struct sim *sim, const struct fact *fact);

/* How many jobs are stored and have not ended. */
uint32_t book_open(const struct book *book);

/* Any that was made up, mostly young ones and those that changed last: with them something happens. */
struct book_job *book_any_job(struct book *book, struct prng *prng);

/* NULL: nobody made it up. */
struct book_job *book_job_find(struct book *book, const struct kth_id *id);

/* Lets the job ask for the key, the batch and the jobs before it that its fields say. */
void book_job_options(const struct book *book, struct book_job *job);

/* Returns the key and the rules of @group, which must not be BOOK_GROUP_NONE. */
struct job_group book_group_rules(uint8_t group);

struct slice book_queue_name(unsigned queue);
/* BOOK_QUEUES_MAX: it has another name. */
uint8_t book_queue_find(struct slice name);

struct slice book_schedule_name(unsigned schedule);
/* What the jobs of a schedule are, and with BOOK_SCHEDULES_MAX those that batches end with; always the same. */
void book_schedule_job(unsigned schedule, struct book_job *job);

/* The job as it was when it was given out under @token; NULL: it is not known any more. */
const struct job_view *book_view_claimed(const struct book_job *job, uint64_t token);

/* What a client asks for; @spec_out points to memory that stays. */
void book_spec(const struct book_job *job, struct job_spec *spec_out);

static inline bool job_state_is_end(uint8_t state)
{
    return state == KTH_JOB_COMPLETED || state == KTH_JOB_CANCELLED || state == KTH_JOB_DISCARDED;
}

#endif
