#include "rpc/api/handlers/job_action_filter.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/features.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/api_internal.h"
#include "rpc/api/auth.h"
#include "rpc/api/bulk/retry_window.h"
#include "rpc/api/handlers/job_list.h"
#include "rpc/client/action_plan.h"
#include "rpc/client/os.h"
#include "rpc/json/job_json.h"
#include "rpc/json/json_read.h"

#define CALL_SLOTS 64u
#define NEXT_MAX   16384u /* Maximum size of a continuation token before hex encoding. */
/* Maximum size of the first request's body, which must fit in the continuation token. */
#define FIRST_BODY_MAX (NEXT_MAX - CURSOR_BYTES_MAX - 64u)
#define REASON_MAX     200u

/* A retry defers a job if the scan has yet to reach one of its dependencies, and then scans again.
 * These flags describe the current scan. They are 0 while the cluster can have older nodes. */
#define SCAN_MAY_DEFER    1u
#define SCAN_HAS_DEFERRED 2u
#define SCAN_HAS_PROGRESS 4u
#define SCAN_IS_REPEAT    8u
#define SCAN_MERGES       16u /* Only dependents are left, and they pass through the window. */
#define SCAN_SHIFT        56u /* The flags are the top byte of the continuation token's cutoff time. */

struct filter_run;

struct call_slot {
    struct node_call upstream;
    struct filter_run *run;
    struct kth_id job;
    size_t dependent; /* During a lookup: the row of the job that has the dependency. */
    bool cancels;     /* An unfinished job is cancelled before it is deleted. */
};

struct filter_run {
    struct api_request *request;
    /* Saves the user's client while the request temporarily acts as the node. NULL otherwise. */
    struct api_client *user_client;
    const struct job_action *action;
    bool dry;
    bool purges;              /* The action deletes unfinished jobs. */
    struct buffer first_body; /* The first request's body: the filter and the action's fields. */
    struct buffer texts;      /* Decoded strings of that body; never reallocated. */
    /* The body's fields without the filter, for job_action_encode(). */
    struct buffer action_fields;
    /* Cluster time of the first request. Jobs that entered their state after this time are
     * skipped. */
    uint64_t cutoff_ms;
    /* A job that has dropped all its events does not show when it was changed, so the scan can
     * reach it again. Delays then count from the cutoff time, so that the job stops moving. */
    bool may_repeat;
    bool is_cut; /* The run time has ended within the current page. */
    unsigned scan;
    uint64_t until_ms;
    uint64_t done;
    uint64_t refused;
    uint64_t refused_before; /* Before the current page. */
    enum kth_status failure; /* The error that interrupted the current page, or KTH_OK. */
    char why[REASON_MAX];    /* The message of `failure`, or the error of the first rejected job. */
    struct list list;
    uint8_t before_bytes[CURSOR_BYTES_MAX];
    size_t before_size; /* Size of the cursor that starts the current page. */
    size_t next_dependency;
    size_t next;
    size_t open;
    /* The pages in the window count as one page if the next request must repeat them. */
    struct retry_window window;
    uint64_t fetched_ms; /* When the first of those pages was requested. */
    uint64_t merge_until_ms;
    uint64_t done_before;
    struct action_plan plan; /* The jobs of the current page. */
    struct call_slot slots[CALL_SLOTS];
};

static void run_free(void *handler_state)
{
    struct filter_run *run = handler_state;
    if (run->user_client != NULL) api_client_unref(run->user_client);
    for (size_t i = 0; i < CALL_SLOTS; i++) {
        node_conn_cancel(&run->slots[i].upstream);
        call_release(&run->slots[i].upstream.call);
    }
    buffer_release(&run->first_body);
    buffer_release(&run->action_fields);
    buffer_release(&run->texts);
    buffer_release(&run->list.body);
    action_plan_release(&run->plan);
    retry_window_release(&run->window);
    free(run);
}

bool job_action_filter_is_requested(struct slice body)
{
    struct json_cursor cursor;
    struct slice key;
    struct slice value;
    if (json_type(body) != JSON_OBJECT) return false;
    json_members(body, &cursor);
    while (json_next_member(&cursor, &key, &value)) {
        if (json_key_is(key, "where") || json_key_is(key, "next")) return true;
    }
    return false;
}

/* ---- Response ---- */

/* Writes the continuation token in hex. The token contains the cutoff time (u64), the action's name
 * (slice16), the first request's body (slice32) and the list cursor, in that order. */
