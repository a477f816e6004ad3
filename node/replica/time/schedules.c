/* schedules.c - the leader fires the schedules that have come due, one round at a time: what a round
 * proposed is over before the next one looks, so that nothing is proposed twice.
 *
 * While there is no room for new jobs none are fired. They stay due, without an entry in the log, and are dealt
 * with like any that come late once there is room: by the rule of each schedule for what was missed. */
#include "node/replica/replica_internal.h"
#include "node/replica/time/schedule_plan.h"

#define LOOKS_MAX 5000u /* at occurrences, in one turn of the loop: about 10 ms */

static uint64_t due_in_ms(const struct replica *r, uint64_t wall_ms)
{
    if (r->options.calendar == NULL || r->proposer.fires > 0) return UINT64_MAX;
    if (r->now.mono_ms < r->duties.fires_ms) return UINT64_MAX; /* upkeep looks again */
    uint64_t due_ms = fsm_due_schedule_ms(r->fsm);
    if (due_ms == UINT64_MAX) return UINT64_MAX;
    return due_ms > wall_ms ? due_ms - wall_ms : 0;
}

uint64_t schedules_wait_ms(const struct replica *r, uint64_t wall_ms)
{
    uint64_t wait_ms = due_in_ms(r, wall_ms);
    if (wait_ms > 0 || capacity_for_command(r, true, 0) == KTH_OK) return wait_ms;
    return UINT64_MAX; /* upkeep looks again */
}

/* For something by which the state grows so much: the state machine would refuse what is too large, and the occurrence
 * would be over. */
static bool has_room(struct replica *r, uint64_t growth)
{
    enum kth_status status = capacity_for_command(r, true, 0);
    if (status == KTH_OK && !state_max_fits(r, growth)) status = KTH_ERR_MEMORY;
    if (status != KTH_OK && r->now.mono_ms >= r->duties.note_ms) {
        r->duties.note_ms = r->now.mono_ms + NOTE_AGAIN_MS;
        replica_log_event(r, 1, "event=schedules_wait error=\"%s\"", kth_status_text(status));
    }
    return status == KTH_OK;
}

/* This machine cannot tell when the schedule is due: its zone file is missing, say. It is put off, and tried again. */
static void deferred(struct replica *r, const struct fsm_schedule *schedule, uint64_t wall_ms)
{
    struct planner *calendar = r->options.calendar;
    struct error why = {.text = ""};
    uint64_t unused = 0;
    r->duties.deferred++;
    if (r->now.mono_ms < r->duties.deferred_note_ms) return;
    r->duties.deferred_note_ms = r->now.mono_ms + NOTE_AGAIN_MS;
    (void)calendar->next(calendar->context, schedule->cron, schedule->zone, wall_ms, &unused, &why);
    replica_log_event(r, 1, "event=schedule_deferred schedule=\"%.*s\" why=\"%s\"",
                      (int)schedule->name.size, (const char *)schedule->name.data, why.text);
}

void schedules_fire(struct replica *r, uint64_t wall_ms)
{
    if (due_in_ms(r, wall_ms) != 0 || !has_room(r, 0)) return;
    struct fsm_schedule due[FSM_SCHEDULES_AT_ONCE];
    uint32_t count = fsm_schedules_due(r->fsm, wall_ms, due, FSM_SCHEDULES_AT_ONCE);
    struct buffer command;
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    for (uint32_t i = 0, looks = 0; i < count && looks < LOOKS_MAX && has_room(r, 0); i++) {
        struct command_schedule_fire fire;
        looks += schedule_plan(r->options.calendar, &due[i], wall_ms, &fire);
        if (fire.what == SCHEDULE_FIRE_DEFER) deferred(r, &due[i], wall_ms);
        buffer_clear(&command);
        command_encode_schedule_fire(&command, &fire);
        if (command.failed || !proposer_has_room(&r->proposer, command.size)) break;
        const struct command planned = {
            .type = COMMAND_SCHEDULE_FIRE,
            .bytes = buffer_slice(&command),
            .schedule_fire = fire,
        };
        uint64_t growth = fsm_growth(r->fsm, &planned);
        if (!has_room(r, growth)) break;
        proposer_append(&r->proposer, planned.bytes, NULL);
        proposer_mark_fires(&r->proposer);
        proposer_mark_growth(&r->proposer, growth);
    }
    buffer_release(&command);
    /* What this clock has planned must not be carried out by an earlier one: occurrences would be passed over that
     * have not come. */
    if (r->proposer.fires > 0) {
        clocks_stamped(&r->clocks, wall_ms, r->now.mono_ms);
    } else { /* there was no room for the first one */
        r->duties.fires_ms = r->now.mono_ms + UPKEEP_MS;
    }
}
