/* wait.c - Implements the long polls kth_wait() and kth_events(). Both are read-only, so after a
 * failover the library simply retries them for the remaining wait time. */
#include <stdlib.h>
#include <string.h>

#include "client/lib/core/dropped_result.h"
#include "client/lib/core/lists.h"
#include "raft_fsm/base/text.h"
#include "rpc/client/os.h"

#define HEADLINE_BYTES_MAX 400u /* Of a job's error, so that it fits in the client's message. */

struct follow {
    uint64_t until_ms; /* On the os_now_ms() clock. */
    struct query_wait wait;
    struct query_events events;
};

static bool prepare_wait(struct call *call, uint64_t now_ms)
{
    struct follow *follow = call->context;
    follow->wait.wait_ms = call_wait_left_ms(follow->until_ms, now_ms);
    buffer_clear(&call->command);
    command_encode_query_wait(&call->command, &follow->wait);
    return !call->command.failed;
}

static bool prepare_events(struct call *call, uint64_t now_ms)
{
    struct follow *follow = call->context;
    follow->events.wait_ms = call_wait_left_ms(follow->until_ms, now_ms);
    buffer_clear(&call->command);
    command_encode_query_events(&call->command, &follow->events);
    return !call->command.failed;
}

static bool has_ended(const struct kth_job *job)
{
    return job->state == KTH_JOB_COMPLETED || job->state == KTH_JOB_CANCELLED ||
           job->state == KTH_JOB_DISCARDED;
}

/* Returns the start of the job's last error, up to its first control character. Callers print the
 * message, so it must not control a terminal. */
static struct slice last_headline(const struct kth_job *job)
{
    if (job->error_count == 0) return slice_text("");
    struct kth_bytes reason = job->errors[job->error_count - 1].reason;
    const uint8_t *text = reason.data;
    size_t end = text_cut(slice_of(text, reason.size), HEADLINE_BYTES_MAX);
    size_t size = 0;
    for (; size < end; size++) {
        bool is_c1 = text[size] == 0xc2 && size + 1 < end && text[size + 1] < 0xa0;
        if (text[size] < ' ' || text[size] == 0x7f || is_c1) break;
    }
    return slice_of(text, size);
}

/* Sets the message for a wait that has timed out, and returns KTH_ERR_TIMEOUT. */
static enum kth_status fail_unfinished(struct kth_client *client, const struct kth_job *job)
{
    const char *opening = "timed out waiting for the job to finish";
    struct slice headline = last_headline(job);
    if (headline.size > 0) {
        return client_fail(client, KTH_ERR_TIMEOUT, "%s; last error: %.*s", opening,
                           (int)headline.size, (const char *)headline.data);
    }
    char id[KTH_ID_TEXT_SIZE];
    kth_id_format(&job->id, id);
    return client_fail(client, KTH_ERR_TIMEOUT, "%s; see 'kathikon show %s'", opening, id);
}

bool kth_job_result_dropped(const struct kth_job *job)
{
    struct slice cause;
    return job != NULL &&
           dropped_result_parse(slice_of(job->result.data, job->result.size), &cause);
}

enum kth_status kth_wait(struct kth_client *client, const struct kth_id *id, uint32_t wait_ms,
                         struct kth_job **job_out)
{
    struct follow follow = {.until_ms = os_now_ms() + wait_ms};
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (id == NULL || job_out == NULL) {
        return client_fail(client, KTH_ERR_MISUSE, "id or job_out is NULL");
    }
    follow.wait.id = *id;
    uint64_t deadline_ms = client_deadline_ms(client, wait_ms);
    for (;;) {
        struct kth_job *job = NULL;
        struct call call;
        call_init(&call, KTH_COMMAND_BYTES_MAX);
        call.prepare = prepare_wait;
        call.context = &follow;
        (void)prepare_wait(&call, os_now_ms());
        enum kth_status status = client_run(client, &call, deadline_ms);
        if (status == KTH_OK) status = client_job_decode(client, call.body, "a wait request", &job);
        call_release(&call);
        if (status != KTH_OK) return status;
        if (has_ended(job)) {
            *job_out = job;
            return KTH_OK;
        }
        if (os_now_ms() >= follow.until_ms) status = fail_unfinished(client, job);
        kth_job_free(job);
        if (status != KTH_OK) return status;
    }
}

