#include "check.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "attributes.h"
#include "check_batch.h"
#include "check_checkpoint.h"
#include "check_group.h"
#include "check_schedule.h"
#include "links.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/types/error_worker.h"
#include "users.h"

static bool contains(struct slice text, const char *part)
{
    size_t size = strlen(part);
    for (size_t i = 0; i + size <= text.size; i++) {
        if (memcmp(text.data + i, part, size) == 0) return true;
    }
    return false;
}

/* --- results --- */

/* What is wanted of a refusal: its name, then words that its text must contain. */
static void check_refusal(const struct words *line, enum kth_status status, struct slice text)
{
    const char *name = kth_status_name(status);
    if (line->wanted_count == 0 || strcmp(line->wanted[0], name) != 0) {
        blame("%s (%.*s)", name, (int)text.size, (const char *)text.data);
    }
    for (unsigned i = 1; i < line->wanted_count; i++) {
        if (!contains(text, line->wanted[i])) {
            blame("'%.*s' does not say '%s'", (int)text.size, (const char *)text.data,
                  line->wanted[i]);
        }
    }
}

/* One wanted word for each item: a state, or a refusal, which may have ":state" behind it, or the name
 * of the job that holds the unique key. Without any, all must have succeeded. */
static void check_items(const struct world *world, const struct words *line, struct reader *body)
{
    uint16_t count = read_u16(body);
    if (line->wanted_count > 0 && line->wanted_count != count) blame("there are %u items", count);
    for (uint16_t i = 0; i < count; i++) {
        struct item_result item;
        char got[64];
        if (!item_result_next(body, &item)) blame("item %u cannot be decoded", i);
        const char *state = item.state == 0 ? "none" : kth_job_state_text(item.state);
        const char *name = kth_status_name(item.status);
        const char *wanted = line->wanted_count > 0 ? line->wanted[i] : "OK";
        if (item.status == KTH_ERR_DUPLICATE) state = world_name_of(world, &item.holder);
        (void)snprintf(got, sizeof got, "%s:%s", name, state);
        if (strcmp(wanted, got) != 0 && strcmp(wanted, name) != 0 &&
            (item.status != KTH_OK || strcmp(wanted, state) != 0)) {
            blame("item %u is %s (%.*s)", i, got, (int)item.text.size,
                  (const char *)item.text.data);
        }
    }
}

static void check_claim(struct world *world, const struct words *line, struct reader *body)
{
    uint16_t count = read_u16(body);
    bool nothing = line->wanted_count == 1 && strcmp(line->wanted[0], "nothing") == 0;
    unsigned wanted = nothing ? 0 : line->wanted_count;
    for (uint16_t i = 0; i < count; i++) {
        struct claimed_job job;
        if (!claimed_job_next(body, &job)) blame("claimed job %u cannot be decoded", i);
        const char *name = world_name_of(world, &job.id);
        if (line->has_wanted && (i >= wanted || strcmp(line->wanted[i], name) != 0)) {
            blame("job %u of the claim is '%s'", i, name);
        }
        struct named *named = world_name(world, name);
        if (named->claims > 0 && named->token[named->claims] == job.token) continue; /* repeated */
        if (named->claims == CLAIMS_MAX) blame("'%s' was claimed too often for a scenario", name);
        if (named->claims > 0 && named->token[named->claims] > job.token) {
            blame("the token of '%s' is not above the last one", name);
        }
        named->token[++named->claims] = job.token;
    }
    if (line->has_wanted && count != wanted) blame("%u jobs were claimed", count);
}

