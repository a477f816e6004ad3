/* batch.c - Creates a batch of jobs with a callback job that runs when all of them have finished.
 *
 *   batch COUNT
 *
 * Members are enqueued 1000 at a time, so memory use does not depend on COUNT. The nodes come from
 * KATHIKON_NODES. Build with make, or with:
 *   cc batch.c $(pkg-config --cflags --libs libkathikon) */
#include <kathikon/kathikon.h>

#include <stdio.h>
#include <stdlib.h>

#define GROUP 1000

/* Adds @count members, and retries once if the outcome is unknown. The retry uses the same job ids,
 * so it creates no duplicates. */
static enum kth_status add(struct kth_client *client, const struct kth_id *batch, size_t first,
                           size_t count)
{
    static struct kth_new_job jobs[GROUP];
    static char args[GROUP][32];
    for (size_t i = 0; i < count; i++) {
        int size = snprintf(args[i], sizeof args[i], "%zu", first + i);
        kth_new_job_init(&jobs[i]);
        jobs[i].worker = "resize";
        jobs[i].args = args[i];
        jobs[i].args_size = (size_t)size;
        jobs[i].batch = *batch;
    }
    enum kth_status status = kth_enqueue_many(client, jobs, count);
    if (status == KTH_ERR_UNKNOWN) status = kth_enqueue_many(client, jobs, count);
    for (size_t i = 0; i < count && status == KTH_OK; i++) {
        if (jobs[i].status != KTH_OK && jobs[i].status != KTH_ERR_EXISTS) status = jobs[i].status;
    }
    return status;
}

static enum kth_status run(struct kth_client *client, unsigned long count)
{
    struct kth_new_batch batch;
    char id[KTH_ID_TEXT_SIZE];
    kth_new_batch_init(&batch);
    batch.note = "pictures of the day";
    batch.job.worker = "publish";
    enum kth_status status = kth_batch_open(client, &batch);
    for (unsigned long i = 0; i < count && status == KTH_OK; i += GROUP) {
        status = add(client, &batch.id, i, count - i < GROUP ? count - i : GROUP);
    }
    if (status == KTH_OK) status = kth_batch_close(client, &batch.id);
    kth_id_format(&batch.id, id);
    if (status == KTH_OK) (void)printf("%s\n", id);
    return status;
}

int main(int argc, char **argv)
{
    struct kth_client *client = NULL;
    const char *why = NULL;
    unsigned long count = argc == 2 ? strtoul(argv[1], NULL, 10) : 0;
    if (count == 0) {
        (void)fprintf(stderr, "usage: batch COUNT\n");
        return 2;
    }
    if (kth_client_open(NULL, &client, &why) != KTH_OK) {
        (void)fprintf(stderr, "batch: %s\n", why);
        return 1;
    }
    enum kth_status status = run(client, count);
    if (status != KTH_OK) {
        (void)fprintf(stderr, "batch: %s: %s\n", kth_status_name(status), kth_client_error(client));
    }
    kth_client_close(client, 0);
    return status == KTH_OK ? 0 : 1;
}
