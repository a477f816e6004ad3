/* chaos_load.h - A load generator that accounts for every job. It is used by `kathikon chaos` and
 * by tests with real nodes.
 *
 * Producer and worker threads enqueue and complete jobs continuously. Each thread has its own
 * client and retries until the cluster responds. A job's id ends with its number, and two bits per
 * job record its progress, so 100 million jobs take 25 MB.
 *
 * Call these functions only from the thread that started the load. Times are in milliseconds on the
 * monotonic clock. */
#ifndef KTH_CLIENT_CLI_LOADTEST_CHAOS_LOAD_H
#define KTH_CLIENT_CLI_LOADTEST_CHAOS_LOAD_H

#include <kathikon/kathikon.h>
#include <pthread.h>
#include <stdatomic.h>

#define CHAOS_JOBS_MAX    10000000u
#define CHAOS_THREADS_MAX 32u

struct chaos_load_options {
    const char *nodes; /* As in struct kth_client_options. */
    const char *queue;
    uint32_t per_second; /* Total enqueue rate, or 0 to use pause_us. */
    uint64_t jobs_max;
    /* The remaining options are for tests. */
    const char *name;   /* Client name, or NULL for "kathikon chaos". */
    unsigned producers; /* Number of producer threads. 0 means 4. */
    unsigned workers;   /* Number of worker threads. 0 means 4. */
    uint32_t pause_us;  /* A producer's delay between jobs if per_second is 0. */
    uint32_t lease_ms;  /* Lease timeout. 0 means 10 s. */
    /* If not 0, the args are incompressible, and their sizes are uniform up to this many bytes. */
    uint32_t args_bytes_max;
    uint32_t delay_ms; /* Every fourth job is delayed by this time. */
    /* Producers pause while more than this many jobs are uncompleted. 0 means no limit. */
    uint64_t behind_max;
    unsigned pollers; /* Number of workers that poll instead of blocking in a claim. */
    bool forgets;     /* The cluster may delete completed jobs before the test ends. */
    bool records;     /* Keep a struct chaos_record for each job in chaos_load.records. */
    /* Optional hook, called for each claimed job. If the hook returns true, the worker does not
     * complete the job. */
    bool (*refuses)(void *context, struct kth_client *client, const struct kth_claimed *job);
    void *context;
};

struct chaos_record {
    uint64_t begin_ms;           /* When the enqueue was first attempted. */
    atomic_uint_fast64_t end_ms; /* When the enqueue was acknowledged, or 0. */
    uint64_t token;              /* Lease token of the acknowledged completion, or 0. */
};

struct chaos_load {
    struct chaos_load_options options;
    struct kth_id id; /* The id of job 0. */
    atomic_uint_fast64_t numbers;
    atomic_uchar *acked; /* One bit per job: the enqueue was acknowledged. */
    atomic_uchar *done;  /* One bit per job: the completion was acknowledged. */
    struct chaos_record *records;
    atomic_uint_fast64_t acked_count;
    atomic_uint_fast64_t done_count;
    atomic_uint_fast64_t doubled;  /* Jobs completed with two different lease tokens. */
    atomic_uint_fast64_t repeated; /* Jobs claimed a second time. */
    atomic_uint_fast64_t refused;  /* Requests that the cluster rejected permanently. */
    atomic_uint_fast64_t no_room;  /* Enqueues retried because the disks were full. */
    atomic_uint_fast64_t again;    /* Enqueues retried for any other reason. */
    atomic_uint_fast64_t strange;  /* Unknown jobs, or jobs with the wrong arguments. */
    atomic_bool producers_stop;
    atomic_bool workers_stop;
    atomic_uint worker_number;
    pthread_mutex_t lock; /* Protects the next four fields. */
    /* chaos_load_wait() waits for an enqueue that began at or after this time. */
    uint64_t since_ms;
    uint64_t served_ms;
    uint64_t last_ms;  /* Time of the latest acknowledgment. */
    uint64_t pause_ms; /* Longest gap between acknowledgments. */
    unsigned thread_count;
    /* The producer threads, followed by the worker threads. */
    pthread_t threads[CHAOS_THREADS_MAX];
};

struct chaos_verdict {
    uint64_t enqueued;  /* Acknowledged jobs. */
    uint64_t completed; /* Acknowledged jobs that the cluster reports as completed. */
    uint64_t lost;      /* Acknowledged jobs that never completed or have disappeared. */
    uint64_t doubled;   /* Jobs whose completion was accepted twice. */
    uint64_t repeated;  /* Jobs claimed again after a lease expired. This is not an error. */
    uint64_t refused;   /* Requests that the cluster rejected permanently. */
};

uint64_t chaos_now_ms(void);
void chaos_pause_ms(uint32_t ms);

/* Returns true if a request should be retried, because its outcome is unknown or the cluster was
 * unavailable or full. */
bool chaos_is_retryable(enum kth_status status);

/* Starts the load. Returns NULL if the memory, a thread or the queue cannot be created, usually
 * after printing an error. */
struct chaos_load *chaos_load_start(const struct chaos_load_options *options);

/* Waits for the acknowledgment of an enqueue that began at or after @since_ms. Returns the time of
 * that acknowledgment, or 0 if none arrives within @ms. */
uint64_t chaos_load_wait(struct chaos_load *load, uint64_t since_ms, uint64_t ms);

struct kth_id chaos_load_id(const struct chaos_load *load, uint64_t number);

/* Extracts the job number from @id. Returns false if the job does not belong to this load. */
bool chaos_load_number(const struct chaos_load *load, const struct kth_id *id,
                       uint64_t *number_out);

/* Returns true if @args are exactly the args of the job @id. */
bool chaos_load_args_match(const struct chaos_load *load, const struct kth_id *id, const void *args,
                           size_t size);

/* Stops the producers and waits up to @ms for the queue to drain. Then queries the cluster for
 * every job that seems unfinished, and fills @verdict_out. Returns false if those queries fail, in
 * which case the verdict is incomplete. */
bool chaos_load_end(struct chaos_load *load, uint64_t ms, struct chaos_verdict *verdict_out);
void chaos_load_free(struct chaos_load *load);

#endif
