/* key_rules.h - Decides what a unique key means for a new job. Nothing here changes the state. */
#ifndef KTH_RAFT_FSM_APPLY_KEY_RULES_H
#define KTH_RAFT_FSM_APPLY_KEY_RULES_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/state/state.h"

enum key_action {
    KEY_IS_FREE,      /* The key has no holder, or one that the new job waits for. */
    KEY_IS_TAKEN,     /* The holder loses the key, but keeps its state. */
    KEY_REPLACES,     /* The holder follows the new job, or is cancelled. */
    KEY_IS_DUPLICATE, /* The holder does the work of the new job. */
};

struct key_ruling {
    enum key_action action;
    uint32_t holder; /* The slot of the job that the action concerns, or SLOT_NONE. */
    bool follows;    /* The new job is stored as a follower, with `link`. */
    struct job_link link;
};

/* Returns the ruling for @spec, whose batch must admit it. @adder is the running job that enqueues
 * @spec, or a zero id. */
struct key_ruling key_rules_decide(const struct fsm *fsm, const struct job_spec *spec,
                                   const struct kth_id *adder);

/* Returns true if @job is scheduled or available, and has never been claimed. */
static inline bool waits_for_first_claim(const struct job *job)
{
    return job->token == 0 && (job->state == KTH_JOB_SCHEDULED || job->state == KTH_JOB_AVAILABLE);
}

/* Returns true if @job was cancelled as replaced and has a link, which is stored in *@link_out. */
bool key_rules_find_successor(const struct job *job, struct job_link *link_out);

/* Returns the job that stands for the job @id after any replacements. If the chain of links is long or
 * broken, that is whichever job stands for the key now. */
struct kth_id key_rules_successor(const struct fsm *fsm, struct kth_id id);

/* Returns @options with each dependency on a relayed duplicate changed to one on its holder, and each
 * dependency on a replaced job to one on its successor. The result may be stored in the empty buffer @memory. */
struct slice key_rules_await_holders(const struct fsm *fsm, struct slice options,
                                     struct buffer *memory);

#endif
