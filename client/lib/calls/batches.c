/* batches.c - Opens, closes, cancels, lists and waits for batches. */
#include <stdlib.h>
#include <string.h>

#include "client/lib/calls/enqueue.h"
#include "client/lib/calls/refill.h"
#include "client/lib/core/lists.h"
#include "client/lib/core/rules.h"
#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/text.h"
#include "rpc/client/os.h"

static_assert(KTH_BATCH_FAILURES == KTH_BATCH_FAILED_MAX,
              "the public constant must match limits.h");
static_assert((int)KTH_BATCH_OPEN == (int)BATCH_OPEN &&
                  (int)KTH_BATCH_CLOSED == (int)BATCH_CLOSED &&
                  (int)KTH_BATCH_SUCCEEDED == (int)BATCH_SUCCEEDED &&
                  (int)KTH_BATCH_FAILED == (int)BATCH_FAILED,
              "public and internal values must match");
static_assert((int)KTH_BATCH_WHEN_ENDED == (int)BATCH_WHEN_ENDED &&
                  (int)KTH_BATCH_WHEN_SUCCEEDED == (int)BATCH_WHEN_SUCCEEDED &&
                  (int)KTH_BATCH_WHEN_FAILED == (int)BATCH_WHEN_FAILED,
              "public and internal values must match");

void kth_new_batch_init(struct kth_new_batch *batch)
{
    if (batch == NULL) return;
    *batch = (struct kth_new_batch){.size = sizeof *batch, .when = KTH_BATCH_WHEN_DEFAULT};
    kth_new_job_init(&batch->job);
}

const char *kth_batch_state_text(int state)
{
    return batch_state_text(state);
}

const char *kth_batch_when_text(int when)
{
    return batch_when_text(when == KTH_BATCH_WHEN_DEFAULT ? KTH_BATCH_WHEN_SUCCEEDED : when);
}

/* ---- Changes ---- */

/* What the cluster reports about a batch that it has opened or already had. */
struct opened {
    bool is_open;
    bool was_cancelled;
};

/* Sends the open request in @call, and copies the id under which the batch is stored to @batch. */
static enum kth_status request_open(struct kth_client *client, struct call *call,
                                    struct kth_new_batch *batch, struct opened *opened_out)
{
    struct reader reader;
    struct batch_row row;
    enum kth_status status = client_request(client, call);
    if (status != KTH_OK) return status;
    reader_init(&reader, call->body);
    if (!batch_row_next(&reader, &row)) return client_fail_format(client, "a batch open request");
    batch->id = row.id;
    *opened_out = (struct opened){row.state == BATCH_OPEN, batch_was_cancelled(row.need, row.when)};
    return KTH_OK;
}

static enum kth_status open_batch(struct kth_client *client, struct kth_new_batch *batch,
                                  const struct kth_job_rules *rules, bool patient,
                                  struct opened *opened_out)
{
    struct buffer job;
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (batch == NULL || batch->size != sizeof *batch) {
        return client_fail(client, KTH_ERR_MISUSE,
                           "batch->size is wrong: call kth_new_batch_init() first");
    }
    if (batch->note != NULL && strlen(batch->note) > KTH_BATCH_NOTE_MAX) {
        return client_fail(client, KTH_ERR_INVALID, "note is longer than 255 bytes");
    }
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    enum kth_status status = KTH_OK;
    if (batch->job.worker != NULL) {
        struct kth_new_job last = batch->job;
        last.batch = batch->outer;
        status = enqueue_encode_template(client, last, rules, &job);
    } else if (rules_are_set(rules)) {
        status = client_fail(client, KTH_ERR_INVALID,
                             "the group and expiry rules apply to the callback job, but "
                             "batch->job.worker is not set, so the batch has no callback job");
    }
    if (status == KTH_OK) {
        if (kth_id_is_zero(&batch->id)) kth_id_new(&batch->id);
        struct command_batch_open open = {
            .id = batch->id,
            .need = batch->need,
            .when = batch->when == KTH_BATCH_WHEN_DEFAULT ? BATCH_WHEN_ENDED : batch->when,
            .is_when_default = batch->when == KTH_BATCH_WHEN_DEFAULT && job.size > 0,
            .patient = patient,
            .outer = batch->outer,
            .member_lease = {batch->member, batch->member_token},
            .note = slice_text(batch->note == NULL ? "" : batch->note),
            .job = buffer_slice(&job),
        };
        call_init(&call, KTH_COMMAND_BYTES_MAX);
        command_encode_batch_open(&call.command, &open);
        if (job.failed) call.command.failed = true;
        status = request_open(client, &call, batch, opened_out);
        call_release(&call);
    }
    buffer_release(&job);
    return status;
}

