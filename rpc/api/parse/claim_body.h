/* claim_body.h - Parses the JSON object that describes a claim. */
#ifndef KTH_RPC_API_PARSE_CLAIM_BODY_H
#define KTH_RPC_API_PARSE_CLAIM_BODY_H

#include "raft_fsm/command/command.h"
#include "rpc/json/fields.h"

enum claim_kind {
    CLAIM_ALONE,   /* The body of a claim request. */
    CLAIM_CARRIED, /* The `claim` of a completion request, which needs a session and cannot wait. */
};

/* Reads @object into the zeroed @command, or sets @fault. Does nothing if @fault already holds an
 * error. The names in @command point into @object or @texts; see fields_init(). */
void claim_body_read(struct slice object, enum claim_kind kind, struct buffer *texts,
                     struct command_claim *command, struct field_error *fault);

#endif
