/* ndjson_body.h - bodies with a thing on each line: any number of them, with bounded memory.
 *
 * Lines become commands, some of which are on their way at a time; then no more is read from the client. The answer comes
 * after the last line, with the first errors. A line that is refused does not keep the others from being stored, and the
 * same body may always be sent again. */
#ifndef KTH_RPC_API_BULK_NDJSON_BODY_H
#define KTH_RPC_API_BULK_NDJSON_BODY_H

#include "rpc/api/request.h"

#define LINES_GROUP_MAX 1000u /* lines of one command */

struct lines;

/* The line at hand. */
struct line {
    struct api_request *request;
    uint64_t number; /* from 1 */
    struct buffer texts;
    struct buffer memory;
    bool goes_on; /* set by `add`: it wants a further command, and is the last of its group */
};

struct lines_group {
    struct node_call asked;
    struct lines *lines;
    bool goes_on; /* its last line does */
    uint32_t count;
    uint64_t numbers[LINES_GROUP_MAX]; /* of the lines */
};

struct lines_kind {
    uint32_t group_max; /* lines of one command */
    /* Adds what @value says, a sound JSON value, to the command, which is empty if it is the first of its group. False:
     * nothing was added; @fault is KTH_OK if there is nothing to do. Its texts and memory have room for the line. */
    bool (*add)(struct line *line, struct slice value, struct buffer *command,
                struct field_error *fault);
    /* Tells what came of each line of a command that was answered KTH_OK; NULL: each is new. True: a further command is in
     * the place of that one, for the first `count` lines of the group. */
    bool (*take)(struct lines *lines, struct lines_group *group);
};

/* Reads the body of @request. */
void lines_begin(struct api_request *request, const struct lines_kind *kind);

/* What came of a line. */
void lines_count(struct lines *lines, bool is_new);
void lines_refuse(struct lines *lines, uint64_t number, const struct problem *problem);

/* Names a job that was stored as a cancelled one. */
void lines_name_cancelled(struct lines *lines, const struct kth_id *id);

#endif
