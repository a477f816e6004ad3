/* list.h - lists over HTTP: a page with a cursor, or, for who accepts application/x-ndjson, all of it, a line for each
 * row, as fast as the client takes them.
 *
 * What differs from list to list is a list_kind: the query for the next rows, and how its answer reads. */
#ifndef KTH_RPC_API_BULK_LIST_H
#define KTH_RPC_API_BULK_LIST_H

#include "raft_fsm/command/job.h"
#include "raft_fsm/command/types/search_queries.h"
#include "rpc/api/request.h"

struct list;
struct list_export;

enum list_step {
    LIST_PAGE,   /* the rows were put, and list_set_cursor() says where they end */
    LIST_AGAIN,  /* another query first */
    LIST_BROKEN, /* the answer cannot be read */
};

struct list_kind {
    const char *name; /* of the rows in the answer: "jobs" */
    /* Encodes the next query, from list->limit and list->cursor, and takes its answer. NULL: see `query`. */
    void (*encode)(struct list *list, struct buffer *to);
    enum list_step (*decode)(struct list *list, const struct call *call);
    /* For whole=true (list_export.h): the query for one row, and its answer as JSON. NULL: it is not taken. */
    void (*encode_one)(struct slice key, struct buffer *to);
    bool (*put_one)(struct list *list, struct slice body);
    /* Of a plain list: it is asked with a struct query_page, and for who does not know that with an older one (0: there is
     * none). The answer is u16 rows, each of which `put_row` reads and puts (false: it cannot), and a slice16 cursor. */
    uint16_t query;
    uint16_t older_query;
    bool (*put_row)(struct list *list, struct reader *reader);
};

struct job_filter {
    struct query_search by; /* its state may be 0, which is any; not its limit, cursor and order */
    struct kth_id batch;    /* zero: in any or none */
    bool any_case;          /* the text is looked for as people do: see struct query_find */
};

struct list {
    struct api_request *request;
    const struct list_kind *kind;
    uint32_t limit;
    struct slice cursor; /* empty: from the start */
    bool ended;          /* there is nothing behind it */
    bool older;          /* the leader does not know the query */
    uint8_t cursor_bytes[CURSOR_BYTES_MAX];
    struct list_export *whole; /* NULL: rows are as the list has them */
    bool lines;
    bool started; /* lines: the answer has begun */
    bool failed;
    struct buffer body;
    size_t row_begin; /* lines: of the row at hand, in the body */
    struct json_out out;
    /* Of jobs. */
    struct job_filter jobs;
    uint16_t queue_limit; /* how many queues to look at; 0: a page of them */
    /* Whoever wants the jobs for himself: each is given to him, and then he is told that the page is over, or of a
     * failure (request->asked.call.status). */
    void (*take_job)(struct list *list, const struct kth_job *job);
    /* Instead of jobs their errors, grouped for each page. */
    void (*take_error)(struct list *list, const struct error_row *row);
    void (*on_page)(struct list *list, bool good);
};

/* Begins a list, with limit and cursor from the query string. NULL: it was refused. Its kind is set next, then
 * list_run(). */
struct list *list_new(struct api_request *request);
void list_run(struct list *list);
/* All of it, for a list without filters. */
void list_show(struct api_request *request, const struct list_kind *kind);

/* Around each row that a kind puts into list->out. */
void list_row_end(struct list *list);

/* Where the next page begins; empty: this was the last. */
void list_set_cursor(struct list *list, struct slice cursor);

#endif
