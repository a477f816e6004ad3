#include "tests/model/compare.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/job_options.h"
#include "tests/model/model_parts.h"

#define JOBS_MAX 4096u /* more than a test makes */

#define SAY(...) ((void)fprintf(stderr, __VA_ARGS__), (void)fprintf(stderr, "\n"))

static bool same_items(struct result_header *a, struct result_header *b)
{
    struct reader left;
    struct reader right;
    struct item_result x;
    struct item_result y;
    reader_init(&left, a->body);
    reader_init(&right, b->body);
    uint16_t count = read_u16(&left);
    if (count != read_u16(&right)) {
        SAY("items: the counts differ");
        return false;
    }
    for (uint16_t i = 0; i < count; i++) {
        if (!item_result_next(&left, &x) || !item_result_next(&right, &y)) {
            SAY("item %u cannot be decoded", i);
            return false;
        }
        if (x.status != y.status || x.state != y.state) {
            SAY("item %u: fsm %s, %s; model %s, %s", i, kth_status_name(x.status),
                kth_job_state_text(x.state), kth_status_name(y.status),
                kth_job_state_text(y.state));
            return false;
        }
        if (!kth_id_equal(&x.holder, &y.holder)) {
            SAY("item %u: the key is held by another job", i);
            return false;
        }
        if (x.status != KTH_OK && x.text.size == 0) {
            SAY("item %u: refused without a word", i);
            return false;
        }
    }
    bool same =
        slice_equal(read_slice(&left, reader_left(&left)), read_slice(&right, reader_left(&right)));
    if (!same) SAY("items: the stored ids differ");
    return same;
}

static bool same_dead(struct slice a, struct slice b)
{
    struct dead_result x;
    struct dead_result y;
    if (dead_result_decode(a, &x) != KTH_OK || dead_result_decode(b, &y) != KTH_OK) return false;
    bool same = x.done == y.done && x.order_max == y.order_max &&
                (x.cursor.size > 0) == (y.cursor.size > 0);
    if (!same) SAY("dead: fsm did %u, the model %u", x.done, y.done);
    return same;
}

static bool same_result(struct slice fsm_result, struct slice model_result)
{
    struct result_header a;
    struct result_header b;
    if (result_decode(fsm_result, &a) != KTH_OK || result_decode(model_result, &b) != KTH_OK) {
        SAY("a result cannot be decoded");
        return false;
    }
    if (a.type != b.type || a.status != b.status) {
        SAY("command type %u: fsm %s (%.*s), model %s", a.type, kth_status_name(a.status),
            (int)a.text.size, (const char *)a.text.data, kth_status_name(b.status));
        return false;
    }
    if (a.status != KTH_OK) {
        if (a.text.size == 0) SAY("command type %u: refused without a word", a.type);
        return a.text.size > 0;
    }
    if (a.type == COMMAND_ENQUEUE || a.type == COMMAND_COMPLETE || a.type == COMMAND_BATCH_ADD) {
        return same_items(&a, &b);
    }
    if (a.type == COMMAND_ACTIONS) return compare_results(a.body, b.body);
    if (a.type == COMMAND_DEAD) return same_dead(a.body, b.body);
    /* The model omits the cursor of a cancel that has reached its limit. */
    if (a.type == COMMAND_BATCH_CANCEL && a.body.size > b.body.size) a.body.size = b.body.size;
    if (!slice_equal(a.body, b.body)) {
        SAY("command type %u: the results differ (%zu and %zu bytes)", a.type, a.body.size,
            b.body.size);
        return false;
    }
    return true;
}

bool compare_results(struct slice fsm_results, struct slice model_results)
{
    struct reader left;
    struct reader right;
    struct slice a;
    struct slice b;
    reader_init(&left, fsm_results);
    reader_init(&right, model_results);
    for (unsigned i = 0; reader_left(&right) > 0; i++) {
        if (result_split(&left, &a) != KTH_OK || result_split(&right, &b) != KTH_OK) {
            SAY("result %u cannot be split off", i);
            return false;
        }
        if (!same_result(a, b)) {
            SAY("in result %u of the log entry", i);
            return false;
        }
    }
    if (!reader_done(&left)) SAY("the state machine gave more results");
    return reader_done(&left);
}

