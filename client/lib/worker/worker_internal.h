/* worker_internal.h - what the parts of the worker share. worker.c is the handle and its end,
 * worker_claim.c gets jobs, worker_task.c runs one and reports it,
 * worker_heartbeat.c renews leases, gives back what the worker does not run and obeys an operator, worker_keeper.c starts the
 * process that speaks for a worker that died, worker_state.c has what all these ask and wait for.
 *
 * A job is a task from the claim's answer until the cluster has heard how it ended. Its handler's place is
 * free as soon as that report is on its way: the next claim goes out right behind it, on the same
 * connection, so that a busy worker needs one round trip for each job. */
#ifndef KTH_CLIENT_LIB_WORKER_WORKER_INTERNAL_H
#define KTH_CLIENT_LIB_WORKER_WORKER_INTERNAL_H

#include <kathikon/worker.h>

#include <pthread.h>
#include <stdatomic.h>
#include <sys/types.h>

#include "client/lib/core/client.h"
#include "raft_fsm/base/limits.h"
#include "rpc/net/ring.h"

#define WORKER_CONCURRENCY_MAX 256u
#define WORKER_HANDLERS_MAX    64u
#define WORKER_TASKS_MAX       (2 * WORKER_CONCURRENCY_MAX) /* one runs, one is being reported */
#define WORKER_AGAIN_MS        200u                         /* after a call that found no cluster */
#define WORKER_LAST_MS         2000u  /* to tell the cluster, when the grace time is over */
#define WORKER_PATIENCE_MS     60000u /* with refusals, and with places that all hang */
#define WORKER_REFUSED_MS      5000u  /* after a refusal */
#define WORKER_UNKNOWN_MAX     64u

/* One claim's answer, which the tasks of its jobs share. */
struct worker_jobs {
    struct kth_claimed_list *list;
    size_t users; /* inside the lock */
};

enum task_state {
    TASK_FREE,
    TASK_READY, /* no thread has taken it yet */
    TASK_RUNNING,
    TASK_ENDED, /* its handler has returned, the cluster is being told */
};

enum task_outcome {
    OUTCOME_COMPLETE,
    OUTCOME_FAIL,
    OUTCOME_SNOOZE,
    OUTCOME_RELEASE,
};

/* One job of this worker. */
struct kth_task {
    struct kth_worker *worker;
    enum task_state state; /* inside the lock; the job and the times change only while it is FREE */
    struct ring in_state;  /* FREE, READY: among the others; inside the lock */
    uint64_t number;       /* of the job: each that it gets has another */
    struct worker_jobs *jobs;
    const struct kth_claimed *job;
    uint64_t begun_at_ms;
    uint64_t due_at_ms;     /* its handler has to return by then; 0: no limit; inside the lock */
    uint32_t time_limit_ms; /* that it has */
    bool overdue;           /* it fails, and is lost; inside the lock */
    bool overdue_told;      /* and the cluster has said so; inside the lock */
    bool hangs;             /* it has lost its place, and has not returned; inside the lock */
    bool progress_new; /* the cluster has not heard of it; inside the lock, like the next two */
    uint8_t percent;
    char note[KTH_NOTE_MAX + 1];
    atomic_bool cancelled;
    atomic_bool lost;
    atomic_uint_fast64_t
        lease_until_ms; /* by this machine's clock, and never later than the cluster's */

    /* Of the thread that runs it. */
    enum task_outcome outcome;
    bool backs_off; /* see kth_task_back_off() */
    uint8_t *result;
    size_t result_size;
    uint64_t delay_ms;
    struct kth_fail_options fail;
    char reason[KTH_REASON_MAX + 1];
};

struct worker_handler {
    char name[KTH_WORKER_NAME_MAX + 1];
    kth_handler *run;
    void *data;
    uint32_t time_limit_ms;
};

