/* cause_text.h - Describes why a job waits, in the same words for the HTTP API and the CLI. */
#ifndef KTH_RPC_CLIENT_VALUES_CAUSE_TEXT_H
#define KTH_RPC_CLIENT_VALUES_CAUSE_TEXT_H

#include "raft_fsm/command/queries/cause_queries.h"

#define CAUSE_TEXT_SIZE 512u

/* Returns the name of an enum cause, or "unknown" for a cause of a later release. */
const char *cause_name(uint8_t cause);

/* Returns a sentence, which may be stored in @text. It can contain a group key or a task name, so
 * treat it as untrusted text. */
const char *cause_text(const struct cause_row *row, char text[CAUSE_TEXT_SIZE]);

/* Returns the name that users see for the kind of a link. */
const char *link_kind_name(enum link_kind kind);

#endif
