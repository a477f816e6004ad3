#include "client/cli/dump/dump_callbacks.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/core/client.h"

#define PAGE 1000u

struct callback {
    struct kth_id id;
    int64_t members;
};

static int by_id(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct kth_id));
}

static void add(struct buffer *callbacks, const struct kth_id *batch, int64_t members)
{
    const struct callback callback = {.id = batch_job_id(batch), .members = members};
    buffer_put(callbacks, &callback, sizeof(callback));
}

/* Sorts the entries, and adds up those with the same id. */
static void sum_up(struct buffer *callbacks)
{
    struct callback *all = (struct callback *)(void *)callbacks->data;
    size_t count = callbacks->size / sizeof(*all);
    size_t last = 0;
    if (count == 0) return;
    qsort(all, count, sizeof(*all), by_id);
    for (size_t i = 1; i < count; i++) {
        if (by_id(&all[last], &all[i]) == 0) {
            all[last].members += all[i].members;
        } else {
            all[++last] = all[i];
        }
    }
    callbacks->size = (last + 1) * sizeof(*all);
}

enum kth_status dump_callbacks_read(struct kth_client *client, struct buffer *callbacks)
{
    struct kth_batch_list *list = NULL;
    do {
        struct kth_batch_list *before = list;
        enum kth_status status =
            kth_batches(client, PAGE, before == NULL ? NULL : before->cursor, &list);
        kth_batch_list_free(before);
        if (status != KTH_OK) {
            buffer_clear(callbacks);
            return status == KTH_ERR_REFUSED ? KTH_OK : status;
        }
        for (size_t i = 0; i < list->count; i++) {
            const struct kth_batch *batch = &list->batches[i];
            add(callbacks, &batch->id, (int64_t)batch->members);
            /* A nested batch is a member, but not a job. */
            if (!kth_id_is_zero(&batch->outer)) add(callbacks, &batch->outer, -1);
        }
    } while (list->cursor != NULL);
    kth_batch_list_free(list);
    sum_up(callbacks);
    if (!callbacks->failed) return KTH_OK;
    return client_fail(client, KTH_ERR_NOMEM, "not enough memory for the list of batches");
}

uint64_t dump_callbacks_members(const struct buffer *callbacks, const struct kth_id *id)
{
    if (callbacks->size == 0) return 0;
    const struct callback *found =
        bsearch(id, callbacks->data, callbacks->size / sizeof(*found), sizeof(*found), by_id);
    return found != NULL && found->members > 0 ? (uint64_t)found->members : 0;
}
