#include "raft_fsm/view/scan/job_scan.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/json_escape.h"
#include "raft_fsm/base/memory.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/base/unpack.h"
#include "raft_fsm/command/job_label.h"
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/command/result.h"
#include "raft_fsm/job/job_errors.h"
#include "raft_fsm/job/job_history.h"
#include "raft_fsm/job/job_waiting.h"
#include "raft_fsm/job/job_work.h"
#include "raft_fsm/payload/stored_args.h"
#include "raft_fsm/view/error_kind.h"
#include "raft_fsm/view/scan/list_seek.h"
#include "raft_fsm/view/visibility.h"

#define CURSOR_VERSION 1u
#define STEPS_MAX      20000u
#define BYTES_MAX      (8u * 1024 * 1024)
#define BYTES_PER_STEP 512u /* Searching this many bytes takes about as long as visiting one job. */
/* Args on disk count this many times in a search, because the event loop waits while a page is
 * searched, and a backlog on disk can take thousands of pages. */
#define STORED_SEARCH_WEIGHT 16u
#define SQUEEZE_WEIGHT       4u /* Removing the layout of a text costs this many searches. */
/* Normalizing an error costs as much as searching it ERROR_WEIGHT times, plus ERROR_KEY_BYTES. */
#define ERROR_WEIGHT    4u
#define ERROR_KEY_BYTES 512u
#define OUTLIERS_MAX    100u /* See `trusts_order` in struct query_select. */

/* --- Position --- */

static uint64_t moved_after(const struct job_scan *scan)
{
    return scan->select == NULL ? 0 : scan->select->where.moved_after;
}

/* Returns the position at the start of a list. */
static struct job_scan_position place_new(const struct job_scan *scan, uint8_t part,
                                          uint16_t priority)
{
    const uint64_t order = scan->query->newest ? UINT64_MAX : moved_after(scan);
    return (struct job_scan_position){.part = part, .priority = priority, .order = order};
}

static bool is_passed(const struct job_scan *scan, const struct job *job)
{
    return scan->query->newest ? job->order >= scan->place.order : job->order <= scan->place.order;
}

static uint32_t next_of(const struct job_scan *scan, uint32_t slot)
{
    const struct slot_link *link = slot_link_at(job_state_links(&scan->fsm->jobs), slot);
    return scan->query->newest ? link->prev : link->next;
}

void job_scan_cursor(const struct job_scan *scan, uint8_t to[JOB_CURSOR_BYTES])
{
    const struct job_scan_position *place = &scan->place;
    to[0] = CURSOR_VERSION;
    to[1] = scan->query->newest ? 1 : 0;
    to[2] = place->part;
    put_u16(to + 3, place->priority);
    put_u64(to + 5, place->order);
    memcpy(to + 13, place->anchor.bytes, KTH_ID_BYTES);
}

/* Returns true if a listing of the jobs in @state can have the part with the number @part. */
static bool has_part(uint8_t state, uint8_t part)
{
    if (part == JOB_SCAN_WAITING) return state != KTH_JOB_AVAILABLE;
    if (state != KTH_JOB_AVAILABLE && state != KTH_JOB_RETRYABLE) return false;
    return part == JOB_SCAN_BY_PRIORITY || part == JOB_SCAN_GROUPED;
}

bool job_scan_seek(struct job_scan *scan, uint8_t state, struct slice cursor)
{
    bool by_priority = state == KTH_JOB_AVAILABLE || state == KTH_JOB_RETRYABLE;
    struct job_scan_position place =
        place_new(scan, by_priority ? JOB_SCAN_BY_PRIORITY : JOB_SCAN_WAITING, KTH_PRIORITY_MAX);
    if (cursor.size != 0) {
        if (cursor.size != JOB_CURSOR_BYTES || cursor.data[0] != CURSOR_VERSION) return false;
        if (cursor.data[1] != (scan->query->newest ? 1 : 0)) return false;
        place.part = cursor.data[2];
        if (!has_part(state, place.part)) return false;
        place.priority = get_u16(cursor.data + 3);
        place.order = get_u64(cursor.data + 5);
        memcpy(place.anchor.bytes, cursor.data + 13, KTH_ID_BYTES);
    }
    scan->place = place;
    scan->open = scan->ended = false;
    return true;
}

