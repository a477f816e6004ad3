/* entries.h - The messages that one request acts on. An action on a single message is treated as a
 * batch of one entry, so both forms of an action share their handler. */
#ifndef KTH_RPC_SQS_ACTIONS_ENTRIES_H
#define KTH_RPC_SQS_ACTIONS_ENTRIES_H

#include "rpc/sqs/actions/request.h"

#define SQS_ENTRIES_MAX 10u

struct sqs_entry {
    struct sqs_request *request;
    const struct sqs_value *parameters;
    struct sqs_error error;
    struct kth_id job;
    uint64_t token;
    uint64_t seq;              /* For a send to a FIFO queue. */
    uint64_t first_receive_ms; /* For a receive. */
    bool needs_history;        /* For a receive that must look up first_receive_ms. */
    bool may_be_denied;        /* For a delete that the node did not apply. */
    uint32_t visibility_s;
    struct sqs_receipt receipt;
    struct node_call upstream;
    bool is_called; /* The last sqs_entries_call() has sent a command for this entry. */
};

/* Allocates @count zeroed entries. Rejects the request and returns false on failure. */
bool sqs_entries_new(struct sqs_request *request, uint32_t count);

/* Allocates an entry for each message in the request's parameters. Rejects the request and returns
 * false if the batch as a whole is invalid. */
bool sqs_entries_read(struct sqs_request *request);

/* Cancels the entries' calls and frees the entries. */
void sqs_entries_free(struct sqs_request *request);

/* Sends one command for each entry without an error, all in parallel, and calls @then when all have
 * finished. @encode writes an entry's command, or returns false if the entry needs none. It may read
 * the entry's previous result. */
void sqs_entries_call(struct sqs_request *request,
                      bool (*encode)(const struct sqs_entry *entry, struct buffer *command),
                      void (*then)(struct sqs_request *request));

/* Calls @read with the result of each entry without an error. The request's last call must have been
 * an enqueue or a complete of exactly those entries. Rejects the request and returns false if that
 * call has failed. */
bool sqs_entries_read_items(struct sqs_request *request,
                            void (*read)(struct sqs_entry *entry, const struct item_result *item));

/* Decodes the job that the last sqs_entries_call() queried for @entry. Returns false if there is
 * none. */
bool sqs_entry_read_job(const struct sqs_entry *entry, struct kth_job *job_out);

/* Responds with the outcome of each entry. @write adds the members of a successful entry, and may be
 * NULL. A temporary error fails the whole batch, because SDKs retry requests but not entries. */
void sqs_entries_respond(struct sqs_request *request,
                         void (*write)(const struct sqs_entry *entry, struct sqs_writer *writer));

#endif
