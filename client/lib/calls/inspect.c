/* inspect.c - Queries for jobs, queues, statistics and cluster members. */
#include <kathikon/groups.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/core/lists.h"
#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/queries/operate.h"
#include "raft_fsm/command/types/error_worker.h"
#include "rpc/client/values/payload.h"

static_assert(KTH_AFTER == KTH_AFTER_MAX, "the public constant must match limits.h");
static_assert((int)KTH_IF_FAILED_CANCEL == (int)JOB_AFTER_CANCEL &&
                  (int)KTH_IF_FAILED_RUN == (int)JOB_AFTER_RUN &&
                  (int)KTH_IF_FAILED_WAIT == (int)JOB_AFTER_WAIT,
              "public and internal values must match");

/* ---- One job ---- */

/* One allocation for a job and the bytes that its fields point to. The job is the first field, so
 * calling free() on the job frees everything. */
struct job_holder {
    struct kth_job job;
    uint8_t record[];
};

enum kth_status client_job_read(struct slice body, struct kth_job **job_out)
{
    struct kth_job job;
    if (!job_result_decode(body, &job)) return KTH_ERR_FORMAT;
    struct job_holder *holder = malloc(sizeof *holder + body.size + job.args_raw);
    if (holder == NULL) return KTH_ERR_NOMEM;
    memcpy(holder->record, body.data, body.size);
    bool is_valid = job_result_decode(slice_of(holder->record, body.size), &holder->job);
    KTH_ASSERT(is_valid);
    uint8_t *args = holder->record + body.size;
    if (job.args_raw != 0 &&
        payload_unpack(slice_of(job.args.data, job.args.size), job.args_raw, args)) {
        holder->job.args = (struct kth_bytes){.data = args, .size = job.args_raw};
        holder->job.args_raw = 0;
    }
    *job_out = &holder->job;
    return KTH_OK;
}

enum kth_status client_job_decode(struct kth_client *client, struct slice body, const char *what,
                                  struct kth_job **job_out)
{
    return client_decode_status(client, client_job_read(body, job_out), what, "the job");
}

enum kth_status kth_get(struct kth_client *client, const struct kth_id *id,
                        struct kth_job **job_out)
{
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (id == NULL || job_out == NULL) {
        return client_fail(client, KTH_ERR_MISUSE, "id or job_out is NULL");
    }
    client_query(client, &call);
    command_encode_query_job(&call.command, &(struct query_job){.id = *id});
    enum kth_status status = client_request(client, &call);
    if (status == KTH_OK) status = client_job_decode(client, call.body, "a get request", job_out);
    call_release(&call);
    return status;
}

void kth_job_free(struct kth_job *job)
{
    free(job);
}

/* Returns the job's encoded options, or an empty slice if they are malformed. */
static struct slice options_of(const struct kth_job *job)
{
    struct slice options = slice_of(job->options.data, job->options.size);
    return job_options_version_error(options, OPTIONS_VERSION_RESULT) == NULL ? options
                                                                              : slice_of(NULL, 0);
}

bool kth_job_batch(const struct kth_job *job, struct kth_id *batch_out)
{
    return job_batch_find(options_of(job), batch_out);
}

size_t kth_job_after(const struct kth_job *job, struct kth_id ids_out[KTH_AFTER],
                     uint8_t *if_failed_out)
{
    struct job_after after;
    if (!job_after_find(options_of(job), &after)) return 0;
    for (uint32_t i = 0; i < after.count; i++) {
        ids_out[i] = job_after_at(&after, i);
    }
    if (if_failed_out != NULL) *if_failed_out = after.failed;
    return after.count;
}

/* ---- Job lists ---- */

/* Copies the next job record out of the response and decodes the copy, so that the job stays valid
 * after the response is freed. */
static bool take_job(struct reader *reader, void *row, char **texts)
{
    struct slice record = read_slice32(reader);
    void *copy = *texts;
    if (reader->failed) return false;
    memcpy(copy, record.data, record.size);
    *texts += record.size;
    return kth_job_decode(copy, record.size, row) == KTH_OK;
}