static const struct slot_list *grouped_list(const struct job_scan *scan)
{
    return queue_side_grouped(queue_side_at(&scan->fsm->queues, scan->queue), scan->query->state);
}

/* Advances to the part that follows the current part. Returns false if there is none. */
static bool part_next(struct job_scan *scan)
{
    if (scan->place.part == JOB_SCAN_BY_PRIORITY && !slot_list_empty(grouped_list(scan))) {
        scan->place = place_new(scan, JOB_SCAN_GROUPED, 0);
        return true;
    }
    scan->place = place_new(scan, JOB_SCAN_WAITING, 0);
    return scan->query->state == KTH_JOB_RETRYABLE;
}

/* Returns the list at the scan's position or the next existing list, or NULL if none is left. */
static const struct slot_list *list_at(struct job_scan *scan)
{
    const struct queue_side *side = queue_side_at(&scan->fsm->queues, scan->queue);
    uint8_t state = scan->query->state;
    struct job_scan_position *place = &scan->place;
    uint32_t at;
    if (place->part == JOB_SCAN_BY_PRIORITY &&
        claimable_find(&side->claimable, place->priority, &at)) {
        const struct bucket *bucket = &side->claimable.bucket[at];
        if (bucket->priority != place->priority) {
            *place = place_new(scan, JOB_SCAN_BY_PRIORITY, (uint16_t)bucket->priority);
        }
        return state == KTH_JOB_AVAILABLE ? &bucket->available : &bucket->due;
    }
    if (place->part == JOB_SCAN_BY_PRIORITY && !part_next(scan)) return NULL;
    return place->part == JOB_SCAN_GROUPED ? grouped_list(scan) : &side->in_state[state];
}

/* Advances to the next list. Returns false if there is none. */
static bool list_next(struct job_scan *scan)
{
    struct job_scan_position *place = &scan->place;
    if (place->part == JOB_SCAN_WAITING) return false;
    if (place->part == JOB_SCAN_GROUPED || place->priority == 0) return part_next(scan);
    *place = place_new(scan, JOB_SCAN_BY_PRIORITY, (uint16_t)(place->priority - 1));
    return true;
}

static uint8_t part_of(const struct job *job)
{
    if (!job_is_claimable(job)) return JOB_SCAN_WAITING;
    return (job->flags & JOB_FLAG_GROUP) != 0 ? JOB_SCAN_GROUPED : JOB_SCAN_BY_PRIORITY;
}

/* Returns true if @job is in the current list of the scan @context, and has been scanned. */
static bool is_passed_in_list(const void *context, const struct job *job)
{
    const struct job_scan *scan = context;
    const struct job_scan_position *place = &scan->place;
    return job->queue == scan->queue && job->state == scan->query->state &&
           part_of(job) == place->part && is_passed(scan, job) &&
           (place->part != JOB_SCAN_BY_PRIORITY || job->priority == place->priority);
}

/* Returns the first job to visit in @list. */
static uint32_t list_begin(struct job_scan *scan, const struct slot_list *list)
{
    const struct job_table *jobs = &scan->fsm->jobs;
    uint32_t slot = job_table_find(jobs, &scan->place.anchor);
    if (slot != SLOT_NONE && is_passed_in_list(scan, job_at(jobs, slot))) {
        return next_of(scan, slot);
    }
    const bool newest = scan->query->newest;
    const uint32_t first = newest ? list->last : list->first;
    if (!scan->is_query || first == SLOT_NONE) return first;
    if (is_passed(scan, job_at(jobs, newest ? list->first : list->last))) return SLOT_NONE;
    struct list_seek seek = {.links = job_state_links(jobs),
                             .is_reverse = newest,
                             .is_passed = is_passed_in_list,
                             .context = scan};
    slot = list_seek(scan->fsm, list, &seek);
    /* The scan keeps enough of its budget to pass a job, or no page would make progress. */
    const uint32_t charged = seek.steps < scan->steps_left / 2 ? seek.steps : scan->steps_left / 2;
    scan->steps_left -= charged;
    fsm_step(scan->fsm, seek.steps - charged);
    return slot != SLOT_NONE ? slot : first;
}

/* --- Filters --- */

static void charge(struct job_scan *scan, uint32_t bytes)
{
    scan->bytes_left = bytes < scan->bytes_left ? scan->bytes_left - bytes : 0;
}

