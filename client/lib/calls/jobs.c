/* jobs.c - Administrative actions on single jobs and on the dead-letter set. */
#include <string.h>

#include "client/lib/core/client.h"
#include "raft_fsm/base/text.h"

bool client_begin_job(struct kth_client *client, const struct kth_id *id, struct call *call)
{
    if (!client_begin(client)) return false;
    if (id == NULL) {
        (void)client_fail(client, KTH_ERR_MISUSE, "id is NULL");
        return false;
    }
    call_init(call, KTH_COMMAND_BYTES_MAX);
    return true;
}

enum kth_status client_request_state(struct kth_client *client, struct call *call, const char *what,
                                     uint8_t *state_out)
{
    struct moved_result moved;
    enum kth_status status = client_request(client, call);
    if (status == KTH_OK && moved_result_decode(call->body, &moved) != KTH_OK) {
        status = client_fail_format(client, what);
    }
    if (status == KTH_OK && state_out != NULL) *state_out = moved.state;
    call_release(call);
    return status;
}

enum kth_status kth_retry(struct kth_client *client, const struct kth_id *id, bool keep_attempts,
                          uint8_t *state_out)
{
    struct call call;
    if (!client_begin_job(client, id, &call)) return KTH_ERR_MISUSE;
    struct command_retry retry = {.id = *id, .flags = keep_attempts ? RETRY_KEEP_ATTEMPTS : 0};
    command_encode_retry(&call.command, &retry);
    return client_request_state(client, &call, "a retry request", state_out);
}

enum kth_status kth_rerun(struct kth_client *client, const struct kth_id *of,
                          struct kth_id *id_inout, uint8_t *state_out)
{
    struct call call;
    if (!client_begin_job(client, of, &call)) return KTH_ERR_MISUSE;
    if (id_inout == NULL) {
        call_release(&call);
        return client_fail(client, KTH_ERR_MISUSE, "id_inout is NULL");
    }
    if (kth_id_is_zero(id_inout)) kth_id_new(id_inout);
    command_encode_rerun(&call.command, &(struct command_rerun){.of = *of, .id = *id_inout});
    return client_request_state(client, &call, "a rerun request", state_out);
}

enum kth_status kth_delete(struct kth_client *client, const struct kth_id *id)
{
    struct call call;
    if (!client_begin_job(client, id, &call)) return KTH_ERR_MISUSE;
    command_encode_delete(&call.command, &(struct command_delete){*id});
    return client_request_and_release(client, &call);
}

void kth_change_init(struct kth_change *change)
{
    if (change != NULL) *change = (struct kth_change){.size = sizeof *change};
}

enum kth_status client_change_read(struct kth_client *client, const struct kth_change *change,
                                   struct command_change *command_out)
{
    if (change == NULL || change->size != sizeof *change) {
        return client_fail(
            client, KTH_ERR_MISUSE,
            "the argument 'change' is not initialized: call kth_change_init() first");
    }
    if (!change->priority_set && !change->schedule_set && change->queue == NULL) {
        return client_fail(client, KTH_ERR_INVALID,
                           "nothing to change: set a priority, a time or a queue");
    }
    if (change->queue != NULL && !text_is_queue_name(slice_text(change->queue))) {
        return client_fail(client, KTH_ERR_INVALID,
                           "invalid queue name: expected 1 to 128 bytes of [A-Za-z0-9._:/-]");
    }
    *command_out = (struct command_change){.priority = change->priority,
                                           .schedule_at_ms = change->schedule_at_ms};
    if (change->priority_set) command_out->mask |= CHANGE_PRIORITY;
    if (change->schedule_set) command_out->mask |= CHANGE_SCHEDULE;
    if (change->queue != NULL) {
        command_out->mask |= CHANGE_QUEUE;
        command_out->queue = slice_text(change->queue);
    }
    return KTH_OK;
}

enum kth_status kth_change_job(struct kth_client *client, const struct kth_id *id,
                               const struct kth_change *change, uint8_t *state_out)
{
    struct call call;
    struct command_change command = {};
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    enum kth_status status = client_change_read(client, change, &command);
    if (status != KTH_OK) return status;
    if (!client_begin_job(client, id, &call)) return KTH_ERR_MISUSE;
    command.id = *id;
    command_encode_change(&call.command, &command);
    return client_request_state(client, &call, "a change request", state_out);
}

/* ---- The dead-letter set ---- */

static struct slice text_or_none(const char *text)
{
    return text == NULL ? slice_of(NULL, 0) : slice_text(text);
}

void client_dead_filter(const struct kth_dead_filter *filter, struct dead_filter *filter_out)
{
    *filter_out = (struct dead_filter){.from_ms = 0};
    if (filter == NULL) return;
    filter_out->from_ms = filter->from_ms;
    filter_out->to_ms = filter->to_ms;
    filter_out->queue = text_or_none(filter->queue);
    filter_out->worker = text_or_none(filter->worker);
    filter_out->error = text_or_none(filter->error);
}

void kth_dead_run_init(struct kth_dead_run *run)
{
    if (run != NULL) *run = (struct kth_dead_run){.size = sizeof *run, .limit = KTH_DEAD_MAX};
}

enum kth_status kth_dead_run(struct kth_client *client, struct kth_dead_run *run)
{
    return client_dead_run(client, run, NULL, NULL);
}

enum kth_status client_dead_run(struct kth_client *client, struct kth_dead_run *run,
                                const char *group, struct retry_report *report_out)
{
    struct dead_result result;
    struct retry_report report;
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (run == NULL || run->size != sizeof *run || run->cursor_size > sizeof run->cursor) {
        return client_fail(client, KTH_ERR_MISUSE,
                           "the argument run is not initialized: call kth_dead_run_init() first");
    }
    struct command_dead dead = {
        .action = (uint8_t)(run->action == KTH_DEAD_RETRY    ? DEAD_RETRY
                            : run->action == KTH_DEAD_DELETE ? DEAD_DELETE
                                                             : 0),
        .keep_attempts = run->keep_attempts,
        .limit = run->limit,
        .order_max = run->mark,
        .cursor = slice_of(run->cursor, run->cursor_size),
        .reports = report_out != NULL,
    };
    client_dead_filter(&run->filter, &dead.filter);
    enum kth_status status = client_group_filter(client, group, &dead.filter.group);
    if (status != KTH_OK) return status;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_dead(&call.command, &dead);
    status = client_request(client, &call);
    if (status == KTH_OK && (dead_report_decode(call.body, &result, &report) != KTH_OK ||
                             result.cursor.size > sizeof run->cursor)) {
        status = client_fail_format(client, "a dead-letter command");
    }
    if (status == KTH_OK) {
        if (report_out != NULL) *report_out = report;
        run->mark = result.order_max;
        run->done = result.done;
        run->more = result.cursor.size > 0;
        run->cursor_size = (uint32_t)result.cursor.size;
        if (run->more) memcpy(run->cursor, result.cursor.data, result.cursor.size);
    }
    call_release(&call);
    return status;
}