enum kth_status kth_batch_open(struct kth_client *client, struct kth_new_batch *batch)
{
    return kth_batch_open_with(client, batch, NULL, false, NULL);
}

enum kth_status kth_batch_open_patient(struct kth_client *client, struct kth_new_batch *batch)
{
    return kth_batch_open_with(client, batch, NULL, true, NULL);
}

enum kth_status kth_batch_open_keyed(struct kth_client *client, struct kth_new_batch *batch,
                                     const char *key, bool patient,
                                     struct kth_keyed_batch *keyed_out)
{
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (batch == NULL || keyed_out == NULL) {
        return client_fail(client, KTH_ERR_MISUSE, "batch or keyed_out is NULL");
    }
    if (key != NULL && kth_id_from_key(key, &batch->id) != KTH_OK) {
        return client_fail(client, KTH_ERR_INVALID, "the key must be 1 to 255 bytes long");
    }
    return kth_batch_open_with(client, batch, NULL, patient, keyed_out);
}

enum kth_status kth_batch_open_with(struct kth_client *client, struct kth_new_batch *batch,
                                    const struct kth_job_rules *rules, bool patient,
                                    struct kth_keyed_batch *keyed_out)
{
    struct opened opened = {.is_open = false};
    enum kth_status status = open_batch(client, batch, rules, patient, &opened);
    if (status != KTH_OK || keyed_out == NULL) return status;
    if (opened.was_cancelled) {
        char id[KTH_ID_TEXT_SIZE];
        kth_id_format(&batch->id, id);
        return client_fail(client, KTH_ERR_STATE,
                           "batch %s was cancelled; use another key to run its jobs again", id);
    }
    refill_forget(client, &batch->id);
    *keyed_out = (struct kth_keyed_batch){.id = batch->id, .filled = !opened.is_open};
    return KTH_OK;
}

static enum kth_status run_id(struct kth_client *client, uint16_t type, const struct kth_id *id)
{
    struct call call;
    if (!client_begin_job(client, id, &call)) return KTH_ERR_MISUSE;
    command_encode_batch_id(&call.command, type, id);
    return client_request_and_release(client, &call);
}

enum kth_status kth_batch_close(struct kth_client *client, const struct kth_id *id)
{
    enum kth_status status = run_id(client, COMMAND_BATCH_CLOSE, id);
    if (status == KTH_OK) refill_forget(client, id);
    return status;
}

enum kth_status kth_batch_delete(struct kth_client *client, const struct kth_id *id)
{
    return run_id(client, COMMAND_BATCH_DELETE, id);
}

/* Reads the continuation cursor from a cancel response. Returns false if the response is
 * malformed. */
static bool cancel_read(struct slice body, uint8_t bytes[CURSOR_BYTES_MAX], struct slice *cursor)
{
    struct reader reader;
    struct batch_row row;
    reader_init(&reader, body);
    if (!batch_row_next(&reader, &row)) return false;
    struct slice next = read_slice16(&reader);
    if (!reader_done(&reader) || next.size > CURSOR_BYTES_MAX) return false;
    if (next.size > 0) memcpy(bytes, next.data, next.size);
    *cursor = slice_of(bytes, next.size);
    return true;
}

enum kth_status kth_batch_cancel(struct kth_client *client, const struct kth_id *id)
{
    uint8_t bytes[CURSOR_BYTES_MAX];
    struct batch_members cancel = {.limit = KTH_PAGE_MAX};
    struct call call;
    enum kth_status status;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (id == NULL) return client_fail(client, KTH_ERR_MISUSE, "id is NULL");
    cancel.id = *id;
    do {
        call_init(&call, KTH_COMMAND_BYTES_MAX);
        command_encode_batch_members(&call.command, COMMAND_BATCH_CANCEL, &cancel);
        status = client_request(client, &call);
        if (status == KTH_OK && !cancel_read(call.body, bytes, &cancel.cursor)) {
            status = client_fail_format(client, "a cancel request");
        }
        call_release(&call);
    } while (status == KTH_OK && cancel.cursor.size > 0);
    return status;
}

/* ---- Queries ---- */

/* Returns the batch's callback job, or an empty spec if it has none. */
static struct job_spec spec_of(const struct batch_row *row)
{
    struct job_spec spec = {.priority = 0};
    if (row->job.size > 0) schedule_job_decode(row->job, &spec);
    return spec;
}

/* Returns true if the batch has a callback job, unless the batch finished with an outcome that does
 * not trigger that job. */
