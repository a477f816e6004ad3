#include "client/lib/core/lists.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/text.h"

#define CURSOR_TEXT_MAX (2u * CURSOR_BYTES_MAX + 1)

/* The common prefix of all public list structs. */
struct head {
    size_t count;
    void *rows;
    char *cursor;
};

/* Returns how many bytes the strings of @count rows need beyond their encoded size. */
static size_t more_for(struct reader reader, const struct list_kind *kind, size_t count)
{
    size_t more = kind->form == LIST_PAGE ? CURSOR_TEXT_MAX : 0;
    for (size_t i = 0; i < count && kind->more != NULL; i++) {
        more += kind->more(&reader);
    }
    return more;
}

static char *put_cursor(struct slice cursor, enum list_form form, char *at)
{
    if (cursor.size == 0) return NULL;
    if (form == LIST_BY_NAME) return text_put(&at, cursor);
    cursor_show(cursor, at);
    at[2 * cursor.size] = '\0';
    return at;
}

static size_t read_count(struct reader *reader, enum list_form form)
{
    if (form == LIST_ROW) return 1;
    return form == LIST_LEASES ? read_u32(reader) : read_u16(reader);
}

enum kth_status list_read(struct slice body, const struct list_kind *kind, void *list_out)
{
    struct reader reader;
    struct slice cursor = {NULL, 0};
    reader_init(&reader, body);
    size_t count = read_count(&reader, kind->form);
    if (reader.failed || count > (kind->form == LIST_LEASES ? body.size : KTH_PAGE_MAX)) {
        return KTH_ERR_FORMAT;
    }
    size_t rows_bytes = count * kind->row_bytes;
    struct head *head =
        malloc(sizeof *head + rows_bytes + body.size + more_for(reader, kind, count));
    if (head == NULL) return KTH_ERR_NOMEM;
    uint8_t *row = (uint8_t *)(head + 1);
    char *texts = (char *)row + rows_bytes;
    *head = (struct head){.count = count, .rows = row};
    for (; count > 0 && kind->take(&reader, row, &texts); count--) {
        row += kind->row_bytes;
    }
    if (kind->form == LIST_PAGE || kind->form == LIST_BY_NAME) cursor = read_slice16(&reader);
    if (count > 0 || !reader_done(&reader) || cursor.size > CURSOR_BYTES_MAX) {
        free(head);
        return KTH_ERR_FORMAT;
    }
    head->cursor = put_cursor(cursor, kind->form, texts);
    memcpy(list_out, &head, sizeof head);
    return KTH_OK;
}

enum kth_status list_take(struct kth_client *client, enum kth_status status, struct call *call,
                          const struct list_kind *kind, void *list_out)
{
    if (status == KTH_OK) {
        status = client_decode_status(client, list_read(call->body, kind, list_out), kind->what,
                                      kind->allocation);
    }
    call_release(call);
    return status;
}

enum kth_status list_cursor_read(struct kth_client *client, const char *text,
                                 uint8_t bytes[CURSOR_BYTES_MAX], struct slice *cursor_out)
{
    if (cursor_read(slice_text(text == NULL ? "" : text), bytes, cursor_out)) return KTH_OK;
    return client_fail(client, KTH_ERR_INVALID,
                       "invalid cursor: pass the cursor of the previous page");
}

enum kth_status list_begin_page(struct kth_client *client, const struct page_request *page,
                                const void *list_out, struct call *call)
{
    uint8_t bytes[CURSOR_BYTES_MAX];
    struct query_page query = {.limit = page->limit};
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (list_out == NULL) return client_fail(client, KTH_ERR_MISUSE, "list_out is NULL");
    enum kth_status status = list_cursor_read(client, page->cursor, bytes, &query.cursor);
    if (status != KTH_OK) return status;
    client_query(client, call);
    command_encode_query_page(&call->command, page->type, &query);
    return KTH_OK;
}

enum kth_status list_page(struct kth_client *client, const struct page_request *page,
                          const struct list_kind *kind, void *list_out)
{
    struct call call;
    enum kth_status status = list_begin_page(client, page, list_out, &call);
    if (status != KTH_OK) return status;
    return list_take(client, client_request(client, &call), &call, kind, list_out);
}
