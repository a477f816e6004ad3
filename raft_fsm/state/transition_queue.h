/* transition_queue.h - Queue state transitions. The rules in transition.h apply. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_QUEUE_H
#define KTH_RAFT_FSM_STATE_TRANSITION_QUEUE_H

#include "raft_fsm/command/types/queue_commands.h"
#include "raft_fsm/state/state.h"

/* Returns KTH_OK if another queue can be created, or an error with a message in *@why_out. */
enum kth_status queue_check_capacity(const struct fsm *fsm, enum headroom headroom,
                                     const char **why_out);

/* Creates a queue and returns its slot. No live queue may have the same name. */
uint32_t transition_queue_add(struct fsm *fsm, struct slice name);

/* Adds a queue from a snapshot at @slot. Uses @name and ignores the name in @queue. */
void transition_queue_restore(struct fsm *fsm, uint32_t slot, struct slice name,
                              const struct queue *queue);

/* Replaces the queue's settings. A changed rate limit keeps its bucket's filled share. */
void transition_queue_set(struct fsm *fsm, uint32_t slot,
                          const struct kth_queue_settings *settings);

/* Records who paused the queue and why. The queue must be paused. If @pause is NULL, clears that
 * information instead, whether or not the queue is paused. */
void transition_queue_set_pause_note(struct fsm *fsm, uint32_t slot,
                                     const struct pause_result *pause);

/* Replaces the queue's attributes with the @encoded queue_attributes, or removes them if @encoded is
 * empty. */
void transition_queue_set_attributes(struct fsm *fsm, uint32_t slot, struct slice encoded);

/* Sets the queue's virtual time for weighted claims. */
void transition_queue_served(struct fsm *fsm, uint32_t slot, uint64_t served);

/* Keeps jobs from moving into the queue for @span_ms, because the queue is being deleted. */
void transition_queue_close(struct fsm *fsm, uint32_t slot, uint32_t span_ms);

/* Returns true if no job may move into the queue at @slot, which may be SLOT_NONE. */
bool queue_is_closed(const struct fsm *fsm, uint32_t slot);

/* Records for a minute that a purge selects the queue's scheduled jobs up to the order stamp @cutoff. */
void transition_queue_mark_purge(struct fsm *fsm, uint32_t slot, uint64_t cutoff);

/* Returns true if such a purge has yet to remove the scheduled @job. */
bool queue_purge_selects(const struct fsm *fsm, const struct job *job);

/* Deletes an empty or expired queue. */
void transition_queue_remove(struct fsm *fsm, uint32_t slot);

/* Expires an empty queue. The queue's name is kept while events or tombstones refer to its
 * number. */
void transition_queue_expire(struct fsm *fsm, uint32_t slot);

/* Removes the queue if it has expired and nothing refers to it. Call after dropping an event or a
 * tombstone of the queue. */
void transition_queue_unreferenced(struct fsm *fsm, uint32_t slot);

/* Updates whether ticks must remove the queue's groups. Call after restoring a group, and after
 * removing the queue's last group. */
void transition_queue_groups_changed(struct fsm *fsm, uint32_t slot);

/* Returns 0 if a tick must remove the groups of a deleted queue, otherwise UINT64_MAX. */
static inline uint64_t transition_queue_deleted_due(const struct fsm *fsm)
{
    return fsm->deleted.count > 0 && fsm_has(fsm, FEATURE_DELETED_GROUPS) ? 0 : UINT64_MAX;
}

/* Returns false if the queue, which has no jobs, must stay until the token buckets of its groups are
 * full. That happens only in a cluster that uses more than QUEUE_SLOTS_FOR_TOMBSTONES numbers. */
bool transition_queue_can_expire(const struct fsm *fsm, uint32_t slot);

/* Returns KTH_OK if the limit on queues allows @new_count more, or else sets *@why_out. */
enum kth_status queue_check_count(const struct fsm *fsm, uint32_t new_count, const char **why_out);

/* Returns @set with its kept settings taken from the queue at @slot, which may be SLOT_NONE. A kept
 * part of the backoff changes if it would defeat the new parts. */
struct command_queue_attributes queue_merge_kept(const struct fsm *fsm, uint32_t slot,
                                                 const struct command_queue_attributes *set);

/* Returns a message if the settings @to, which @mask selects, repeat a cap of the queue at @slot that
 * defeats their new backoff. Otherwise returns NULL. @slot may be SLOT_NONE. */
const char *queue_backoff_error(const struct fsm *fsm, uint32_t slot, uint32_t mask,
                                const struct kth_queue_settings *to);

#endif
