/* world.h - A scenario's state machine, with its clocks, its log and the mapping from names to
 * ids. */
#ifndef KTH_TESTS_SCENARIO_WORLD_H
#define KTH_TESTS_SCENARIO_WORLD_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job.h"
#include "raft_fsm/command/result.h"
#include "raft_fsm/fsm.h"
#include "words.h"

#define NAME_BYTES  64u
#define NAMES_MAX   256u
#define CLAIMS_MAX  256u /* tokens that are remembered for each job */
#define PENDING_MAX 64u  /* Commands per log entry. */

/* A job or a session; its id is made from the name. */
struct named {
    char name[NAME_BYTES];
    struct kth_id id;
    uint64_t token[CLAIMS_MAX + 1]; /* [n]: what it got at its n-th claim, from 1 */
    unsigned claims;
    uint64_t claim_no; /* a session's last */
};

struct mark {
    char name[NAME_BYTES];
    uint64_t wall_ms;
};

/* A command that waits to be applied, and what its line expects. */
struct pending {
    struct place place;
    struct words words;
};

struct world {
    struct fsm *fsm;
    struct fsm_options options;
    uint32_t level; /* at which the cluster is founded: the newest, unless an option says another */
    uint64_t wall_ms;
    uint64_t lease_ms;
    struct named named[NAMES_MAX];
    unsigned named_count;
    struct mark marks[NAMES_MAX];
    unsigned mark_count;
    struct buffer commands; /* Of the open log entry. */
    struct pending pending[PENDING_MAX];
    unsigned pending_count;
    bool together;     /* between "together" and "apply" */
    bool is_list;      /* The pending commands form one list of actions. */
    struct buffer log; /* Every log entry, each with its size. */
    uint64_t index;
    uint64_t purge_order_max; /* From the result of the last purge. */
};

void world_begin(struct world *world);
void world_end(struct world *world);

struct named *world_name(struct world *world, const char *name);
/* True if it was not used before. */
bool world_is_new(struct world *world, const char *name);
const char *world_name_of(const struct world *world, const struct kth_id *id);

/* now, +5s, -5s, none, or MARK, MARK+5s: a time on the wall clock. */
uint64_t world_time(const struct world *world, const char *text);

/* Applies the open log entry, and checks the expected results and all invariants. */
void world_apply(struct world *world);

/* Sends the query in @query and opens its result in @answer. */
struct result_header world_ask(struct world *world, const struct buffer *query,
                               struct buffer *answer);

/* Goes on with a state machine restored from a snapshot of this one. */
void world_restore(struct world *world);

/* Applies the whole log to a new state machine: the digests must be equal. */
void world_replay(struct world *world);

#endif
