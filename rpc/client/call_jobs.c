#include "rpc/client/call_jobs.h"

#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/base/word_hash.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/command/layout.h"
#include "raft_fsm/command/result.h"

#define KEY_BYTES sizeof(uint64_t)
#define WHY_BLOCKED                                                                              \
    "an earlier job of the same ordered group was rejected for lack of capacity; send the jobs " \
    "again in order"

static_assert(IMPORT_COUNT_MAX <= KTH_ENQUEUE_COUNT_MAX, "is_withheld must cover an import");

/* The jobs that call_jobs_withhold() has removed from a command. */
struct withheld_jobs {
    struct buffer command; /* The original command. */
    uint16_t count;        /* The number of jobs in that command. */
    uint16_t sent_count;
    bool is_import;
    bool is_withheld[KTH_ENQUEUE_COUNT_MAX];
};

/* ---- Iteration ---- */

/* Unlike enqueue_next(), this iterator does not validate the jobs, because the cluster does. */
struct jobs {
    struct reader items;
    bool is_import;
    struct slice item; /* The current job, as it is encoded. */
    struct slice queue;
    struct slice options;
};

static struct jobs jobs_of(const struct buffer *bytes)
{
    struct command command;
    struct command_enqueue members;
    const char *why = NULL;
    struct jobs jobs = {.is_import = false};
    if (command_decode(buffer_slice(bytes), &command, NULL) != KTH_OK) return jobs;
    if (command.type == COMMAND_ENQUEUE) {
        reader_init(&jobs.items, command.enqueue.items);
    } else if (command.type == COMMAND_IMPORT) {
        reader_init(&jobs.items, command.import.items);
        jobs.is_import = true;
    } else if (command.type == COMMAND_BATCH_ADD &&
               command_decode_enqueue(command.batch_add.jobs, &members, &why) == KTH_OK) {
        reader_init(&jobs.items, members.items);
    }
    return jobs;
}

static bool next_imported(struct jobs *jobs)
{
    struct import_item item;
    struct job_export export = {.version = 0};
    size_t at = jobs->items.offset;
    if (!import_next(&jobs->items, &item)) return false;
    jobs->item = slice_of(jobs->items.data + at, jobs->items.offset - at);
    (void)job_export_decode(item.record, &export);
    jobs->queue = slice_of(export.job.queue.data, export.job.queue.size);
    jobs->options = slice_of(export.job.options.data, export.job.options.size);
    return true;
}

static bool jobs_next(struct jobs *jobs)
{
    if (reader_left(&jobs->items) == 0) return false;
    if (jobs->is_import) return next_imported(jobs);
    const uint8_t *at = jobs->items.data + jobs->items.offset;
    jobs->queue = slice_of(at + SPEC_BYTES, get_u16(at + SPEC_QUEUE_SIZE));
    size_t options_at = SPEC_BYTES + jobs->queue.size + get_u16(at + SPEC_WORKER_SIZE);
    jobs->options = slice_of(at + options_at, get_u16(at + SPEC_OPTIONS_SIZE));
    jobs->item =
        read_slice(&jobs->items, options_at + jobs->options.size + get_u32(at + SPEC_ARGS_SIZE));
    return true;
}

/* ---- Keys ---- */

/* Returns the FNV-1a hash of @text, continued from @hash. */
static uint64_t hash_text(uint64_t hash, struct slice text)
{
    hash = word_hash_mix(hash + text.size);
    for (size_t i = 0; i < text.size; i++) {
        hash = (hash ^ text.data[i]) * 0x100000001b3u;
    }
    return hash;
}

uint64_t call_jobs_group(struct slice queue, struct slice options)
{
    struct job_group group;
    if (!job_group_find(options, &group) || !group.ordered) return 0;
    uint64_t key =
        hash_text(hash_text(0, queue.size > 0 ? queue : slice_text("default")), group.key);
    return key != 0 ? key : 1;
}

static int compare_keys(const void *a, const void *b)
{
    return (get_u64(a) > get_u64(b)) - (get_u64(a) < get_u64(b));
}

