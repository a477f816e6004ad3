/* replica_internal.h - one replica as its own files see it, and what they ask of each other.
 *
 * Order of work. Whatever comes in (a frame, a timeout, a completion of the disk) becomes an event for
 * raft_step() through driver_step(), which carries out the update in the order that durability
 * needs. Nothing is applied there. Each entry point ends with driver_settle(), which applies what is
 * committed, answers, and follows changes of role; and the end of a loop turn submits what has
 * gathered. So raft_step() is never entered twice, and callbacks find a replica that is at rest. */
#ifndef KTH_NODE_REPLICA_REPLICA_INTERNAL_H
#define KTH_NODE_REPLICA_REPLICA_INTERNAL_H

#include <raft.h>

#include "node/replica/blocking/claims.h"
#include "node/replica/blocking/reads.h"
#include "node/replica/blocking/waiters.h"
#include "node/replica/budget.h"
#include "node/replica/cluster/admin_requests.h"
#include "node/replica/cluster/feature_level.h"
#include "node/replica/cluster/leader_transfer.h"
#include "node/replica/cluster/members.h"
#include "node/replica/cluster/membership.h"
#include "node/replica/cluster/node_fence.h"
#include "node/replica/cluster/peer_table.h"
#include "node/replica/log/capacity.h"
#include "node/replica/log/lag.h"
#include "node/replica/log/log_cache.h"
#include "node/replica/log/lost_tail.h"
#include "node/replica/log/pending_writes.h"
#include "node/replica/log/proposal_list.h"
#include "node/replica/log/proposer.h"
#include "node/replica/log/state_max.h"
#include "node/replica/replica.h"
#include "node/replica/snapshot/background_free.h"
#include "node/replica/snapshot/snapshot_receive.h"
#include "node/replica/snapshot/snapshot_send.h"
#include "node/replica/snapshot/snapshot_take.h"
#include "node/replica/startup/bootstrap.h"
#include "node/replica/startup/recovery.h"
#include "node/replica/time/clocks.h"
#include "node/replica/time/majority_clock.h"
#include "node/replica/time/schedules.h"
#include "node/replica/time/ticker.h"
#include "node/storage/identity.h"
#include "node/storage/meta.h"
#include "node/storage/snapshot_file.h"
#include "node/storage/wal/wal.h"

#define LOG_CACHE_BYTES      (32u * 1024 * 1024)
#define APPLY_BYTES_PER_TURN (4u * 1024 * 1024)
#define APPLY_STEPS_PER_TURN 32768u             /* see fsm_steps(): some milliseconds */
#define SEND_QUEUE_BYTES     (8u * 1024 * 1024) /* no more entries for a peer that is so far behind */
#define UPKEEP_MS            100u
#define NOTE_AGAIN_MS        60000u

_Static_assert(MEMBERS_MAX == REPLICA_MEMBERS_MAX, "the same members");

enum phase {
    PHASE_FOUNDING, /* raft does not run yet */
    PHASE_RUNNING,
    PHASE_STOPPING,
    PHASE_STOPPED,
    PHASE_FAILED, /* and not asked to stop yet */
};

/* Turns of the loop that this replica asked for at once, and then did nothing in: something is due that nobody does. */
struct idling {
    uint64_t turns;
    uint64_t work;       /* done so far: events of raft, and steps that were paid for */
    uint64_t woken_work; /* by the time it was woken last, ... */
    uint64_t woken_ms;   /* ... which was then */
};

struct replica {
    struct replica_options options;
    uint8_t own_client_address[PEER_ADDRESS_MAX];
    char own_address[KTH_MEMBER_ADDRESS_MAX + 1]; /* empty: not known, or there is no port */
    struct members members;   /* of the newest configuration in the log; before: those that found */
    uint64_t members_index;   /* of that configuration */
    struct members committed; /* of the last configuration applied */
    struct members before;    /* found at the start: of the one before the newest in the log */
    uint64_t before_index;    /* of that one; 0: there was none */
    struct peer peers[PEERS_MAX]; /* by id, without self */
    uint32_t peer_count;
    uint32_t rank; /* how many members have lower ids */
    struct replica_time now;
    uint64_t random; /* state of the generator */
    enum phase phase;
    bool failed;
    bool has_port; /* other nodes can reach this one */
    bool joining;  /* as the identity of the folder says, like rejoin */
    bool rejoin;
    uint64_t leader_commit; /* as a leader told last; 0: none has since it was lost */
    bool caught_up;         /* all that was committed when the leader was heard of is applied */
    bool removed;           /* a later configuration than ours is without this node */
    bool members_stale;     /* the newest configuration may be another one at the same index */
    bool hello_changed;

    struct node_fence behind;
    struct bootstrap founding;
    uint64_t seed_digest;    /* of the backup with which this new folder begins; 0: with nothing */
    uint64_t instance;       /* of the data folder */
    uint64_t forced_cluster; /* the cluster of its own that this node becomes; 0: it does not */
    uint64_t bootstrap_op;   /* write of the first entry; 0: none is on its way */
    uint64_t wiped_note_ms;  /* when that was noted last; 0: never */

