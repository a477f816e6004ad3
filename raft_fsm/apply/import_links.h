/* import_links.h - Adapts the link of an imported job to the jobs of this cluster, at feature level 11.
 *
 * A link is untrusted, and may name a job that has not arrived yet, never will, or was removed. These
 * functions change only the record. Afterwards, `has_link` means that the link fits the job's state.
 * Owner thread only. */
#ifndef KTH_RAFT_FSM_APPLY_IMPORT_LINKS_H
#define KTH_RAFT_FSM_APPLY_IMPORT_LINKS_H

#include "raft_fsm/command/job_export.h"
#include "raft_fsm/state/state.h"

/* Drops a link that does not fit the job's state. Returns an error message if the job is a follower
 * whose link is impossible, or else NULL. */
const char *import_link_error(const struct fsm *fsm, struct job_export *export);

/* Changes each unmet dependency on a replaced job to one on its successor. A restart replaces its holder
 * during the load, possibly before the holder's dependents arrive. May store the options in @memory. */
void import_await_successors(const struct fsm *fsm, struct job_export *export,
                             struct buffer *memory);

/* Narrows the link and the unmet dependencies of a cancelled job to the jobs that exist here. Returns
 * false if one of those jobs is unknown, unless the job @may_lose it. The job @may_resume if its cause has
 * not failed here. Sets *@warning_out if the job loses something. */
bool import_link_cancelled(const struct fsm *fsm, struct job_export *export, bool may_lose,
                           bool may_resume, const char **warning_out);

/* Returns true if the job that the link of @export names exists, and has not been removed. */
bool import_link_exists(const struct fsm *fsm, const struct job_export *export);

#endif
