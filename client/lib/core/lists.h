/* lists.h - lists as users get them: one block of memory with the head, the rows, and the texts that they point to. */
#ifndef KTH_CLIENT_LIB_CORE_LISTS_H
#define KTH_CLIENT_LIB_CORE_LISTS_H

#include "client/lib/core/client.h"

enum list_form {
    LIST_PAGE,    /* u16 count, rows, cursor */
    LIST_BY_NAME, /* the same, and users get the cursor as it is */
    LIST_ALL,     /* without a cursor */
    LIST_LEASES,  /* the same with u32 count, of any number */
    LIST_ROW,     /* one row alone */
};

struct list_kind {
    enum list_form form;
    size_t row_bytes; /* of what users get */
    /* Reads the next row into @row and puts its texts to *@texts. They have as much room as the row takes in the answer, where
     * each has its size before it. False: it cannot be read. */
    bool (*take)(struct reader *reader, void *row, char **texts);
    size_t (*more)(
        struct reader *reader); /* room that the next row's texts want besides; NULL: none */
    const char *what;           /* for words: the answer to "queues" cannot be read */
    const char *lack;           /* and there is no memory for "the list" */
};

extern const struct list_kind list_jobs;
extern const struct list_kind list_batch; /* one alone */
extern const struct list_kind list_claimed;
extern const struct list_kind list_held;

/* Sets the caller's pointer at @list_out, to a struct kth_..._list of that kind: each begins with its count and its rows, and
 * the cursor of a page follows. For free(). KTH_ERR_FORMAT, KTH_ERR_NOMEM, without words. */
enum kth_status list_read(struct slice body, const struct list_kind *kind, void *list_out);

/* The same of the answer to @call, which ended with @status and is released; with words. */
enum kth_status list_take(struct kth_client *client, enum kth_status status, struct call *call,
                          const struct list_kind *kind, void *list_out);

/* Where a list goes on, which users have as text (NULL: at its beginning); kept in @bytes. KTH_ERR_INVALID. */
enum kth_status list_cursor_read(struct kth_client *client, const char *text,
                                 uint8_t bytes[CURSOR_BYTES_MAX], struct slice *cursor_out);

/* A page of a list, as a public call asks for it. */
struct page_ask {
    uint16_t type; /* a query_page */
    uint32_t limit;
    const char *cursor;
};

/* Begins such a call. Else nothing is to be released. */
enum kth_status list_begin_page(struct kth_client *client, const struct page_ask *ask,
                                const void *list_out, struct call *call);

/* The whole of it. */
enum kth_status list_page(struct kth_client *client, const struct page_ask *ask,
                          const struct list_kind *kind, void *list_out);

#endif
