/* error_kind.h - what errors have in common that differ in numbers alone. */
#ifndef KTH_RAFT_FSM_VIEW_ERROR_KIND_H
#define KTH_RAFT_FSM_VIEW_ERROR_KIND_H

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/command/types/search_queries.h"

/* The first line of @reason that is not empty, without what stands around it; behind the calls that Python puts first. */
struct slice error_line(struct slice reason);

/* Writes that line with a # for each number, hex string and UUID, cut to KTH_ERROR_KIND_MAX bytes; returns how many it
 * has: "user 4711: timeout after 30s" is of the kind "user #: timeout after #s". */
size_t error_kind(struct slice reason, uint8_t to[KTH_ERROR_KIND_MAX]);

#endif
