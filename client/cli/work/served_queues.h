/* served_queues.h - The queues from which each worker session has claimed jobs under the current
 * leader. */
#ifndef KTH_CLIENT_CLI_WORK_SERVED_QUEUES_H
#define KTH_CLIENT_CLI_WORK_SERVED_QUEUES_H

#include <kathikon/kathikon.h>

struct served_queue;

/* A zeroed struct is empty. */
struct served_queues {
    struct served_queue *rows; /* Sorted by queue name. */
    size_t count;
    bool is_known;    /* False if the request failed. */
    bool is_complete; /* False if the leader may have missed claims, as just after an election. */
};

void served_queues_fetch(struct kth_client *client, struct served_queues *served_out);
void served_queues_release(struct served_queues *served);

/* Attributes the queues of the session @from to the session @to. */
void served_queues_merge(struct served_queues *served, const struct kth_id *from,
                         const struct kth_id *to);

/* Returns the next queue of @session in alphabetical order, or NULL. *@at_inout starts at 0. */
const char *served_queues_next(const struct served_queues *served, const struct kth_id *session,
                               size_t *at_inout);

#endif
