/* replica.h - one replica: libraft's core driven through raft_step, the state machine, the log, the
 * proposer, snapshots. No I/O of its own: it calls disk.h and net.h and is told the time.
 *
 * Threads: the loop owns it. Time: replica_set_time() before any other call of a loop turn.
 * Callbacks (proposal done, on_*) never run inside replica_submit(), replica_query() or
 * replica_cancel(); they may run inside replica_receive(), replica_run(), replica_wake() and the
 * disk's completions. They may call replica_submit(), replica_query() and replica_cancel(). */
#ifndef KTH_NODE_REPLICA_REPLICA_H
#define KTH_NODE_REPLICA_REPLICA_H

#include <stdbool.h>
#include <stdint.h>

#include "node/interfaces/disk.h"
#include "node/interfaces/net.h"
#include "node/interfaces/planner.h"
#include "node/peers/peer_codec.h"
#include "node/replica/blocking/due_heap.h"
#include "raft_fsm/fsm.h"

struct replica;

#define REPLICA_MEMBERS_MAX 16u

struct replica_member {
    uint64_t id;
    const char *address; /* peer address; kept in the raft configuration, for people */
};

struct replica_options {
    uint64_t id; /* never 0 */
    /* All founding members, self included; copied. They matter to a new folder only: later ones are in
     * the log. None: a new node waits until a running cluster adds it. */
    const struct replica_member *members;
    uint32_t member_count;
    /* Where the other nodes reach this one, copied. NULL: as its entry in members or in the cluster's
     * configuration says. Empty: it has no port for them. */
    const char *address;
    struct disk *disk;
    struct net *net;
    struct planner *calendar;     /* NULL: schedules are kept, and never come due */
    uint32_t election_timeout_ms; /* default 1000; jitter up to twice that is libraft's */
    uint32_t heartbeat_ms;        /* default 100 */
    uint64_t seed;                /* randomness: election jitter, cluster id */
    /* 4; one alone is no faster. Commands are not held back to fill entries: at half load that would make
     * a job cheaper, but it would lower the peak. */
    uint32_t inflight_batches_max;
    /* Entries on their way to one follower before it has to answer. 4096 */
    uint32_t inflight_entries_max;
    uint32_t segment_bytes;      /* of the WAL; 64 MiB */
    uint64_t snapshot_bytes_min; /* log bytes that make a snapshot worth it; 64 MiB */
    uint64_t state_bytes_max; /* the cluster goes by that of its smallest voter; UINT64_MAX: any */
    uint64_t log_keep_bytes;  /* log kept behind a snapshot for a restarting follower; 64 MiB */
    uint64_t pending_bytes_max; /* proposals that wait for an entry; 64 MiB */
    uint32_t waiters_max;       /* blocked claims; 65,536 */
    uint32_t watchers_max;      /* queries that are held; 1,048,576 */
    struct fsm_options fsm;
    struct slice client_address; /* for hello; copied; at most PEER_ADDRESS_MAX */
    /* By what the other members know this node's pass; see replica_pass_owner(). */
    bool has_pass;
    struct peer_pass pass;
    void *context;
    /* Role, term or known leader changed (leader 0: not known). */
    void (*on_role)(void *context);
    /* The replica cannot go on (disk error, damage, contradiction): it has stopped; the process must
     * say @err and end with a code other than 0. Called once. */
    void (*on_fatal)(void *context, const struct error *err);
    /* Something for the operator; @level 0 error, 1 warning, 2 info, 3 debug; key=value text. */
    void (*on_note)(void *context, int level, const char *text);
    /* What this node says in hellos has changed: send them again. */
    void (*on_hello_changed)(void *context);
    /* Node @from says how it is; @vitals is valid until the return. NULL: nobody wants to know. */
    void (*on_vitals)(void *context, uint64_t from, struct slice vitals);
    /* A job moved: see fsm_observe(). NULL: nobody observes. */
    void (*on_move)(void *context, const struct fsm_transition *move);
};

void replica_options_init(struct replica_options *options);

struct replica_time {
    uint64_t mono_ms; /* never goes back */
    uint64_t wall_ms; /* since the epoch; may jump */
};

/* Recovers from disk (synchronously) and starts, or waits to be founded (see bootstrap.h). @now is
 * the time at start. KTH_ERR_REFUSED: the folder belongs to another cluster or node. */