/* A thread that runs handlers. One that a handler ended is followed by another in the same place. */
struct worker_thread {
    struct kth_worker *worker;
    pthread_t id;     /* inside the lock */
    pthread_t before; /* to be joined, if `follows` */
    bool follows;
};

/* Jobs that this worker does not run, until the cluster has answered that they went back: its heartbeats renew all
 * leases of the session, so that one that was forgotten would never end. Nothing is claimed meanwhile, which bounds
 * them: those of all tasks and of one claim. */
struct worker_back {
    size_t count;
    bool fresh; /* one has come since the last try */
    struct kth_held leases[WORKER_TASKS_MAX + KTH_CLAIM_COUNT_MAX];
};

/* The pause of a worker that cannot run jobs; see kth_task_back_off(). */
struct worker_trouble {
    uint32_t pause_ms; /* 0: there is none */
    uint64_t since_ms; /* the last time that it became longer */
    uint64_t until_ms; /* nothing is claimed before */
};

/* A name of jobs that has no handler here. */
struct worker_unknown {
    uint64_t met_at_ms;
    uint64_t told_at_ms;
    char name[KTH_WORKER_NAME_MAX + 1];
};

/* When the worker stops by itself; see kth_worker_end_after(). */
struct worker_end {
    uint64_t jobs_max;
    uint64_t idle_ms;
    uint64_t begun;         /* jobs */
    uint64_t idle_since_ms; /* 0: it has not claimed yet */
};

/* Its keeper: `kathikon work --keeper`, of any release from 0.3 on, whose standard input is a socket of packets. Each has
 * the ids of all sessions that the worker has now; a zero id says that it needs no keeper any more. Without this word the
 * keeper fails the sessions' jobs when the worker's process has ended. Where the cluster is, it reads in the environment. */
#define WORKER_KEEPER_FLAG "--keeper"
struct worker_keeper {
    bool needless;
    int socket; /* -1: there is no keeper */
    /* What was started. It ends at once, and leaves the keeper in its process group; that is a child of this process only if
     * orphans are. 0: no child is left. */
    pid_t group;
    size_t setting_count;
    char *settings[8]; /* of its environment */
    size_t told_count;
    struct kth_id told[CLIENT_LANES_MAX];
};

struct kth_worker {
    struct kth_client *client;
    struct worker_keeper keeper;
    struct home home; /* the process whose threads it has */
    pthread_mutex_t lock;
    pthread_cond_t ready;   /* a job for a thread that has none */
    pthread_cond_t changed; /* anything else */
    struct ring tasks_free;
    struct ring tasks_ready;         /* the first is run first */
    atomic_uint_fast64_t stop_by_ms; /* the end of the grace time; 0: it is not to stop */
    atomic_bool quiet;               /* see worker_quiet() */
    bool over;                       /* inside the lock: threads end */
    bool started;
    bool beats; /* beat_thread runs */
    bool weighted;
    uint32_t busy;       /* handlers that run or are about to; inside the lock */
    uint32_t open;       /* tasks that are not FREE; inside the lock */
    uint32_t hung;       /* tasks that hang; inside the lock, like the next */
    uint64_t hung_at_ms; /* since when as many do as there are places */
    uint32_t concurrency;
    uint32_t thread_count; /* more than concurrency if handlers have hung; inside the lock */
    uint32_t lease_ms;
    uint32_t grace_ms;
    uint32_t lease_shortest_ms; /* of the tasks; inside the lock */
    uint64_t task_number;       /* the last one; inside the lock */
    struct worker_back back;    /* inside the lock, like the next two */
    struct worker_trouble trouble;
    struct worker_end end;
    kth_worker_listener *listener; /* NULL: nobody */
    void *listener_data;
    atomic_uint_fast64_t told_at_ms; /* that the cluster is away */
    uint64_t wish_at_ms;             /* when it last asked for one; of the thread that beats */
    size_t handler_count;
    size_t queue_count;
    pthread_t beat_thread;
    uint16_t weights[KTH_CLAIM_QUEUES_MAX];
    const char *queues[KTH_CLAIM_QUEUES_MAX];
    char queue_names[KTH_CLAIM_QUEUES_MAX][KTH_QUEUE_NAME_MAX + 1];
    char error[CLIENT_ERROR_SIZE];                       /* see kth_worker_error() */
    struct worker_handler handlers[WORKER_HANDLERS_MAX]; /* by name */
    struct worker_handler others;                        /* without a name; run is NULL: none */
    size_t unknown_count;                                /* inside the lock, like the next */
    struct worker_unknown unknown[WORKER_UNKNOWN_MAX];
    struct worker_thread threads[2 * WORKER_CONCURRENCY_MAX];
    struct kth_task tasks[WORKER_TASKS_MAX]; /* twice concurrency of them are used */
};