/* Wanted: the held jobs, each with ":cancel" behind it if its worker is asked to stop. */
static void check_heartbeat(struct world *world, const struct words *line, struct reader *body)
{
    uint32_t count = read_u32(body);
    bool nothing = line->wanted_count == 1 && strcmp(line->wanted[0], "nothing") == 0;
    for (uint32_t i = 0; i < count; i++) {
        struct held_lease held;
        char got[NAME_BYTES + 8];
        if (!held_lease_next(body, &held)) blame("lease %u cannot be decoded", i);
        (void)snprintf(got, sizeof got, "%s%s", world_name_of(world, &held.id),
                       (held.flags & HELD_CANCEL_REQUESTED) != 0 ? ":cancel" : "");
        if (line->has_wanted && (i >= line->wanted_count || strcmp(line->wanted[i], got) != 0)) {
            blame("lease %u is '%s'", i, got);
        }
    }
    if (line->has_wanted && count != (nothing ? 0 : line->wanted_count)) {
        blame("%u leases are held", count);
    }
}

static void check_moved(const struct words *line, struct slice body)
{
    struct moved_result moved;
    if (moved_result_decode(body, &moved) != KTH_OK) blame("the result cannot be decoded");
    const char *state = kth_job_state_text(moved.state);
    if (line->wanted_count > 0 && strcmp(line->wanted[0], state) != 0) blame("now it is %s", state);
}

static void check_number(const struct words *line, uint64_t number)
{
    if (line->wanted_count > 0 && parse_number(line->wanted[0]) != number) {
        blame("the result is %" PRIu64, number);
    }
}

/* purge ... -> removed left, and "more" if the command's bound ended it */
static void check_purge(struct world *world, const struct words *line, struct slice body)
{
    struct purge_result purge;
    if (purge_result_decode(body, &purge) != KTH_OK) blame("the result cannot be decoded");
    world->purge_order_max = purge.order_max;
    bool more = line->wanted_count > 2 && strcmp(line->wanted[2], "more") == 0;
    if (line->wanted_count < 2) return;
    if (parse_number(line->wanted[0]) != purge.removed ||
        parse_number(line->wanted[1]) != purge.left || more != (purge.more != 0)) {
        blame("%u were removed, %" PRIu64 " are left%s", purge.removed, purge.left,
              purge.more != 0 ? ", more" : "");
    }
}

/* dead ... -> done, and "more" */
static void check_dead(const struct words *line, struct slice body)
{
    struct dead_result dead;
    if (dead_result_decode(body, &dead) != KTH_OK) blame("the result cannot be decoded");
    bool more = line->wanted_count > 1 && strcmp(line->wanted[1], "more") == 0;
    if (line->wanted_count == 0) return;
    if (parse_number(line->wanted[0]) != dead.done || more != (dead.cursor.size > 0)) {
        blame("%u were done%s", dead.done, dead.cursor.size > 0 ? ", more" : "");
    }
}

static const char *wish_text(uint8_t wish)
{
    const char *text = session_wish_text(wish);
    return text == NULL ? "none" : text;
}

static void check_wish(const struct words *line, unsigned at, uint8_t wish)
{
    if (line->wanted_count > at && strcmp(line->wanted[at], wish_text(wish)) != 0) {
        blame("the wish is %s", wish_text(wish));
    }
}

/* session ... -> its number, and the wish if the opening asks for it */
static void check_opened(const struct words *line, struct slice body)
{
    struct session_opened opened;
    if (session_opened_decode(body, body.size == 8 ? 1 : 2, &opened) != KTH_OK) {
        blame("the result cannot be decoded");
    }
    check_number(line, opened.number);
    if (line->wanted_count > 1 && body.size == 8) blame("the result has no wish");
    check_wish(line, 1, opened.wish);
}