static void put_next(struct filter_run *run, struct json_out *out)
{
    struct buffer bytes;
    struct buffer text;
    buffer_init(&bytes, NEXT_MAX);
    buffer_init(&text, 2 * NEXT_MAX);
    buffer_put_u64(&bytes, run->cutoff_ms | (uint64_t)run->scan << SCAN_SHIFT);
    buffer_put_slice16(&bytes, slice_text(run->action->name));
    buffer_put_slice32(&bytes, buffer_slice(&run->first_body));
    buffer_put(&bytes, run->list.cursor.data, run->list.cursor.size);
    uint8_t *to = bytes.failed ? NULL : buffer_grow(&text, 2 * bytes.size);
    if (to != NULL) cursor_show(buffer_slice(&bytes), (char *)to);
    if (to == NULL) out->to->failed = true; /* The client cannot continue without the token. */
    json_add_text(out, "next", buffer_slice(&text));
    buffer_release(&text);
    buffer_release(&bytes);
}

static void respond(struct filter_run *run)
{
    bool more = !run->list.ended;
    struct json_out *out = api_object(run->request);
    json_add_u64(out, "done", run->done);
    json_add_u64(out, "refused", run->refused);
    if (run->why[0] != '\0') json_add_text(out, "detail", slice_text(run->why));
    if (run->dry) json_add_u64(out, "until_ms", run->cutoff_ms + 1);
    json_add_bool(out, "more", more);
    if (more) put_next(run, out);
    api_respond_object(run->request, 200);
}

/* ---- Processing pages ---- */

static void page_fetch(struct filter_run *run)
{
    struct slice cursor = run->list.cursor;
    run->before_size = cursor.size;
    run->refused_before = run->refused;
    run->done_before = run->done;
    run->fetched_ms = os_now_ms();
    run->merge_until_ms = api_run_until(run->request, API_RUN_MS / 2);
    if (cursor.size > 0) memcpy(run->before_bytes, cursor.data, cursor.size);
    list_run(&run->list);
}

/* Responds before the current page is finished. The next request repeats the current page, but
 * does not process any job twice. A job that was already processed is either in another state now,
 * or has changed after the cutoff time. */
static void stop_early(struct filter_run *run)
{
    if (run->failure != KTH_OK && run->done + run->refused == 0) {
        api_reject(run->request, run->failure, NULL, run->why);
        return;
    }
    list_set_cursor(&run->list, slice_of(run->before_bytes, run->before_size));
    run->list.ended = false;
    respond(run);
}

static void page_start(struct filter_run *run);

/* Returns the flags of the scan that follows one with the flags @scan. */
static unsigned next_scan(unsigned scan)
{
    /* If a scan has made no progress, the remaining dependencies will not be retried. */
    if ((scan & SCAN_HAS_PROGRESS) == 0) return SCAN_IS_REPEAT;
    return SCAN_IS_REPEAT | SCAN_MAY_DEFER | ((scan & SCAN_IS_REPEAT) != 0 ? SCAN_MERGES : 0);
}

static void page_done(struct filter_run *run)
{
    run->plan.count = run->next = run->next_dependency = 0;
    if (run->failure == KTH_OK && !retry_window_is_empty(&run->window)) {
        if (os_now_ms() < run->until_ms) page_start(run);
        if (run->open > 0) return;
        /* Without progress, the next request would fill the same window. */
        if (run->done == run->done_before) run->scan &= ~SCAN_MERGES;
        run->is_cut = true;
    }
    if (run->is_cut) run->refused = run->refused_before; /* The next request counts the others. */
    if (run->failure != KTH_OK || run->is_cut) {
        stop_early(run);
        return;
    }
    if (run->list.ended && (run->scan & SCAN_HAS_DEFERRED) != 0) {
        run->scan = next_scan(run->scan);
        run->list.ended = false;
    }
    if (run->list.ended || os_now_ms() >= run->until_ms) {
        respond(run);
    } else {
        page_fetch(run);
    }
}

static void record_message(struct filter_run *run, const char *message)
{
    (void)snprintf(run->why, sizeof run->why, "%.*s", (int)sizeof run->why - 1, message);
}

/* Records a temporary error and skips the rest of the page. */
static void record_failure(struct filter_run *run, enum kth_status status, const char *message)
{
    run->next = run->plan.count;
    if (run->failure != KTH_OK) return;
    run->failure = status;
    record_message(run, message);
}

