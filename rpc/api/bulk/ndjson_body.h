/* ndjson_body.h - Processes NDJSON request bodies of any length in bounded memory.
 *
 * Consecutive lines form a group, which is sent to the node as one command. A limited number of
 * commands can be in flight at once, and at that limit the API stops reading from the client. The
 * API responds after the last line and lists the first 1,000 errors. A rejected line does not
 * prevent other lines from being stored, and the client may resend the same body. */
#ifndef KTH_RPC_API_BULK_NDJSON_BODY_H
#define KTH_RPC_API_BULK_NDJSON_BODY_H

#include "rpc/api/request.h"

#define NDJSON_GROUP_MAX 1000u /* Maximum lines per command. */

struct ndjson_body;

/* The line being processed. */
struct ndjson_line {
    struct api_request *request;
    uint64_t number; /* Starts at 1. */
    struct buffer texts;
    struct buffer memory;
    /* `add` sets this if the line needs a second command, for example to pause an imported
     * schedule. Such a line is the last in its group. */
    bool needs_follow_up;
    /* `add` may build a second command for the same lines here. That command is sent instead if the
     * cluster does not support the first one, or does not allow the user to send it. */
    struct buffer *fallback;
    /* `add` sets this if the fallback is unsafe for the line. If the cluster then rejects the first
     * command, all lines of the group are rejected. */
    bool forbids_fallback;
    /* `add` sets this if the API generated the job's id. See struct job_row. */
    bool is_generated;
};

struct ndjson_group {
    struct node_call upstream;
    struct ndjson_body *lines;
    bool needs_follow_up;   /* The last line needs a follow-up command. */
    bool forbids_fallback;  /* At least one line forbids the fallback. */
    struct buffer fallback; /* See struct ndjson_line. Empty once it has been sent. */
    uint32_t count;
    uint64_t numbers[NDJSON_GROUP_MAX]; /* Line numbers. */
    bool is_generated[NDJSON_GROUP_MAX];
};

struct ndjson_kind {
    uint32_t group_max; /* Maximum lines per command. */
    /* Adds one line, the valid JSON @value, to @command. The command is empty for the first line of
     * a group. line->texts and line->memory have enough capacity for the line. Returns false if
     * nothing was added. @fault then holds the error, or KTH_OK if the line was skipped. */
    bool (*add)(struct ndjson_line *line, struct slice value, struct buffer *command,
                struct field_error *fault);
    /* Reports the outcome of each line after a command succeeds. If this callback is NULL, every
     * line counts as new. To send a follow-up command, the callback replaces the group's command
     * and returns true. The outcome of the follow-up then applies to the group's first `count`
     * lines. */
    bool (*take)(struct ndjson_body *lines, struct ndjson_group *group);
};

/* Starts processing the body of @request. */
void ndjson_begin(struct api_request *request, const struct ndjson_kind *kind);

/* Record the outcome of one line. */
void ndjson_count(struct ndjson_body *lines, bool is_new);
void ndjson_reject_line(struct ndjson_body *lines, uint64_t number, const struct problem *problem);

/* The lists of imported jobs that the response names. */
enum ndjson_list { NDJSON_CANCELLED, NDJSON_WITHOUT_KEY, NDJSON_LISTS };

void ndjson_report(struct ndjson_body *lines, enum ndjson_list list, const struct kth_id *id);

/* Reports that the job on line @number is stored under @id instead of the id that it asked for. */
void ndjson_report_stored_id(struct ndjson_body *lines, uint64_t number, const struct kth_id *id);

/* Fails the whole request, because the result of a command cannot be decoded. */
void ndjson_abort_bad_result(struct ndjson_body *lines);

#endif
