/* schedules.c - Creates, pauses, runs and lists cron schedules. */
#include <stdlib.h>
#include <string.h>

#include "client/lib/calls/enqueue.h"
#include "client/lib/core/lists.h"
#include "client/lib/core/rules.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/queries/operate.h"
#include "rpc/client/values/payload.h"

static_assert(KTH_SCHEDULE_PAST == KTH_SCHEDULE_PAST_MAX,
              "the public constant must match limits.h");
static_assert((int)KTH_MISSED_SKIP == (int)SCHEDULE_MISSED_SKIP &&
                  (int)KTH_MISSED_ONCE == (int)SCHEDULE_MISSED_ONCE &&
                  (int)KTH_MISSED_ALL == (int)SCHEDULE_MISSED_ALL,
              "public and internal values must match");

void kth_new_schedule_init(struct kth_new_schedule *schedule)
{
    if (schedule == NULL) return;
    *schedule = (struct kth_new_schedule){.size = sizeof *schedule, .missed = KTH_MISSED_ONCE};
    kth_new_job_init(&schedule->job);
}

const char *kth_schedule_outcome_text(int outcome)
{
    return schedule_outcome_text(outcome);
}

/* Starts a public call and validates the schedule's @name. */
static enum kth_status begin_named(struct kth_client *client, const char *name,
                                   struct slice *name_out)
{
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (name == NULL) return client_fail(client, KTH_ERR_MISUSE, "name is NULL");
    struct slice slice = slice_text(name);
    if (!text_is_queue_name(slice)) {
        return client_fail(client, KTH_ERR_INVALID,
                           "invalid schedule name: expected 1 to 128 bytes of [A-Za-z0-9._:/-]");
    }
    *name_out = slice;
    return KTH_OK;
}

/* ---- Changes ---- */

static enum kth_status set_check(struct kth_client *client, const struct kth_new_schedule *schedule)
{
    if (schedule->cron == NULL || schedule->cron[0] == '\0') {
        return client_fail(client, KTH_ERR_INVALID,
                           "cron is missing; set it to a cron expression such as '0 3 * * *'");
    }
    if (strlen(schedule->cron) > KTH_CRON_MAX) {
        return client_fail(client, KTH_ERR_INVALID, "cron is longer than 256 bytes");
    }
    if (schedule->zone != NULL && strlen(schedule->zone) > KTH_ZONE_MAX) {
        return client_fail(client, KTH_ERR_INVALID, "the time zone name is longer than 64 bytes");
    }
    return KTH_OK;
}

static enum kth_status set_result(struct kth_client *client, struct slice body, bool *changed_out)
{
    struct schedule_set_result result;
    if (schedule_set_result_decode(body, &result) != KTH_OK) {
        return client_fail_format(client, "a schedule request");
    }
    if (changed_out != NULL) *changed_out = result.what != SCHEDULE_SAME;
    return KTH_OK;
}

enum kth_status kth_schedule_set(struct kth_client *client, const struct kth_new_schedule *schedule,
                                 bool *changed_out)
{
    return kth_schedule_set_with(client, schedule, NULL, changed_out);
}

enum kth_status kth_schedule_set_with(struct kth_client *client,
                                      const struct kth_new_schedule *schedule,
                                      const struct kth_job_rules *rules, bool *changed_out)
{
    struct command_schedule_set set = {.name = {NULL, 0}};
    struct buffer bytes;
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (schedule == NULL || schedule->size != sizeof *schedule) {
        return client_fail(client, KTH_ERR_MISUSE,
                           "schedule->size is wrong: call kth_new_schedule_init() first");
    }
    enum kth_status status = begin_named(client, schedule->name, &set.name);
    if (status == KTH_OK) status = set_check(client, schedule);
    if (status != KTH_OK) return status;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    status = enqueue_encode_template(client, schedule->job, rules, &bytes);
    if (status != KTH_OK) return status;
    set.cron = slice_text(schedule->cron);
    set.zone = slice_text(schedule->zone == NULL ? "" : schedule->zone);
    set.missed = schedule->missed;
    set.overlap = schedule->skip_overlap ? SCHEDULE_OVERLAP_SKIP : SCHEDULE_OVERLAP_ALLOW;
    set.job = buffer_slice(&bytes);
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_schedule_set(&call.command, &set);
    if (bytes.failed) call.command.failed = true;
    status = client_request(client, &call);
    if (status == KTH_OK) status = set_result(client, call.body, changed_out);
    call_release(&call);
    buffer_release(&bytes);
    return status;
}

static enum kth_status run_name(struct kth_client *client, uint16_t type, const char *name)
{
    struct slice slice = {NULL, 0};
    struct call call;
    enum kth_status status = begin_named(client, name, &slice);
    if (status != KTH_OK) return status;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_schedule_name(&call.command, type, slice);
    return client_request_and_release(client, &call);
}

enum kth_status kth_schedule_delete(struct kth_client *client, const char *name)
{
    return run_name(client, COMMAND_SCHEDULE_DELETE, name);
}

