/* lead_report.h - Tells the state machine how far the replicated wall clock is ahead of real time.
 *
 * The state machine then converts the absolute times of new jobs (raft_fsm/state/clock/clock_lead.h).
 * The requests themselves stay unchanged, so any leader recognizes a resent request. */
#ifndef KTH_NODE_REPLICA_TIME_LEAD_REPORT_H
#define KTH_NODE_REPLICA_TIME_LEAD_REPORT_H

#include <stdint.h>

struct replica;

struct lead_report {
    uint64_t end_ms; /* What this node proposed last. */
    uint64_t entry;  /* The proposer's number of the entry with that command. */
};

/* Proposes COMMAND_CLOCK_LEAD if this node is the leader and the recorded lead is wrong by more than
 * a second. Call it periodically, and before appending a command that creates jobs. */
void lead_report_update(struct replica *r);

#endif
