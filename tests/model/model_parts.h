/* model_parts.h - Internal declarations of the model. Tests do not include this header. */
#ifndef KTH_TESTS_MODEL_MODEL_PARTS_H
#define KTH_TESTS_MODEL_MODEL_PARTS_H

#include "tests/model/model.h"

/* Memory that lives as long as the model. */
void *model_alloc(struct model *model, size_t size);
struct slice model_copy(struct model *model, struct slice bytes);

struct slice model_slice(struct kth_bytes bytes);
struct kth_bytes model_bytes(struct slice slice);

/* The job, gone or not; NULL: none. */
struct model_job *model_find_any(const struct model *model, const struct kth_id *id);
struct model_session *model_session_find(const struct model *model, const struct kth_id *id);

/* The executing job of a session with the lowest token above @after; NULL: none. */
struct model_job *model_held_next(const struct model *model, uint64_t session_no, uint64_t after);

/* An event for the job's history; nothing else. */
void model_note(struct model *model, struct model_job *job, uint8_t event, uint8_t to,
                uint64_t who);

/* Moves a job into @to: history, order stamp, waking. */
void model_move(struct model *model, struct model_job *job, uint8_t event, uint8_t to,
                uint64_t who);

/* Cancels a waiting job with the retention class @as, and gives it @link if that exists. */
void model_cancel_as(struct model *model, struct model_job *job, enum model_class as,
                     struct model_link link);

void model_drop_oldest_error(struct model_job *job);

/* Ends the lease of an executing job; nothing else. */
void model_lease_end(struct model_job *job, enum model_verb verb);

/* An attempt that failed, for whatever reason. */
void model_fail(struct model *model, struct model_job *job, uint8_t event, struct slice reason,
                const struct command_fail *fail);

/* Gives the job back without an attempt. */
void model_release(struct model *model, struct model_job *job, enum model_verb verb);

/* A retryable job's time has come: it stays retryable, and is claimable. */
void model_retry_due(struct model *model, struct model_job *job);

/* The queue @name, which must be there or is made now. */
struct model_queue *model_queue_make(struct model *model, struct slice name);

/* Claims that wait for the queue are to look again. */
void model_wake(struct model *model, struct slice name);

/* The same if it has a job to claim. */
void model_opened(struct model *model, struct slice name);

/* Its executing jobs. */
unsigned model_executing(const struct model *model, struct slice name);

/* Removes a finished job. */
void model_remove(struct model *model, struct model_job *job);

/* More than three quarters of the places are taken. */
bool model_room_is_short(const struct model *model);
/* Returns the next completed job to evict, and when. Gives NULL and UINT64_MAX if there is
 * enough capacity. */
struct model_job *model_keep_crowded(const struct model *model, uint64_t *due_out);

/* The finished job that its queue is to remove first, and when; NULL: none. */
struct model_job *model_keep_first(const struct model *model, struct slice queue,
                                   uint64_t *due_out);

/* When the bucket of @queue has a claim again; UINT64_MAX: it has one as it stood last, or no limit. */
uint64_t model_rate_due(const struct model_queue *queue);

/* Brings the bucket up to now. */
void model_rate_fill(const struct model *model, struct model_queue *queue);

/* Returns true if the bucket's spare tokens are below half its capacity and one second of refill. */
bool model_rate_is_scarce(const struct model *model, const struct model_queue *queue);

/* Returns true if the history of @job has fewer than three snoozes with a throttle. */
bool model_may_throttle(const struct model_job *job);

/* Throttles the queue or the group of the executing @job. */
void model_throttle(struct model *model, const struct model_job *job, uint8_t scope,
                    uint64_t delay_ms);

/* The result of a command that moves one job. */
void model_put_moved(const struct model *model, struct buffer *results, uint16_t type,
                     enum kth_status status, const struct model_job *job);

/* model_operate.c: what an operator does to single jobs. */
void model_retry(struct model *model, const struct command_retry *retry, struct buffer *results);
void model_delete(struct model *model, const struct command_delete *delete, struct buffer *results);
void model_change(struct model *model, const struct command_change *change, struct buffer *results);