const struct list_kind list_jobs = {LIST_PAGE, sizeof(struct kth_job), take_job,
                                    NULL,      "a list request",       "the list"};

/* NOLINTNEXTLINE(readability-function-size): the signature is part of the public API */
enum kth_status kth_list(struct kth_client *client, const char *queue, int state, uint32_t limit,
                         const char *cursor, struct kth_job_list **list_out)
{
    const struct kth_job_filter filter = {.queue = queue, .state = state};
    return kth_find(client, &filter, limit, cursor, list_out);
}

enum kth_status kth_find(struct kth_client *client, const struct kth_job_filter *filter,
                         uint32_t limit, const char *cursor, struct kth_job_list **list_out)
{
    struct kth_group_filter any_group = {.group = NULL};
    if (filter != NULL) any_group.jobs = *filter;
    return kth_group_jobs(client, filter == NULL ? NULL : &any_group, limit, cursor, list_out);
}

/* Encodes @query, as a search if it selects a @group or a label. */
static void encode_list(struct buffer *to, const struct query_jobs *query, struct slice group,
                        bool matches_label)
{
    const struct query_search search = {.limit = query->limit,
                                        .state = query->state,
                                        .queue = query->queue,
                                        .cursor = query->cursor,
                                        .worker = query->worker,
                                        .tag = query->tag,
                                        .group = group,
                                        .matches_label = matches_label};
    if (group.size > 0 || matches_label) {
        command_encode_search(to, QUERY_SEARCH, &search);
    } else {
        command_encode_query_jobs(to, query);
    }
}

enum kth_status kth_group_jobs(struct kth_client *client, const struct kth_group_filter *filter,
                               uint32_t limit, const char *cursor, struct kth_job_list **list_out)
{
    return client_job_list(client, (struct job_list_filter){filter, false}, limit, cursor,
                           list_out);
}

enum kth_status client_job_list(struct kth_client *client, struct job_list_filter by,
                                uint32_t limit, const char *cursor, struct kth_job_list **list_out)
{
    const struct kth_group_filter *filter = by.jobs;
    uint8_t cursor_bytes[CURSOR_BYTES_MAX];
    struct query_jobs query = {.limit = limit};
    struct slice group = {NULL, 0};
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (filter == NULL || list_out == NULL) {
        return client_fail(client, KTH_ERR_MISUSE, "filter or list_out is NULL");
    }
    const char *queue = filter->jobs.queue == NULL ? "default" : filter->jobs.queue;
    int state = filter->jobs.state;
    if (strlen(queue) > KTH_QUEUE_NAME_MAX) {
        return client_fail(client, KTH_ERR_INVALID, "the queue name is longer than 128 bytes");
    }
    if (state <= 0 || state >= KTH_JOB_STATE_COUNT) {
        return client_fail(client, KTH_ERR_INVALID, "state is not a valid enum kth_job_state");
    }
    query.queue = slice_text(queue);
    query.state = (uint8_t)state;
    query.worker = slice_text(filter->jobs.worker == NULL ? "" : filter->jobs.worker);
    query.tag = slice_text(filter->jobs.tag == NULL ? "" : filter->jobs.tag);
    enum kth_status status = list_cursor_read(client, cursor, cursor_bytes, &query.cursor);
    if (status == KTH_OK) status = client_group_filter(client, filter->group, &group);
    if (status != KTH_OK) return status;
    client_query(client, &call);
    encode_list(&call.command, &query, group, by.matches_label);
    status = client_request(client, &call);
    return list_take(client, status, &call, &list_jobs, list_out);
}

/* NOLINTNEXTLINE(readability-function-size): the signature is part of the public API */
enum kth_status kth_batch_jobs(struct kth_client *client, const struct kth_id *id, uint32_t limit,
                               const char *cursor, struct kth_job_list **list_out)
{
    uint8_t cursor_bytes[CURSOR_BYTES_MAX];
    struct batch_members query = {.limit = limit};
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (id == NULL || list_out == NULL) {
        return client_fail(client, KTH_ERR_MISUSE, "id or list_out is NULL");
    }
    query.id = *id;
    enum kth_status status = list_cursor_read(client, cursor, cursor_bytes, &query.cursor);
    if (status != KTH_OK) return status;
    client_query(client, &call);
    command_encode_batch_members(&call.command, QUERY_MEMBERS, &query);
    return list_take(client, client_request(client, &call), &call, &list_jobs, list_out);
}