static void slot_next(struct call_slot *slot);

/* Sends the command that has been encoded into @slot. */
static void slot_send(struct call_slot *slot, void (*done)(struct call *call))
{
    struct filter_run *run = slot->run;
    if (api_call_parallel(run->request, &slot->upstream, slot, done)) {
        run->open++;
    } else {
        record_failure(run, KTH_ERR_OVERLOADED, "out of memory");
    }
}

/* Counts the outcome of one job. @code is its HTTP status. */
static void count(struct filter_run *run, unsigned code, const struct call *call)
{
    if (code == 200) {
        run->done++;
        if (run->scan != 0) run->scan |= SCAN_HAS_PROGRESS;
        /* Jobs that wait for each other take several writes, so a page can exceed the run time. */
        bool can_cut = call->order.sequence != NULL && run->next < run->plan.count &&
                       (!run->may_repeat || call->type == COMMAND_RETRY);
        if (can_cut && os_now_ms() >= run->until_ms) {
            run->is_cut = true;
            run->next = run->plan.count;
        }
    } else if (code == 503 || code == 504) {
        record_failure(run, call->status, call->message);
    } else if (run->refused++ == 0) {
        record_message(run, call->message);
    }
}

static void on_done(struct call *call)
{
    struct call_slot *slot = call->owner;
    struct filter_run *run = slot->run;
    struct buffer ignored;
    const struct kth_id no_id = {{0}};
    node_conn_finished(&slot->upstream);
    run->open--;
    api_note_progress(run->request, call);
    buffer_init(&ignored, REQUEST_RESPONSE_MAX);
    unsigned code = job_action_write_result(call, &no_id, &ignored);
    buffer_release(&ignored);
    if (code == 200 && slot->cancels) {
        slot->cancels = false;
        command_encode_delete(node_conn_reset(&slot->upstream),
                              &(struct command_delete){.id = slot->job});
        slot_send(slot, on_done);
    } else {
        count(run, code, call);
        slot_next(slot);
    }
    if (run->open == 0 && run->next == run->plan.count) page_done(run);
}

static void slot_next(struct call_slot *slot)
{
    struct filter_run *run = slot->run;
    struct api_request *request = run->request;
    struct field_error ignored = {.status = KTH_OK}; /* The fields were validated earlier. */
    if (run->next == run->plan.count) return;
    const struct planned_job *job = &run->plan.jobs[run->next++];
    slot->job = job->id;
    slot->cancels = run->purges;
    struct buffer *command = node_conn_reset(&slot->upstream);
    struct job_action_row row = {.request = request, .job = slot->job};
    if (run->may_repeat) row.start_ms = run->cutoff_ms;
    buffer_clear(&request->texts);
    if (slot->cancels) {
        command_encode_cancel(command, &(struct command_cancel){.id = slot->job});
    } else {
        job_action_encode(run->action, buffer_slice(&run->action_fields), &row, command, &ignored);
        (void)command_set_strict(command, job->is_strict);
    }
    uint64_t group = run->purges ? 0 : job->group; /* Deleted jobs have no order to keep. */
    call_sequence_add_action(&request->sequence, &slot->upstream.call, group, job->wave);
    slot_send(slot, on_done);
}

/* Returns a bit mask of the job states that the action applies to. Returns 0 if the action does not
 * support filters, because it needs a lease token or is not idempotent. */
static unsigned states_of(const struct job_action *action)
{
    static const struct {
        const char *name;
        unsigned states;
    } actions[] = {
        {"cancel", 1u << KTH_JOB_SCHEDULED | 1u << KTH_JOB_AVAILABLE | 1u << KTH_JOB_EXECUTING |
                       1u << KTH_JOB_RETRYABLE},
        {"retry", 1u << KTH_JOB_RETRYABLE | 1u << KTH_JOB_CANCELLED | 1u << KTH_JOB_DISCARDED},
        {"change", 1u << KTH_JOB_SCHEDULED | 1u << KTH_JOB_AVAILABLE | 1u << KTH_JOB_RETRYABLE},
        {"delete", 1u << KTH_JOB_COMPLETED | 1u << KTH_JOB_CANCELLED | 1u << KTH_JOB_DISCARDED},
    };
    for (size_t i = 0; i < sizeof actions / sizeof actions[0]; i++) {
        if (strcmp(action->name, actions[i].name) == 0) return actions[i].states;
    }
    return 0;
}

