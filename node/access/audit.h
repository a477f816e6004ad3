/* audit.h - The audit log: a file with one line of JSON for each client command that changes state
 * and for each rejected request.
 *
 *   {"time":"2026-11-25T14:22:55.123Z","user":"ada","token":"3cf2af67","client":"10.0.0.9:51514",
 *    "command":"cancel","job":"01a297f8...","status":"ok"}
 *
 * Each line is passed to write() before the response is sent, so killing the node loses no lines.
 * If the disk hangs, the node blocks, just as it does for the data disk. Loop thread only. */
#ifndef KTH_NODE_ACCESS_AUDIT_H
#define KTH_NODE_ACCESS_AUDIT_H

#include "node/access/caller.h"
#include "raft_fsm/base/buffer.h"
#include "rpc/json/json_write.h"

struct audit {
    int fd;
    const char *path; /* Must outlive this struct. */
    uint64_t lost;    /* Lines lost since the last successful write. */
};

/* A partial line for a command whose outcome is not known yet. */
struct audit_line {
    struct buffer text;
    struct json_out out;
};

/* Opens @path for appending, creating it with mode 0600 if necessary. Returns an error if it cannot
 * be opened or is not a regular file. */
enum kth_status audit_open(struct audit *audit, const char *path, struct error *err);
void audit_close(struct audit *audit);

/* Reopens the file after log rotation. On error, the old file stays in use. */
enum kth_status audit_reopen(struct audit *audit, struct error *err);

/* Starts a line for @command. Every call must be matched by audit_end(). */
void audit_begin(struct audit_line *line, uint64_t wall_ms, const struct caller *caller,
                 const struct command *command);

/* Completes @line with the command's outcome and writes it. @why may be NULL. If several writes
 * fail in a row, only the first of them returns an error. The next successful write records how
 * many lines were lost. */
enum kth_status audit_end(struct audit *audit, struct audit_line *line, const char *status,
                          const char *why, struct error *err);

#endif
