/* history.h - The client history: the start time, end time and response of every attempt.
 *
 * An attempt without a response has an unknown outcome and may take effect at any later time. */
#ifndef KTH_TESTS_SIM_HISTORY_H
#define KTH_TESTS_SIM_HISTORY_H

#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/status.h"

enum call_outcome {
    CALL_OPEN,
    CALL_ANSWERED,
    CALL_REFUSED, /* the node said that it certainly was not applied */
    CALL_UNKNOWN,
};

struct call {
    uint32_t client;
    uint16_t type; /* enum command_type */
    bool stale;    /* asked of one node alone */
    uint8_t guest; /* The restricted user; 0 for an unrestricted client. */
    uint64_t node;
    uint64_t begin_ms;
    uint64_t begin_index; /* all clients together knew then that the log was applied up to here */
    uint64_t begin_order; /* Both count the requests and responses of all clients. */
    uint64_t end_order;
    uint64_t end_ms;
    enum call_outcome outcome;
    enum kth_status status; /* of the proposal */
    struct slice request;   /* as a node took it; lives as long as the history */
    struct slice answer;
};

#define HISTORY_TYPES 256u /* of commands and queries */

struct history {
    struct call *calls;
    size_t count;
    size_t capacity;
    uint64_t known_index; /* what answers have shown so far to be applied */
    uint64_t answers;
    uint64_t order_last;
    uint32_t done[HISTORY_TYPES]; /* answers that say that it was done */
    struct history_block *blocks; /* memory of requests and answers */
};

void history_init(struct history *history);
void history_release(struct history *history);

/* A copy that lives as long as the history. */
struct slice history_keep(struct history *history, struct slice bytes);

/* The number of a new call. @request was kept. */
size_t history_begin(struct history *history, const struct call *call);

struct call *history_call(struct history *history, size_t number);

#endif