/* Returns @reason as the client sees it, so that no match reveals the id of a hidden job. */
static struct slice shown_error(const struct job_scan *scan, struct slice reason)
{
    return visibility_of_error(scan->visible, scan->fsm, reason);
}

static bool is_space(uint8_t byte)
{
    return byte == ' ' || byte == '\n' || byte == '\r' || byte == '\t';
}

static bool is_punctuation(uint8_t byte)
{
    return byte == ',' || byte == ':' || byte == '[' || byte == ']' || byte == '{' || byte == '}';
}

/* Copies @text to @to without its layout. Drops whitespace next to JSON punctuation, and replaces any
 * other run of whitespace with one space. */
static struct slice squeeze(struct slice text, uint8_t *to)
{
    size_t size = 0;
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = is_space(text.data[i]) ? ' ' : text.data[i];
        uint8_t last = size == 0 ? 0 : to[size - 1];
        if (byte == ' ' && (last == ' ' || is_punctuation(last))) continue;
        if (last == ' ' && is_punctuation(byte)) size--;
        to[size++] = byte;
    }
    return slice_of(to, size);
}

/* Returns true if @bytes contains @part in another layout, because pages indent the JSON that people
 * copy. Each word of @part must occur unchanged, so its longest word rules out most jobs cheaply. */
static bool contains_reformatted(struct job_scan *scan, struct slice bytes, struct slice part)
{
    uint8_t wanted[KTH_SEARCH_TEXT_MAX];
    struct slice word = slice_of(part.data, 0);
    for (size_t i = 0, start = 0; i < part.size; i++) {
        if (is_space(part.data[i]) || is_punctuation(part.data[i])) start = i + 1;
        if (i + 1 - start > word.size) word = slice_of(part.data + start, i + 1 - start);
    }
    if (word.size == part.size || !text_contains_nocase(bytes, word)) return false;
    if (scan->squeezed == NULL) scan->squeezed = memory_alloc(KTH_ARGS_MAX);
    charge(scan, (uint32_t)bytes.size * SQUEEZE_WEIGHT);
    fsm_step(scan->fsm, bytes.size * SQUEEZE_WEIGHT / BYTES_PER_STEP);
    return text_contains_nocase(squeeze(bytes, scan->squeezed), squeeze(part, wanted));
}

/* Returns true if @bytes contains @part, and charges the size of @bytes to the scan's budget. */
static bool contains(struct job_scan *scan, struct slice bytes, struct slice part)
{
    uint32_t cost = (uint32_t)bytes.size; /* At most KTH_ARGS_MAX. */
    charge(scan, cost);
    fsm_step(scan->fsm, cost / BYTES_PER_STEP);
    if (!scan->query->broad_match) return slice_contains(bytes, part);
    if (text_contains_nocase(bytes, part)) return true;
    return scan->query->deep && bytes.size > 0 && contains_reformatted(scan, bytes, part);
}

static uint8_t *scratch_buffer(struct job_scan *scan)
{
    if (scan->unpacked == NULL) scan->unpacked = memory_alloc(KTH_ARGS_MAX);
    return scan->unpacked;
}

/* Searches text that may be JSON. Also searches the unescaped text, because some encoders write
 * non-ASCII letters as escape sequences. */
static bool json_contains(struct job_scan *scan, struct slice bytes, struct slice part)
{
    if (contains(scan, bytes, part)) return true;
    if (bytes.size == 0 || memchr(bytes.data, '\\', bytes.size) == NULL) return false;
    uint8_t *plain = scratch_buffer(scan);
    return contains(scan, slice_of(plain, json_unescape(bytes, plain)), part);
}

static bool args_contain(struct job_scan *scan, const struct job_payload *payload,
                         struct slice part)
{
    if (payload->args_raw == 0) return json_contains(scan, payload->args, part);
    return unpack(payload->args, scratch_buffer(scan), payload->args_raw) &&
           json_contains(scan, slice_of(scan->unpacked, payload->args_raw), part);
}

#define UUID_SIZE 36u

/* Returns true if @part has at least KTH_FIND_ID_MIN digits and occurs in the id's hex form, or if
 * @part is the id as a UUID. */
