/* new_ids.h - Chooses the id under which a new job or batch is stored.
 *
 * For a user who may enqueue to some queues only, the first rule that fits applies. "Known"
 * includes the leader's proposals (proposed_ids.h) and removed jobs in the dedup window.
 *
 * 1. The requested id, or its scoped id under any of the user's enqueue patterns, is known with the
 *    same content. That id is used, and the state machine recognizes a repeat.
 * 2. The requested id belongs to a job in a queue for which the user has any permission, or
 *    belonged to a job that was removed from the new job's queue. The requested id is used, and the
 *    state machine reports a conflict.
 * 3. The requested id is otherwise known or looks like a scoped id, or the user's scoped id is
 *    known. The user's scoped id is used.
 * 4. The requested id is used.
 *
 * Batches follow the same rules, by the queue of their callback job or else by their owner. All
 * other users keep the requested id. Each function adds the id to auth->proposed, and may return
 * the errors of proposed_ids_add(). This module does no I/O. */
#ifndef KTH_NODE_ACCESS_NEW_IDS_H
#define KTH_NODE_ACCESS_NEW_IDS_H

#include "node/access/authorize.h"

/* Chooses the id of the job @spec. @content is the encoded job after its id. The ids in @content
 * must be resolved already, because the state machine compares repeats in that form. */
enum kth_status new_ids_for_job(const struct authorization *auth, const struct job_spec *spec,
                                struct slice content, struct kth_id *id_out, struct error *err);

/* Chooses the id of the batch @open, whose other ids must be resolved already. */
enum kth_status new_ids_for_batch(const struct authorization *auth,
                                  const struct command_batch_open *open, struct kth_id *id_out,
                                  struct error *err);

/* Handles the job that @command, a rerun or a manual run of a schedule, creates. Such a job always
 * keeps the requested id. Returns KTH_ERR_INVALID if a team requests a scoped id. */
enum kth_status new_ids_for_run(const struct authorization *auth, const struct command *command,
                                struct error *err);

/* Records the new ids in the command of a superuser, whose commands are not inspected otherwise. */
enum kth_status new_ids_of_superuser(const struct authorization *auth, struct error *err);

#endif
