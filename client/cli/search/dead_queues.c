#include "client/cli/search/dead_queues.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/cli.h"
#include "client/cli/output.h"
#include "client/cli/search/select_pages.h"
#include "rpc/client/values/job_match.h"

static const struct job_selection all_dead = {.scope = SCOPE_ALL_QUEUES,
                                              .states = STATE(DISCARDED)};

enum kth_status dead_queues_count(struct kth_client *client, uint64_t *count_out)
{
    struct select_pages pages = {.client = client, .query = {.where = all_dead, .rows = ROWS_NONE}};
    *count_out = 0;
    while (select_pages_next(&pages)) {
        *count_out += pages.page.counts[KTH_JOB_DISCARDED];
    }
    return select_pages_end(&pages);
}

/* Checks the conditions that a selection can only approximate. */
static bool matches(const struct dead_filter *filter, const struct kth_job *job)
{
    return job->discarded_at_ms >= filter->from_ms &&
           (filter->to_ms == 0 || job->discarded_at_ms < filter->to_ms) &&
           (filter->error.size == 0 || slice_contains(job_last_error(job), filter->error));
}

/* Initializes @call with the command that continues in @queue after @previous. */
static void command_init(const struct dead_queues *retry, struct slice queue,
                         const struct dead_result *previous, struct call *call)
{
    struct command_dead command = retry->command;
    command.filter.queue = queue;
    command.order_max = previous->order_max;
    command.cursor = previous->cursor;
    command.reports = true;
    call_init(call, KTH_COMMAND_BYTES_MAX);
    command_encode_dead(&call->command, &command);
}

/* Counts the result of @call. If @continues is set, also retries the remaining jobs of @queue. */
static enum kth_status finish_queue(struct dead_queues *retry, struct slice queue,
                                    struct call *call, bool continues)
{
    while (call->status == KTH_OK) {
        struct dead_result result;
        struct retry_report report;
        struct call next;
        if (dead_report_decode(call->body, &result, &report) != KTH_OK) {
            return client_fail_format(retry->client, "a dead-letter command");
        }
        bulk_counts_add_report(retry->counts, result.done, &report);
        if (result.cursor.size == 0 || !continues) return KTH_OK;
        command_init(retry, queue, &result, &next);
        call_release(call);
        *call = next;
        (void)client_request(retry->client, call);
    }
    if (call->status != KTH_ERR_REFUSED) {
        return client_fail(retry->client, call->status, "%s", call->message);
    }
    cli_message("skipped the queue '%.*s', because you may not manage or operate it",
                (int)queue.size, (const char *)queue.data);
    retry->has_skipped = true;
    return KTH_OK;
}

static enum kth_status retry_queues(struct dead_queues *retry, const struct slice *queues,
                                    size_t count)
{
    struct call *calls = output_check_alloc(calloc(count, sizeof *calls));
    enum kth_status status = KTH_OK;
    for (size_t i = 0; i < count; i++) {
        command_init(retry, queues[i], &(struct dead_result){}, &calls[i]);
    }
    client_run_all(retry->client, calls, count, client_deadline_ms(retry->client, 0));
    for (size_t i = 0; i < count; i++) {
        /* After a failure, the other commands have still run, so their jobs count. */
        if (status == KTH_OK) {
            status = finish_queue(retry, queues[i], &calls[i], true);
        } else if (calls[i].status == KTH_OK) {
            (void)finish_queue(retry, queues[i], &calls[i], false);
        }
        call_release(&calls[i]);
    }
    free(calls);
    return status;
}

enum kth_status dead_queues_retry(struct dead_queues *retry)
{
    const struct dead_filter *filter = &retry->command.filter;
    struct select_pages pages = {.client = retry->client,
                                 .query = {.where = all_dead, .limit = KTH_PAGE_MAX}};
    static struct slice queues[KTH_PAGE_MAX]; /* Too large for the stack. */
    uint8_t name[KTH_QUEUE_NAME_MAX] = {};
    struct slice last = slice_of(name, 0);
    pages.query.where.by = (struct query_search){
        .worker = filter->worker, .group = filter->group, .since_ms = filter->from_ms};
    if (filter->error.size <= KTH_SEARCH_TEXT_MAX) pages.query.where.error_text = filter->error;
    while (select_pages_next(&pages)) {
        struct kth_job job;
        struct slice record;
        size_t count = 0;
        while (count < KTH_PAGE_MAX && select_pages_job(&pages, &job, &record)) {
            const struct slice queue = slice_of(job.queue.data, job.queue.size);
            if (slice_equal(queue, last) || !matches(filter, &job)) continue;
            queues[count++] = queue;
            last.size = queue.size < sizeof name ? queue.size : sizeof name;
            memcpy(name, queue.data, last.size);
        }
        if (count > 0 && pages.status == KTH_OK) pages.status = retry_queues(retry, queues, count);
    }
    return select_pages_end(&pages);
}
