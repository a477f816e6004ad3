/* error_kind.h - Normalizes error messages, so that errors with the same cause can be grouped. */
#ifndef KTH_RAFT_FSM_VIEW_ERROR_KIND_H
#define KTH_RAFT_FSM_VIEW_ERROR_KIND_H

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/command/queries/search_queries.h"

/* Returns the first non-empty line of @reason, trimmed of whitespace. Skips Python stack frames. */
struct slice error_line(struct slice reason);

/* Writes error_line(@reason) to @to, replacing each number, hex string and UUID with "#". Returns
 * the length, at most KTH_ERROR_KIND_MAX bytes. For example, "user 4711: timeout after 30s" becomes
 * "user #: timeout after #s". */
size_t error_kind(struct slice reason, uint8_t to[KTH_ERROR_KIND_MAX]);

/* The next two functions write coarser keys, in which "*" replaces each word that looks like data,
 * such as a number, an id, an address or a path. Each key starts with its level. It cannot equal an
 * error_kind(), which has no digits, so one filter accepts all three. */

/* Writes "1:" and the exception type, or the first clause of an error that has no type. */
size_t error_type(struct slice reason, uint8_t to[KTH_ERROR_KIND_MAX]);

/* Writes "2:" and the whole of error_line(@reason). */
size_t error_pattern(struct slice reason, uint8_t to[KTH_ERROR_KIND_MAX]);

/* Returns true if @key is the error_kind(), error_type() or error_pattern() of @reason. The
 * coarsest key, "0:", matches every error. */
bool error_matches(struct slice reason, struct slice key);

#endif
