/* upload_line.h - Decides when an upload of several large commands may start.
 *
 * If one command of an upload times out, its client resends them all. An overloaded node must
 * therefore not start an upload that it cannot finish. An upload waits while the commands ahead of
 * it would use up its time. Does no I/O and reads no clock. */
#ifndef KTH_RPC_API_BULK_UPLOAD_LINE_H
#define KTH_RPC_API_BULK_UPLOAD_LINE_H

#include <stdint.h>

#include "rpc/net/ring.h"

/* The uploads of one access token, whose commands share a flow at the gate (rpc/server/gate.h). */
struct upload_line {
    struct ring uploads; /* In the order of their arrival. */
    uint64_t pace_ms;    /* The smoothed time between two results. */
    uint64_t result_ms;  /* When the latest result arrived, or 0. */
};

struct upload {
    struct ring link;
    uint32_t wanted; /* The commands that it expects to send, or 0 unless it waits to start. */
    uint32_t sent;   /* The commands in flight, and those expected to follow at once. */
    uint64_t due_ms; /* When it times out, unless it has started. */
};

/* Records the result of a command that was sent at @sent_ms. */
void upload_line_note_result(struct upload_line *line, uint64_t sent_ms, uint64_t now_ms);

/* Returns the oldest waiting upload that can finish in time. If there is none, returns the one with
 * the most time left if no command is in flight, and NULL otherwise. */
struct upload *upload_line_next(const struct upload_line *line, uint64_t now_ms);

#endif