enum kth_status kth_dead_list(struct kth_client *client, const struct kth_dead_filter *filter,
                              uint32_t limit, const char *cursor, struct kth_job_list **list_out)
{
    return client_dead_list(client, (struct dead_group_filter){filter, NULL}, limit, cursor,
                            list_out);
}

enum kth_status client_dead_list(struct kth_client *client, struct dead_group_filter filter,
                                 uint32_t limit, const char *cursor, struct kth_job_list **list_out)
{
    uint8_t cursor_bytes[CURSOR_BYTES_MAX];
    struct query_dead query = {.limit = limit};
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (list_out == NULL) return client_fail(client, KTH_ERR_MISUSE, "list_out is NULL");
    enum kth_status status = list_cursor_read(client, cursor, cursor_bytes, &query.cursor);
    client_dead_filter(filter.jobs, &query.filter);
    if (status == KTH_OK) status = client_group_filter(client, filter.group, &query.filter.group);
    if (status != KTH_OK) return status;
    client_query(client, &call);
    command_encode_query_dead(&call.command, &query);
    status = client_request(client, &call);
    return list_take(client, status, &call, &list_jobs, list_out);
}

void kth_job_list_free(struct kth_job_list *list)
{
    free(list);
}

/* ---- Upstream results ---- */

static enum kth_status read_before(struct slice body, struct kth_before *before)
{
    struct before_result found;
    enum kth_status status = before_result_decode(body, &found);
    if (status != KTH_OK) return status;
    before->kind = found.kind;
    before->gone = found.gone;
    if (found.kind == BEFORE_BATCH) status = list_read(found.row, &list_batch, &before->batch);
    return status == KTH_OK ? list_read(found.jobs, &list_jobs, &before->jobs) : status;
}

/* NOLINTNEXTLINE(readability-function-size): the signature is part of the public API */
enum kth_status kth_before(struct kth_client *client, const struct kth_id *id, uint32_t limit,
                           const char *cursor, struct kth_before **before_out)
{
    uint8_t cursor_bytes[CURSOR_BYTES_MAX];
    struct batch_members query = {.limit = limit};
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (id == NULL || before_out == NULL) {
        return client_fail(client, KTH_ERR_MISUSE, "id or before_out is NULL");
    }
    query.id = *id;
    enum kth_status status = list_cursor_read(client, cursor, cursor_bytes, &query.cursor);
    if (status != KTH_OK) return status;
    struct kth_before *before = calloc(1, sizeof *before);
    if (before == NULL) {
        return client_fail(client, KTH_ERR_NOMEM, "not enough memory for the jobs in the client");
    }
    client_query(client, &call);
    command_encode_batch_members(&call.command, QUERY_BEFORE, &query);
    status = client_request(client, &call);
    if (status == KTH_OK) {
        status = read_before(call.body, before);
        status = client_decode_status(client, status, "a query for upstream results", "the jobs");
    }
    call_release(&call);
    if (status == KTH_OK) {
        *before_out = before;
    } else {
        kth_before_free(before);
    }
    return status;
}

void kth_before_free(struct kth_before *before)
{
    if (before == NULL) return;
    kth_batch_list_free(before->batch);
    kth_job_list_free(before->jobs);
    free(before);
}

/* ---- Queues ---- */

static bool take_queue(struct reader *reader, void *row, char **texts)
{
    struct kth_queue *queue = row;
    struct queue_row found;
    if (!queue_row_next(reader, &found) || !text_is_queue_name(found.name)) return false;
    *queue = (struct kth_queue){.oldest_available_ms = found.oldest_available_ms};
    memcpy(queue->counts, found.counts, sizeof found.counts);
    queue->name = text_put(texts, found.name);
    return true;
}

