/* libraft_private.h - The operations that libraft's public interface lacks.
 *
 * Only libraft_private.c may use the fields of struct raft or declare libraft's internal functions.
 * Doing so is safe because libraft is linked statically at a fixed version. Review that file first
 * when the version changes. The guard letters refer to the table in README.md. */
#ifndef KTH_NODE_REPLICA_LIBRAFT_PRIVATE_H
#define KTH_NODE_REPLICA_LIBRAFT_PRIVATE_H

#include <stdint.h>

#include <raft.h>

/* Disables the tracer, which formats every message into a buffer that the whole process shares. */
void libraft_disable_tracer(struct raft *raft);

/* ---- Roles and elections ---- */

enum raft_state libraft_state(const struct raft *raft);
/* Returns the id of a follower's leader, or 0 if it knows none or this node is not a follower. */
uint64_t libraft_followed(const struct raft *raft);
void libraft_forget_leader(struct raft *raft); /* Guard e. Call only on a follower. */
/* Guard x: turns a leader into a follower of the same term. */
void libraft_step_down(struct raft *raft, uint64_t now_ms);

uint64_t libraft_timer_start_ms(const struct raft *raft); /* When the election timer started. */
void libraft_restart_timer(struct raft *raft, uint64_t now_ms);
/* Guard u: makes the next RAFT_TIMEOUT event start a round of pre-votes. Returns false, with nothing
 * changed, if a candidate is past its pre-vote. Do not call this on a leader. */
bool libraft_expire_timer(struct raft *raft);

/* ---- The log ---- */

uint64_t libraft_stored_index(const struct raft *raft); /* The last entry on the local disk. */
uint64_t libraft_last_index(const struct raft *raft);   /* raft_last_index() for a const @raft. */
uint64_t libraft_last_term(const struct raft *raft);
/* Returns the term of entry @index, or 0 if the log has no such entry. */
uint64_t libraft_term_of(const struct raft *raft, uint64_t index);

struct libraft_log_start {
    uint64_t compacted_index; /* The log begins after this entry. */
    uint64_t snapshot_index;  /* 0 if there is no snapshot. */
    uint64_t snapshot_term;
};
struct libraft_log_start libraft_log_start(const struct raft *raft);

/* Guard r: makes the leader forget what follower @id has acknowledged, as if it were a new member.
 * Returns false, with nothing changed, if allocation fails. Call only on a leader. */
bool libraft_reset_progress(struct raft *raft, uint64_t id);

/* ---- The newest configuration ---- */

const struct raft_configuration *libraft_configuration(const struct raft *raft);
uint64_t libraft_configuration_index(const struct raft *raft);
bool libraft_configuration_is_committed(const struct raft *raft);
/* Returns libraft's own record of server @id, or NULL. Guard q changes its role temporarily. */
struct raft_server *libraft_find_server(struct raft *raft, uint64_t id);

#endif