void model_rerun(struct model *model, const struct command_rerun *rerun, struct buffer *results);

/* Returns true if the holder of its key prevents the retry of @job. */
bool model_retry_is_blocked(const struct model *model, const struct model_job *job);
/* Retries a retryable, cancelled or discarded job, which may then wait or stop again. */
void model_retry_job(struct model *model, struct model_job *job, bool keep_attempts,
                     bool is_strict);

/* The first discarded job that matches and was discarded after the stamp @after; NULL: none. */
struct model_job *model_dead_next(const struct model *model, const struct dead_filter *filter,
                                  uint64_t after);
void model_dead(struct model *model, const struct command_dead *dead, struct buffer *results);

/* model_keys.c: returns the job that holds the unique key of @spec, or NULL. */
struct model_job *model_key_holder(const struct model *model, const struct job_spec *spec);
struct model_job *model_key_holder_for(const struct model *model, const struct model_job *job);

/* The one that a retry of @job, which has finished, would have to share its key with; NULL: none. */
struct model_job *model_key_rival(const struct model *model, const struct model_job *job);

/* Gives @job its key, which any earlier job with a timed key loses. */
void model_key_take(const struct model *model, struct model_job *job);
/* Gives the key back to a finished job that is being retried. */
void model_key_regain(const struct model *model, struct model_job *job);
bool model_holds_key(const struct model *model, const struct model_job *job);
bool model_wants_to_replace(struct slice options);
bool model_key_is_timed(const struct model_job *job);
/* Return true if @holder gives up its key now, or when its attempt has ended. */
bool model_key_yields(const struct model *model, const struct model_job *holder);
bool model_key_is_stopping(const struct model *model, const struct model_job *holder);
/* Takes the key from @holder, and cancels the job unless it has finished. */
void model_key_replace(struct model *model, struct model_job *holder);

/* What a unique key means for a new job. */
struct model_ruling {
    struct model_job *duplicates;
    struct model_job *displaces; /* That job loses its key. */
    bool cancels;                /* That job is also cancelled, or follows the new job. */
    struct model_link link;      /* What the new job follows. */
};
struct model_ruling model_key_ruling(const struct model *model, const struct job_spec *spec);

static inline bool model_is_follower(const struct model_job *job)
{
    return job->view.state == KTH_JOB_SCHEDULED && job->link.exists;
}

/* Returns true if @job waits for another job. */
static inline bool model_waits(const struct model_job *job)
{
    return job->view.state == KTH_JOB_SCHEDULED && (job->waits != 0 || job->link.exists);
}

/* A waiting job that nobody works on is cancelled. */
void model_cancel(struct model *model, struct model_job *job);
void model_request_cancel(struct model *model, struct model_job *job);

/* model_idle.c: the place for a new queue, which may be its old one; NULL: behind all others. */
struct model_queue *model_queue_place(const struct model *model, struct slice name);

/* The queue is new, or a job left it: if it has none, its time begins. */
void model_queue_left(struct model *model, struct slice name);

/* Returns the next idle queue to expire, and when. Gives NULL and UINT64_MAX if there is none. */
struct model_queue *model_queue_idle(const struct model *model, uint64_t *due_out);
void model_queue_lapse(struct model *model, struct model_queue *queue);

/* The queue is gone: nobody is to look at it. */
void model_unwake(struct model *model, const struct model_queue *queue);

/* How many jobs it has, in one state or (0) in all. */
unsigned model_queue_jobs(const struct model *model, struct slice name, uint8_t state);

/* model_queue.c: the commands about queues. */
void model_queue_pause(struct model *model, const struct command_queue_pause *pause,
                       struct buffer *results);
void model_queue_set(struct model *model, const struct command_queue_set *set,
                     struct buffer *results);
bool model_queue_is_closed(const struct model *model, struct slice name);
void model_queue_delete(struct model *model, const struct command_queue_name *name,
                        struct buffer *results);
