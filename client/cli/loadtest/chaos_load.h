/* chaos_load.h - a load whose every job is accounted for: that of `kathikon chaos`, and of tests with real nodes.
 *
 * Threads enqueue jobs and complete them all the time, each with a handle of its own, and keep at them until the cluster
 * has answered. A job's id ends with its number, and two bits say what became of it: a hundred million take 25 MB. The
 * functions belong to the thread that started it. Times are ms on the monotonic clock. */
#ifndef KTH_CLIENT_CLI_LOADTEST_CHAOS_LOAD_H
#define KTH_CLIENT_CLI_LOADTEST_CHAOS_LOAD_H

#include <kathikon/kathikon.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#define CHAOS_JOBS_MAX    10000000u
#define CHAOS_THREADS_MAX 32u

struct chaos_load_options {
    const char *nodes; /* as in struct kth_client_options */
    const char *queue;
    uint32_t per_second; /* of all producers; 0: see pause_us */
    uint64_t jobs_max;
    /* What follows is for tests. */
    const char *name;    /* of the handles; NULL: the tool's */
    unsigned producers;  /* 0: 4 */
    unsigned workers;    /* 0: 4 */
    uint32_t pause_us;   /* of a producer between one job and the next, without per_second */
    uint32_t lease_ms;   /* 0: 10 s */
    uint64_t behind_max; /* producers wait for workers that are further behind; 0: they do not */
    unsigned pollers;    /* so many workers ask without waiting for jobs */
    bool forgets;        /* completed jobs need not be there in the end */
    bool records;        /* chaos_load.records is kept */
    /* True: the job was dealt with, and is not to be completed. */
    bool (*refuses)(void *context, struct kth_client *client, const struct kth_claimed *job);
    void *context;
};

struct chaos_record {
    uint64_t begin_ms;           /* when its enqueue was first tried */
    atomic_uint_fast64_t end_ms; /* and was acknowledged; 0: not yet */
    uint64_t token;              /* of the completion that a worker was told of; 0: none */
};

struct chaos_load {
    struct chaos_load_options options;
    struct kth_id id; /* of job 0 */
    atomic_uint_fast64_t numbers;
    atomic_uchar *acked; /* a bit for each job: the cluster has it */
    atomic_uchar *done;  /* a worker was told that it is completed */
    struct chaos_record *records;
    atomic_uint_fast64_t acked_count;
    atomic_uint_fast64_t done_count;
    atomic_uint_fast64_t doubled;  /* completed under two tokens */
    atomic_uint_fast64_t repeated; /* given out a second time */
    atomic_uint_fast64_t refused;  /* for good */
    atomic_uint_fast64_t no_room;  /* refused for now, for want of room on disks */
    atomic_uint_fast64_t again;    /* enqueues that had to be made again for another reason */
    atomic_uint_fast64_t strange;  /* jobs that nobody made, or with the arguments of another */
    atomic_bool producers_stop;
    atomic_bool workers_stop;
    atomic_uint worker_number;
    pthread_mutex_t lock; /* guards the four below */
    uint64_t since_ms;    /* see chaos_load_wait() */
    uint64_t served_ms;
    uint64_t last_ms;  /* of an acknowledgement */
    uint64_t pause_ms; /* the longest time without one */
    unsigned thread_count;
    pthread_t threads[CHAOS_THREADS_MAX]; /* producers first */
};

struct chaos_verdict {
    uint64_t enqueued;  /* acknowledged */
    uint64_t completed; /* of these, by the cluster's own word */
    uint64_t lost;      /* acknowledged, and not completed in the end, or without a trace */
    uint64_t doubled;   /* whose completion was accepted twice */
    uint64_t repeated;  /* given out more than once, because a lease had ended: no fault */
    uint64_t refused;   /* calls that the cluster refused for good */
};

uint64_t chaos_now_ms(void);
void chaos_pause_ms(uint32_t ms);

/* NULL: no memory, no thread, or no queue; it was said. */
struct chaos_load *chaos_load_start(const struct chaos_load_options *options);

/* When the next enqueue was acknowledged that began at or after @since_ms; 0: none was within @ms. */
uint64_t chaos_load_wait(struct chaos_load *load, uint64_t since_ms, uint64_t ms);

struct kth_id chaos_load_id(const struct chaos_load *load, uint64_t number);

/* The number of a job of this load; false: it is none. */
bool chaos_load_number(const struct chaos_load *load, const struct kth_id *id,
                       uint64_t *number_out);

/* No new jobs; waits at most @ms until all are done, and asks the cluster for those that seem not to be.
 * False: it could not be asked, and nothing is known of them. */
bool chaos_load_end(struct chaos_load *load, uint64_t ms, struct chaos_verdict *verdict_out);
void chaos_load_free(struct chaos_load *load);

#endif
