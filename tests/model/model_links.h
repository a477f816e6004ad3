/* model_links.h - Internal declarations for the model's dependencies and links. See "Links" in
 * raft_fsm/README.md for the rules. */
#ifndef KTH_TESTS_MODEL_MODEL_LINKS_H
#define KTH_TESTS_MODEL_MODEL_LINKS_H

#include "tests/model/model_parts.h"

/* How a job depends on another job, in the order in which that job's outcome reaches them. */
enum model_edge {
    EDGE_FOLLOWER,
    EDGE_SUPERSEDED, /* A follower that has lost its key to the other job. */
    EDGE_STOPPED,
    EDGE_DEPENDENT,
    EDGE_PATIENT, /* A dependent that waits for the retry of a failed dependency. */
    EDGE_UNMET,   /* A dependent that was cancelled while it waited. */
    EDGE_NONE,
};

/* Sets of edges. */
#define EDGES_ALL       ((1u << EDGE_NONE) - 1)
#define EDGES_FOLLOWING (1u << EDGE_FOLLOWER | 1u << EDGE_SUPERSEDED)
#define EDGES_WAITING   (EDGES_FOLLOWING | 1u << EDGE_DEPENDENT | 1u << EDGE_PATIENT)

static inline struct model_link model_link_to(struct model_job *job, enum link_kind kind)
{
    return (struct model_link){.exists = true, .kind = kind, .job = job};
}

static inline bool model_has_failed(const struct model_job *job)
{
    return !job->gone && job->view.state > KTH_JOB_COMPLETED;
}

static inline bool model_is_stopped(const struct model_job *job)
{
    return model_has_failed(job) && job->link.resumes;
}

/* Returns true if @job was cancelled because a newer job has taken its key. */
static inline bool model_is_replaced(const struct model_job *job)
{
    return model_has_failed(job) && job->kept.cancelled_as == CLASS_HISTORY &&
           kth_id_is_zero(&job->duplicate_of);
}

static inline bool model_is_restart(const struct model_job *job)
{
    return job->link.kind == LINK_RESTART || job->link.kind == LINK_PREEMPTS;
}

/* --- model_chain.c --- */

/* Returns the edge that the link of @job forms. */
enum model_edge model_link_edge(const struct model_job *job);
/* Returns true if @job has an edge in the set @edges to @upstream. */
bool model_depends_on(const struct model_job *job, const struct model_job *upstream,
                      unsigned edges);
/* Returns true if any job has an edge in the set @edges to @upstream. */
bool model_has_dependents(const struct model *model, const struct model_job *upstream,
                          unsigned edges);
/* Returns the position of @job among the jobs with the same edge to one job. */
uint64_t model_edge_order(const struct model_job *job);
/* Makes @job wait for the dependencies whose bits are set in @waits. */
void model_chain_wait(struct model *model, struct model_job *job, uint64_t waits);
/* Returns the first failed dependency that must stop the waiting @job, or NULL. */
struct model_job *model_chain_failed(const struct model_job *job);

/* --- model_stop.c --- */

/* Cancels the waiting @job because @cause has failed or was removed. */
void model_stop(struct model *model, struct model_job *job, struct model_job *cause,
                enum link_kind kind);
/* Keeps @job from resuming, if it is stopped. */
void model_give_up(struct model_job *job);
/* Returns the id that @link names, which may be zero. */
struct kth_id model_link_id(const struct model_link *link);

/* --- model_search.c --- */

/* Returns true unless it is certain that @from never has to wait for @job. */
bool model_may_wait_for(const struct model *model, const struct model_job *from,
                        const struct model_job *job);
/* Returns true if it is certain that a new job with @options would wait for @job. */
bool model_would_wait_for(const struct model *model, struct slice options,
                          const struct model_job *job);
/* Returns true if a job downstream of @job along the @edges @matches, or if there are too many. */
bool model_any_downstream(const struct model *model, const struct model_job *job, unsigned edges,
                          bool (*matches)(const struct model *model, const struct model_job *job));

/* --- model_follow.c --- */

/* Returns the latest follower of @holder if that is a restart, or else NULL. */
struct model_job *model_restart_of(const struct model *model, const struct model_job *holder);
/* Returns the link that @job gets if @holder has its key, or no link if that could deadlock. */
struct model_link model_follow_link(const struct model *model, const struct model_job *job,
                                    struct model_job *holder);
/* Returns true if a job with `replace` must wait for @holder instead of replacing it. */
bool model_is_busy(const struct model_job *holder);
bool model_follow_has_ended(const struct model *model, const struct model_job *holder);
/* Applies the outcome of the job that @job follows. */
void model_follow_settle(struct model *model, struct model_job *job);
/* Lets the follower @job take its key, follow the key's holder, or take that holder's outcome. */
void model_look_up_key(struct model *model, struct model_job *job);
/* Removes the unique key of @job, which then no longer follows another job. */
void model_lose_key(struct model *model, struct model_job *job);
/* Makes a job that waits for no other job available, unless its run time is in the future. */
void model_end_wait(struct model *model, struct model_job *job);
/* Adds the error that names @holder to a job that is cancelled as a duplicate. */
void model_mark_duplicate(struct model *model, struct model_job *job,
                          const struct model_job *holder);

/* --- model_hand_over.c --- */

/* Returns true if a dependent, a stopped job or a batch needs the outcome of @job. */
bool model_is_awaited(const struct model *model, const struct model_job *job);
/* Lets @successor, which has taken the key of the waiting @job, stand for that job. */
void model_hand_over(struct model *model, struct model_job *job, struct model_job *successor,
                     enum link_kind kind);
/* Returns @options with each dependency on a relayed duplicate or a replaced job changed to the job
 * that stands for it. */
struct slice model_await_holders(struct model *model, struct slice options);

/* --- model_reopen.c --- */

/* Returns the link of the callback job that the failure of @batch has prevented. */
struct model_link model_callback_link(struct model_batch *batch);
/* Returns the batch whose failure has prevented the callback job @job, or NULL. */
struct model_batch *model_preventing_batch(const struct model *model, const struct model_job *job);
void model_give_up_callback(const struct model *model, const struct model_batch *batch);
/* Resumes the prevented callback job of @batch, which has succeeded after all. */
void model_resume_callback(struct model *model, const struct model_batch *batch);
/* Returns true if a dead letter is among the failed members of @batch, or has stopped one of them. */
bool model_batch_has_dead_letter(const struct model *model, const struct model_batch *batch);
/* Undoes the failure of @batch and of its enclosing batches, unless that failure is final. */
void model_reopen(struct model_batch *batch);
/* Removes @batch, whose retention has ended, or renews the retention if a retry can still reopen it. */
void model_batch_expire(struct model *model, struct model_batch *batch);
void model_batch_remove(struct model *model, struct model_batch *batch);

#endif
