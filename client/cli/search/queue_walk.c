#include "client/cli/search/queue_walk.h"

#include <string.h>

#include "client/lib/core/client.h"

enum kth_status queue_walk(struct kth_client *client, uint8_t state,
                           enum kth_status (*visit)(void *context, const struct queue_row *queue),
                           void *context)
{
    uint8_t cursor[CURSOR_BYTES_MAX] = {0};
    struct query_page query = {.limit = KTH_PAGE_MAX, .cursor = slice_of(cursor, 0)};
    enum kth_status status;
    do {
        struct call call;
        struct reader page;
        struct queue_row row;
        client_query(client, &call);
        command_encode_inspectable_queues(&call.command, &query);
        status = client_request(client, &call);
        reader_init(&page, call.body);
        uint16_t left = read_u16(&page);
        for (; status == KTH_OK && left > 0 && queue_row_next(&page, &row); left--) {
            if (row.counts[state] > 0) status = visit(context, &row);
        }
        const struct slice next = read_slice16(&page);
        if (left == 0 && reader_done(&page) && next.size <= sizeof cursor) {
            query.cursor.size = next.size;
            if (next.size > 0) memcpy(cursor, next.data, next.size);
        } else if (status == KTH_OK) {
            status = client_fail_format(client, "a list of queues");
        }
        call_release(&call);
    } while (status == KTH_OK && query.cursor.size > 0);
    return status;
}
