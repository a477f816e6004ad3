#include "raft_fsm/state/transition_schedule.h"

#include "raft_fsm/command/job_compare.h"

static void enter(struct fsm *fsm, uint32_t slot, const struct schedule *schedule)
{
    fsm->hash_sum += schedule_hash(schedule);
    fsm_count(fsm, USAGE_OTHER, schedule_cost(schedule));
    if (schedule->paused != 0 || schedule->evaluate_ms == SCHEDULE_NEVER) return;
    struct timer timer = {.due = schedule->evaluate_ms, .seq = schedule->number, .slot = slot};
    timer_heap_add(&fsm->calendar, &timer);
}

static struct schedule *leave(struct fsm *fsm, uint32_t slot)
{
    struct schedule *schedule = pages_edit(&fsm->schedules.records, slot);
    fsm->hash_sum -= schedule_hash(schedule);
    fsm_uncount(fsm, USAGE_OTHER, schedule_cost(schedule));
    const struct schedule_side *side = chunks_at(&fsm->schedules.side, slot);
    if (side->timer_place != 0) timer_heap_remove(&fsm->calendar, slot);
    return schedule;
}

uint32_t transition_schedule_add(struct fsm *fsm, const struct command_schedule_set *set)
{
    struct schedule schedule = {
        .number = ++fsm->core.schedule,
        .created_ms = fsm->core.wall_ms,
        .changed_ms = fsm->core.wall_ms,
        .missed = set->missed,
        .overlap = set->overlap,
        .name_size = (uint8_t)set->name.size,
    };
    schedule.revision = schedule.number;
    memcpy(schedule.name, set->name.data, set->name.size);
    schedule_set_text(&schedule, &fsm->cow, set);
    uint32_t slot = schedule_table_add(&fsm->schedules, &schedule);
    enter(fsm, slot, &schedule);
    return slot;
}

void transition_schedule_restore(struct fsm *fsm, const struct schedule *schedule)
{
    uint32_t slot = schedule_table_add(&fsm->schedules, schedule);
    enter(fsm, slot, schedule);
}

enum kth_status schedule_check_capacity(const struct fsm *fsm, uint32_t new_count, uint64_t cost,
                                        const char **why_out)
{
    *why_out = state_size_error(fsm, cost, HEADROOM_NONE);
    if (*why_out != NULL) return KTH_ERR_MEMORY;
    if ((uint64_t)fsm->schedules.records.used + new_count <= KTH_SCHEDULES_MAX) return KTH_OK;
    *why_out = "the limit of 10000 schedules has been reached; delete unused schedules";
    return KTH_ERR_SCHEDULES;
}

enum kth_status schedule_check_set(const struct fsm *fsm, uint32_t slot,
                                   const struct command_schedule_set *set, const char **why_out)
{
    bool is_new = slot == SLOT_NONE;
    uint64_t revision =
        is_new ? SCHEDULE_REVISION_ABSENT : schedule_at(&fsm->schedules, slot)->revision;
    if (set->revision != SCHEDULE_REVISION_ANY && set->revision != revision) {
        *why_out = "the schedule has changed; read it again";
        return KTH_ERR_CONFLICT;
    }
    uint64_t cost = schedule_cost_of(set->cron.size + set->zone.size + set->job.size);
    return schedule_check_capacity(fsm, is_new ? 1 : 0, cost, why_out);
}

bool schedule_is_same(const struct fsm *fsm, uint32_t slot, const struct command_schedule_set *set)
{
    const struct schedule *schedule = schedule_at(&fsm->schedules, slot);
    return schedule->missed == set->missed && schedule->overlap == set->overlap &&
           slice_equal(schedule_cron(schedule), set->cron) &&
           slice_equal(schedule_zone(schedule), set->zone) &&
           job_compare_templates(schedule_job(schedule), set->job, fsm->core.level);
}

void transition_schedule_change(struct fsm *fsm, uint32_t slot,
                                const struct command_schedule_set *set)
{
    struct schedule *schedule = leave(fsm, slot);
    bool other_times = !slice_equal(schedule_cron(schedule), set->cron) ||
                       !slice_equal(schedule_zone(schedule), set->zone);
    schedule->revision = ++fsm->core.schedule;
    schedule->missed = set->missed;
    schedule->overlap = set->overlap;
    schedule_set_text(schedule, &fsm->cow, set);
    if (other_times) {
        schedule->changed_ms = fsm->core.wall_ms;
        schedule->due_ms = 0;
        schedule->evaluate_ms = 0;
    }
    enter(fsm, slot, schedule);
}

void transition_schedule_pause(struct fsm *fsm, uint32_t slot, bool paused)
{
    struct schedule *schedule = leave(fsm, slot);
    schedule->revision = ++fsm->core.schedule;
    schedule->paused = paused ? 1 : 0;
    schedule->due_ms = 0;
    schedule->evaluate_ms = 0;
    schedule->changed_ms = fsm->core.wall_ms;
    enter(fsm, slot, schedule);
}

void transition_schedule_remove(struct fsm *fsm, uint32_t slot)
{
    (void)leave(fsm, slot);
    schedule_table_remove(&fsm->schedules, &fsm->cow, slot);
}

void transition_schedule_plan(struct fsm *fsm, uint32_t slot, uint64_t due_ms, uint64_t evaluate_ms)
{
    struct schedule *schedule = leave(fsm, slot);
    schedule->due_ms = due_ms;
    schedule->evaluate_ms = evaluate_ms;
    enter(fsm, slot, schedule);
}

void transition_schedule_add_outcome(struct fsm *fsm, uint32_t slot,
                                     const struct schedule_past *past, const struct kth_id *last)
{
    struct schedule_past note = *past;
    struct schedule *schedule = leave(fsm, slot);
    note.at_ms = fsm->core.wall_ms;
    schedule_add_outcome(schedule, &note);
    if (last != NULL) schedule->last_job = *last;
    if (!kth_id_is_zero(&note.job)) schedule->jobs++;
    enter(fsm, slot, schedule);
}