static bool id_contains(const struct kth_id *id, struct slice part)
{
    uint8_t text[UUID_SIZE];
    size_t size = 0;
    for (size_t i = 0; i < (size_t)2 * KTH_ID_BYTES; i++) {
        if (part.size == UUID_SIZE && i >= 8 && i <= 20 && i % 4 == 0) text[size++] = '-';
        text[size++] = (uint8_t) "0123456789abcdef"[id->bytes[i / 2] >> (i % 2 == 0 ? 4 : 0) & 15];
    }
    return part.size >= KTH_FIND_ID_MIN && text_contains_nocase(slice_of(text, size), part);
}

static bool is_named(struct job_scan *scan, const struct job *job, struct slice part)
{
    struct job_payload payload = job_payload(job);
    return id_contains(&job->id, part) || contains(scan, payload.worker, part) ||
           contains(scan, payload.options, part);
}

/* Searches what the job's attempts have stored, except for the last error. */
static bool output_contains(struct job_scan *scan, const struct job *job, struct slice part)
{
    struct reader errors;
    struct kth_job_error error;
    reader_init(&errors, blob_slice(job->errors));
    for (uint32_t i = 1; i < job->error_count && job_errors_next(&errors, &error); i++) {
        const struct slice reason = slice_of(error.reason.data, error.reason.size);
        if (contains(scan, shown_error(scan, reason), part)) return true;
    }
    if (job->state == KTH_JOB_COMPLETED) return json_contains(scan, blob_slice(job->result), part);
    const struct job_work work = job_work(job);
    return json_contains(scan, work.checkpoint, part) ||
           (work.progress.size > 1 &&
            contains(scan, slice_of(work.progress.data + 1, work.progress.size - 1), part));
}

static bool text_matches(struct job_scan *scan, const struct job *job, struct job_payload payload)
{
    const struct slice part = scan->query->text;
    struct slice meta = {NULL, 0};
    if (scan->query->broad_match && is_named(scan, job, part)) return true;
    if (scan->query->deep && output_contains(scan, job, part)) return true;
    if (contains(scan, shown_error(scan, job_errors_last(job).reason), part)) return true;
    if (job_option_find(payload.options, JOB_OPTION_META, &meta) &&
        json_contains(scan, meta, part)) {
        return true;
    }
    return args_contain(scan, &payload, part);
}

void job_scan_charge_error(struct job_scan *scan, struct slice reason)
{
    uint32_t cost = ERROR_KEY_BYTES + (uint32_t)reason.size * ERROR_WEIGHT;
    charge(scan, cost);
    fsm_step(scan->fsm, cost / BYTES_PER_STEP);
}

static bool has_kind(struct job_scan *scan, const struct job *job, struct slice kind)
{
    if (job->error_count == 0) return false;
    const struct slice reason = shown_error(scan, job_errors_last(job).reason);
    job_scan_charge_error(scan, reason);
    return error_matches(reason, kind);
}

/* Returns the time of the job's last event. If all events were dropped, returns the job's latest
 * timestamp, as job_since_ms() does. */
static uint64_t moved_ms(const struct job *job)
{
    uint32_t count = job_history_count(job);
    if (count > 0) return job_history_at(job, count - 1)->at_ms;
    if (job->history_total == 0) return job->inserted_ms;
    if (job_is_finished(job)) return job->finished_ms;
    if (job->state == KTH_JOB_AVAILABLE) return job->available_ms;
    return job->started_ms != 0 ? job->started_ms : job->inserted_ms;
}

static bool in_time(const struct query_search *query, const struct job *job)
{
    if (query->since_ms == 0 && query->until_ms == 0) return true;
    uint64_t at_ms = moved_ms(job);
    return at_ms >= query->since_ms && (query->until_ms == 0 || at_ms < query->until_ms);
}

/* Returns true if @job is a member of @batch, even if the batch has finished. */
static bool is_member(const struct batch *batch, const struct job *job)
{
    struct kth_id id;
    return (job->flags & JOB_FLAG_MEMBER) != 0 && job->seq > batch->seq &&
           job_batch_find(job_payload(job).options, &id) && kth_id_equal(&id, &batch->id);
}

static bool is_held_by(const struct job_scan *scan, const struct job *job, const struct kth_id *id)
{
    if (kth_id_is_zero(id)) return true;
    uint32_t session = session_table_find(&scan->fsm->sessions, id);
    return session != SLOT_NONE &&
           job->session == session_at(&scan->fsm->sessions, session)->number;
}