void model_queue_purge(struct model *model, const struct command_queue_purge *purge,
                       struct buffer *results);
void model_queue_put(const struct model *model, const struct model_queue *queue, struct buffer *to);
/* One job of an enqueue, sent from @inside a batch (NULL: none): KTH_OK, or why not; *@state_out is the state of the job that has the id. */
enum kth_status model_enqueue(struct model *model, const struct job_spec *spec,
                              struct slice content, const struct model_batch *inside,
                              uint8_t *state_out);

/* Changes the settings that @mask selects. */
void model_queue_change(struct model *model, struct model_queue *queue, uint32_t mask,
                        const struct kth_queue_settings *settings);

/* model_attributes.c: dead-letter rules and limits on waiting jobs. */
void model_queue_attributes(struct model *model, const struct command_queue_attributes *set,
                            struct buffer *results);
bool model_queue_is_full(const struct model *model, const struct job_spec *spec);
/* Moves @job, which has just become retryable, if its queue's rule says so. */
void model_dead_letter(struct model *model, struct model_job *job);
/* Records the queue that @job came from, or forgets it if @queue is empty. */
void model_set_option(struct model *model, struct model_job *job, enum job_option set,
                      struct slice value);

/* COMMAND_SCHEDULE_... */
void model_schedule_apply(struct model *model, const struct command *command,
                          struct buffer *results);

/* Stores a new job, whatever the limits say. */
void model_add_job(struct model *model, const struct job_spec *spec, struct slice content);

/* One more job can be stored. */
bool model_has_room(const struct model *model);

/* model_level.c */
/* Retention and eviction from feature level 6 on. */
enum model_class model_own_class(const struct model_job *job);
bool model_callback_may_run(const struct model *model, const struct model_batch *batch);
bool model_holds_timed_key(const struct model *model, const struct model_job *job);
bool model_shortage_is_severe(const struct model *model);
/* Classifies a finished job, and removes it if it is overdue and not pinned. */
void model_review(struct model *model, struct model_job *job);

/* Returns KTH_OK unless @spec has a timed key for which there is no capacity. */
enum kth_status model_admits_key(const struct model *model, const struct job_spec *spec);
/* Releases a pin or evicts a job. Returns false if neither is due. */
bool model_eviction_step(struct model *model);
uint64_t model_eviction_due_ms(const struct model *model);
/* Evicts jobs for a new record of @size bytes. */
void model_evict_for(struct model *model, size_t size);
/* Ends the retention of the job that model_keep_first() has returned. */
void model_end_retention(struct model *model, struct model_job *job);
/* Returns the number of job slots that are used or reserved. */
unsigned model_slots(const struct model *model);
/* Returns the size of the payloads, or 0 if the disks have plenty of space. */
uint64_t model_payload_bytes(const struct model *model);

void model_level(struct model *model, uint32_t level, struct buffer *results);
void model_room(const struct model *model, struct buffer *results);
void model_disk_limit(struct model *model, const struct command *command, struct buffer *results);
/* Returns true if the payloads take more than three quarters of the disks. */
bool model_disk_is_short(const struct model *model);
/* Returns the job to evict for disk space and sets *@due_out, or returns NULL and sets UINT64_MAX. */
struct model_job *model_disk_victim(const struct model *model, uint64_t *due_out);

/* What counts of an item of an enqueue: with its args unpacked, if they are to be. */
struct slice model_content(struct model *model, struct slice content);
/* The same for jobs that are made later; both may be empty. */
bool model_same_job(struct model *model, struct slice job, struct slice other);

/* Returns the id for a job that the cluster creates: @id, or another id if @id is taken. At
 * level 1 it is always @id. */
struct kth_id model_free_id(const struct model *model, struct kth_id id);

/* True if a batch that runs keeps @id for its completion job. */
bool model_keeps_id(const struct model *model, const struct kth_id *id);

/* COMMAND_USER_... */
void model_user_apply(struct model *model, const struct command *command, struct buffer *results);