static bool applies_to(const struct filter_run *run, const struct kth_job *job)
{
    if (run->list.jobs.by.state == 0 && (states_of(run->action) & 1u << job->state) == 0) {
        return false;
    }
    return job_since_ms(job) <= run->cutoff_ms;
}

static void take_job(struct list *list, const struct kth_job *job)
{
    struct filter_run *run = list->request->handler_state;
    size_t dependencies = run->plan.dependency_count;
    if (!applies_to(run, job) || run->plan.count == ACTION_PLAN_JOBS_MAX) return;
    if (job->history_count == 0) run->may_repeat = true;
    if ((run->scan & SCAN_MERGES) != 0) {
        if (!retry_window_add(&run->window, job)) {
            record_failure(run, KTH_ERR_OVERLOADED, "out of memory");
        }
        return;
    }
    action_plan_set(&run->plan, run->plan.count, job);
    struct planned_job *planned = &run->plan.jobs[run->plan.count];
    /* The job that blocks an ordered group is cancelled last, but must be retried first. The ordered
     * jobs that have never started therefore wait for the second scan. */
    bool is_follower = planned->group != 0 && job->started_at_ms == 0;
    bool is_first_scan = (run->scan & SCAN_IS_REPEAT) == 0;
    if (is_follower && is_first_scan && (run->scan & SCAN_MAY_DEFER) != 0) {
        planned->is_deferred = true;
        run->scan |= SCAN_HAS_DEFERRED | SCAN_HAS_PROGRESS;
    }
    /* The first scan has handled all other jobs. */
    if (is_first_scan || is_follower || run->plan.dependency_count > dependencies) {
        run->plan.count++;
    }
}

static void page_send(struct filter_run *run)
{
    if (run->next == 0 && run->failure == KTH_OK) action_plan_sort(&run->plan);
    run->plan.dependency_count = 0;
    for (size_t i = 0; i < CALL_SLOTS && run->next < run->plan.count; i++) {
        slot_next(&run->slots[i]);
    }
}

static void on_lookup(struct call *call);

/* Queries the next dependency that is not in the current page, if any is left. */
static void look_up_next(struct call_slot *slot)
{
    struct filter_run *run = slot->run;
    while (run->failure == KTH_OK && run->next_dependency < run->plan.dependency_count) {
        const struct planned_dependency *dependency =
            &run->plan.dependencies[run->next_dependency++];
        if (action_plan_find(&run->plan, &dependency->id) < run->plan.count) continue;
        slot->dependent = dependency->dependent;
        slot->upstream.call.order.sequence = NULL;
        command_encode_query_job_row(node_conn_reset(&slot->upstream),
                                     &(struct query_job_row){.id = dependency->id});
        slot_send(slot, on_lookup);
        return;
    }
}

static void on_lookup(struct call *call)
{
    struct call_slot *slot = call->owner;
    struct filter_run *run = slot->run;
    struct kth_job job;
    node_conn_finished(&slot->upstream);
    api_note_progress(run->request, call);
    if (call->status != KTH_OK) {
        if (call->status != KTH_ERR_NOT_FOUND) record_failure(run, call->status, call->message);
    } else if (kth_job_decode(call->body.data, call->body.size, &job) == KTH_OK) {
        struct planned_job *dependent = &run->plan.jobs[slot->dependent];
        bool is_selected = applies_to(run, &job) && job_filter_may_match(&run->list.jobs, &job);
        if (is_selected || job_since_ms(&job) > run->cutoff_ms) dependent->is_strict = true;
        if (is_selected && (run->scan & SCAN_MAY_DEFER) != 0) {
            dependent->is_deferred = true;
            run->scan |= SCAN_HAS_DEFERRED;
        }
    }
    look_up_next(slot);
    if (--run->open == 0) page_send(run);
    if (run->open == 0) page_done(run);
}

static void page_start(struct filter_run *run)
{
    if (run->failure == KTH_OK) retry_window_take(&run->window, &run->plan);
    for (size_t i = 0; i < CALL_SLOTS && run->scan != 0; i++) {
        look_up_next(&run->slots[i]);
    }
    if (run->open == 0) page_send(run);
}