/* Sets scan->payload to the job's payload with its args. Args on disk are charged to the budget even
 * if they are missing, so that the first pass over a page requests all that the second pass needs.
 * Lost args count as empty. Returns false if the page must end before this job. */
static bool load_args(struct job_scan *scan, const struct job *job)
{
    scan->payload = job_payload(job);
    if (!job_payload_is_stored(&scan->payload)) return true;
    enum fsm_found found = stored_args_get(scan->fsm, job, &scan->payload);
    if (found == FSM_FOUND_MISSING) stored_args_mark(scan->fsm, found);
    scan->is_cut = found == FSM_FOUND_LATER;
    charge(scan, job_stored_bytes(job) * (scan->query->text.size > 0 ? STORED_SEARCH_WEIGHT : 1));
    return !scan->is_cut;
}

static bool is_of_task(const struct query_search *query, const struct job *job)
{
    const struct job_payload payload = job_payload(job);
    return query->matches_label ? job_has_task(payload.options, payload.worker, query->worker)
                                : slice_equal(payload.worker, query->worker);
}

static bool is_of_kind(const struct job *job, uint8_t kind)
{
    switch (kind) {
    case KIND_DEPENDENT: return job_is_follower(job) || job_has_dependencies(job);
    case KIND_STOPPED: return job_is_stopped(job);
    case KIND_ORDERED: return job_options_are_ordered(job_payload(job).options);
    default: return true;
    }
}

/* Checks the conditions that only a struct job_selection has. */
static bool is_selected(struct job_scan *scan, const struct job *job)
{
    const struct job_selection *where = &scan->select->where;
    if (job->order <= where->moved_after || !is_of_kind(job, where->kind)) return false;
    if (where->seq_max != 0 && job->seq > where->seq_max) return false;
    if (where->error_text.size == 0) return true;
    const struct slice reason = shown_error(scan, job_errors_last(job).reason);
    charge(scan, (uint32_t)reason.size);
    fsm_step(scan->fsm, reason.size / BYTES_PER_STEP);
    return text_contains_nocase(reason, where->error_text);
}

/* Checks every condition except for the text. */
static bool has_properties(struct job_scan *scan, const struct job *job)
{
    const struct query_search *query = scan->query;
    if (!is_held_by(scan, job, &query->session)) return false;
    if (scan->batch != NULL && !is_member(scan->batch, job)) return false;
    if (query->worker.size > 0 && !is_of_task(query, job)) return false;
    if (query->tag.size > 0 && !job_option_has_tag(job_payload(job).options, query->tag)) {
        return false;
    }
    if (query->group.size > 0 && !job_is_in_group(job_payload(job).options, query->group)) {
        return false;
    }
    if (!in_time(query, job)) return false;
    if (scan->select != NULL && !is_selected(scan, job)) return false;
    return query->error.size == 0 || has_kind(scan, job, query->error);
}

bool job_scan_matches(struct job_scan *scan, const struct job *job)
{
    const struct slice text = scan->query->text;
    if (!has_properties(scan, job)) return false;
    if (scan->hides_contents) {
        scan->payload = (struct job_payload){};
        return text.size == 0 || id_contains(&job->id, text);
    }
    if ((text.size > 0 || scan->shows_args) && !load_args(scan, job)) return false;
    return text.size == 0 || text_matches(scan, job, scan->payload);
}

bool job_scan_may_match(struct job_scan *scan, const struct job *job, bool is_readable)
{
    bool can_search = is_readable && !job_is_stored(job) && job_scan_has_budget(scan);
    if (!has_properties(scan, job)) return false;
    return scan->query->text.size == 0 || !can_search || text_matches(scan, job, job_payload(job));
}

struct slice job_scan_args(struct job_scan *scan, size_t size)
{
    const struct job_payload payload = scan->payload;
    struct slice args = payload.args;
    if (payload.args_raw > 0) {
        uint32_t cost = payload.args_raw;
        charge(scan, cost);
        fsm_step(scan->fsm, cost / BYTES_PER_STEP);
        bool good = unpack(args, scratch_buffer(scan), payload.args_raw);
        args = slice_of(scan->unpacked, good ? payload.args_raw : 0);
    }
    return slice_of(args.data, text_cut(args, size));
}

/* --- Scanning --- */