static bool same_number(const char *what, uint64_t a, uint64_t b)
{
    if (a != b) SAY("%s: fsm %" PRIu64 ", model %" PRIu64, what, a, b);
    return a == b;
}

bool compare_signals(struct fsm *fsm, struct model *model)
{
    struct slice a;
    struct slice b;
    bool same = same_number("wall_ms", fsm_wall_ms(fsm), model->wall_ms);
    same = same_number("lease_ms", fsm_lease_ms(fsm), model->lease_ms) && same;
    same = same_number("due_wall_ms", fsm_due_wall_ms(fsm), model_due_wall_ms(model)) && same;
    same = same_number("due_lease_ms", fsm_due_lease_ms(fsm), model_due_lease_ms(model)) && same;
    while (model_take_woken(model, &b)) {
        if (!fsm_take_woken(fsm, &a) || !slice_equal(a, b)) {
            SAY("queue '%.*s' was not woken, or not in its turn", (int)b.size,
                (const char *)b.data);
            return false;
        }
    }
    if (fsm_take_woken(fsm, &a)) {
        SAY("queue '%.*s' was woken for nothing", (int)a.size, (const char *)a.data);
        return false;
    }
    return same;
}

/* Sends the query that @query holds and opens the answer, which lies in @answer. */
static enum kth_status ask(const struct fsm *fsm, struct buffer *query, struct buffer *answer,
                           struct reader *body_out)
{
    struct result_header header;
    buffer_clear(answer);
    fsm_query(fsm, buffer_slice(query), NULL, answer);
    buffer_clear(query);
    KTH_ASSERT(!answer->failed);
    if (result_decode(buffer_slice(answer), &header) != KTH_OK) return KTH_ERR_FORMAT;
    reader_init(body_out, header.body);
    return header.status;
}

static void print_job(const char *who, const struct kth_job *job)
{
    SAY("  %s: %s%s prio %u attempts %u/%u lease %u token %" PRIu64 " inserted %" PRIu64
        " scheduled %" PRIu64 " available %" PRIu64 " started %" PRIu64 " done %" PRIu64
        " cancelled %" PRIu64 " discarded %" PRIu64 " errors %u+%u result %zu",
        who, kth_job_state_text(job->state), job->cancel_requested ? " (cancel)" : "",
        job->priority, job->attempts, job->max_attempts, job->lease_ms, job->token,
        job->inserted_at_ms, job->scheduled_at_ms, job->available_at_ms, job->started_at_ms,
        job->completed_at_ms, job->cancelled_at_ms, job->discarded_at_ms, job->errors_dropped,
        job->error_count, job->result.size);
    for (unsigned i = 0; i < job->history_count; i++) {
        const struct kth_job_history *past = &job->history[i];
        SAY("    %" PRIu64 " %s by %" PRIu64 ", %s to %s", past->at_ms,
            kth_job_event_text(past->event), past->who, kth_job_state_text(past->from),
            kth_job_state_text(past->to));
    }
}

static bool same_checkpoint(const struct fsm *fsm, const struct model_job *job,
                            struct buffer *query, struct buffer *answer)
{
    struct reader body;
    command_encode_query_checkpoint(query, &(struct query_checkpoint){.id = job->view.id});
    bool same = ask(fsm, query, answer, &body) == KTH_OK &&
                slice_equal(read_slice32(&body), job->checkpoint);
    if (!same) SAY("the checkpoint of job %" PRIu64 " differs", job->view.seq);
    return same;
}

static bool same_workers(const struct fsm *fsm, const struct model_job *job, struct buffer *query,
                         struct buffer *answer)
{
    struct error_worker workers[KTH_ERRORS_MAX];
    struct kth_job view;
    struct reader body;
    if (job->view.error_count == 0) return true;
    command_encode_query_job(query, &(struct query_job){.id = job->view.id});
    command_raise_version(query, QUERY_VERSION_WORKERS);
    bool same = ask(fsm, query, answer, &body) == KTH_OK &&
                job_decode_with_workers(slice_of(body.data, body.size), &view, workers);
    for (uint32_t i = 0; same && i < view.error_count; i++) {
        const struct error_worker *wanted = &job->workers[i];
        same = slice_equal(workers[i].name, wanted->name) &&
               slice_equal(workers[i].host, wanted->host) && workers[i].pid == wanted->pid;
    }
    if (!same) SAY("the workers of job %" PRIu64 " differ", job->view.seq);
    return same;
}