/* Turns a list of keys into a set. */
static void keys_sort(struct buffer *keys)
{
    if (keys->size == 0) return;
    qsort(keys->data, keys->size / KEY_BYTES, KEY_BYTES, compare_keys);
    size_t last = 0;
    for (size_t at = KEY_BYTES; at < keys->size; at += KEY_BYTES) {
        if (compare_keys(keys->data + at, keys->data + last) != 0) last += KEY_BYTES;
        put_u64(keys->data + last, get_u64(keys->data + at));
    }
    keys->size = last + KEY_BYTES;
}

bool call_jobs_keys_overlap(const struct buffer *a, const struct buffer *b)
{
    for (size_t i = 0, k = 0; i < a->size && k < b->size;) {
        int order = compare_keys(a->data + i, b->data + k);
        if (order == 0) return true;
        i += order < 0 ? KEY_BYTES : 0;
        k += order > 0 ? KEY_BYTES : 0;
    }
    return false;
}

bool call_jobs_read_keys(struct call *call)
{
    struct call_order *order = &call->order;
    buffer_init(&order->keys, KTH_COMMAND_BYTES_MAX);
    order->has_dependencies = false;
    for (struct jobs jobs = jobs_of(&call->command); jobs_next(&jobs);) {
        struct job_unique unique;
        struct slice after;
        if (jobs.options.size == 0) continue;
        uint64_t group = call_jobs_group(jobs.queue, jobs.options);
        if (group != 0) buffer_put_u64(&order->keys, group);
        if (job_unique_find(jobs.options, &unique)) {
            buffer_put_u64(&order->keys, hash_text(0, unique.key));
        }
        if (job_option_find(jobs.options, JOB_OPTION_AFTER, &after)) order->has_dependencies = true;
    }
    keys_sort(&order->keys);
    return !order->keys.failed;
}

/* ---- Blocked groups ---- */

/* Returns the status in the next of @rows, or KTH_OK if that row is malformed. */
static enum kth_status next_status(struct reader *rows, bool is_import)
{
    struct import_row row;
    struct item_result item;
    if (is_import) return import_row_next(rows, &row) ? (enum kth_status)row.status : KTH_OK;
    return item_result_next(rows, &item) ? item.status : KTH_OK;
}

void call_jobs_block_groups(const struct call *call, struct buffer *blocked,
                            enum kth_status *status_out)
{
    struct jobs jobs = jobs_of(&call->command);
    struct reader rows;
    size_t size_before = blocked->size;
    reader_init(&rows, call->body);
    (void)read_slice(&rows, jobs.is_import ? sizeof(uint64_t) : sizeof(uint16_t));
    while (jobs_next(&jobs)) {
        enum kth_status status = next_status(&rows, jobs.is_import);
        uint64_t group = call_jobs_is_full(status) ? call_jobs_group(jobs.queue, jobs.options) : 0;
        if (group == 0) continue;
        buffer_put_u64(blocked, group);
        *status_out = status;
    }
    if (blocked->size != size_before) keys_sort(blocked);
}

static bool is_blocked(const struct jobs *jobs, const struct buffer *blocked)
{
    uint8_t key[KEY_BYTES];
    uint64_t group = call_jobs_group(jobs->queue, jobs->options);
    if (group == 0 || blocked->failed) return group != 0;
    put_u64(key, group);
    return bsearch(key, blocked->data, blocked->size / KEY_BYTES, KEY_BYTES, compare_keys) != NULL;
}

/* Sets the outcome of @call, and returns false. */
static bool decide(struct call *call, enum kth_status status, const char *message)
{
    call->status = status;
    (void)snprintf(call->message, sizeof call->message, "%s", message);
    return false;
}