void check_result(struct world *world, const struct words *line, struct slice result)
{
    struct result_header header;
    struct reader body;
    if (result_decode(result, &header) != KTH_OK) blame("the result cannot be decoded");
    if (header.status != KTH_OK) {
        check_refusal(line, header.status, header.text);
        return;
    }
    bool item_wise = header.type == COMMAND_ENQUEUE || header.type == COMMAND_COMPLETE ||
                     header.type == COMMAND_BATCH_ADD;
    if (!item_wise && line->wanted_count > 0 && strncmp(line->wanted[0], "ERR_", 4) == 0) {
        blame("it was not refused");
    }
    reader_init(&body, header.body);
    switch (header.type) {
    case COMMAND_ENQUEUE:
    case COMMAND_BATCH_ADD:
    case COMMAND_COMPLETE: check_items(world, line, &body); break;
    case COMMAND_CLAIM: check_claim(world, line, &body); break;
    case COMMAND_HEARTBEAT: check_heartbeat(world, line, &body); break;
    case COMMAND_SESSION_OPEN: check_opened(line, header.body); break;
    case COMMAND_SESSION_WISH: check_wish(line, 0, read_u8(&body)); break;
    case COMMAND_SESSION_END:
    case COMMAND_LEVEL:
    case COMMAND_TICK: check_number(line, read_u32(&body)); break;
    case COMMAND_STATE_MAX:
    case COMMAND_LOST_MEMBER:
    case COMMAND_SESSION_TASKS:
    case COMMAND_CLOCK_LEAD:
    case COMMAND_QUEUE_SET:
    case COMMAND_QUEUE_ATTRIBUTES:
    case COMMAND_QUEUE_PAUSE:
    case COMMAND_GROUP_RESUME:
    case COMMAND_DELETE:
    case COMMAND_BATCH_DELETE:
    case COMMAND_SCHEDULE_DELETE:
    case COMMAND_SCHEDULE_FIRE:
    case COMMAND_QUEUE_DELETE: break;
    case COMMAND_USER_DELETE: break;
    case COMMAND_USER_SET: check_what_was_set(line, read_u8(&body)); break;
    case COMMAND_SCHEDULE_SET: check_schedule_set(line, header.body); break;
    case COMMAND_BATCH_OPEN:
    case COMMAND_BATCH_CLOSE:
    case COMMAND_BATCH_CANCEL: check_batch_row(line, header); break;
    case COMMAND_DEAD: check_dead(line, header.body); break;
    case COMMAND_QUEUE_PURGE: check_purge(world, line, header.body); break;
    default: check_moved(line, header.body); break;
    }
}

/* --- expectations --- */

static void want_time(const struct world *world, struct words *words, const char *key,
                      uint64_t time_ms)
{
    const char *wanted = words_take(words, key);
    if (wanted == NULL) return;
    uint64_t expected = world_time(world, wanted);
    if (expected != time_ms) {
        blame("%s is %" PRIu64 ", which is %+" PRId64 " ms beside it", key, time_ms,
              (int64_t)(time_ms - expected));
    }
}

static void want_number(struct words *words, const char *key, uint64_t number)
{
    const char *wanted = words_take(words, key);
    if (wanted != NULL && parse_number(wanted) != number) blame("%s is %" PRIu64, key, number);
}

static void want_text(struct words *words, const char *key, struct slice text)
{
    const char *wanted = words_take(words, key);
    if (wanted != NULL && !slice_equal(slice_text(wanted), text)) {
        blame("%s is '%.*s'", key, (int)text.size, (const char *)text.data);
    }
}

static struct slice slice_from(struct kth_bytes bytes)
{
    return slice_of(bytes.data, bytes.size);
}

/* history=enqueued,claimed,lease-expired */
static void want_history(struct words *words, const struct kth_job *job)
{
    char got[1024] = "";
    size_t size = 0;
    const char *wanted = words_take(words, "history");
    if (wanted == NULL) return;
    for (uint32_t i = 0; i < job->history_count; i++) {
        const char *text = kth_job_event_text(job->history[i].event);
        if (i > 0) got[size++] = ',';
        for (; *text != '\0'; text++) {
            got[size++] = *text;
            if (*text == ' ') got[size - 1] = '-';
        }
    }
    got[size] = '\0';
    if (strcmp(got, wanted) != 0) blame("history is %s", got);
}