static bool same_job(const struct fsm *fsm, const struct model *model, const struct model_job *job,
                     struct buffer *query, struct buffer *answer)
{
    static uint8_t record[2u * KTH_ARGS_MAX];
    struct query_job question = {.id = job->view.id};
    struct reader body;
    struct kth_job other;
    size_t size = 0;
    char id[KTH_ID_TEXT_SIZE];
    kth_id_format(&question.id, id);
    command_encode_query_job(query, &question);
    command_raise_version(query, COMMAND_VERSION_LEVEL_4);
    enum kth_status status = ask(fsm, query, answer, &body);
    if (status != (job->gone ? KTH_ERR_NOT_FOUND : KTH_OK)) {
        SAY("job %s: fsm says %s, in the model it is %s", id, kth_status_name(status),
            job->gone ? "gone" : "there");
        return false;
    }
    if (job->gone) return true;
    struct kth_job shown = job->view;
    struct buffer options;
    uint8_t readable[KTH_OPTIONS_MAX];
    struct slice known =
        job_options_for_reader(model_slice(shown.options), COMMAND_VERSION_LEVEL_4, readable);
    shown.options = (struct kth_bytes){known.data, known.size};
    uint64_t end_ms = model_retention_end_ms(model, job);
    buffer_init(&options, KTH_OPTIONS_MAX);
    if (end_ms != 0) {
        uint8_t expiry[16] = {0};
        put_u64(expiry, end_ms < KTH_TIME_MS_MAX ? end_ms : KTH_TIME_MS_MAX);
        job_options_replace(&options, slice_of(shown.options.data, shown.options.size),
                            JOB_OPTION_EXPIRY, slice_of(expiry, sizeof expiry));
        shown.options = (struct kth_bytes){options.data, options.size};
    }
    status = kth_job_encode(&shown, record, sizeof record, &size);
    buffer_release(&options);
    KTH_ASSERT(status == KTH_OK);
    if (slice_equal(slice_of(body.data, body.size), slice_of(record, size))) {
        return same_checkpoint(fsm, job, query, answer) && same_workers(fsm, job, query, answer);
    }
    SAY("job %s differs:", id);
    print_job("model", &job->view);
    if (kth_job_decode(body.data, body.size, &other) == KTH_OK) print_job("fsm", &other);
    return false;
}

/* Walks a list of the state machine by pages of @limit and compares it with @jobs. */
static bool same_list(const struct fsm *fsm, struct query_jobs question,
                      const struct model_job **jobs, unsigned count)
{
    struct buffer query;
    struct buffer answer;
    struct buffer cursor;
    struct reader body;
    struct kth_job job;
    unsigned at = 0;
    bool same = true;
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    buffer_init(&cursor, UINT16_MAX);
    do {
        question.cursor = buffer_slice(&cursor);
        command_encode_query_jobs(&query, &question);
        same = ask(fsm, &query, &answer, &body) == KTH_OK;
        uint16_t rows = read_u16(&body);
        same = same && rows <= question.limit;
        for (uint16_t i = 0; i < rows && same; i++, at++) {
            struct slice record = read_slice32(&body);
            same = kth_job_decode(record.data, record.size, &job) == KTH_OK && at < count &&
                   kth_id_equal(&job.id, &jobs[at]->view.id) && job.args.size == 0;
        }
        struct slice next = read_slice16(&body);
        same = same && reader_done(&body) && (next.size == 0 || rows > 0);
        buffer_clear(&cursor);
        buffer_put(&cursor, next.data, next.size);
    } while (same && cursor.size > 0);
    if (!same || at != count) {
        SAY("list of %s jobs in '%.*s' by pages of %u differs at %u of %u",
            kth_job_state_text(question.state), (int)question.queue.size,
            (const char *)question.queue.data, question.limit, at, count);
        same = false;
    }
    buffer_release(&query);
    buffer_release(&answer);
    buffer_release(&cursor);
    return same;
}

