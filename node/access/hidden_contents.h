/* hidden_contents.h - The error for a query that needs contents which `operate` hides.
 *
 * The state machine would respond with "not found", although the user has seen the object. */
#ifndef KTH_NODE_ACCESS_HIDDEN_CONTENTS_H
#define KTH_NODE_ACCESS_HIDDEN_CONTENTS_H

#include "node/access/authorize.h"

/* Returns true if the caller may operate the object of a query, but has none of the query's @verbs
 * on that object. The query's ids must have been resolved. */
bool hidden_contents_are_requested(const struct authorization *auth, uint8_t verbs);

/* Returns KTH_ERR_REFUSED with an explanation. */
enum kth_status hidden_contents_reject(struct error *err);

#endif