void job_scan_init(struct job_scan *scan, const struct fsm *fsm, const struct query_search *query,
                   const struct fsm_visibility *visible)
{
    *scan = (struct job_scan){
        .fsm = fsm,
        .query = query,
        .visible = visible,
        .is_query = true,
        .steps_left = STEPS_MAX,
        .bytes_left = BYTES_MAX,
    };
}

enum kth_status job_scan_begin(struct job_scan *scan, const struct fsm *fsm,
                               const struct query_search *query,
                               const struct fsm_visibility *visible)
{
    job_scan_init(scan, fsm, query, visible);
    scan->queue = queue_table_find(&fsm->queues, query->queue);
    if (!job_scan_seek(scan, query->state, query->cursor)) return KTH_ERR_INVALID;
    return scan->queue == SLOT_NONE ? KTH_ERR_NOT_FOUND : KTH_OK;
}

void job_scan_reject(uint16_t type, enum kth_status status, struct buffer *out)
{
    result_encode_status(out, type, status,
                         status == KTH_ERR_INVALID
                             ? "invalid cursor: use the cursor from the previous page of this query"
                             : "no queue has that name");
}

bool job_scan_has_budget(const struct job_scan *scan)
{
    return scan->steps_left > 0 && scan->bytes_left > 0 && !scan->is_cut;
}

void job_scan_charge_steps(struct job_scan *scan, uint32_t steps)
{
    scan->steps_left -= steps < scan->steps_left ? steps : scan->steps_left;
}

/* Returns true if the query trusts that the list has no match from @job on. */
static bool is_beyond_range(struct job_scan *scan, const struct job *job)
{
    const struct query_search *query = scan->query;
    if (scan->select == NULL || !scan->select->trusts_order || job_is_due_retry(job)) return false;
    bool is_beyond = query->newest ? moved_ms(job) < query->since_ms
                                   : query->until_ms != 0 && moved_ms(job) >= query->until_ms;
    scan->outliers = is_beyond ? scan->outliers + 1 : 0;
    return scan->outliers > OUTLIERS_MAX;
}

/* Returns the next match in the current list, or SLOT_NONE at the end of the list or budget. */
static uint32_t next_in_list(struct job_scan *scan)
{
    const struct job_table *jobs = &scan->fsm->jobs;
    while (scan->at != SLOT_NONE && job_scan_has_budget(scan)) {
        const struct job *job = job_at(jobs, scan->at);
        scan->steps_left--;
        if (is_passed(scan, job)) {
            scan->place.anchor = job->id;
            scan->at = next_of(scan, scan->at);
        } else if (is_beyond_range(scan, job)) {
            scan->at = SLOT_NONE;
        } else if (scan->full || job_scan_matches(scan, job)) {
            return scan->at;
        } else if (!scan->is_cut) {
            job_scan_advance(scan);
        }
    }
    return SLOT_NONE;
}

uint32_t job_scan_next(struct job_scan *scan)
{
    while (!scan->ended) {
        if (!scan->open) {
            const struct slot_list *list = list_at(scan);
            scan->ended = list == NULL;
            if (list == NULL || !job_scan_has_budget(scan)) break;
            scan->at = list_begin(scan, list);
            scan->open = true;
            scan->outliers = 0;
        }
        uint32_t slot = next_in_list(scan);
        if (slot != SLOT_NONE) return slot;
        if (scan->at != SLOT_NONE) break;
        job_scan_charge_steps(scan, 1); /* An empty list also costs a step. */
        scan->open = false;
        scan->ended = !list_next(scan);
    }
    return SLOT_NONE;
}

void job_scan_advance_unanchored(struct job_scan *scan)
{
    scan->place.order = job_at(&scan->fsm->jobs, scan->at)->order;
    scan->at = next_of(scan, scan->at);
}

void job_scan_advance(struct job_scan *scan)
{
    scan->place.anchor = job_at(&scan->fsm->jobs, scan->at)->id;
    job_scan_advance_unanchored(scan);
}

void job_scan_end(struct job_scan *scan, struct buffer *out)
{
    uint8_t cursor[JOB_CURSOR_BYTES];
    job_scan_cursor(scan, cursor);
    buffer_put_slice16(out, slice_of(cursor, scan->ended ? 0 : sizeof(cursor)));
    job_scan_release(scan);
}

void job_scan_release(struct job_scan *scan)
{
    fsm_step(scan->fsm, STEPS_MAX - scan->steps_left);
    free(scan->unpacked);
    free(scan->squeezed);
}