bool call_jobs_withhold(struct call *call, const struct buffer *blocked)
{
    const struct buffer *keys = &call->order.keys;
    if (blocked->failed ? keys->size == 0 : !call_jobs_keys_overlap(keys, blocked)) return true;
    struct buffer *to = &call->command;
    struct jobs jobs = jobs_of(to);
    struct withheld_jobs *withheld = calloc(1, sizeof *withheld);
    if (withheld == NULL) return decide(call, KTH_ERR_NOMEM, "not enough memory for the request");
    size_t items_at = to->size - reader_left(&jobs.items);
    call->order.withheld = withheld;
    withheld->command = *to;
    withheld->is_import = jobs.is_import;
    buffer_init(to, KTH_COMMAND_BYTES_MAX);
    buffer_put(to, withheld->command.data, items_at);
    for (; jobs_next(&jobs); withheld->count++) {
        withheld->is_withheld[withheld->count] = is_blocked(&jobs, blocked);
        if (withheld->is_withheld[withheld->count]) continue;
        buffer_put(to, jobs.item.data, jobs.item.size);
        withheld->sent_count++;
    }
    if (to->failed) return decide(call, KTH_ERR_NOMEM, "not enough memory for the request");
    put_u32(to->data, (uint32_t)(to->size - COMMAND_HEADER_BYTES));
    if (jobs.is_import) { /* Even an empty import is sent, because its result has a cluster id. */
        put_u32(to->data + items_at - sizeof(uint32_t), (uint32_t)(to->size - items_at));
        return true;
    }
    if (withheld->sent_count == 0) return decide(call, KTH_OK, "");
    /* A BATCH_ADD ends with a whole ENQUEUE, so it has two headers with a size. */
    size_t body_at = items_at - ITEMS_AT;
    put_u16(to->data + body_at, withheld->sent_count);
    put_u32(to->data + body_at - COMMAND_HEADER_BYTES, (uint32_t)(to->size - body_at));
    return true;
}

static bool merge_import_rows(const struct withheld_jobs *withheld, struct slice body,
                              enum kth_status status, struct buffer *to)
{
    struct reader sent;
    reader_init(&sent, body);
    buffer_put_u64(to, read_u64(&sent));
    for (uint16_t i = 0; i < withheld->count; i++) {
        struct import_row row = {IMPORT_REJECTED, (uint16_t)status, slice_text(WHY_BLOCKED)};
        if (!withheld->is_withheld[i] && !import_row_next(&sent, &row)) return false;
        import_row_encode(to, &row);
    }
    return !to->failed;
}

/* Writes the result of the original command to @to, given the @body of the result of the sent
 * command. Returns false if @body is malformed or memory runs out. */
static bool merge_rows(const struct withheld_jobs *withheld, struct slice body,
                       enum kth_status status, struct buffer *to)
{
    struct item_results sent = {.ids.size = 0};
    struct item_result item;
    if (withheld->is_import) return merge_import_rows(withheld, body, status, to);
    if (withheld->sent_count > 0 && !item_results_begin(body, withheld->sent_count, &sent)) {
        return false;
    }
    buffer_put_u16(to, withheld->count);
    for (uint16_t i = 0; i < withheld->count; i++) {
        size_t at = sent.items.offset;
        if (withheld->is_withheld[i]) {
            item_result_encode(to, status, 0, WHY_BLOCKED);
        } else if (item_result_next(&sent.items, &item)) {
            buffer_put(to, sent.items.data + at, sent.items.offset - at);
        }
    }
    for (uint16_t i = 0; sent.ids.size > 0 && i < withheld->count; i++) {
        struct kth_id id = {{0}};
        if (!withheld->is_withheld[i]) read_copy(&sent.ids, id.bytes, KTH_ID_BYTES);
        buffer_put(to, id.bytes, KTH_ID_BYTES);
    }
    return !to->failed;
}

void call_jobs_restore(struct call *call, enum kth_status status)
{
    struct withheld_jobs *withheld = call->order.withheld;
    struct buffer body;
    if (withheld == NULL) return;
    buffer_init(&body, KTH_RESULT_BYTES_MAX);
    if (call->status == KTH_OK && !merge_rows(withheld, call->body, status, &body)) {
        (void)decide(call, KTH_ERR_UNKNOWN, "the node's response cannot be decoded");
    }
    free(call->answer);
    call->answer = buffer_take(&body, &call->body.size);
    call->body.data = call->answer;
    buffer_release(&call->command);
    call->command = withheld->command;
    call->order.withheld = NULL;
    free(withheld);
}