/* Requests another page for the window and returns true, or sorts the window and returns false. */
static bool merge_pages(struct filter_run *run)
{
    uint64_t now_ms = os_now_ms();
    if (!run->list.ended && !retry_window_is_full(&run->window) && now_ms < run->merge_until_ms) {
        list_run(&run->list);
        return true;
    }
    /* The next request lists the remaining jobs again, so retrying gets as much time as listing. */
    uint64_t until_ms = api_run_until(run->request, now_ms - run->fetched_ms);
    if (run->until_ms != 0 && run->until_ms < until_ms) run->until_ms = until_ms;
    retry_window_sort(&run->window);
    return false;
}

static void on_page(struct list *list, bool good)
{
    struct filter_run *run = list->request->handler_state;
    const struct call *call = &list->request->upstream.call;
    if (!good && call->status == KTH_OK) {
        api_reject_bad_result(list->request);
        return;
    }
    if (!good) {
        run->plan.count = 0;
        record_failure(run, call->status, call->message);
    }
    if (run->dry) {
        run->done += run->plan.count;
        run->next = run->plan.count;
    }
    if (run->failure == KTH_OK && !retry_window_is_empty(&run->window) && merge_pages(run)) return;
    page_start(run);
    if (run->open == 0) page_done(run);
}

/* ---- Parsing and starting ---- */

static void read_where(struct filter_run *run, struct slice where, struct field_error *fault)
{
    enum {
        STATE,
        QUEUE,
        WORKER,
        TAG,
        BATCH,
        TEXT,
        ERROR,
        SINCE,
        UNTIL,
        SESSION,
        CASE,
        GROUP,
        DEEP,
        TASK,
        KEYS
    };
    _Static_assert(KEYS <= FIELDS_MAX, "struct fields must hold every key");
    static const char *const keys[KEYS] = {"state",    "queue", "worker",   "tag",      "batch",
                                           "text",     "error", "since_ms", "until_ms", "session",
                                           "any_case", "group", "deep",     "task"};
    static const char *const states[] = {"scheduled", "available", "executing", "retryable",
                                         "completed", "cancelled", "discarded", NULL};
    struct fields fields;
    fields_init(&fields, where, keys, KEYS, &run->texts);
    if (!field_is_given(&fields, BATCH)) field_need(&fields, STATE);
    const bool any = !field_is_given(&fields, STATE);
    struct job_filter filter = {
        .batch = field_id(&fields, BATCH),
        .by = {.state = any ? 0 : (uint8_t)(1 + field_word(&fields, STATE, states, 0)),
               .queue = field_text(&fields, QUEUE, KTH_QUEUE_NAME_MAX),
               .worker = field_text(&fields, WORKER, KTH_WORKER_NAME_MAX),
               .tag = field_text(&fields, TAG, KTH_TAG_MAX),
               .group = field_text(&fields, GROUP, KTH_GROUP_KEY_MAX),
               .text = field_text(&fields, TEXT, KTH_SEARCH_TEXT_MAX),
               .deep = field_bool(&fields, DEEP, false),
               .error = field_text(&fields, ERROR, KTH_ERROR_KIND_MAX),
               .since_ms = field_number(&fields, SINCE, 0, KTH_TIME_MS_MAX, 0),
               .until_ms = field_number(&fields, UNTIL, 0, KTH_TIME_MS_MAX, 0),
               .session = field_id(&fields, SESSION)},
        .any_case = field_bool(&fields, CASE, false),
    };
    if (field_is_given(&fields, GROUP) &&
        filter.by.group.size == 0) { /* It would match all jobs. */
        field_error_set(&fields.fault, KTH_ERR_INVALID, "group", "group: must not be empty");
    }
    job_filter_set_task(&filter, field_text(&fields, TASK, KTH_WORKER_NAME_MAX), &fields.fault);
    job_filter_check(&filter, &fields.fault);
    run->purges =
        strcmp(run->action->name, "delete") == 0 && !any && filter.by.state <= KTH_JOB_RETRYABLE;
    if (fields.fault.status == KTH_OK && !job_list_set(&run->list, &filter)) {
        field_error_set(&fields.fault, KTH_ERR_INVALID, "next",
                        "next: expected the \"next\" value from the previous response, unchanged");
    }
    *fault = fields.fault;
}

enum { WHERE, DRY, NEXT, JOBS, RUN_KEYS };

/* Copies the action's fields into a JSON object that looks like the body of a request for a single
 * job. */