static const struct list_kind queues = {
    LIST_PAGE, sizeof(struct kth_queue), take_queue, NULL, "queues", "the list"};

enum kth_status kth_queues(struct kth_client *client, uint32_t limit, const char *cursor,
                           struct kth_queue_list **list_out)
{
    return list_page(client, &(struct page_request){QUERY_QUEUES, limit, cursor}, &queues,
                     list_out);
}

void kth_queue_list_free(struct kth_queue_list *list)
{
    free(list);
}

/* ---- Statistics ---- */

enum kth_status kth_stats(struct kth_client *client, struct kth_stats *stats_out)
{
    struct stats_result found;
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (stats_out == NULL) return client_fail(client, KTH_ERR_MISUSE, "stats_out is NULL");
    client_query(client, &call);
    command_encode_query_plain(&call.command, QUERY_STATS);
    enum kth_status status = client_request(client, &call);
    if (status == KTH_OK && stats_result_decode(call.body, &found) != KTH_OK) {
        status = client_fail_format(client, "stats");
    }
    call_release(&call);
    if (status != KTH_OK) return status;
    shared_engine_lock(&client->engine);
    client->stats_index = found.applied_index;
    client->stats_cluster_id = call.answered_by;
    shared_engine_unlock(&client->engine);
    *stats_out = (struct kth_stats){
        .queues = found.queues,
        .sessions = found.sessions,
        .tombstones = found.tombstones,
        .enqueued = found.enqueued,
        .completed_total = found.completed_total,
        .failed_total = found.failed_total,
        .expired_total = found.expired_total,
        .applied_index = found.applied_index,
        .wall_ms = found.wall_ms,
        .lease_ms = found.lease_ms,
        .state_bytes = found.state_bytes,
        .digest = found.digest,
        .level = found.level,
        .level_known = found.level_known,
    };
    memcpy(stats_out->counts, found.counts, sizeof found.counts);
    return KTH_OK;
}

enum kth_status kth_upgrade(struct kth_client *client, uint32_t level, uint32_t *level_out)
{
    uint32_t found = 0;
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_level(&call.command, &(struct command_level){level});
    enum kth_status status = client_request(client, &call);
    if (status == KTH_OK && level_result_decode(call.body, &found) != KTH_OK) {
        status = client_fail_format(client, "an upgrade");
    }
    call_release(&call);
    if (status == KTH_OK && level_out != NULL) *level_out = found;
    return status;
}

/* ---- Nodes ---- */

static bool is_valid(const struct member_row *row)
{
    return text_is_printable_utf8(row->peer_address) &&
           text_is_printable_utf8(row->client_address) && text_is_printable_utf8(row->state);
}

static bool take_member(struct reader *reader, void *row, char **texts)
{
    struct member_row found;
    if (!member_row_next(reader, &found) || !is_valid(&found)) return false;
    *(struct kth_member *)row = (struct kth_member){
        .id = found.id,
        .voter = found.role == MEMBER_VOTER,
        .standby = found.role == MEMBER_STANDBY,
        .leader = found.is_leader == 1,
        .self = found.is_self == 1,
        .connected = found.connected == 1,
        .term = found.term,
        .last_index = found.last_index,
        .applied_index = found.applied_index,
        .peer_address = text_put(texts, found.peer_address),
        .client_address = text_put(texts, found.client_address),
        .state = text_put(texts, found.state),
    };
    return true;
}

static const struct list_kind members = {
    LIST_ALL, sizeof(struct kth_member), take_member, NULL, "cluster", "the list"};

enum kth_status kth_cluster(struct kth_client *client, struct kth_member_list **list_out)
{
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (list_out == NULL) return client_fail(client, KTH_ERR_MISUSE, "list_out is NULL");
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    call.any_node = true;
    command_encode_query_plain(&call.command, QUERY_CLUSTER);
    return list_take(client, client_request(client, &call), &call, &members, list_out);
}

void kth_member_list_free(struct kth_member_list *list)
{
    free(list);
}
