/* call_sequence.h - Keeps the order of the calls that make up one bulk request.
 *
 * Calls in flight can overtake each other, because each is forwarded and resent separately. The
 * engine therefore holds a call of a sequence until the earlier calls that matter to it are done:
 * those with a job of the same ordered group or with the same unique key, and all of them if the
 * call has a job with dependencies. Other calls are pipelined, and sequences are independent.
 *
 * Cancels, retries and changes share a commit instead of waiting for each other. The first open call
 * carries the commands of the following calls as a list (COMMAND_ACTIONS), and each call gets its own
 * result. If the cluster rejects a list, the sequence sends its commands singly from then on.
 *
 * The order must also survive if the user sends the failed part of the request again:
 * - After a call has failed for a temporary reason, the calls whose order matters fail unsent.
 * - After an ordered job was rejected for lack of capacity, the later jobs of its group get the
 *   same rejection. The other jobs are still sent.
 *
 * An operation takes time in proportion to the open calls of the sequence. Does no I/O and reads no
 * clock. The engine's lock also protects its sequences. */
#ifndef KTH_RPC_CLIENT_CALL_SEQUENCE_H
#define KTH_RPC_CLIENT_CALL_SEQUENCE_H

#include "raft_fsm/command/job.h"
#include "rpc/client/open_calls.h"

struct call_sequence {
    struct ring calls; /* The submitted calls that are not done, by position. */
    uint64_t length;
    uint32_t timeout_ms;
    enum kth_status failure; /* The status of the calls that fail unsent, or KTH_OK. */
    /* The sorted keys of the groups with a rejected job. If the buffer has failed, every ordered
     * group counts as blocked. */
    struct buffer blocked;
    enum kth_status blocked_status;
    bool sends_singly;
    struct buffer own_command; /* That of the call that carries a list. */
};

/* Initializes @sequence. Unless @timeout_ms is 0, the deadlines of its held calls restart with
 * that timeout whenever one of its calls is done. */
void call_sequence_init(struct call_sequence *sequence, uint32_t timeout_ms);
void call_sequence_release(struct call_sequence *sequence); /* No call may be open. */

/* Gives @call the next position in @sequence. Call this before submitting a bulk command. A call
 * that its `done` callback submits again keeps its position. Needs no lock. */
void call_sequence_add(struct call_sequence *sequence, struct call *call);

/* Returns true if the bulk command of @call, which is not submitted yet, would wait for no open call
 * of @sequence. Returns false if memory runs out. */
bool call_sequence_is_independent(const struct call_sequence *sequence, struct call *call);

/* Works like call_sequence_add() for an encoded command on one existing job. The command waits
 * for the earlier ones of the same ordered group or of a lower wave (see action_plan.h). A caller
 * that withdraws such a call must withdraw all calls of the sequence. */
void call_sequence_add_action(struct call_sequence *sequence, struct call *call, uint64_t group,
                              uint32_t wave);

/* Returns the key of the ordered group of @job, or 0 if the job is not ordered. */
uint64_t call_sequence_group(const struct kth_job *job);

/* Returns true if @command on one job can put a job at the end of its group, or at the end of the
 * cancelled jobs, whose order a retry by filter follows. */
bool call_sequence_sets_order(struct slice command);

/* ---- For the engine ---- */

/* Registers the submitted @call. Returns false if memory runs out. */
bool call_sequence_enter(struct call *call);

enum call_admission {
    CALL_ADMITTED,
    CALL_HELD,    /* The call is paused until another call leaves the sequence. */
    CALL_DECIDED, /* The call must finish unsent, with the status that it now has. */
};

/* Decides whether the queued @call may be sent. */
enum call_admission call_sequence_admit(struct open_calls *open, struct call *call);

static inline bool call_carries_list(const struct call *call)
{
    return call->order.place == 1;
}

/* Ends the list of @carrier, whose outcome is @status. Either gives each listed call its result and
 * moves the call to @over, or requeues the calls to be sent singly. */
void call_sequence_end_list(struct open_calls *open, struct call *carrier, enum kth_status status,
                            struct call_list *over);

/* Records the outcome of the finished or withdrawn @call, and requeues the held calls. */
void call_sequence_leave(struct open_calls *open, struct call *call, uint64_t now_ms);

#endif
