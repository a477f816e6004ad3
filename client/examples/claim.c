/* claim.c - Claims jobs from one queue, one at a time, and completes each with the size of its
 * arguments as the result. See worker.c for a threaded worker that renews its leases.
 *
 *   claim [QUEUE [COUNT]]
 *
 * Exits after COUNT jobs, or after 5 s without a job. A job that can outlast its lease needs calls
 * to kth_heartbeat() or kth_extend(). The nodes come from KATHIKON_NODES. Build with make, or with:
 *   cc claim.c $(pkg-config --cflags --libs libkathikon) */
#include <kathikon/kathikon.h>

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

/* Runs the job. This work cannot fail, but a real job would report failure with kth_fail(). */
static enum kth_status run(struct kth_client *client, const struct kth_claimed *job)
{
    char result[64];
    int size = snprintf(result, sizeof result, "%zu bytes", job->args_size);
    return kth_complete(client, &job->id, job->token, result, (size_t)size);
}

/* Claims and runs one job, and increments @done if the job completes. Returns false if there are no
 * more jobs or a call failed. Stores the status of the last call in @status_out. */
static bool take_one(struct kth_client *client, const struct kth_claim_options *options,
                     unsigned long *done, enum kth_status *status_out)
{
    struct kth_claimed_list *list = NULL;
    enum kth_status status = kth_claim(client, options, &list);
    bool keep_going = status == KTH_ERR_SESSION; /* The next claim opens a new session. */
    if (status == KTH_OK && list->count > 0) {
        status = run(client, &list->jobs[0]);
        if (status == KTH_ERR_UNKNOWN) status = run(client, &list->jobs[0]);
        if (status == KTH_OK) (*done)++;
        /* KTH_ERR_FENCED means that the lease expired and another worker has the job. */
        keep_going = status == KTH_OK || status == KTH_ERR_FENCED;
    }
    kth_claimed_list_free(list);
    *status_out = status;
    return keep_going;
}

int main(int argc, char **argv)
{
    const char *queue = argc > 1 ? argv[1] : "default";
    unsigned long count = argc > 2 ? strtoul(argv[2], NULL, 10) : 0;
    struct kth_client *client = NULL;
    struct kth_claim_options options;
    const char *why = NULL;
    unsigned long done = 0;

    if (kth_client_open(NULL, &client, &why) != KTH_OK) {
        (void)fprintf(stderr, "claim: %s\n", why);
        return 1;
    }
    kth_claim_options_init(&options);
    options.queues = &queue;
    options.queue_count = 1;
    options.wait_ms = 5000;
    enum kth_status status = KTH_OK;
    while (count == 0 || done < count) {
        if (!take_one(client, &options, &done, &status)) break;
    }
    if (status != KTH_OK && status != KTH_ERR_FENCED) {
        (void)fprintf(stderr, "claim: %s: %s\n", kth_status_name(status), kth_client_error(client));
    }
    (void)printf("%lu jobs done\n", done);
    kth_client_close(client, 1000); /* Ends the session. */
    return status == KTH_OK || status == KTH_ERR_FENCED ? 0 : 1;
}