enum kth_status replica_start(const struct replica_options *options, struct replica_time now,
                              struct replica **replica_out, struct error *err);

void replica_set_time(struct replica *replica, struct replica_time now);

/* When replica_wake() is to be called: on the monotonic clock. */
uint64_t replica_timeout_ms(const struct replica *replica);
void replica_wake(struct replica *replica);

/* End of a loop turn: submits what has gathered. Cheap when there is nothing. */
void replica_run(struct replica *replica);

/* The commands that this node has taken as leader, in entries of the log. */
struct replica_batches {
    uint64_t over;      /* so many have been applied or given up */
    uint32_t in_flight; /* entries that are not applied yet */
    uint64_t commands;  /* in them, and in the next one */
    bool is_ready;      /* replica_run() would submit one */
};
struct replica_batches replica_batches(const struct replica *replica);

/* --- peers --- */
void replica_hello_fill(struct replica *replica, struct peer_hello *hello);
bool replica_hello_check(struct replica *replica, const struct peer_hello *hello,
                         struct error *why);
/* False: malformed; the connection is to be closed. */
bool replica_receive(struct replica *replica, uint64_t from, enum net_channel channel,
                     const uint8_t *frame, size_t size);
void replica_connection(struct replica *replica, uint64_t peer, enum net_channel channel, bool up);

/* --- commands and queries --- */

/* If this node answers commands and linearizable queries now: KTH_OK, or what replica_submit() would say. */
enum kth_status replica_leads(const struct replica *replica);

/* True for ever once another cluster was forced out of this one (kathikond --force-new-cluster): this node serves no
 * command and no query but stale ones. */
bool replica_is_left_behind(const struct replica *replica);

/* If the state holds what the cluster had agreed on when this node last heard of its leader. */
bool replica_is_current(const struct replica *replica);

/* To look at; NULL: there is none yet. Valid until the loop turns. */
const struct fsm *replica_state(const struct replica *replica);

/* The member whose pass is known by @pass; 0: none. *@sure_out is false if one that is connected has not told
 * its own yet. */
uint64_t replica_pass_owner(const struct replica *replica, const struct peer_pass *pass,
                            bool *sure_out);

/* A command on its way. Owned by the caller, who keeps it until done() was called or
 * replica_cancel() returned. */
struct proposal {
    /* @status KTH_OK: it was applied and @result is its encoded result (which may carry a refusal);
     * valid during the call. KTH_ERR_NOT_LEADER: certainly not applied; try the leader.
     * KTH_ERR_SHUTDOWN, KTH_ERR_NOSPACE, KTH_ERR_OVERLOADED: certainly not applied.
     * KTH_ERR_UNKNOWN: it may be applied or not. */
    void (*done)(struct proposal *proposal, enum kth_status status, struct slice result);
    void *context;
    /* What a query may see; NULL: everything. Lasts as long as the proposal. */
    const struct fsm_visibility *visible;
    struct { /* the replica's */
        struct proposal *next;
        struct proposal *previous;
        void *place;
        uint8_t *copy;
        size_t copy_size;
        uint64_t number; /* of the command in its entry */
        struct due due;  /* of a query that is held: when its time is over */
        uint32_t state;
    } own;
};

/* Proposes one decoded command (it and its bytes may go after the return), or lets a claim wait if nothing is
 * claimable, at most its wait_ms. The command must be a client's (no tick). KTH_OK: done() will be called once. Otherwise it will not be: KTH_ERR_NOT_LEADER,
 * KTH_ERR_UNAVAILABLE (leader but its own log is not applied yet, or handing over: try again),
 * KTH_ERR_NOSPACE, KTH_ERR_MEMORY (it makes jobs, and there is no room for them), KTH_ERR_OVERLOADED,
 * KTH_ERR_SHUTDOWN, KTH_ERR_VERSION (it is of a later feature level than the cluster). */
enum kth_status replica_submit(struct replica *replica, const struct command *command,
                               struct proposal *proposal);

/* A linearizable read; rides on the next entry. As replica_submit(); done() is
 * given the encoded result. One that asks to wait is held while there is nothing to tell, at most its wait_ms;
 * KTH_ERR_OVERLOADED: too many are. QUERY_CLUSTER is not for here. */
enum kth_status replica_query(struct replica *replica, const struct command *query,
                              struct proposal *proposal);

