/* dropped_result.h - The marker that a worker stores instead of a result that it cannot store.
 *
 * The marker is an ordinary result, {"kathikon_dropped_result":"CAUSE"}, which the cluster stores like
 * any other. The language packages and the limit on timed keys write the same object. */
#ifndef KTH_CLIENT_LIB_CORE_DROPPED_RESULT_H
#define KTH_CLIENT_LIB_CORE_DROPPED_RESULT_H

#include "raft_fsm/base/buffer.h"

#define DROPPED_RESULT_SIZE 160u

/* Writes the marker. @cause is one of our own messages, which needs no escapes, and has at most 120
 * bytes. */
void dropped_result_format(const char *cause, char marker_out[DROPPED_RESULT_SIZE]);

/* Returns true if @result is a marker, and sets *@cause_out to its cause as a JSON string. */
bool dropped_result_parse(struct slice result, struct slice *cause_out);

#endif
