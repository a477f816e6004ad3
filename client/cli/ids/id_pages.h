/* id_pages.h - Pipelines the requests of a command that takes many ids, so that they share commits.
 *
 * The command gets its ids in pages. It encodes a request for each row of a page, sends the requests
 * together, and then prints the outcomes in order. id_actions.h builds the changes on top of this. */
#ifndef KTH_CLIENT_CLI_IDS_ID_PAGES_H
#define KTH_CLIENT_CLI_IDS_ID_PAGES_H

#include "client/cli/cli.h"
#include "client/lib/core/client.h"

#define ID_PAGE_ROWS_MAX ACTIONS_MAX

/* The requests that a row can have. */
enum id_call { ID_JOB, ID_ACTION, ID_HOLDER, ID_CHECKPOINT, ID_CAUSE, ID_GROUP, ID_CALL_COUNT };

struct id_row {
    struct kth_id id;
    const char *text; /* The id as the user gave it. */
    char formatted[KTH_ID_TEXT_SIZE];
    struct kth_job *job; /* NULL unless a lookup has found the job. */
    struct call calls[ID_CALL_COUNT];
    void *context; /* The command's own data. */
    bool is_recorded;
    /* See id_actions.h. */
    bool ends_round;
    const struct call *outcome;
};

struct id_page;

struct id_command {
    /* Handles the page, and records the outcome of each row. The function may lower the page's `count`
     * to 1 or more, and the next page then starts with the remaining ids. */
    void (*run)(struct id_page *page);
    bool changes;       /* A timeout decides the exit code, through cli_exit_after(). */
    bool stops;         /* The command ends at its first failure, and not only at a timeout. */
    bool reads_records; /* The command calls id_page_read_jobs(), so its pages are smaller. */
};

struct id_page {
    struct cli *cli;
    const struct id_command *command;
    size_t count;
    struct id_row *rows[ID_PAGE_ROWS_MAX]; /* The command may reorder them. */
    bool is_over;                          /* The command must send no further request. */
    /* Private. */
    size_t bytes; /* Of the full job records in this page. */
    size_t recorded;
    const char *last_text;
    int first_failure;
    int timeout;
    bool has_succeeded;
};

/* Checks that all arguments are ids, and connects. Prints an error and returns false on failure. */
bool id_arguments_check(struct cli *cli);

/* Calls id_arguments_check(), and runs @command on the ids. Returns the exit code, which is
 * that of the first failure. Call cli_read() first. */
int id_pages_run(struct cli *cli, const struct id_command *command);

/* Works like id_pages_run(), but calls @run for one id at a time, whose text is then in argv[0]. */
int id_pages_run_singly(struct cli *cli, int (*run)(struct cli *cli, const struct kth_id *id),
                        bool changes);

/* These functions fill a page from another source than the arguments. The page starts with only `cli`
 * and `command` set, and must be cleared in the end. */
struct id_row *id_page_add(struct id_page *page, const struct kth_id *id);
void id_page_clear(struct id_page *page);
int id_page_exit_code(const struct id_page *page);

/* Starts a request of @row, and returns the buffer for its command. */
struct buffer *id_row_begin(const struct id_page *page, struct id_row *row, enum id_call which);

/* Sends the new requests of the rows from @from up to @to, and waits for all responses. After a timeout,
 * the remaining requests time out unsent. To bound the memory, a query for a full job record can fail
 * with KTH_ERR_NOMEM, except in the first row. */
void id_page_send(struct id_page *page, size_t from, size_t to);

/* Sets the `job` of each row, without its arguments and its result. After a timeout, records that as the
 * outcome of the first row and returns false. */
bool id_page_look_up(struct id_page *page);

/* Sends the ID_JOB requests, which must ask for full records, and sets the `job` of each row. Ends the page
 * in front of the first record that does not fit in memory or arrive in time. */
void id_page_read_jobs(struct id_page *page);

/* Works like id_page_read_jobs(), with the query of kth_get(). */
void id_page_get_jobs(struct id_page *page);

/* Begin the query for the checkpoint of @row, and return its result, which is empty after a failure. */
void id_row_ask_checkpoint(const struct id_page *page, struct id_row *row);
struct kth_bytes id_row_checkpoint(const struct id_row *row);

/* Decodes the job row in the response to @call. Returns false if there is none. */
bool id_call_job(const struct call *call, struct kth_job *job_out);

/* Prints the error of the failed @call for @row, and returns the exit code. */
int id_row_failed(const struct cli *cli, const struct id_row *row, const struct call *call);

/* Records the exit @code of @row. */
void id_page_record(struct id_page *page, struct id_row *row, int code);

#endif