/* Answers at once from what this node has applied; any role. Appends one encoded result. The second says
 * false if such queries have had their share of the loop for now. */
void replica_query_stale(struct replica *replica, struct slice query,
                         const struct fsm_visibility *visible, struct buffer *result);
bool replica_may_query_stale(const struct replica *replica);

/* done() will not be called any more (the command may still be applied); a claim that waits is
 * withdrawn. */
void replica_cancel(struct replica *replica, struct proposal *proposal);

/* --- status and control --- */

enum replica_role { REPLICA_NEW, REPLICA_FOLLOWER, REPLICA_CANDIDATE, REPLICA_LEADER };

struct replica_member_status {
    uint64_t id;
    bool voter;
    bool stays; /* a standby on purpose */
    bool connected;
    bool emptied;           /* its data folder is empty: it takes no part until it is replaced */
    uint64_t match_index;   /* leader only */
    uint64_t lag_ms;        /* leader only: the age of the first entry that it lacks; 0: none */
    int64_t clock_ahead_ms; /* of ours */
    char address[PEER_ADDRESS_MAX + 1];
    char client_address[PEER_ADDRESS_MAX + 1]; /* "" until its hello came */
};

struct replica_status {
    uint64_t id;
    uint64_t cluster_id;
    enum replica_role role;
    bool ready;       /* leader whose log is applied: it takes commands */
    bool space_short; /* refuses new jobs */
    bool caught_up;   /* follower: it has applied what was committed when it heard of the leader */
    bool removed;     /* no member any more */
    uint64_t left_by; /* the cluster that was forced out of this one, which is over; 0: none */
    uint64_t term;
    uint64_t leader_id; /* 0: not known */
    uint64_t first_index;
    uint64_t last_index;
    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t snapshot_index;
    uint64_t state_bytes_max; /* that the state may take; 0: there is none yet */
    uint64_t state_bytes;
    uint64_t digest;
    uint64_t batches;            /* submitted as leader since start, for statistics */
    uint64_t schedules_deferred; /* since start, for want of a zone file */
    uint64_t commands;           /* in them */
    uint64_t idle_turns;         /* asked for at once, and then there was nothing to do */
    uint32_t waiters;            /* claims that wait */
    uint32_t watchers;           /* queries that are held */
    uint32_t level;              /* of the cluster */
    uint32_t level_possible; /* that all members know; leader only, else 0, or if not all said so */
    uint32_t member_count;
    struct replica_member_status members[REPLICA_MEMBERS_MAX];
};

/* Tells all other nodes how this one is (1 to PEER_VITALS_MAX bytes), as far as they know such a message. */
void replica_tell_vitals(struct replica *replica, struct slice vitals);

void replica_status(const struct replica *replica, struct replica_status *status_out);

/* True if the newest snapshot here has all that the entries up to @index have made: later ones than its own may have
 * changed nothing. */
bool replica_snapshot_covers(const struct replica *replica, uint64_t index);

/* Has a snapshot taken that covers the entry @index, once that is applied here. */
void replica_want_snapshot(struct replica *replica, uint64_t index);

/* Returns a counter, never 0, that rises while this node applies entries up to @index, writes a snapshot, or
 * receives and restores a snapshot from the leader. */
uint64_t replica_snapshot_progress(const struct replica *replica, uint64_t index);

/* True if there was no room for one within the last seconds, and why. */
bool replica_snapshot_failed(const struct replica *replica, struct error *why_out);

/* Leader: hand over to the most up-to-date voter (pause submits, wait until it has all, transfer).
 * @handed_over is called once: KTH_OK another node leads; KTH_ERR_TIMEOUT it did not work within one
 * election timeout. Not a leader: called at once on the next replica_run(). A second call takes the
 * place of the first, whose @handed_over is then not called any more. */
void replica_hand_over(struct replica *replica,
                       void (*handed_over)(void *context, enum kth_status status), void *context);

/* Takes no more commands, answers what waits (KTH_ERR_SHUTDOWN for blocked claims), waits for disk
 * work in flight and then calls @stopped from the loop; free it then. */
void replica_stop(struct replica *replica, void (*stopped)(void *context), void *context);
void replica_free(struct replica *replica);

/* Drops everything at once as a crash would, disk work in flight included (which the disk must not
 * complete any more): for simulators. */
void replica_crash(struct replica *replica);

#endif
