/* relay_send.h - hands rows of the outbox to the cluster and says what becomes of each. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_SEND_H
#define KTH_CLIENT_CLI_RELAY_RELAY_SEND_H

#include "client/cli/relay/relay_row.h"

#define RELAY_ROWS_MAX 1000u /* of one turn: one request */
#define RELAY_SEND_MS  5000u

enum relay_fate {
    RELAY_STAYS,     /* no answer, or no room: to be sent again */
    RELAY_NEW,       /* the cluster has it */
    RELAY_KNOWN,     /* it had it before */
    RELAY_DUPLICATE, /* another job holds its unique key */
    RELAY_REFUSED,   /* it never will be a job */
    RELAY_FATES
};

struct relay_outcome {
    enum relay_fate fate;
    char why[ERROR_TEXT_SIZE]; /* unless the cluster has taken it */
};

/* The cluster as the relay needs it. */
struct relay_cluster {
    void *context;
    /* As kth_enqueue_many(). */
    enum kth_status (*enqueue)(void *context, struct kth_new_job *jobs, size_t count);
    /* Does it take this relay's token at all? */
    bool (*answers)(void *context);
    uint64_t (*now_ms)(void);
};

/* Sends @rows, at most RELAY_ROWS_MAX, in the order of their numbers. KTH_OK: none stays. Else why the first of them
 * does. Takes at most about RELAY_SEND_MS. */
enum kth_status relay_send(const struct relay_cluster *cluster, const struct relay_row *rows,
                           size_t count, struct relay_outcome *outcomes_out);

#endif
