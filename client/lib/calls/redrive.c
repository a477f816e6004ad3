/* redrive.c - Moves jobs out of a dead-letter queue.
 *
 * Each job has its own change command, so the cluster checks the permission on each target queue, and
 * an interrupted redrive loses nothing. */
#include <stdlib.h>

#include "client/lib/core/lists.h"
#include "rpc/client/os.h"
#include "rpc/client/values/redrive_rules.h"

#define PAGE_JOBS   256u
#define SKIPPED_MAX 20000000u /* As many jobs as a cluster can hold. */

struct redrive {
    struct kth_client *client;
    struct slice queue;
    struct slice to; /* Empty to return each job to its source. */
    uint64_t moved;
    uint64_t start_ms;
    uint64_t skips_left; /* How many more late jobs the first pass may skip. */
    bool needs_pass;     /* A job had to wait for the first job of its group. */
    struct call calls[PAGE_JOBS];
};

static enum kth_status move_page(struct redrive *redrive, const struct kth_job_list *page,
                                 uint64_t *left_inout)
{
    size_t count = 0;
    struct call_sequence sequence;
    call_sequence_init(&sequence, redrive->client->timeout_ms);
    for (size_t i = 0; i < page->count && i < PAGE_JOBS && *left_inout != 0; i++) {
        if (redrive->skips_left > 0 && redrive_is_late(&page->jobs[i], redrive->start_ms)) {
            redrive->skips_left--;
            continue;
        }
        (*left_inout)--;
        call_init(&redrive->calls[count], KTH_COMMAND_BYTES_MAX);
        if (!redrive_encode(&page->jobs[i], redrive->to, &redrive->calls[count].command)) continue;
        call_sequence_add_action(&sequence, &redrive->calls[count++],
                                 call_sequence_group(&page->jobs[i]), 0);
    }
    client_run_all(redrive->client, redrive->calls, count, client_deadline_ms(redrive->client, 0));
    call_sequence_release(&sequence);
    enum kth_status status = KTH_OK;
    for (size_t i = 0; i < count; i++) {
        struct call *call = &redrive->calls[i];
        if (call->status == KTH_OK) {
            redrive->moved++;
        } else if (status == KTH_OK && !redrive_is_taken(call->status)) {
            status = client_fail(redrive->client, call->status, "%s", call->message);
        }
        if (call->status == KTH_ERR_STATE) redrive->needs_pass = true;
        call_release(call);
    }
    return status;
}

/* Lists the page at @cursor. */
static enum kth_status fetch_page(const struct redrive *redrive, struct query_jobs query,
                                  const char *cursor, struct kth_job_list **page_out)
{
    uint8_t bytes[CURSOR_BYTES_MAX];
    struct call call;
    enum kth_status status = list_cursor_read(redrive->client, cursor, bytes, &query.cursor);
    if (status != KTH_OK) return status;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_query_jobs(&call.command, &query);
    status = client_request(redrive->client, &call);
    return list_take(redrive->client, status, &call, &list_jobs, page_out);
}

/* Handles at most @left jobs in @state. Without that limit, a job that fails again at once would
 * keep the redrive running forever. */
static enum kth_status move_state(struct redrive *redrive, uint8_t state, uint64_t left)
{
    struct kth_job_list *page = NULL;
    enum kth_status status = KTH_OK;
    while (status == KTH_OK && left > 0 && (page == NULL || page->cursor != NULL)) {
        const struct query_jobs query = {
            .queue = redrive->queue, .state = state, .limit = PAGE_JOBS};
        struct kth_job_list *next = NULL;
        status = fetch_page(redrive, query, page == NULL ? NULL : page->cursor, &next);
        kth_job_list_free(page);
        page = next;
        if (status != KTH_OK || page == NULL) break;
        status = move_page(redrive, page, &left);
    }
    kth_job_list_free(page);
    return status;
}

/* Moves at most as many jobs of each state as @queue has counted. */
static enum kth_status move_all(struct redrive *redrive, struct kth_queue_info *queue)
{
    static const uint8_t states[] = {REDRIVE_STATES};
    uint64_t *left = queue->queue.counts;
    uint64_t before_pass;
    bool has_skipped;
    redrive->start_ms = os_wall_ms();
    redrive->skips_left = SKIPPED_MAX;
    do {
        const uint64_t skips_before = redrive->skips_left;
        before_pass = redrive->moved;
        redrive->needs_pass = false;
        for (size_t i = 0; i < sizeof states; i++) {
            uint64_t before = redrive->moved;
            enum kth_status status = move_state(redrive, states[i], left[states[i]]);
            if (status != KTH_OK) return status;
            left[states[i]] -= redrive->moved - before;
        }
        has_skipped = redrive->skips_left < skips_before;
        redrive->skips_left = 0;
    } while (has_skipped || (redrive->needs_pass && redrive->moved > before_pass));
    return KTH_OK;
}

enum kth_status kth_queue_redrive(struct kth_client *client, const char *queue, const char *to,
                                  uint64_t *moved_inout)
{
    struct slice source;
    struct slice target = slice_of(NULL, 0);
    struct kth_queue_info *info = NULL;
    enum kth_status status = client_begin_queue(client, queue, &source);
    if (status == KTH_OK && to != NULL) status = client_begin_queue(client, to, &target);
    if (status != KTH_OK) return status;
    if (moved_inout == NULL) return client_fail(client, KTH_ERR_MISUSE, "moved_inout is NULL");
    if (slice_equal(source, target)) {
        return client_fail(client, KTH_ERR_INVALID, "the jobs are already in the queue '%s'", to);
    }
    struct redrive *redrive = calloc(1, sizeof *redrive);
    if (redrive == NULL) {
        return client_fail(client, KTH_ERR_NOMEM, "not enough memory for a redrive in the client");
    }
    redrive->client = client;
    redrive->queue = source;
    redrive->to = target;
    status = kth_queue(client, queue, &info);
    if (status == KTH_OK) status = move_all(redrive, info);
    *moved_inout += redrive->moved;
    kth_queue_info_free(info);
    free(redrive);
    return status;
}