static void put_action_fields(const struct fields *fields, struct buffer *to)
{
    buffer_put_u8(to, '{');
    for (size_t i = RUN_KEYS; i < fields->count; i++) {
        struct slice value = fields->values[i];
        if (value.size == 0) continue;
        if (to->size > 1) buffer_put_u8(to, ',');
        buffer_put_u8(to, '"');
        buffer_put(to, fields->keys[i], strlen(fields->keys[i]));
        buffer_put(to, "\":", 2);
        buffer_put(to, value.data, value.size);
    }
    buffer_put_u8(to, '}');
}

/* Parses the first request's body, which is stored in run->first_body. */
static void read_first_body(struct filter_run *run, struct field_error *fault)
{
    _Static_assert(RUN_KEYS + JOB_ACTION_KEYS_MAX <= FIELDS_MAX,
                   "struct fields must hold every key");
    const char *keys[RUN_KEYS + JOB_ACTION_KEYS_MAX] = {"where", "dry", "next", "jobs"};
    size_t key_count = RUN_KEYS;
    struct slice body;
    struct fields fields;
    struct error err;
    struct buffer command;
    struct job_action_row row = {.request = run->request, .job = {{1}}};
    if (json_check(buffer_slice(&run->first_body), JSON_DEPTH, &body, &err) != KTH_OK) {
        field_error_set(fault, KTH_ERR_INVALID, "next",
                        "next: expected the \"next\" value from the previous response, unchanged");
        return;
    }
    for (size_t i = 1; run->action->keys[i] != NULL; i++) {
        keys[key_count++] = run->action->keys[i]; /* Skips the first key, which is the job id. */
    }
    fields_init(&fields, body, keys, key_count, &run->texts);
    field_need(&fields, WHERE);
    if (field_is_given(&fields, JOBS)) {
        field_error_set(&fields.fault, KTH_ERR_INVALID, "where",
                        "where: cannot be combined with jobs");
    }
    run->dry = field_bool(&fields, DRY, false);
    put_action_fields(&fields, &run->action_fields);
    *fault = fields.fault;
    if (fault->status != KTH_OK) return;
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    job_action_encode(run->action, buffer_slice(&run->action_fields), &row, &command, fault);
    buffer_release(&command);
    if (fault->status == KTH_OK) read_where(run, fields.values[WHERE], fault);
}

static void read_next(struct filter_run *run, struct slice text, struct field_error *fault)
{
    struct reader reader;
    struct buffer bytes;
    buffer_init(&bytes, NEXT_MAX);
    uint8_t *to = text.size % 2 != 0 ? NULL : buffer_grow(&bytes, text.size / 2);
    bool good = to != NULL && cursor_read_into(text, to);
    reader_init(&reader, buffer_slice(&bytes));
    run->cutoff_ms = good ? read_u64(&reader) : 0;
    run->scan = (unsigned)(run->cutoff_ms >> SCAN_SHIFT);
    run->cutoff_ms &= ((uint64_t)1 << SCAN_SHIFT) - 1;
    struct slice action = good ? read_slice16(&reader) : slice_of(NULL, 0);
    struct slice first_body = good ? read_slice32(&reader) : slice_of(NULL, 0);
    struct slice cursor = good ? read_slice(&reader, reader_left(&reader)) : first_body;
    if (first_body.size == 0 || cursor.size > CURSOR_BYTES_MAX) {
        field_error_set(fault, KTH_ERR_INVALID, "next",
                        "next: expected the \"next\" value from the previous response, unchanged");
    } else if (!slice_equal(action, slice_text(run->action->name))) {
        field_error_set(
            fault, KTH_ERR_INVALID, "next",
            "next: this value was returned by /v1/jobs/%.*s, so it can be sent only to that route",
            (int)(action.size < 16 ? action.size : 16), (const char *)action.data);
    } else {
        buffer_put(&run->first_body, first_body.data, first_body.size);
        list_set_cursor(&run->list, cursor);
        run->list.ended = false;
    }
    buffer_release(&bytes);
}

static void on_clock(struct api_request *request)
{
    struct filter_run *run = request->handler_state;
    struct stats_result stats;
    api_client_unref(request->api_client);
    request->api_client = run->user_client;
    run->user_client = NULL;
    if (api_reject_if_bad_result(request,
                                 stats_result_decode(request->upstream.call.body, &stats))) {
        return;
    }
    run->cutoff_ms = stats.wall_ms;
    if (run->plan.dependencies != NULL && !run->dry && stats.level >= FEATURE_RETRY_WAITS) {
        run->scan = SCAN_MAY_DEFER;
    }
    page_fetch(run);
}