static void expect_job(struct world *world, struct words *words, const struct kth_job *job)
{
    const struct kth_job_error *last =
        job->error_count > 0 ? &job->errors[job->error_count - 1] : NULL;
    const char *session = words_take(words, "session");
    if (session != NULL) {
        struct kth_id id = {{0}};
        if (strcmp(session, "none") != 0) id = world_name(world, session)->id;
        if (!kth_id_equal(&id, &job->session)) blame("another session holds it, or none");
    }
    want_text(words, "state", slice_text(kth_job_state_text(job->state)));
    want_text(words, "cancel", slice_text(job->cancel_requested ? "requested" : "no"));
    want_text(words, "queue", slice_from(job->queue));
    want_text(words, "worker", slice_from(job->worker));
    want_text(words, "args", slice_from(job->args));
    want_text(words, "result", slice_from(job->result));
    want_text(words, "error", last == NULL ? slice_text("none") : slice_from(last->reason));
    want_number(words, "error_size", last == NULL ? 0 : last->reason.size);
    want_number(words, "error_attempt", last == NULL ? 0 : last->attempt);
    want_number(words, "errors", job->error_count);
    want_number(words, "errors_dropped", job->errors_dropped);
    want_number(words, "history_dropped", job->history_dropped);
    want_number(words, "args_size", job->args.size);
    want_number(words, "attempts", job->attempts);
    want_number(words, "max_attempts", job->max_attempts);
    want_number(words, "priority", job->priority);
    want_time(world, words, "inserted", job->inserted_at_ms);
    want_time(world, words, "scheduled", job->scheduled_at_ms);
    want_time(world, words, "available", job->available_at_ms);
    want_time(world, words, "started", job->started_at_ms);
    want_time(world, words, "completed", job->completed_at_ms);
    want_time(world, words, "cancelled", job->cancelled_at_ms);
    want_time(world, words, "discarded", job->discarded_at_ms);
    want_history(words, job);
    want_number(words, "percent", job->percent);
    want_text(words, "note", slice_from(job->note));
    struct kth_id of;
    const char *rerun_of = kth_job_rerun_of(job, &of) ? world_name_of(world, &of) : "none";
    want_text(words, "rerun_of", slice_text(rerun_of));
    struct slice trace = slice_text("none");
    (void)job_option_find(slice_from(job->options), JOB_OPTION_TRACE, &trace);
    want_text(words, "trace", trace);
    struct slice moved_from = slice_text("none");
    (void)job_option_find(slice_from(job->options), JOB_OPTION_MOVED_FROM, &moved_from);
    want_text(words, "moved_from", moved_from);
    words_end(words);
}

/* Checks the job's link, which is written as KIND:NAME or KIND:NAME:resumes. */
static void expect_link(const struct world *world, const struct kth_id *id, struct words *words)
{
    static const char *const kinds[] = {"shares",    "restart", "preempts", "replaced",
                                        "displaced", "needs",   "batch"};
    struct job_link link;
    char text[128] = "none";
    if (links_find(world->fsm, id, &link)) {
        (void)snprintf(text, sizeof(text), "%s:%s%s", kinds[link.kind],
                       kth_id_is_zero(&link.id) ? "none" : world_name_of(world, &link.id),
                       link.resumes ? ":resumes" : "");
    }
    want_text(words, "link", slice_text(text));
}

static void expect_job_line(struct world *world, const char *name, struct words *words)
{
    struct query_job question = {.id = world_name(world, name)->id};
    struct buffer query;
    struct buffer answer;
    struct kth_job job;
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    command_encode_query_job(&query, &question);
    command_raise_version(&query, QUERY_VERSION_WORKERS);
    struct result_header header = world_ask(world, &query, &answer);
    if (words_take_flag(words, "gone")) {
        if (header.status != KTH_ERR_NOT_FOUND) blame("'%s' is there", name);
        words_end(words);
    } else {
        if (header.status != KTH_OK) blame("'%s': %s", name, kth_status_name(header.status));
        struct error_worker workers[KTH_ERRORS_MAX] = {{.pid = 0}};
        if (!job_decode_with_workers(header.body, &job, workers)) {
            blame("the record of '%s' cannot be decoded", name);
        }
        const struct error_worker *last = &workers[job.error_count > 0 ? job.error_count - 1 : 0];
        want_text(words, "error_worker",
                  error_worker_is_known(last) ? last->name : slice_text("none"));
        expect_link(world, &job.id, words);
        expect_job(world, words, &job);
    }
    buffer_release(&query);
    buffer_release(&answer);
}