/* The tokens of @user, at most KTH_TOKENS_MAX; returns how many. */
unsigned model_user_tokens(const struct model *model, const struct model_user *user,
                           struct model_token **tokens_out);

/* COMMAND_BATCH_... */
void model_batch_apply(struct model *model, const struct command *command, struct buffer *results);

/* KTH_OK: a job with these options may join its batch, or has none. */
enum kth_status model_batch_admits(const struct model *model, struct slice options,
                                   const struct model_batch *inside);

/* The batch of the member that @insider works on; NULL: none. */
const struct model_batch *model_batch_inside(const struct model *model,
                                             const struct batch_member_lease *member_lease);

/* Returns true if @spec repeats a member that has not completed, in a later batch with the same id. */
bool model_batch_cannot_rejoin(const struct model *model, const struct job_spec *spec);

/* A new job joins its batch; a job moved, which may be its end there, or its return. */
void model_batch_join(struct model *model, struct model_job *job);
void model_batch_moved(struct model *model, struct model_job *job);
void model_batch_lost(struct model *model, struct model_job *job); /* it was removed */

/* Returns true if the cancel of an enclosing batch has yet to reach @batch, which may be NULL. */
bool model_batch_awaits_cancel(const struct model_batch *batch);

/* Returns the job whose outcome a downstream job reads for @job, or NULL if that counts as missing. */
const struct model_job *model_newest_rerun(const struct model_job *job);

/* Returns the batch with @id, or NULL. */
struct model_batch *model_batch_find(const struct model *model, const struct kth_id *id);

/* Returns true if @batch, which may be NULL, is open or closed. */
static inline bool model_is_unfinished(const struct model_batch *batch)
{
    return batch != NULL && batch->row.state < BATCH_SUCCEEDED;
}

static inline bool model_batch_is_final(const struct model_batch *batch)
{
    return !model_is_unfinished(batch) && !batch->may_reopen;
}

/* Returns the latest member of @batch with @id, which must exist. */
struct model_member *model_member_of(const struct model_batch *batch, const struct kth_id *id);
/* Counts the failed member @id as unfinished again. */
void model_member_returns(struct model_batch *batch, const struct kth_id *id);

/* Jobs that running batches will make. */
unsigned model_reserved(const struct model *model);

/* The batch that ended first, and when it is to be removed; NULL: none has. */
struct model_batch *model_batch_retired(const struct model *model, uint64_t *due_out);

/* KTH_OK: all jobs that these options name to wait for are there, or need no waiting for any more. */
enum kth_status model_chain_admits(const struct model *model, struct slice options);

/* True if @id is one of them. */
bool model_chain_names(struct slice options, const struct kth_id *id);

/* Those of them that keep a job waiting; see struct model_job. */
uint64_t model_chain_pending(const struct model *model, struct slice options);
/* Returns a bit mask of the dependencies that a retry of @job waits for. */
uint64_t model_chain_unfinished(const struct model *model, const struct model_job *job,
                                bool is_strict);

/* Goes on with at most @work jobs that waited for others; returns how many. */
uint32_t model_chain_work(struct model *model, uint32_t work);
bool model_chain_ready(const struct model *model); /* there are some */

/* Returns the call time in @options if it is before @stored_ms, otherwise @stored_ms. */
uint64_t model_call_ms(struct slice options, uint64_t stored_ms);

/* model_clock.c: real times on a wall clock that is ahead. */
uint64_t model_on_wall(const struct model *model, uint64_t real_ms);
uint64_t model_after_call(const struct model *model, struct slice options, uint64_t stored_ms,
                          uint64_t delay_ms);
void model_convert_expiry(struct model *model, struct model_job *job, bool is_new);

/* Returns the converted job with the earliest requested time, or NULL, and when that job is due. */
struct model_job *model_converted_first(const struct model *model, uint64_t *due_out);

/* model_group.c: groups and expiry. */
bool model_is_grouped(const struct model_job *job);