/* Those of @jobs that have @tag, in their order; returns how many. */
static unsigned keep_tagged(const struct model_job **jobs, unsigned count, struct slice tag)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < count; i++) {
        struct kth_bytes tags[KTH_JOB_TAGS_MAX];
        uint32_t tag_count = kth_job_tags(&jobs[i]->view, tags);
        bool has = false;
        for (uint32_t t = 0; t < tag_count; t++) {
            has = has || slice_equal(model_slice(tags[t]), tag);
        }
        if (has) jobs[kept++] = jobs[i];
    }
    return kept;
}

static bool same_lists(const struct fsm *fsm, const struct model *model)
{
    static const struct model_job *jobs[JOBS_MAX];
    static const uint32_t limits[] = {1, 3, KTH_PAGE_MAX};
    for (unsigned i = 0; i < model->queue_count; i++) {
        struct slice queue = model->queues[i].name;
        if (queue.size == 0) continue;
        bool claimable = model_claim_next(model, queue) != NULL && model_is_open(model, queue);
        if (fsm_has_claimable(fsm, queue) != claimable) {
            SAY("queue '%.*s': fsm_has_claimable() is wrong", (int)queue.size,
                (const char *)queue.data);
            return false;
        }
        for (uint8_t state = 1; state < KTH_JOB_STATE_COUNT; state++) {
            unsigned count = model_list(model, queue, state, jobs, JOBS_MAX);
            for (size_t l = 0; l < sizeof limits / sizeof limits[0]; l++) {
                struct query_jobs query = {.queue = queue, .state = state, .limit = limits[l]};
                if (!same_list(fsm, query, jobs, count)) return false;
            }
            struct query_jobs tagged = {
                .queue = queue, .state = state, .limit = 2, .tag = slice_text("x")};
            count = keep_tagged(jobs, count, tagged.tag);
            if (!same_list(fsm, tagged, jobs, count)) return false;
        }
    }
    return true;
}

/* The settings and what is left of the rate limit, queue by queue. */
static bool same_settings(const struct fsm *fsm, const struct model *model, struct buffer *query,
                          struct buffer *answer)
{
    struct buffer expected;
    bool same = true;
    buffer_init(&expected, KTH_RESULT_BYTES_MAX);
    for (unsigned i = 0; i < model->queue_count && same; i++) {
        const struct model_queue *queue = &model->queues[i];
        struct reader body;
        if (queue->name.size == 0) continue;
        buffer_clear(&expected);
        model_queue_put(model, queue, &expected);
        struct command_queue_name name = {queue->name};
        command_encode_queue_name(query, QUERY_QUEUE, &name);
        same = ask(fsm, query, answer, &body) == KTH_OK &&
               slice_equal(slice_of(body.data, body.size), buffer_slice(&expected));
        buffer_clear(&expected);
        pause_result_encode(&expected, &queue->pause);
        command_encode_queue_name(query, QUERY_PAUSE, &name);
        same = same && ask(fsm, query, answer, &body) == KTH_OK &&
               slice_equal(slice_of(body.data, body.size), buffer_slice(&expected));
        buffer_clear(&expected);
        model_queue_put(model, queue, &expected);
        queue_attributes_encode(&expected, &queue->attributes);
        command_encode_query_queue_facts(query, &(struct query_queue_facts){.queue = queue->name});
        same = same && ask(fsm, query, answer, &body) == KTH_OK &&
               slice_equal(slice_of(body.data, body.size), buffer_slice(&expected));
        if (!same) {
            SAY("settings of queue '%.*s' differ", (int)queue->name.size,
                (const char *)queue->name.data);
        }
    }
    buffer_release(&expected);
    return same;
}

/* All discarded jobs by pages of @limit, of one queue or of all. */
static bool same_dead_pages(const struct fsm *fsm, const struct model *model, struct slice queue,
                            uint32_t limit)
{
    struct buffer query;
    struct buffer answer;
    struct buffer cursor;
    struct reader body;
    struct kth_job job;
    struct query_dead question = {.limit = limit, .filter = {.queue = queue}};
    const struct model_job *expected = model_dead_next(model, &question.filter, 0);
    bool same = true;
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    buffer_init(&cursor, UINT16_MAX);
    do {
        question.cursor = buffer_slice(&cursor);
        command_encode_query_dead(&query, &question);
        same = ask(fsm, &query, &answer, &body) == KTH_OK;
        for (uint16_t rows = read_u16(&body); rows > 0 && same; rows--) {
            struct slice record = read_slice32(&body);
            same = kth_job_decode(record.data, record.size, &job) == KTH_OK && expected != NULL &&
                   kth_id_equal(&job.id, &expected->view.id);
            if (same) expected = model_dead_next(model, &question.filter, expected->order);
        }
        struct slice next = read_slice16(&body);
        same = same && reader_done(&body);
        buffer_clear(&cursor);
        buffer_put(&cursor, next.data, next.size);
    } while (same && cursor.size > 0);
    if (!same || expected != NULL) SAY("the dead-letter set by pages of %u differs", limit);
    buffer_release(&query);
    buffer_release(&answer);
    buffer_release(&cursor);
    return same && expected == NULL;
}

