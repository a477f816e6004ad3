#include "client/cli/search/queue_walk.h"

#include <string.h>

#include "client/lib/core/client.h"

bool queue_page_next(struct queue_page *page, struct queue_row *queue_out)
{
    while (page->left > 0 && queue_row_next(&page->rows, queue_out)) {
        page->left--;
        if (queue_out->counts[page->state] > 0) return true;
    }
    return false;
}

enum kth_status queue_walk_pages(struct kth_client *client, uint8_t state,
                                 enum kth_status (*visit)(void *context, struct queue_page *page),
                                 void *context)
{
    uint8_t cursor[CURSOR_BYTES_MAX] = {0};
    struct query_page query = {
        .limit = KTH_PAGE_MAX, .cursor = slice_of(cursor, 0), .only_inspectable = true};
    enum kth_status status;
    do {
        struct call call;
        struct queue_page page = {.state = state};
        client_query(client, &call);
        command_encode_query_page(&call.command, QUERY_QUEUES, &query);
        status = client_request(client, &call);
        reader_init(&page.rows, call.body);
        page.left = read_u16(&page.rows);
        if (status == KTH_OK) status = visit(context, &page);
        const struct slice next = read_slice16(&page.rows);
        if (page.left == 0 && reader_done(&page.rows) && next.size <= sizeof cursor) {
            query.cursor.size = next.size;
            if (next.size > 0) memcpy(cursor, next.data, next.size);
        } else if (status == KTH_OK) {
            status = client_fail_format(client, "a list of queues");
        }
        call_release(&call);
    } while (status == KTH_OK && query.cursor.size > 0);
    return status;
}

struct visitor {
    enum kth_status (*visit)(void *context, const struct queue_row *queue);
    void *context;
};

static enum kth_status visit_each(void *context, struct queue_page *page)
{
    const struct visitor *visitor = context;
    enum kth_status status = KTH_OK;
    struct queue_row queue;
    while (status == KTH_OK && queue_page_next(page, &queue)) {
        status = visitor->visit(visitor->context, &queue);
    }
    return status;
}

enum kth_status queue_walk(struct kth_client *client, uint8_t state,
                           enum kth_status (*visit)(void *context, const struct queue_row *queue),
                           void *context)
{
    return queue_walk_pages(client, state, visit_each, &(struct visitor){visit, context});
}
