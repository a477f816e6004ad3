/* groups.c - Lists and resumes groups, and reads the rules of jobs and schedules. */
#include <stdlib.h>
#include <string.h>

#include "client/lib/core/lists.h"
#include "client/lib/core/rules.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/queries/operate.h"

static_assert((int)KTH_GROUP_BLOCKED_BY_LIMIT == (int)GROUP_BLOCK_LIMIT &&
                  (int)KTH_GROUP_BLOCKED_BY_ORDER == (int)GROUP_BLOCK_HOLDER &&
                  (int)KTH_GROUP_BLOCKED_BY_RATE == (int)GROUP_BLOCK_RATE,
              "public and internal values must match");

/* ---- Rules ---- */

/* Returns @options, or an empty slice if they are malformed. */
static struct slice valid_options(struct kth_bytes options)
{
    struct slice bytes = slice_of(options.data, options.size);
    return job_options_version_error(bytes, OPTIONS_VERSION_RESULT) == NULL ? bytes
                                                                            : slice_of(NULL, 0);
}

static struct kth_job_rules read_rules(struct slice options, struct job_expiry expiry,
                                       char *group_out)
{
    struct job_group group = {.limit = 0};
    bool has_group = job_group_find(options, &group);
    const char *key = text_put(&group_out, group.key);
    return rules_of(has_group ? key : NULL, &group, expiry);
}

void kth_job_rules(const struct kth_job *job, struct kth_job_rules *rules_out,
                   char group_out[KTH_GROUP_SIZE])
{
    const struct slice options = valid_options(job->options);
    const struct job_expiry expiry = {.at_ms = job_expires_at_ms(options, job->inserted_at_ms)};
    *rules_out = read_rules(options, expiry, group_out);
}

void kth_schedule_rules(const struct kth_schedule *schedule, struct kth_job_rules *rules_out,
                        char group_out[KTH_GROUP_SIZE])
{
    const struct slice options = valid_options(schedule->options);
    struct job_expiry expiry = {.at_ms = 0};
    (void)job_expiry_find(options, &expiry);
    *rules_out = read_rules(options, expiry, group_out);
}

/* ---- The groups of a queue ---- */

static bool take_group(struct reader *reader, void *to, char **texts)
{
    struct group_row row;
    if (!group_row_next(reader, &row) || job_group_key_error(row.key) != NULL) return false;
    *(struct kth_group *)to = group_of_row(text_put(texts, row.key), &row);
    return true;
}

static enum kth_status fetch(struct kth_client *client, const char *queue,
                             struct query_groups query, struct kth_group_list **list_out)
{
    static const struct list_kind groups = {LIST_PAGE, sizeof(struct kth_group), take_group,
                                            NULL,      "a list of groups",       "the list"};
    struct group_totals totals;
    struct reader reader;
    struct call call;
    if (list_out == NULL) return client_fail(client, KTH_ERR_MISUSE, "list_out is NULL");
    query.queue = slice_text(queue == NULL ? "default" : queue);
    if (query.queue.size > KTH_QUEUE_NAME_MAX) {
        return client_fail(client, KTH_ERR_INVALID, "the queue name is longer than 128 bytes");
    }
    client_query(client, &call);
    command_encode_query_groups(&call.command, &query);
    enum kth_status status = client_request(client, &call);
    reader_init(&reader, call.body);
    (void)group_totals_next(&reader, &totals); /* A short body fails to decode below. */
    call.body = read_slice(&reader, reader_left(&reader));
    return list_take(client, status, &call, &groups, list_out);
}

enum kth_status kth_groups(struct kth_client *client, const char *queue, uint32_t limit,
                           const char *cursor, struct kth_group_list **list_out)
{
    uint8_t cursor_bytes[CURSOR_BYTES_MAX];
    struct query_groups query = {.limit = limit};
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    enum kth_status status = list_cursor_read(client, cursor, cursor_bytes, &query.cursor);
    return status == KTH_OK ? fetch(client, queue, query, list_out) : status;
}

enum kth_status kth_group(struct kth_client *client, const char *queue, const char *group,
                          struct kth_group_list **list_out)
{
    struct query_groups query = {.limit = 1};
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (group == NULL) return client_fail(client, KTH_ERR_MISUSE, "group is NULL");
    enum kth_status status = client_group_filter(client, group, &query.group);
    return status == KTH_OK ? fetch(client, queue, query, list_out) : status;
}

void kth_group_list_free(struct kth_group_list *list)
{
    free(list);
}

enum kth_status kth_group_resume(struct kth_client *client, const char *queue, const char *group)
{
    struct command_group_resume resume;
    struct call call;
    enum kth_status status = client_begin_queue(client, queue, &resume.queue);
    if (status != KTH_OK) return status;
    if (group == NULL) return client_fail(client, KTH_ERR_MISUSE, "group is NULL");
    status = client_group_filter(client, group, &resume.group);
    if (status != KTH_OK) return status;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_group_resume(&call.command, &resume);
    return client_request_and_release(client, &call);
}

enum kth_status client_group_filter(struct kth_client *client, const char *group,
                                    struct slice *key_out)
{
    const struct slice key = slice_text(group == NULL ? "" : group);
    const char *why = group == NULL ? NULL : job_group_key_error(key);
    if (why != NULL) return client_fail(client, KTH_ERR_INVALID, "%s", why);
    *key_out = key;
    return KTH_OK;
}