static bool makes_job(const struct batch_row *row)
{
    if (row->job.size == 0) return false;
    return row->state < BATCH_SUCCEEDED ||
           batch_makes_job(row->when, row->state == BATCH_SUCCEEDED);
}

static bool take_batch(struct reader *reader, void *to, char **texts)
{
    struct kth_batch *batch = to;
    struct batch_row row;
    if (!batch_row_next(reader, &row)) return false;
    struct job_spec spec = spec_of(&row);
    *batch = (struct kth_batch){
        .id = row.id,
        .outer = row.outer,
        .state = row.state,
        .need = row.need,
        .when = row.when,
        .members = row.members,
        .completed = row.completed,
        .cancelled = row.cancelled,
        .discarded = row.discarded,
        .opened_at_ms = row.opened_ms,
        .closed_at_ms = row.closed_ms,
        .ended_at_ms = row.ended_ms,
        .failed_count = row.failed_count,
        .note = text_put(texts, row.note),
        .queue = text_put(texts, spec.queue),
        .worker = text_put(texts, spec.worker),
    };
    if (makes_job(&row)) batch->job = batch_job_id(&row.id);
    for (uint32_t i = 0; i < row.failed_count; i++) {
        batch->failed[i] =
            (struct kth_batch_failure){.id = row.failed[i].id, .state = row.failed[i].state};
    }
    return true;
}

static const struct list_kind batches = {
    LIST_PAGE, sizeof(struct kth_batch), take_batch, NULL, "batches", "the batches"};
const struct list_kind list_batch = {
    LIST_ROW, sizeof(struct kth_batch), take_batch, NULL, "batches", "the batches"};

enum kth_status kth_batches(struct kth_client *client, uint32_t limit, const char *cursor,
                            struct kth_batch_list **list_out)
{
    return list_page(client, &(struct page_request){QUERY_BATCHES, limit, cursor}, &batches,
                     list_out);
}

/* ---- Waiting: a long-poll query, retried for the remaining time after a failover ---- */

struct batch_wait {
    uint64_t until_ms; /* On the os_now_ms() clock. */
    struct query_batch query;
};

static bool prepare_wait(struct call *call, uint64_t now_ms)
{
    struct batch_wait *wait = call->context;
    wait->query.wait_ms = call_wait_left_ms(wait->until_ms, now_ms);
    buffer_clear(&call->command);
    command_encode_query_batch(&call->command, &wait->query);
    return !call->command.failed;
}

static enum kth_status request_batch(struct kth_client *client, struct batch_wait *wait,
                                     uint64_t deadline_ms, struct kth_batch_list **list_out)
{
    struct call call;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    call.accepts_hidden = client->accepts_hidden;
    call.prepare = prepare_wait;
    call.context = wait;
    (void)prepare_wait(&call, os_now_ms());
    return list_take(client, client_run(client, &call, deadline_ms), &call, &list_batch, list_out);
}

enum kth_status kth_batch(struct kth_client *client, const struct kth_id *id,
                          struct kth_batch_list **list_out)
{
    struct batch_wait wait = {.until_ms = 0};
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (id == NULL || list_out == NULL) {
        return client_fail(client, KTH_ERR_MISUSE, "id or list_out is NULL");
    }
    wait.query.id = *id;
    return request_batch(client, &wait, client_deadline_ms(client, 0), list_out);
}

enum kth_status kth_batch_wait(struct kth_client *client, const struct kth_id *id, uint32_t wait_ms,
                               struct kth_batch_list **list_out)
{
    struct batch_wait wait = {.until_ms = os_now_ms() + wait_ms};
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (id == NULL || list_out == NULL) {
        return client_fail(client, KTH_ERR_MISUSE, "id or list_out is NULL");
    }
    wait.query.id = *id;
    uint64_t deadline_ms = client_deadline_ms(client, wait_ms);
    for (;;) {
        struct kth_batch_list *list = NULL;
        enum kth_status status = request_batch(client, &wait, deadline_ms, &list);
        if (status != KTH_OK) return status;
        KTH_ASSERT(list != NULL);
        if (list->batches[0].state >= KTH_BATCH_SUCCEEDED) {
            *list_out = list;
            return KTH_OK;
        }
        kth_batch_list_free(list);
        if (os_now_ms() >= wait.until_ms) {
            char text[KTH_ID_TEXT_SIZE];
            kth_id_format(id, text);
            return client_fail(
                client, KTH_ERR_TIMEOUT,
                "timed out waiting for the batch to finish; see 'kathikon batch show %s'", text);
        }
    }
}

void kth_batch_list_free(struct kth_batch_list *list)
{
    free(list);
}