/* expect occurrence JOB schedule=NAME|none [at=TIME] */
static void expect_occurrence(struct world *world, struct words *words)
{
    const char *name = words_next(words, "the job");
    struct job_occurrence occurrence = {.schedule = slice_text("none")};
    struct job_export export;
    struct buffer query;
    struct buffer answer;
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    command_encode_query_export(&query, &(struct query_export){.id = world_name(world, name)->id});
    query_raise_version(&query, 0);
    struct result_header header = world_ask(world, &query, &answer);
    if (header.status != KTH_OK || job_export_decode(header.body, &export) != KTH_OK) {
        blame("'%s' cannot be exported", name);
    }
    (void)job_occurrence_find(slice_from(export.job.options), &occurrence);
    want_text(words, "schedule", occurrence.schedule);
    want_time(world, words, "at", occurrence.at_ms);
    words_end(words);
    buffer_release(&query);
    buffer_release(&answer);
}

/* expect list QUEUE STATE [tag=] [worker=] job job ... */
static void expect_list(struct world *world, struct words *words)
{
    struct buffer query;
    struct buffer answer;
    struct reader body;
    struct query_jobs question = {.limit = KTH_PAGE_MAX};
    question.queue = slice_text(words_next(words, "the queue"));
    const char *state = words_next(words, "the state");
    question.state = (uint8_t)kth_job_state_parse(state);
    if (question.state == 0) blame("'%s' is no state", state);
    const char *tag = words_take(words, "tag");
    const char *worker = words_take(words, "worker");
    if (tag != NULL) question.tag = slice_text(tag);
    if (worker != NULL) question.worker = slice_text(worker);
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    command_encode_query_jobs(&query, &question);
    struct result_header header = world_ask(world, &query, &answer);
    if (header.status != KTH_OK) blame("%s", kth_status_name(header.status));
    reader_init(&body, header.body);
    for (uint16_t rows = read_u16(&body); rows > 0; rows--) {
        struct slice record = read_slice32(&body);
        struct kth_job job;
        if (kth_job_decode(record.data, record.size, &job) != KTH_OK) blame("a row is damaged");
        const char *name = world_name_of(world, &job.id);
        if (words->count == 0) blame("'%s' is in the list as well", name);
        const char *wanted = words_next(words, "");
        if (strcmp(wanted, name) != 0) blame("'%s' stands where '%s' is expected", name, wanted);
    }
    if (words->count > 0) blame("'%s' is not in the list", words->word[0]);
    buffer_release(&query);
    buffer_release(&answer);
}

static void want_counts(struct words *words, const uint64_t counts[KTH_JOB_STATE_COUNT])
{
    for (int state = 1; state < KTH_JOB_STATE_COUNT; state++) {
        want_number(words, kth_job_state_text(state), counts[state]);
    }
}

/* expect queue QUEUE available=2 ... */
static void expect_queue(struct world *world, struct words *words)
{
    struct buffer query;
    struct buffer answer;
    struct reader body;
    struct queue_row row;
    struct query_page page = {.limit = KTH_PAGE_MAX};
    struct slice name = slice_text(words_next(words, "the queue"));
    bool found = false;
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    command_encode_query_page(&query, QUERY_QUEUES, &page);
    struct result_header header = world_ask(world, &query, &answer);
    reader_init(&body, header.body);
    for (uint16_t rows = read_u16(&body); rows > 0 && !found; rows--) {
        if (!queue_row_next(&body, &row)) blame("a row cannot be decoded");
        found = slice_equal(row.name, name);
    }
    if (!found) blame("there is no queue '%.*s'", (int)name.size, (const char *)name.data);
    want_counts(words, row.counts);
    want_time(world, words, "oldest", row.oldest_available_ms);
    words_end(words);
    buffer_release(&query);
    buffer_release(&answer);
}

