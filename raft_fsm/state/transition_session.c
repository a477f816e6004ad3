#include "raft_fsm/state/transition_session.h"

#include "raft_fsm/command/types/pooled_session.h"

bool session_is_pooled(const struct session *session)
{
    return session->host_size == 0 && session->ttl_ms == SESSION_POOLED_TTL_MS &&
           slice_equal(slice_of(session->name, session->name_size),
                       slice_text(SESSION_POOLED_NAME));
}

uint32_t transition_task_list_add(struct fsm *fsm, struct slice names)
{
    fsm_count(fsm, USAGE_OTHER, task_list_cost(names));
    return task_list_add(&fsm->task_lists, &fsm->cow, names);
}

/* Makes the session at @slot refer to the list with @id, and removes a list that becomes unused. */
static void refer_to_list(struct fsm *fsm, uint32_t slot, uint64_t id)
{
    struct task_list_table *lists = &fsm->task_lists;
    struct session_side *side = session_side_at(&fsm->sessions, slot);
    uint32_t old = side->task_list;
    side->task_list = task_list_find(lists, id);
    if (side->task_list != SLOT_NONE) task_list_side_at(lists, side->task_list)->sessions++;
    if (old == SLOT_NONE || --task_list_side_at(lists, old)->sessions > 0) return;
    fsm_uncount(fsm, USAGE_OTHER, task_list_cost(task_list_names(lists, old)));
    task_list_remove(lists, &fsm->cow, old);
}

uint32_t transition_session_add(struct fsm *fsm, const struct session *session)
{
    uint32_t slot = session_table_add(&fsm->sessions, session);
    struct timer timer = {.due = session->deadline_ms, .seq = session->number, .slot = slot};
    timer_heap_add(&fsm->lifetimes, &timer);
    if (session_is_pooled(session)) {
        session_side_at(&fsm->sessions, slot)->is_pooled = true;
        session_table_set_idle(&fsm->sessions, slot);
    }
    refer_to_list(fsm, slot, session->tasks);
    fsm->hash_sum += session_hash(session);
    fsm_count(fsm, USAGE_OTHER, SESSION_COST);
    return slot;
}

static struct session *session_change_begin(struct fsm *fsm, uint32_t slot)
{
    struct session *session = pages_edit(&fsm->sessions.records, slot);
    fsm->hash_sum -= session_hash(session);
    return session;
}

static void restart_timer(struct fsm *fsm, uint32_t slot, uint8_t expired)
{
    const struct session *now = session_at(&fsm->sessions, slot);
    uint64_t deadline = fsm->core.lease_ms + now->ttl_ms;
    if (now->deadline_ms == deadline && now->expired == expired) return;
    struct session *session = session_change_begin(fsm, slot);
    fsm->sessions.expired_count = fsm->sessions.expired_count - session->expired + expired;
    session->expired = expired;
    session->deadline_ms = deadline;
    timer_heap_move(&fsm->lifetimes, slot, deadline);
    if (session_side_at(&fsm->sessions, slot)->idle_place != 0) {
        timer_heap_move(&fsm->sessions.idle_pooled, slot, deadline);
    }
    fsm->hash_sum += session_hash(session);
}

void transition_session_touch(struct fsm *fsm, uint32_t slot)
{
    restart_timer(fsm, slot, 0);
}

void transition_session_expire(struct fsm *fsm, uint32_t slot)
{
    restart_timer(fsm, slot, 1);
}

void transition_session_claimed(struct fsm *fsm, uint32_t slot, uint64_t claim_no)
{
    struct session *session = session_change_begin(fsm, slot);
    session_claim_mark(session, claim_no);
    fsm->hash_sum += session_hash(session);
}

void transition_session_set_control(struct fsm *fsm, uint32_t slot, bool renewed, uint8_t wish)
{
    const struct session *now = session_at(&fsm->sessions, slot);
    if (now->renewed == renewed && now->wish == wish) return;
    struct session *session = session_change_begin(fsm, slot);
    session->renewed = renewed;
    session->wish = wish;
    fsm->hash_sum += session_hash(session);
}

void transition_session_adopt_process(struct fsm *fsm, uint32_t slot, uint64_t process)
{
    if (process == 0 || session_at(&fsm->sessions, slot)->process != 0) return;
    uint32_t held = session_side_at(&fsm->sessions, slot)->jobs.first;
    for (; held != SLOT_NONE; held = slot_list_next(job_session_links(&fsm->jobs), held)) {
        fsm_step(fsm, 1);
        if (job_is_suspect(job_at(&fsm->jobs, held))) return;
    }
    struct session *session = session_change_begin(fsm, slot);
    session->process = process;
    fsm->hash_sum += session_hash(session);
}

void transition_session_set_tasks(struct fsm *fsm, uint32_t slot, uint64_t id)
{
    struct session *session = session_change_begin(fsm, slot);
    session->tasks = id;
    fsm->hash_sum += session_hash(session);
    refer_to_list(fsm, slot, id);
}

void transition_session_remove(struct fsm *fsm, uint32_t slot)
{
    refer_to_list(fsm, slot, 0);
    fsm->hash_sum -= session_hash(session_at(&fsm->sessions, slot));
    fsm_uncount(fsm, USAGE_OTHER, SESSION_COST);
    timer_heap_remove(&fsm->lifetimes, slot);
    session_table_remove(&fsm->sessions, slot);
}