static void query_clock(struct api_request *request)
{
    command_encode_query_plain(api_command(request), QUERY_STATS);
    api_call(request, on_clock);
}

/* Makes the current page the last one, because the port is closing. */
static void on_stop(struct api_request *request)
{
    struct filter_run *run = request->handler_state;
    run->until_ms = run->merge_until_ms = 0;
}

static struct filter_run *run_new(struct api_request *request, const struct job_action *action,
                                  struct field_error *fault)
{
    struct filter_run *run = api_state_alloc(request, sizeof *run, run_free);
    if (run == NULL) return NULL;
    uint64_t run_ms = api_number(request, "run_ms", API_RUN_MS, API_RUN_MS, fault);
    run->request = request;
    run->action = action;
    if (!action_plan_init(&run->plan, strcmp(action->name, "retry") == 0)) {
        field_error_set(fault, KTH_ERR_NOMEM, NULL, "out of memory");
    }
    run->until_ms = api_run_until(request, run_ms);
    retry_window_init(&run->window);
    buffer_init(&run->first_body, FIRST_BODY_MAX);
    buffer_init(&run->action_fields, NEXT_MAX);
    buffer_init(&run->texts, NEXT_MAX);
    run->list = (struct list){
        .request = request, .limit = KTH_PAGE_MAX, .take_job = take_job, .on_page = on_page};
    buffer_init(&run->list.body, REQUEST_RESPONSE_MAX);
    for (size_t i = 0; i < CALL_SLOTS; i++) {
        call_init(&run->slots[i].upstream.call, KTH_COMMAND_BYTES_MAX);
        run->slots[i].run = run;
    }
    request->list = &run->list;
    request->on_stop = on_stop;
    return run;
}

/* Parses the filter and the action's fields. They come from this request's body or, if
 * @is_continuation, from the first request's body, which the continuation token contains. */
static void read_body(struct filter_run *run, bool is_continuation, struct field_error *fault)
{
    static const char *const keys[] = {"next"};
    struct api_request *request = run->request;
    struct fields fields;
    if (is_continuation) {
        fields_init(&fields, request->body, keys, 1, &request->texts);
        struct slice next = field_text(&fields, 0, 2 * NEXT_MAX);
        *fault = fields.fault;
        if (fault->status == KTH_OK) read_next(run, next, fault);
        buffer_clear(&request->texts);
    } else {
        buffer_put(&run->first_body, request->body.data, request->body.size);
        if (run->first_body.failed) {
            field_error_set(fault, KTH_ERR_TOO_LARGE, NULL,
                            "the request body is too large: send a shorter filter");
        }
    }
    if (fault->status == KTH_OK && !buffer_reserve(&run->texts, run->first_body.size)) {
        field_error_set(fault, KTH_ERR_NOMEM, NULL, "out of memory");
    }
    if (fault->status == KTH_OK) read_first_body(run, fault);
}

void job_action_filter_begin(struct api_request *request, const struct job_action *action)
{
    static const char *const keys[] = {"next"};
    struct field_error fault = {.status = KTH_OK};
    struct slice next = {NULL, 0};
    struct error err;
    if (states_of(action) == 0) {
        api_reject(request, KTH_ERR_INVALID, "where",
                   "where: only cancel, retry, change and delete accept a filter; list the jobs "
                   "in \"jobs\" instead");
        return;
    }
    struct filter_run *run = run_new(request, action, &fault);
    if (run == NULL || api_reject_if_invalid(request, &fault)) return;
    (void)json_pick(request->body, keys, 1, &next, &err); /* Duplicate keys are detected later. */
    bool is_continuation = next.size > 0 && json_type(next) != JSON_NULL;
    read_body(run, is_continuation, &fault);
    if (api_reject_if_invalid(request, &fault)) return;
    if (is_continuation) {
        if (run->plan.dependencies == NULL || run->dry) run->scan = 0; /* The token is untrusted. */
        page_fetch(run);
        return;
    }
    /* Query the cluster time with the node's own permissions. The time is part of the cluster
     * statistics, and a user who manages only some queues is not allowed to read those
     * statistics. */
    run->user_client = request->api_client;
    request->api_client = NULL;
    auth_as_node(request, query_clock);
}