static unsigned queue_count(const struct model *model)
{
    unsigned count = 0;
    for (unsigned i = 0; i < model->queue_count; i++) {
        count += model->queues[i].name.size > 0;
    }
    return count;
}

static bool same_queue_row(const struct model *model, const struct queue_row *row)
{
    struct queue_row expected;
    model_queue_row(model, row->name, &expected);
    bool same = row->oldest_available_ms == expected.oldest_available_ms;
    for (unsigned i = 0; i < KTH_JOB_STATE_COUNT; i++) {
        same = same && row->counts[i] == expected.counts[i];
    }
    if (!same) {
        SAY("row of queue '%.*s' differs; oldest: fsm %" PRIu64 ", model %" PRIu64,
            (int)row->name.size, (const char *)row->name.data, row->oldest_available_ms,
            expected.oldest_available_ms);
    }
    return same;
}

/* All queues, in the order of their names, two a page. */
static bool same_queues(const struct fsm *fsm, const struct model *model, struct buffer *query,
                        struct buffer *answer)
{
    struct reader body;
    struct queue_row row;
    struct buffer cursor; /* also the name of the queue before */
    struct buffer before;
    unsigned count = 0;
    bool same = true;
    buffer_init(&cursor, UINT16_MAX);
    buffer_init(&before, KTH_QUEUE_NAME_MAX);
    do {
        struct query_page page = {.limit = 2, .cursor = buffer_slice(&cursor)};
        command_encode_query_page(query, QUERY_QUEUES, &page);
        same = ask(fsm, query, answer, &body) == KTH_OK;
        uint16_t rows = read_u16(&body);
        same = same && rows <= 2;
        for (; rows > 0 && same; rows--, count++) {
            same = queue_row_next(&body, &row) && same_queue_row(model, &row) &&
                   slice_compare(buffer_slice(&before), row.name) < 0;
            buffer_clear(&before);
            buffer_put(&before, row.name.data, row.name.size);
        }
        struct slice next = read_slice16(&body);
        same = same && reader_done(&body);
        buffer_clear(&cursor);
        buffer_put(&cursor, next.data, next.size);
    } while (same && cursor.size > 0);
    buffer_release(&cursor);
    buffer_release(&before);
    if (!same) SAY("the page of queues differs at row %u", count);
    return same && same_number("queues", count, queue_count(model));
}

static bool same_session_row(const struct model *model, const struct model_session *session,
                             const struct session_row *row)
{
    const struct session_row *expected = &session->row;
    bool same = kth_id_equal(&row->id, &expected->id) && row->number == expected->number &&
                slice_equal(row->name, expected->name) && slice_equal(row->host, expected->host) &&
                row->pid == expected->pid && row->ttl_ms == expected->ttl_ms &&
                row->opened_at_ms == expected->opened_at_ms && row->wish == expected->wish &&
                row->leases == model_leases(model, expected->number);
    if (!same) SAY("row of session %" PRIu64 " differs", expected->number);
    return same;
}

static bool is_listed(const struct model_session *session)
{
    return session->open && !session->expired;
}