enum kth_status kth_schedule_pause(struct kth_client *client, const char *name, bool paused)
{
    return run_name(client, paused ? COMMAND_SCHEDULE_PAUSE : COMMAND_SCHEDULE_RESUME, name);
}

enum kth_status kth_schedule_run(struct kth_client *client, const char *name,
                                 struct kth_id *id_inout, uint8_t *state_out)
{
    struct command_schedule_run command;
    struct call call;
    enum kth_status status = begin_named(client, name, &command.name);
    if (status != KTH_OK) return status;
    if (id_inout == NULL) return client_fail(client, KTH_ERR_MISUSE, "id_inout is NULL");
    if (kth_id_is_zero(id_inout)) kth_id_new(id_inout);
    command.id = *id_inout;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_schedule_run(&call.command, &command);
    return client_request_state(client, &call, "a request to run a schedule", state_out);
}

/* ---- Queries ---- */

/* Returns how many extra bytes the next schedule needs for its decompressed arguments. */
static size_t more_for_args(struct reader *reader)
{
    struct schedule_row row;
    struct job_spec spec;
    if (!schedule_row_next(reader, &row)) return 0;
    schedule_job_decode(row.job, &spec);
    return payload_size(spec.args, spec.args_raw);
}

static void fill(struct kth_schedule *schedule, const struct schedule_row *row, char **at)
{
    struct job_spec spec;
    schedule_job_decode(row->job, &spec);
    *schedule = (struct kth_schedule){
        .missed = row->missed,
        .skip_overlap = row->overlap == SCHEDULE_OVERLAP_SKIP,
        .paused = row->paused != 0,
        .created_at_ms = row->created_ms,
        .changed_at_ms = row->changed_ms,
        .due_at_ms = row->paused != 0 ? 0 : row->due_ms,
        .jobs = row->jobs,
        .priority = spec.priority,
        .max_attempts = spec.max_attempts,
        .lease_ms = spec.lease_ms,
        .past_count = row->past_count,
    };
    schedule->name = text_put(at, row->name);
    schedule->cron = text_put(at, row->cron);
    schedule->zone = text_put(at, row->zone.size == 0 ? slice_text("UTC") : row->zone);
    schedule->queue = text_put(at, spec.queue);
    schedule->worker = text_put(at, spec.worker);
    schedule->args.data = job_template_is_hidden(row->job) ? NULL : *at;
    if (payload_unpack(spec.args, spec.args_raw, *at)) {
        schedule->args.size = payload_size(spec.args, spec.args_raw);
    }
    *at += schedule->args.size;
    *(*at)++ = '\0';
    schedule->options = (struct kth_bytes){.data = *at, .size = spec.options.size};
    (void)text_put(at, spec.options);
    for (uint32_t i = 0; i < row->past_count; i++) {
        const struct schedule_past *past = &row->past[i];
        schedule->past[i] = (struct kth_schedule_past){
            .occurrence_ms = past->occurrence_ms,
            .at_ms = past->at_ms,
            .job = past->job,
            .missed = past->missed,
            .outcome = past->outcome,
        };
    }
}

static bool take_schedule(struct reader *reader, void *to, char **texts)
{
    struct schedule_row row;
    if (!schedule_row_next(reader, &row)) return false;
    fill(to, &row, texts);
    return true;
}

static const struct list_kind schedules = {LIST_BY_NAME,  sizeof(struct kth_schedule),
                                           take_schedule, more_for_args,
                                           "schedules",   "the schedules"};
static const struct list_kind one_schedule = {LIST_ROW,      sizeof(struct kth_schedule),
                                              take_schedule, more_for_args,
                                              "schedules",   "the schedules"};

enum kth_status kth_schedules(struct kth_client *client, uint32_t limit, const char *cursor,
                              struct kth_schedule_list **list_out)
{
    struct query_page query = {.limit = limit, .cursor = slice_text(cursor == NULL ? "" : cursor)};
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (list_out == NULL) return client_fail(client, KTH_ERR_MISUSE, "list_out is NULL");
    if (query.cursor.size > KTH_QUEUE_NAME_MAX) {
        return client_fail(client, KTH_ERR_INVALID,
                           "invalid cursor: pass the cursor of the previous page");
    }
    client_query(client, &call);
    command_encode_query_page(&call.command, QUERY_SCHEDULES, &query);
    return list_take(client, client_request(client, &call), &call, &schedules, list_out);
}

enum kth_status kth_schedule(struct kth_client *client, const char *name,
                             struct kth_schedule_list **list_out)
{
    struct slice slice = {NULL, 0};
    struct call call;
    enum kth_status status = begin_named(client, name, &slice);
    if (status != KTH_OK) return status;
    if (list_out == NULL) return client_fail(client, KTH_ERR_MISUSE, "list_out is NULL");
    client_query(client, &call);
    command_encode_schedule_name(&call.command, QUERY_SCHEDULE, slice);
    return list_take(client, client_request(client, &call), &call, &one_schedule, list_out);
}

void kth_schedule_list_free(struct kth_schedule_list *list)
{
    free(list);
}
