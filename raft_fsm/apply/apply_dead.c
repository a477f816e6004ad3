/* apply_dead.c - Retries or deletes the dead-letter jobs that match a filter. Each command handles
 * a limited number of jobs, so the client repeats the command with a cursor. No job is handled
 * twice across those repeats. */
#include "raft_fsm/apply/commands.h"
#include "raft_fsm/state/link_search.h"
#include "raft_fsm/state/transition.h"
#include "raft_fsm/state/transition_follow.h"
#include "raft_fsm/view/scan/dead_scan.h"

#define SCAN_MAX 5000u

void apply_dead(struct fsm *fsm, const struct command *command, struct buffer *out)
{
    const struct command_dead *dead = &command->dead;
    struct dead_scan scan = {.fsm = fsm, .filter = &dead->filter, .budget = SCAN_MAX};
    if (!dead_scan_begin(&scan, dead->cursor)) {
        result_encode_status(
            out, COMMAND_DEAD, KTH_ERR_INVALID,
            "invalid cursor: use the cursor from the previous response to this command");
        return;
    }
    /* Skip jobs that were discarded after the client's first command, which have an order stamp
     * above order_max. Otherwise a retried job that fails again could be retried a second time. */
    struct dead_result result = {.order_max = dead->order_max};
    struct retry_report report = {};
    uint32_t retried[KTH_DEAD_MAX];
    uint32_t reported = 0;
    if (result.order_max == 0) result.order_max = fsm->core.order;
    scan.order_max = result.order_max;
    while (result.done < dead->limit) {
        uint32_t slot = dead_scan_next(&scan);
        if (slot == SLOT_NONE) break;
        if (dead->action == DEAD_RETRY) {
            if (follow_retry_blocker(fsm, job_at(&fsm->jobs, slot)) != SLOT_NONE) {
                /* Skip the job, because another job holds its unique key. */
                dead_scan_advance(&scan, slot);
                continue;
            }
            transition_retry(fsm, slot, dead->keep_attempts != 0,
                             fsm_has(fsm, FEATURE_KEPT_EXPIRY));
            if (dead->reports) retried[reported++] = slot;
        } else {
            transition_remove(fsm, slot);
        }
        result.done++;
    }
    uint32_t steps_left = LINK_RESUME_STEPS_MAX;
    for (uint32_t i = 0; i < reported; i++) {
        retry_report_add(fsm, retried[i], &report);
        report.resumed += link_count_resuming(fsm, retried[i], &steps_left);
    }
    uint8_t cursor[DEAD_CURSOR_BYTES];
    dead_scan_cursor(&scan, cursor);
    if (!scan.ended) result.cursor = slice_of(cursor, sizeof(cursor));
    size_t begin = result_begin(out, COMMAND_DEAD);
    dead_result_encode(out, &result);
    if (dead->reports) retry_report_encode(out, &report);
    result_end(out, begin);
}