/* All sessions, in the order of their numbers, two a page. */
static bool same_sessions(const struct fsm *fsm, const struct model *model, struct buffer *query,
                          struct buffer *answer)
{
    struct reader body;
    struct session_row row;
    struct buffer cursor;
    unsigned at = 0;
    bool same = true;
    buffer_init(&cursor, UINT16_MAX);
    do {
        struct query_page page = {.limit = 2, .cursor = buffer_slice(&cursor)};
        command_encode_query_page(query, QUERY_WORKERS, &page);
        same = ask(fsm, query, answer, &body) == KTH_OK;
        uint16_t rows = read_u16(&body);
        for (; rows > 0 && same; rows--, at++) {
            while (at < model->session_count && !is_listed(&model->sessions[at])) {
                at++;
            }
            same = at < model->session_count && session_row_next(&body, &row) &&
                   same_session_row(model, &model->sessions[at], &row);
        }
        struct slice next = read_slice16(&body);
        same = same && reader_done(&body);
        buffer_clear(&cursor);
        buffer_put(&cursor, next.data, next.size);
    } while (same && cursor.size > 0);
    for (; at < model->session_count; at++) {
        same = same && !is_listed(&model->sessions[at]);
    }
    buffer_release(&cursor);
    if (!same) SAY("the page of sessions differs");
    return same;
}

/* Each number that could be in the window, and those beside it. */
static bool same_claim_numbers(const struct fsm *fsm, const struct model *model)
{
    for (unsigned i = 0; i < model->session_count; i++) {
        const struct model_session *session = &model->sessions[i];
        uint64_t newest = session->given_count == 0 ? 0 : session->given[session->given_count - 1];
        for (uint64_t back = 0; back < 2 * KTH_CLAIM_WINDOW; back++) {
            uint64_t no = newest + 1 + KTH_CLAIM_WINDOW / 2 - back;
            if (no == 0 || no > newest + 1 + KTH_CLAIM_WINDOW) continue; /* it wrapped */
            if (fsm_claim_is_settled(fsm, &session->row.id, no) !=
                model_claim_is_settled(model, &session->row.id, no)) {
                SAY("claim %" PRIu64 " of session %" PRIu64 ": settled or not?", no,
                    session->row.number);
                return false;
            }
        }
    }
    return true;
}

static bool same_stats(const struct fsm *fsm, const struct model *model, struct buffer *query,
                       struct buffer *answer)
{
    struct reader body;
    struct stats_result a;
    struct stats_result b;
    model_stats(model, &b);
    command_encode_query_plain(query, QUERY_STATS);
    if (ask(fsm, query, answer, &body) != KTH_OK ||
        stats_result_decode(slice_of(body.data, body.size), &a) != KTH_OK) {
        SAY("statistics cannot be decoded");
        return false;
    }
    bool same = true;
    for (int i = 1; i < KTH_JOB_STATE_COUNT; i++) {
        same = same_number(kth_job_state_text(i), a.counts[i], b.counts[i]) && same;
    }
    same = same_number("queues", a.queues, b.queues) && same;
    same = same_number("sessions", a.sessions, b.sessions) && same;
    same = same_number("tombstones", a.tombstones, b.tombstones) && same;
    same = same_number("enqueued", a.enqueued, b.enqueued) && same;
    same = same_number("completed_total", a.completed_total, b.completed_total) && same;
    same = same_number("failed_total", a.failed_total, b.failed_total) && same;
    same = same_number("expired_total", a.expired_total, b.expired_total) && same;
    same = same_number("applied_index", a.applied_index, fsm_applied_index(fsm)) && same;
    same = same_number("digest", a.digest, fsm_digest(fsm)) && same;
    return same;
}

bool compare_views(const struct fsm *fsm, const struct model *model)
{
    struct buffer query;
    struct buffer answer;
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    bool same = same_stats(fsm, model, &query, &answer);
    for (unsigned i = 0; i < model->job_count && same; i++) {
        same = same_job(fsm, model, model->jobs[i], &query, &answer);
    }
    same = same && same_queues(fsm, model, &query, &answer);
    same = same && same_dead_pages(fsm, model, slice_of(NULL, 0), 2);
    for (unsigned i = 0; i < model->queue_count && same; i++) {
        same = same_dead_pages(fsm, model, model->queues[i].name, 1);
    }
    same = same && same_settings(fsm, model, &query, &answer);
    same = same && same_sessions(fsm, model, &query, &answer);
    same = same && same_lists(fsm, model) && same_claim_numbers(fsm, model);
    same = same && compare_schedules(fsm, model) && compare_batches(fsm, model) &&
           compare_before(fsm, model);
    same = same && compare_events(fsm, model) && compare_users(fsm, model) &&
           compare_groups(fsm, model) && compare_links(fsm, model);
    buffer_release(&query);
    buffer_release(&answer);
    return same;
}
