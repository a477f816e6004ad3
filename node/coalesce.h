/* coalesce.h - Group commit: combines concurrent commands into one log entry.
 *
 * One disk sync costs a node as much as processing dozens of commands, so a few large entries are
 * better than many small entries. Two rules delay the next entry:
 *
 * - If an event-loop iteration received requests, the loop polls for more requests without
 *   blocking. This repeats until an iteration receives nothing, at most COALESCE_ITERATIONS_MAX
 *   times. The loop also polls again after sending responses, because a client often sends its next
 *   request as soon as it gets a response.
 * - While an earlier entry is in flight, the next entry waits until the earlier entry is applied,
 *   but for at most COALESCE_PACE_NS. If a commit takes longer, several entries are in flight at
 *   once. This rule applies only if at least COALESCE_MANY commands are waiting for a response.
 *
 * A command that arrives alone is delayed by about a microsecond. Loop thread only. */
#ifndef KTH_NODE_COALESCE_H
#define KTH_NODE_COALESCE_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#define COALESCE_ITERATIONS_MAX 8u
#define COALESCE_PACE_NS        1000000u /* The resolution of libuv's timers. */
#define COALESCE_MANY           8u

struct coalesce {
    uv_idle_t idle;  /* While this handle is active, the event loop polls without blocking. */
    uv_timer_t pace; /* Limits how long the next entry waits for an entry that is in flight. */
    uint64_t seen;
    /* When the last entry was submitted. Reset to 0 when the `pace` timer fires. */
    uint64_t left_ns;
    uint32_t iterations;
};

/* The node's state at the end of an event-loop iteration. */
struct coalesce_input {
    uint64_t activity;  /* Running total of received requests and finished entries. */
    uint64_t commands;  /* Commands that have no response yet. */
    bool is_ready;      /* Some commands are ready to be submitted as an entry. */
    bool has_in_flight; /* An earlier entry has not been applied yet. */
    uint64_t now_ns;
};

void coalesce_init(struct coalesce *coalesce, uv_loop_t *loop);
void coalesce_close(struct coalesce *coalesce, void (*closed)(uv_handle_t *handle));

/* Returns true if the caller should delay the next entry, because more commands may arrive soon. In
 * that case, another event-loop iteration is already scheduled. */
bool coalesce_should_wait(struct coalesce *coalesce, const struct coalesce_input *input);

#endif
