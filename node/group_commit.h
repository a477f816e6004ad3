/* group_commit.h - Group commit: combines concurrent commands into one log entry.
 *
 * One disk sync costs a node as much as processing dozens of commands, so a few large entries are
 * better than many small entries. Two rules delay the next entry:
 *
 * - If an event-loop iteration received requests, the loop polls for more requests without
 *   blocking. This repeats until an iteration receives nothing, at most GROUP_COMMIT_ITERATIONS_MAX
 *   times. The loop also polls again after sending responses, because a client often sends its next
 *   request as soon as it gets a response.
 * - While an earlier entry is in flight, the next entry waits until the earlier entry is applied,
 *   but for at most GROUP_COMMIT_PACE_NS. If a commit takes longer, several entries are in flight
 *   at once. This rule applies only if at least GROUP_COMMIT_MANY commands are waiting for a
 *   response.
 *
 * A command that arrives alone is delayed by about a microsecond. Loop thread only. */
#ifndef KTH_NODE_GROUP_COMMIT_H
#define KTH_NODE_GROUP_COMMIT_H

#include <stdint.h>
#include <uv.h>

#define GROUP_COMMIT_ITERATIONS_MAX 8u
#define GROUP_COMMIT_PACE_NS        1000000u /* The resolution of libuv's timers. */
#define GROUP_COMMIT_MANY           8u

struct group_commit {
    uv_idle_t idle;  /* While this handle is active, the event loop polls without blocking. */
    uv_timer_t pace; /* Limits how long the next entry waits for an entry that is in flight. */
    uint64_t seen;
    /* When the last entry was submitted. Reset to 0 when the `pace` timer fires. */
    uint64_t submitted_ns;
    uint32_t iterations;
};

/* The node's state at the end of an event-loop iteration. */
struct group_commit_input {
    uint64_t activity;  /* Running total of received requests and finished entries. */
    uint64_t commands;  /* Commands that have no response yet. */
    bool is_ready;      /* Some commands are ready to be submitted as an entry. */
    bool has_in_flight; /* An earlier entry has not been applied yet. */
    uint64_t now_ns;
};

void group_commit_init(struct group_commit *group_commit, uv_loop_t *loop);
void group_commit_close(struct group_commit *group_commit, void (*closed)(uv_handle_t *handle));

/* Returns true if the caller should delay the next entry, because more commands may arrive soon. In
 * that case, another event-loop iteration is already scheduled. */
bool group_commit_should_wait(struct group_commit *group_commit,
                              const struct group_commit_input *input);

#endif