    struct meta meta;
    struct wal *wal;
    struct pending_writes writes;
    struct log_cache log;
    struct raft raft;
    bool raft_started;
    bool answer_stale_term; /* guard a: the event being stepped is of an old term */
    uint64_t raft_timeout_ms;
    uint64_t upkeep_ms; /* when it is due */

    struct recovered recovered;
    struct fsm *fsm;
    uint64_t applied_index;
    uint64_t applied_term;
    uint64_t commit_max; /* the core's commit index may go back; this does not */
    struct buffer results;
    uint64_t configuration_index; /* last configuration applied */
    uint32_t configuration_size;
    uint8_t configuration[SNAPSHOT_CONFIGURATION_MAX];

    /* What on_role was told last. */
    enum replica_role role;
    uint64_t role_term;
    uint64_t role_leader;
    bool ready;
    uint64_t ready_index; /* leader: ready once this is applied */

    struct proposer proposer;
    struct waiters waiters;
    uint64_t enqueue_number; /* rising; tells enqueues apart */
    struct clocks clocks;
    struct budget apply_steps;
    struct reads reads;
    uint64_t orphans_ms; /* until then they wait for somebody who knows their fate */
    struct leader_timers duties;
    struct capacity space;
    uint64_t batches;
    uint64_t commands;
    struct idling idling;

    struct snapshot_meta snapshot; /* the newest on disk; index 0: none */
    struct snapshot_task taking;
    struct fetching fetching;
    struct receiving receiving;
    struct background_free disposal;
    struct hand_over hand_over;
    struct known_commit told;
    struct membership membership;
    struct admin_requests changes;
    struct feature_level levels;
    struct lag lag; /* leader only */
    struct state_max state_max;
    struct majority_clock wall;
    uint64_t wall_told_ms; /* when the others last heard of it */
    void (*stopped)(void *context);
    void *stopped_context;

    struct wal_entry wal_entries[PEER_ENTRIES_MAX]; /* scratch of one call */
    struct raft_entry send_entries[PEER_ENTRIES_MAX];
    uint8_t *send_owned[PEER_ENTRIES_MAX];
};

/* replica.c */
/* One that has looked at nothing yet; replica_free() ends it. */
enum kth_status replica_new(const struct replica_options *options, struct replica **replica_out,
                            struct error *err);
void replica_log_event(struct replica *r, int level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Ends it: on_fatal is called, once. */
void replica_fail(struct replica *r, const struct error *err);
uint64_t replica_random(struct replica *r); /* splitmix64 */

/* What time it is for this node, as majority_clock.h has it. */
uint64_t replica_wall_ms(const struct replica *r);
static inline bool replica_is_up(const struct replica *r)
{
    return !r->failed && (r->phase == PHASE_RUNNING || r->phase == PHASE_STOPPING);
}
/* @members have our id for another data folder, the one that ours has replaced. Then we have no vote yet: they
 * come from an old snapshot or the entries behind it, and the newest members are still to arrive. */
static inline bool replica_is_replacing(const struct replica *r, const struct members *members)
{
    const struct member *self = members_find_const(members, r->options.id);
    return self != NULL && self->instance != r->instance;
}
static inline bool replica_is_leader(const struct replica *r)
{
    return r->raft_started && r->raft.state == RAFT_LEADER && r->behind.by == 0;
}
uint64_t replica_leader_id(const struct replica *r); /* 0: not known */

/* options.c */
enum kth_status options_check(const struct replica_options *options, struct error *err);
enum kth_status options_take(struct replica *r, struct error *err); /* from r->options */

/* driver.c: raft_step() and what follows from it. */

/* False: it failed, and replica_fail() was called (or for a submit: it was refused, and the entries
 * are still the caller's). */
bool driver_step(struct replica *r, struct raft_event *event);
bool driver_start(struct replica *r); /* RAFT_START with what recovery found */
void driver_durable(struct replica *r, uint64_t op);
/* Applies, answers, follows changes of role. True: there is more to apply. */
bool driver_settle(struct replica *r);

/* send.c: messages of the core to frames. */
void send_messages(struct replica *r, struct raft_message *messages, unsigned count);

/* receive.c */
void receive_raft(struct replica *r, const struct peer *from, struct peer_message *received);

/* apply.c */
bool apply_committed(struct replica *r, uint64_t bytes_max); /* true: there is more */
void configuration_applied(struct replica *r);               /* r->committed is another one */
void apply_lost(struct replica *r); /* leadership was lost: answers what was not submitted */
/* What was not submitted, and idle claims. */
void apply_answer_waiting(struct replica *r, enum kth_status status);
/* What is in flight up to @index (UINT64_MAX: all): nobody will learn what became of it. */
void apply_answer_unknown(struct replica *r, uint64_t index);
/* An old leader that is cut off answers what it had taken: its clients have others to ask. */
void apply_give_up_orphans(struct replica *r);
void apply_answer_refused(struct replica *r, uint64_t index, uint64_t term); /* by the core */
void apply_forget_all(struct replica *r);                                    /* answers nobody */

#endif
