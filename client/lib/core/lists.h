/* lists.h - Decodes responses into the public list types. Each list is a single allocation that
 * holds the header, the rows and their strings. */
#ifndef KTH_CLIENT_LIB_CORE_LISTS_H
#define KTH_CLIENT_LIB_CORE_LISTS_H

#include "client/lib/core/client.h"

enum list_form {
    /* A u16 count, the rows, and a binary cursor, which the API returns as a hex string. */
    LIST_PAGE,
    /* Like LIST_PAGE, but the cursor is a name, which the API returns as plain text. */
    LIST_BY_NAME,
    LIST_ALL,    /* A u16 count and the rows, without a cursor. */
    LIST_LEASES, /* A u32 count and the rows. The page size limit does not apply. */
    LIST_ROW,    /* A single row. */
};

struct list_kind {
    enum list_form form;
    size_t row_bytes; /* Size of the public row struct. */
    /* Decodes the next row into @row and copies its strings to *@texts. The copies may use as many
     * bytes as the encoded row. That is enough for the terminating NULs, because each encoded
     * string has a length prefix. Returns false if the row is malformed. */
    bool (*take)(struct reader *reader, void *row, char **texts);
    /* Returns how many bytes the next row's strings need beyond the row's encoded size. This
     * callback may be NULL. */
    size_t (*more)(struct reader *reader);
    const char *what;       /* Names the request in decoding errors, such as "queues". */
    const char *allocation; /* Names the allocation in out-of-memory errors, such as "the list". */
};

extern const struct list_kind list_jobs;
extern const struct list_kind list_batch; /* A single batch. */
extern const struct list_kind list_claimed;
extern const struct list_kind list_held;

/* Decodes @body and stores a struct kth_..._list pointer at @list_out, to be freed with free().
 * Every such struct starts with the count, the rows and, for pages, the cursor. Fails with
 * KTH_ERR_FORMAT or KTH_ERR_NOMEM, without setting an error message. */
enum kth_status list_read(struct slice body, const struct list_kind *kind, void *list_out);

/* Decodes the response to @call if @status is KTH_OK, and releases @call. Sets the error message if
 * decoding fails. */
enum kth_status list_take(struct kth_client *client, enum kth_status status, struct call *call,
                          const struct list_kind *kind, void *list_out);

/* Decodes the user's cursor @text (NULL for the first page) into @bytes. Returns KTH_ERR_INVALID if
 * the cursor is malformed. */
enum kth_status list_cursor_read(struct kth_client *client, const char *text,
                                 uint8_t bytes[CURSOR_BYTES_MAX], struct slice *cursor_out);

/* The parameters of a request for one page. */
struct page_request {
    uint16_t type; /* A query type that takes a struct query_page. */
    uint32_t limit;
    const char *cursor;
};

/* Starts a public call and encodes the page request into @call. On error, there is nothing to
 * release. */
enum kth_status list_begin_page(struct kth_client *client, const struct page_request *page,
                                const void *list_out, struct call *call);

/* Fetches and decodes one page. */
enum kth_status list_page(struct kth_client *client, const struct page_request *page,
                          const struct list_kind *kind, void *list_out);

#endif
