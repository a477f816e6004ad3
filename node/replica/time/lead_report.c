#include "node/replica/replica_internal.h"

#define TOLERANCE_MS 1000u /* Synchronized clocks differ by less, so they cause no command. */

/* Returns the time from COMMAND_CLOCK_LEAD that will apply to the next command. */
static uint64_t recorded_end_ms(const struct replica *r)
{
    bool is_pending = proposer_finished(&r->proposer) < r->lead_report.entry;
    return is_pending ? r->lead_report.end_ms : fsm_clock_lead_end_ms(r->fsm);
}

/* Returns how much more the wall clock gains before it slows down. It keeps the pace of the old
 * clock until a backward jump has been accepted. */
static uint64_t pending_gain_ms(const struct replica *r)
{
    uint64_t accepted_ms = r->majority_clock.jump_since_ms + CLOCK_JUMP_ACCEPT_MS;
    bool is_pending = replica_earliest_wall_ms(r) < replica_wall_ms(r);
    if (!is_pending || accepted_ms <= r->now.mono_ms) return 0;
    return (accepted_ms - r->now.mono_ms) / CLOCK_LEAD_SLOWER;
}

void lead_report_update(struct replica *r)
{
    if (!r->ready) return;
    uint64_t wall_ms = clocks_wall_ms(&r->clocks, replica_wall_ms(r), r->now.mono_ms);
    uint64_t real_ms = replica_earliest_wall_ms(r);
    if (real_ms > wall_ms) real_ms = wall_ms;
    uint64_t end_ms = recorded_end_ms(r);
    uint64_t recorded_ms = end_ms > real_ms ? (end_ms - real_ms) / CLOCK_LEAD_SLOWER : 0;
    uint64_t lead_ms = wall_ms - real_ms + pending_gain_ms(r);
    if (lead_ms <= recorded_ms + TOLERANCE_MS && recorded_ms <= lead_ms + TOLERANCE_MS) return;
    if (wall_ms > KTH_TIME_MS_MAX) return; /* The state machine ignores such an entry. */
    const struct command_clock_lead lead = {.end_ms = real_ms + lead_ms * CLOCK_LEAD_SLOWER};
    struct buffer command;
    buffer_init(&command, 64);
    command_encode_clock_lead(&command, &lead);
    if (replica_check_leader(r) == KTH_OK && capacity_propose(r, &command)) {
        r->lead_report = (struct lead_report){lead.end_ms, proposer_pending(&r->proposer)};
    }
    buffer_release(&command);
}