/* Keeps words for kth_worker_error() and returns @status. */
enum kth_status worker_fail(struct kth_worker *worker, enum kth_status status, const char *format,
                            ...) __attribute__((format(printf, 3, 4)));

/* Words for people, for whoever listens. */
void worker_tell(struct kth_worker *worker, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The same about a call that found no cluster: not again and again. */
void worker_tell_away(struct kth_worker *worker, const char *call, const char *words);

bool worker_is_stopping(const struct kth_worker *worker);

/* NULL: there is none for jobs of that name. */
const struct worker_handler *worker_handler_find(const struct kth_worker *worker, const char *name);

/* One thread more that runs handlers; false: there is none to be had. Inside the lock. */
bool worker_add_thread(struct kth_worker *worker);

/* Claims until the worker is to stop: KTH_OK; or until there is no use in it. */
enum kth_status worker_claim(struct kth_worker *worker);

/* Claims nothing more; what runs goes on, until kth_worker_stop() begins the grace time. Any thread. */
void worker_quiet(struct kth_worker *worker);

/* One task less has a job of @jobs; with the last they are freed. */
void worker_leave_jobs(struct kth_worker *worker, struct worker_jobs *jobs);

/* The job is over for this worker: its task is free for another. */
void worker_let_go(struct kth_worker *worker, struct kth_task *task);

/* The tasks begun before @asked_at_ms that are not in @held (NULL: none is) are lost; the others are
 * renewed. Sorts @held. */
void worker_lose(struct kth_worker *worker, uint64_t asked_at_ms, struct kth_held_list *held);

/* How often leases are renewed while @open tasks are, the shortest of @lease_shortest_ms. */
uint32_t worker_beat_every_ms(uint32_t open, uint32_t lease_shortest_ms);

/* The thread that renews leases and watches time limits. */
void *worker_beat(void *argument);

/* True if the same report may still be taken; the token sees to it that it counts once. */
bool worker_is_open(enum kth_status status);

/* @job goes back, so that others run it now. Inside the lock. */
void worker_give_back(struct kth_worker *worker, const struct kth_claimed *job);

/* @options: of the worker. */
void worker_keeper_init(struct worker_keeper *keeper, const struct kth_worker_options *options);

/* Starts it, if there is the tool, and processes may be started: else jobs wait for the ends of their leases. */
void worker_keeper_start(struct kth_worker *worker);

/* To be called before handlers get the jobs of a claim. */
void worker_keeper_tell(struct kth_worker *worker);

/* No job is left for which it would have to speak. */
void worker_keeper_dismiss(struct worker_keeper *keeper);

/* Reaps what has ended. True: no child is left. Of the thread that renews leases, then of the one that closes the worker. */
bool worker_keeper_reap(struct worker_keeper *keeper);

/* Leaves neither a child nor a descriptor. @mine: false in a child of fork(), whose parent has the keeper. */
void worker_keeper_release(struct worker_keeper *keeper, bool mine);

/* Waits for a change, @ms at most. Inside the lock. */
void worker_wait(struct kth_worker *worker, uint32_t ms);

/* Sleeps, but not longer than the worker lives. */
void worker_pause(struct kth_worker *worker, uint32_t ms);

#endif
