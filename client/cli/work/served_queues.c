#include "client/cli/work/served_queues.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/output.h"
#include "client/lib/core/client.h"

#define PAGES_MAX 128u /* More than the leader's table fills. */

struct served_queue {
    struct kth_id session;
    char *name;
};

/* Adds the rows of the result @body, and replaces @cursor. Returns false if @body is malformed. */
static bool page_add(struct served_queues *served, struct slice body, struct buffer *cursor)
{
    struct reader reader;
    struct claimer_row row;
    reader_init(&reader, body);
    uint16_t left = read_u16(&reader);
    size_t size = (served->count + left + 1) * sizeof(*served->rows);
    served->rows = output_check_alloc(realloc(served->rows, size));
    for (; left > 0 && claimer_row_next(&reader, &row); left--) {
        char *name = output_check_alloc(strndup((const char *)row.queue.data, row.queue.size));
        served->rows[served->count++] = (struct served_queue){row.session, name};
    }
    served->is_complete = read_u8(&reader) != 0;
    const struct slice next = read_slice16(&reader);
    buffer_clear(cursor);
    buffer_put(cursor, next.data, next.size);
    return reader_done(&reader) && !cursor->failed;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct served_queue *)a)->name, ((const struct served_queue *)b)->name);
}

void served_queues_fetch(struct kth_client *client, struct served_queues *served_out)
{
    struct served_queues served = {.rows = NULL};
    struct buffer cursor;
    unsigned pages = 0;
    buffer_init(&cursor, UINT16_MAX);
    do {
        struct call call;
        const struct query_page query = {.limit = KTH_PAGE_MAX, .cursor = buffer_slice(&cursor)};
        client_query(client, &call);
        command_encode_query_page(&call.command, QUERY_CLAIMERS, &query);
        served.is_known =
            client_request(client, &call) == KTH_OK && page_add(&served, call.body, &cursor);
        call_release(&call);
    } while (served.is_known && cursor.size > 0 && ++pages < PAGES_MAX);
    if (!served.is_known || cursor.size > 0) served.is_complete = false;
    buffer_release(&cursor);
    if (served.count > 0) qsort(served.rows, served.count, sizeof(*served.rows), compare_names);
    *served_out = served;
}

void served_queues_release(struct served_queues *served)
{
    for (size_t i = 0; i < served->count; i++) {
        free(served->rows[i].name);
    }
    free(served->rows);
}

void served_queues_merge(struct served_queues *served, const struct kth_id *from,
                         const struct kth_id *to)
{
    for (size_t i = 0; i < served->count; i++) {
        if (kth_id_equal(&served->rows[i].session, from)) served->rows[i].session = *to;
    }
}

const char *served_queues_next(const struct served_queues *served, const struct kth_id *session,
                               size_t *at_inout)
{
    const char *previous = *at_inout == 0 ? "" : served->rows[*at_inout - 1].name;
    while (*at_inout < served->count) {
        const struct served_queue *row = &served->rows[(*at_inout)++];
        if (kth_id_equal(&row->session, session) && strcmp(row->name, previous) != 0) {
            return row->name;
        }
    }
    return NULL;
}
