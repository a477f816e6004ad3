/* push.c - Enqueues one job and prints its id.
 *
 *   push WORKER [ARGS]
 *
 * The nodes come from KATHIKON_NODES. Build with make, or with:
 *   cc push.c $(pkg-config --cflags --libs libkathikon) */
#include <kathikon/kathikon.h>

#include <stdio.h>
#include <string.h>

int main(int argc, char **argv)
{
    struct kth_client *client = NULL;
    struct kth_new_job job;
    const char *why = NULL;

    if (argc < 2 || argc > 3) {
        (void)fprintf(stderr, "usage: push WORKER [ARGS]\n");
        return 2;
    }
    if (kth_client_open(NULL, &client, &why) != KTH_OK) {
        (void)fprintf(stderr, "push: %s\n", why);
        return 1;
    }
    kth_new_job_init(&job);
    job.worker = argv[1];
    if (argc == 3) {
        job.args = argv[2];
        job.args_size = strlen(argv[2]);
    }
    /* The library generates job.id before sending. If the outcome is unknown, retrying with the
     * same id never creates a second job. */
    enum kth_status status = kth_enqueue(client, &job);
    if (status == KTH_ERR_UNKNOWN) status = kth_enqueue(client, &job);
    if (status == KTH_OK) {
        char id[KTH_ID_TEXT_SIZE];
        kth_id_format(&job.id, id);
        (void)printf("%s\n", id);
    } else {
        (void)fprintf(stderr, "push: %s: %s\n", kth_status_name(status), kth_client_error(client));
    }
    kth_client_close(client, 0);
    return status == KTH_OK ? 0 : 1;
}
