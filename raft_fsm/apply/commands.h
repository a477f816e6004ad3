/* commands.h - one function for each command: checks, then changes, then appends its result.
 *
 * Each appends exactly one result. A refusal changes nothing, but a session that asked has still
 * given a sign of life. Work is bounded by the counts that the decoder has checked. */
#ifndef KTH_RAFT_FSM_APPLY_COMMANDS_H
#define KTH_RAFT_FSM_APPLY_COMMANDS_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "raft_fsm/state/state.h"

#define X(type, number, name, ...) \
    void apply_##name(struct fsm *fsm, const struct command *command, struct buffer *out);
COMMAND_TABLE(X)
#undef X

/* Why a command of a later feature level is refused. */
#define WHY_LEVEL "the cluster works at a feature level that does not have it"

/* What became of one job to enqueue. */
struct outcome {
    enum kth_status status;
    uint8_t state; /* of the job; 0: none, or it is gone */
    const char *why;
    struct kth_id holder; /* KTH_ERR_DUPLICATE: of the job that has the key, as is the state */
};

/* Stores a job whose fields are in range; or finds the one that has its id: KTH_ERR_EXISTS with the
 * same @content_hash, else KTH_ERR_CONFLICT. KTH_ERR_DUPLICATE: another one holds its unique key.
 * @inside is as above. */
struct outcome enqueue_job(struct fsm *fsm, const struct job_spec *spec, uint64_t content_hash,
                           uint32_t inside);

/* Why nothing new that costs @cost bytes can be stored; NULL: it can. Whatever makes something new asks here; what
 * ends work never does. */
const char *room_fault(const struct fsm *fsm, uint64_t cost);

/* Why no further job can be stored, whatever its size; NULL: one can. */
const char *job_room_fault(const struct fsm *fsm);

/* The batch on one of whose members @insider works; SLOT_NONE: on none. */
uint32_t batch_of_member_lease(const struct fsm *fsm,
                               const struct batch_member_lease *member_lease);

/* KTH_OK: something may join the batch @id, in the name of somebody who works on a member of the batch
 * @inside (slot; SLOT_NONE: of none). Else why not: KTH_ERR_NOT_FOUND, KTH_ERR_STATE. */
enum kth_status batch_admits(const struct fsm *fsm, const struct kth_id *id, uint32_t inside,
                             const char **why_out);

/* KTH_OK: another queue can be made. Else *@why_out has words. */
enum kth_status queue_room(const struct fsm *fsm, const char **why_out);

/* "job 0123... holds its unique key now" */
void refuse_key(uint16_t type, const struct kth_id *holder, struct buffer *out);

/* Says that the job at @slot holds the key that somebody asked for. */
struct outcome key_is_held(const struct fsm *fsm, uint32_t slot);

/* Looks up the lease that @id and @token name.
 * KTH_OK: @slot_out is executing under that token. KTH_ERR_EXISTS: its lease was ended by @verb
 * already and it was not claimed since; @slot_out is set, unless it was removed. KTH_ERR_NOT_FOUND: no such job.
 * KTH_ERR_FENCED: the token is not, or no longer, that of a lease. */
enum kth_status lease_find(const struct fsm *fsm, const struct kth_id *id, uint64_t token,
                           enum job_end verb, uint32_t *slot_out);

/* The words for what lease_find() refuses. */
const char *lease_refusal(enum kth_status status);

/* The job, not gone; SLOT_NONE: there is none, and the result is written. */
uint32_t job_wanted(const struct fsm *fsm, const struct kth_id *id, uint16_t type,
                    struct buffer *out);

/* The result of a command that moves one job: how it stands now. */
void moved_result(const struct fsm *fsm, uint16_t type, uint32_t slot, struct buffer *out);

#endif