/* Updates the groups after a job with a group has moved. */
void model_group_moved(struct model *model, struct model_job *job);

/* Gives @group a turn, takes its turn away, or removes the group. */
void model_group_settle(struct model *model, struct model_group *group);
/* Returns true if @job is claimable and, if it is ordered, the first of its group. */
bool model_is_in_line(const struct model *model, const struct model_job *job);
/* Returns true if a strict change of @job must wait for the first job of its group. */
bool model_overtakes(const struct model *model, const struct model_job *job);
/* Returns true if @job is ordered and counts for its group. */
bool model_group_is_ordered(const struct model_job *job);
/* Returns true if the group with the key of @job, which counts for its group, is held in @queue. */
bool model_group_is_held(const struct model *model, const struct model_job *job,
                         struct slice queue);

/* Returns the next group that a tick must settle, and when. Gives NULL and UINT64_MAX for none. */
struct model_group *model_group_due(const struct model *model, uint64_t *due_out);

bool model_has_groups(const struct model *model, struct slice queue, bool only_ready);

/* Returns the next job to claim from @queue, given its first job without a group, or NULL. */
struct model_job *model_group_pick(const struct model *model, struct slice queue,
                                   struct model_job *ungrouped);

/* Returns true if a job with @options blocks its group for 65,535 attempts by default. */
bool model_keeps_order(const struct model *model, struct slice options);

/* Returns true if a move of @job that is not a redrive is rejected for the order of its group. */
bool model_move_overtakes(const struct model *model, const struct model_job *job);

void model_group_resume(struct model *model, const struct command_group_resume *resume,
                        struct buffer *results);

/* Returns true if a change is rejected for repeating a backoff cap of @queue, which may be NULL. */
bool model_repeats_low_cap(const struct model *model, const struct model_queue *queue,
                           uint32_t mask, const struct kth_queue_settings *to);

/* Removes @job for an operator. */
void model_delete_job(struct model *model, struct model_job *job);

/* Fills in the row of @group. Returns false if QUERY_GROUPS does not list the group. */
bool model_group_row(const struct model *model, const struct model_group *group,
                     struct group_row *row_out);

/* Returns when @job expires, or UINT64_MAX if it has no expiry. */
uint64_t model_expires_at_ms(const struct model_job *job);
/* The same, but also returns UINT64_MAX if the job does not wait. */
uint64_t model_expiry_ms(const struct model_job *job);
void model_expire(struct model *model, struct model_job *job);
void model_remove_option(struct model *model, struct model_job *job, enum job_option removed);

/* Returns how many jobs, sessions and ids it moved. */
uint32_t model_tick(struct model *model);

/* model_message.c: SQS messages. */
bool model_has_expired(const struct model *model, const struct model_job *job);
void model_restart_retention(struct model *model, struct model_job *job);
/* Returns the attempt limit for the latest lease of @job. */
uint32_t model_attempt_limit(const struct model *model, const struct model_job *job);
void model_make_visible(struct model *model, struct model_job *job);

/* Returns the waiting message whose retention period ends first, or NULL. */
struct model_job *model_oldest_message(const struct model *model, uint64_t *due_out);

/* Returns the first delayed FIFO message that @job must not overtake, or NULL. */
struct model_job *model_first_delayed(const struct model *model, const struct model_job *job);

/* model_crash.c: jobs that crash their workers. */
bool model_is_crash(struct slice reason);
bool model_has_process(const struct model_session *session);
bool model_is_last_attempt(const struct model *model, const struct model_job *job);
/* Returns true if @job must not start in the process of @session. */
bool model_must_wait(const struct model *model, const struct model_job *job,
                     const struct model_session *session);
void model_postpone(struct model *model, struct model_job *job);

bool model_is_pooled(const struct model_session *session);

/* Returns the delay of the executing @job, whose worker asks for a snooze of @delay_ms. */
uint64_t model_snooze_ms(const struct model *model, const struct model_job *job, uint64_t delay_ms);

#endif
