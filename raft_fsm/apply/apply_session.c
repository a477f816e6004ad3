/* apply_session.c - Commands that open, renew, control and end worker sessions. */
#include "raft_fsm/apply/commands.h"
#include "raft_fsm/state/transition.h"
#include "raft_fsm/state/transition_session.h"

static void put_opened(const struct session *session, uint8_t version, struct buffer *out)
{
    const struct session_opened opened = {.number = session->number, .wish = session->wish};
    size_t begin = result_begin(out, COMMAND_SESSION_OPEN);
    session_opened_encode(out, &opened, version);
    result_end(out, begin);
}

/* Returns true if another session fits. A full table loses the idle pooled session that expires first.
 * If a node still uses that session, the node opens it again. */
static bool ensure_capacity(struct fsm *fsm)
{
    if (fsm->sessions.records.used < fsm->options.sessions_max) return true;
    const struct timer *idle = timer_heap_first(&fsm->sessions.idle_pooled);
    if (idle == NULL || !fsm_has(fsm, FEATURE_SESSION_EVICTION)) return false;
    transition_session_remove(fsm, idle->slot);
    return true;
}

void apply_session_open(struct fsm *fsm, const struct command *command, struct buffer *out)
{
    const struct command_session_open *open = &command->session_open;
    uint32_t slot = session_table_find(&fsm->sessions, &open->session);
    if (slot != SLOT_NONE) { /* Reopening can set only the renewal flag and the process id. */
        const struct session *session = session_at(&fsm->sessions, slot);
        bool renewed = open->end == SESSION_END_UNCHANGED ? session->renewed != 0
                                                          : open->end == SESSION_END_RENEWED;
        transition_session_touch(fsm, slot);
        transition_session_set_control(fsm, slot, renewed, session_at(&fsm->sessions, slot)->wish);
        transition_session_adopt_process(fsm, slot, open->process);
        put_opened(session_at(&fsm->sessions, slot), open->version, out);
        return;
    }
    if (!ensure_capacity(fsm)) {
        result_encode_status(out, COMMAND_SESSION_OPEN, KTH_ERR_SESSIONS,
                             "the limit of 65536 sessions has been reached");
        return;
    }
    struct session session = {
        .id = open->session,
        .number = ++fsm->core.session,
        .opened_ms = fsm->core.wall_ms,
        .pid = open->pid,
        .process = open->process,
        .ttl_ms = open->ttl_ms, /* The decoder has filled in the default. */
        .name_size = (uint8_t)open->name.size,
        .host_size = (uint8_t)open->host.size,
        .renewed = open->end == SESSION_END_RENEWED,
    };
    session.deadline_ms = fsm->core.lease_ms + session.ttl_ms;
    if (open->name.size > 0) memcpy(session.name, open->name.data, open->name.size);
    if (open->host.size > 0) memcpy(session.host, open->host.data, open->host.size);
    (void)transition_session_add(fsm, &session);
    put_opened(&session, open->version, out);
}

void apply_session_wish(struct fsm *fsm, const struct command *command, struct buffer *out)
{
    const struct command_session_wish *wish = &command->session_wish;
    uint32_t slot = session_table_find(&fsm->sessions, &wish->session);
    if (slot == SLOT_NONE) {
        result_encode_status(out, COMMAND_SESSION_WISH, KTH_ERR_SESSION, "the session is not open");
        return;
    }
    const struct session *session = session_at(&fsm->sessions, slot);
    if (wish->wish > session->wish) {
        transition_session_set_control(fsm, slot, session->renewed != 0, wish->wish);
    }
    size_t begin = result_begin(out, COMMAND_SESSION_WISH);
    buffer_put_u8(out, session_at(&fsm->sessions, slot)->wish);
    result_end(out, begin);
}

/* Stores the list of @names unless it exists. Returns the status, and sets *@why_out on failure. */
static enum kth_status store_task_list(struct fsm *fsm, struct slice names, const char **why_out)
{
    uint32_t list = task_list_find(&fsm->task_lists, task_list_id(names));
    if (list != SLOT_NONE) {
        if (slice_equal(task_list_names(&fsm->task_lists, list), names)) return KTH_OK;
        *why_out = "a different list of tasks has the same hash";
        return KTH_ERR_CONFLICT;
    }
    /* A full cluster needs its workers most. */
    *why_out = state_size_error(fsm, task_list_cost(names), HEADROOM_JOBS);
    if (*why_out != NULL) return KTH_ERR_MEMORY;
    (void)transition_task_list_add(fsm, names);
    return KTH_OK;
}

void apply_session_tasks(struct fsm *fsm, const struct command *command, struct buffer *out)
{
    const struct slice names = command->session_tasks.names;
    uint32_t slot = session_table_find(&fsm->sessions, &command->session_tasks.session);
    if (slot == SLOT_NONE) {
        result_encode_status(out, command->type, KTH_ERR_SESSION, "the session is not open");
        return;
    }
    const char *why = NULL;
    enum kth_status status = names.size == 0 ? KTH_OK : store_task_list(fsm, names, &why);
    transition_session_touch(fsm, slot);
    transition_session_set_tasks(fsm, slot,
                                 names.size > 0 && status == KTH_OK ? task_list_id(names) : 0);
    result_encode_status(out, command->type, status, why);
}

void apply_heartbeat(struct fsm *fsm, const struct command *command, struct buffer *out)
{
    uint32_t session = session_table_find(&fsm->sessions, &command->heartbeat.session);
    if (session == SLOT_NONE) {
        result_encode_status(out, COMMAND_HEARTBEAT, KTH_ERR_SESSION, "the session is not open");
        return;
    }
    transition_session_touch(fsm, session);
    const struct session_side *side = session_side_at(&fsm->sessions, session);
    size_t begin = result_begin(out, COMMAND_HEARTBEAT);
    buffer_put_u32(out, side->job_count);
    struct slot_links links = job_session_links(&fsm->jobs);
    for (uint32_t slot = side->jobs.first; slot != SLOT_NONE; slot = slot_list_next(links, slot)) {
        transition_extend(fsm, slot, job_at(&fsm->jobs, slot)->held_lease_ms);
        const struct job *job = job_at(&fsm->jobs, slot);
        struct held_lease held = {
            .id = job->id,
            .token = job->token,
            .flags = (job->flags & JOB_FLAG_CANCEL_REQUEST) != 0 ? HELD_CANCEL_REQUESTED : 0,
        };
        held_lease_encode(out, &held);
    }
    result_end(out, begin);
}

void apply_session_end(struct fsm *fsm, const struct command *command, struct buffer *out)
{
    uint32_t session = session_table_find(&fsm->sessions, &command->session_end.session);
    if (session == SLOT_NONE) {
        result_encode_status(out, COMMAND_SESSION_END, KTH_ERR_SESSION, "the session is not open");
        return;
    }
    const struct session_side *side = session_side_at(&fsm->sessions, session);
    uint32_t count = side->job_count;
    while (side->jobs.first != SLOT_NONE) {
        transition_release(fsm, side->jobs.first, JOB_END_LOST);
    }
    transition_session_remove(fsm, session);
    size_t begin = result_begin(out, COMMAND_SESSION_END);
    buffer_put_u32(out, count);
    result_end(out, begin);
}