/* expect all available=2 ... tombstones=1 */
static void expect_all(struct world *world, struct words *words)
{
    struct buffer query;
    struct buffer answer;
    struct stats_result stats;
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    command_encode_query_plain(&query, QUERY_STATS);
    struct result_header header = world_ask(world, &query, &answer);
    if (stats_result_decode(header.body, &stats) != KTH_OK) blame("statistics are damaged");
    want_counts(words, stats.counts);
    want_number(words, "queues", stats.queues);
    want_number(words, "sessions", stats.sessions);
    want_number(words, "tombstones", stats.tombstones);
    want_number(words, "enqueued", stats.enqueued);
    want_number(words, "completed_total", stats.completed_total);
    want_number(words, "failed_total", stats.failed_total);
    want_number(words, "expired_total", stats.expired_total);
    words_end(words);
    buffer_release(&query);
    buffer_release(&answer);
}

static void want_due(struct words *words, const char *key, uint64_t now, uint64_t due)
{
    const char *wanted = words_take(words, key);
    if (wanted == NULL) return;
    uint64_t expected = UINT64_MAX;
    if (strcmp(wanted, "never") != 0) {
        expected = now + (*wanted == '+' ? parse_duration(wanted + 1) : 0);
    }
    if (due != expected) blame("%s is due at %" PRIu64 ", now is %" PRIu64, key, due, now);
}

/* pause NAME: its note, or that there is none. */
static void expect_pause(struct world *world, struct words *words)
{
    struct buffer query;
    struct buffer answer;
    struct pause_result pause;
    const struct command_queue_name name = {.queue = slice_text(words_next(words, "the queue"))};
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    command_encode_queue_name(&query, QUERY_PAUSE, &name);
    if (pause_result_decode(world_ask(world, &query, &answer).body, &pause) != KTH_OK) {
        blame("the note of a pause cannot be decoded");
    }
    want_time(world, words, "since", pause.since_ms);
    want_text(words, "reason", pause.reason);
    want_text(words, "by", pause.by);
    words_end(words);
    buffer_release(&query);
    buffer_release(&answer);
}

void check_expect(struct world *world, struct words *words)
{
    const char *what = words_next(words, "what to expect");
    if (strcmp(what, "list") == 0) {
        expect_list(world, words);
    } else if (strcmp(what, "queue") == 0) {
        expect_queue(world, words);
    } else if (strcmp(what, "attributes") == 0) {
        expect_attributes(world, words);
    } else if (strcmp(what, "pause") == 0) {
        expect_pause(world, words);
    } else if (strcmp(what, "all") == 0) {
        expect_all(world, words);
    } else if (strcmp(what, "due") == 0) {
        if (world->fsm == NULL) blame("nothing was applied yet");
        uint64_t due_ms = fsm_due_wall_ms(world->fsm);
        want_due(words, "wall", world->wall_ms, due_ms);
        want_due(words, "removal", world->wall_ms + FSM_REMOVALS_LATE_MS, due_ms);
        want_due(words, "lease", world->lease_ms, fsm_due_lease_ms(world->fsm));
        words_end(words);
    } else if (strcmp(what, "batch") == 0) {
        expect_batch(world, words);
    } else if (strcmp(what, "occurrence") == 0) {
        expect_occurrence(world, words);
    } else if (strcmp(what, "checkpoint") == 0) {
        expect_checkpoint(world, words);
    } else if (strcmp(what, "group") == 0) {
        expect_group(world, words);
    } else if (strcmp(what, "before") == 0) {
        expect_before(world, words);
    } else if (strcmp(what, "schedule") == 0) {
        expect_schedule(world, words);
    } else if (strcmp(what, "user") == 0) {
        expect_user(world, words);
    } else if (strcmp(what, "job") == 0) {
        expect_job_line(world, words_next(words, "the job"), words);
    } else {
        blame("'%s' is nothing to expect: job, batch, before, schedule, user, list, queue, all or "
              "due",
              what);
    }
}
