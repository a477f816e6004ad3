/* schedules.c - Fires due schedules on the leader. The leader looks for due schedules only after
 * its previous firing commands have finished, so no occurrence is proposed twice.
 *
 * No schedule fires while there is no capacity for new jobs. The schedules stay due and nothing
 * is written to the log. When capacity returns, each schedule's policy for missed occurrences
 * applies. */
#include "node/replica/replica_internal.h"
#include "node/replica/time/schedule_plan.h"

#define OCCURRENCES_MAX 5000u /* Occurrences to examine per event-loop iteration (about 10 ms). */

static uint64_t due_in_ms(const struct replica *r, uint64_t wall_ms)
{
    if (r->options.planner == NULL || r->proposer.fires > 0) return UINT64_MAX;
    /* If capacity ran out recently, no timer is needed, because the periodic maintenance
     * retries. */
    if (r->now.mono_ms < r->timers.fires_ms) return UINT64_MAX;
    uint64_t due_ms = fsm_due_schedule_ms(r->fsm);
    if (due_ms == UINT64_MAX) return UINT64_MAX;
    return due_ms > wall_ms ? due_ms - wall_ms : 0;
}

uint64_t schedules_wait_ms(const struct replica *r, uint64_t wall_ms)
{
    uint64_t wait_ms = due_in_ms(r, wall_ms);
    if (wait_ms > 0 || capacity_for_command(r, true, 0) == KTH_OK) return wait_ms;
    return UINT64_MAX; /* There is no capacity for new jobs. The periodic maintenance retries. */
}

/* Returns true if there is capacity for new jobs and for @growth more bytes of state. Without this
 * check, the state machine would reject the job and the occurrence would be lost. */
static bool has_capacity(struct replica *r, uint64_t growth)
{
    enum kth_status status = capacity_for_command(r, true, 0);
    if (status == KTH_OK && !memory_limit_fits(r, growth)) status = KTH_ERR_MEMORY;
    if (status != KTH_OK && r->now.mono_ms >= r->timers.log_ms) {
        r->timers.log_ms = r->now.mono_ms + LOG_REPEAT_MS;
        replica_log_event(r, 1, "event=schedules_wait error=\"%s\"",
                          status == KTH_ERR_MEMORY ? fsm_limit_error(r->fsm, USAGE_STATE_BYTES)
                                                   : kth_status_text(status));
    }
    return status == KTH_OK;
}

/* Counts and logs a schedule that is postponed because this host cannot compute its next
 * occurrence, for example because a zone file is missing. */
static void deferred(struct replica *r, const struct fsm_schedule *schedule, uint64_t wall_ms)
{
    struct schedule_planner *planner = r->options.planner;
    struct error why = {.text = ""};
    uint64_t unused = 0;
    r->timers.deferred++;
    if (r->now.mono_ms < r->timers.deferred_log_ms) return;
    r->timers.deferred_log_ms = r->now.mono_ms + LOG_REPEAT_MS;
    (void)planner->next(planner->context, schedule->cron, schedule->zone, wall_ms, &unused, &why);
    replica_log_event(r, 1, "event=schedule_deferred schedule=\"%.*s\" why=\"%s\"",
                      (int)schedule->name.size, (const char *)schedule->name.data, why.text);
}

void schedules_fire(struct replica *r, uint64_t wall_ms)
{
    if (due_in_ms(r, wall_ms) != 0 || !has_capacity(r, 0)) return;
    struct fsm_schedule due[FSM_SCHEDULES_AT_ONCE];
    uint32_t count = fsm_schedules_due(r->fsm, wall_ms, due, FSM_SCHEDULES_AT_ONCE);
    struct buffer command;
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    for (uint32_t i = 0, examined = 0;
         i < count && examined < OCCURRENCES_MAX && has_capacity(r, 0); i++) {
        struct command_schedule_fire fire;
        examined += schedule_plan(r->options.planner, &due[i], wall_ms, &fire);
        if (fire.what == SCHEDULE_FIRE_DEFER) deferred(r, &due[i], wall_ms);
        buffer_clear(&command);
        command_encode_schedule_fire(&command, &fire);
        if (command.failed || !proposer_has_capacity(&r->proposer, command.size)) break;
        const struct command planned = {
            .type = COMMAND_SCHEDULE_FIRE,
            .bytes = buffer_slice(&command),
            .schedule_fire = fire,
        };
        uint64_t growth = fsm_growth(r->fsm, &planned);
        if (!has_capacity(r, growth)) break;
        proposer_append(&r->proposer, planned.bytes, NULL);
        proposer_mark_fires(&r->proposer);
        proposer_mark_growth(&r->proposer, growth);
    }
    buffer_release(&command);
    /* The entry's timestamp must not be earlier than @wall_ms, the time used for planning.
     * Otherwise the command would skip occurrences that are still in the future according to its
     * entry. */
    if (r->proposer.fires > 0) {
        clocks_stamped(&r->clocks, wall_ms, r->now.mono_ms);
    } else { /* There was no capacity for the first schedule. */
        r->timers.fires_ms = r->now.mono_ms + UPKEEP_MS;
    }
}