void kth_events_options_init(struct kth_events_options *options)
{
    if (options != NULL) *options = (struct kth_events_options){.size = sizeof *options};
}

static bool take_event(struct reader *reader, void *to, char **texts)
{
    struct event_row row;
    if (!event_row_next(reader, &row)) return false;
    *(struct kth_event *)to = (struct kth_event){
        .seq = row.seq,
        .at_ms = row.at_ms,
        .job = row.job,
        .queue = text_put(texts, row.queue),
        .event = row.event,
        .from = row.from,
        .to = row.to,
    };
    return true;
}

static const struct list_kind events = {
    LIST_ALL, sizeof(struct kth_event), take_event, NULL, "events", "the events"};

static enum kth_status read_events(struct slice body, struct events_result *result_out,
                                   struct kth_event_list **list_out)
{
    struct reader reader;
    reader_init(&reader, body);
    if (!events_result_next(&reader, result_out)) return KTH_ERR_FORMAT;
    enum kth_status status =
        list_read(read_slice(&reader, reader_left(&reader)), &events, list_out);
    if (status == KTH_OK) (*list_out)->cursor = result_out->cursor;
    return status;
}

static enum kth_status events_check(struct kth_client *client,
                                    const struct kth_events_options *options)
{
    if (options == NULL || options->size != sizeof *options) {
        return client_fail(client, KTH_ERR_MISUSE,
                           "options->size is wrong: call kth_events_options_init() first");
    }
    if (options->state < 0 || options->state >= KTH_JOB_STATE_COUNT) {
        return client_fail(client, KTH_ERR_INVALID, "state is not a valid enum kth_job_state");
    }
    if (options->queue != NULL && strlen(options->queue) > KTH_QUEUE_NAME_MAX) {
        return client_fail(client, KTH_ERR_INVALID, "the queue name is longer than 128 bytes");
    }
    return KTH_OK;
}

enum kth_status kth_events(struct kth_client *client, struct kth_events_options *options,
                           struct kth_event_list **list_out)
{
    struct events_result result = {.behind = false};
    struct kth_event_list *list = NULL;
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (list_out == NULL) return client_fail(client, KTH_ERR_MISUSE, "list_out is NULL");
    enum kth_status status = events_check(client, options);
    if (status != KTH_OK) return status;
    struct follow follow = {.until_ms = os_now_ms() + options->wait_ms};
    follow.events = (struct query_events){
        .cursor = options->cursor,
        .limit = options->limit == 0 ? KTH_PAGE_MAX : options->limit,
        .state = (uint8_t)options->state,
        .job = options->job,
        .queue = slice_text(options->queue == NULL ? "" : options->queue),
    };
    client_query(client, &call);
    call.prepare = prepare_events;
    call.context = &follow;
    (void)prepare_events(&call, os_now_ms());
    status = client_run(client, &call, client_deadline_ms(client, options->wait_ms));
    if (status == KTH_OK) {
        status = read_events(call.body, &result, &list);
        status = client_decode_status(client, status, "events", "the events");
    }
    call_release(&call);
    if (status != KTH_OK) return status;
    if (result.behind) {
        free(list);
        options->cursor = result.cursor;
        return client_fail(client, KTH_ERR_BEHIND,
                           "the events after the cursor are no longer retained, so they were "
                           "missed; reading can continue at event number %llu",
                           (unsigned long long)result.cursor + 1);
    }
    *list_out = list;
    return KTH_OK;
}

void kth_event_list_free(struct kth_event_list *list)
{
    free(list);
}
