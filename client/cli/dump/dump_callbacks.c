#include "client/cli/dump/dump_callbacks.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/core/client.h"

#define PAGE 1000u

struct callback {
    struct kth_id id;
    int64_t members;
};

struct known_batch {
    struct kth_id id;
    struct kth_id outer; /* Zero if there is none, or if the batch has finished. */
    size_t task_at;
    size_t task_size; /* 0 if no callback job is pending. */
};

void dump_callbacks_init(struct dump_callbacks *callbacks)
{
    buffer_init(&callbacks->counts, SIZE_MAX);
    buffer_init(&callbacks->batches, SIZE_MAX);
    buffer_init(&callbacks->tasks, SIZE_MAX);
}

void dump_callbacks_release(struct dump_callbacks *callbacks)
{
    buffer_release(&callbacks->counts);
    buffer_release(&callbacks->batches);
    buffer_release(&callbacks->tasks);
}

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

static void add_batch(struct dump_callbacks *callbacks, const struct kth_batch *batch)
{
    struct known_batch known = {.id = batch->id, .task_at = callbacks->tasks.size};
    if (batch->ended_at_ms == 0) {
        known.outer = batch->outer;
        /* A cancelled batch creates no callback job. */
        known.task_size = batch->need == UINT32_MAX ? 0 : strlen(batch->worker);
        buffer_put(&callbacks->tasks, batch->worker, known.task_size);
    }
    buffer_put(&callbacks->batches, &known, sizeof(known));
    add(&callbacks->counts, &batch->id, (int64_t)batch->members);
    /* A nested batch is a member, but not a job. */
    if (!kth_id_is_zero(&batch->outer)) add(&callbacks->counts, &batch->outer, -1);
}

enum kth_status dump_callbacks_read(struct kth_client *client, struct dump_callbacks *callbacks)
{
    struct kth_batch_list *list = NULL;
    do {
        struct kth_batch_list *before = list;
        enum kth_status status =
            kth_batches(client, PAGE, before == NULL ? NULL : before->cursor, &list);
        kth_batch_list_free(before);
        if (status != KTH_OK) {
            buffer_clear(&callbacks->counts);
            buffer_clear(&callbacks->batches);
            return status == KTH_ERR_REFUSED ? KTH_OK : status;
        }
        for (size_t i = 0; i < list->count; i++) {
            add_batch(callbacks, &list->batches[i]);
        }
    } while (list->cursor != NULL);
    kth_batch_list_free(list);
    sum_up(&callbacks->counts);
    size_t count = callbacks->batches.size / sizeof(struct known_batch);
    if (count > 0) qsort(callbacks->batches.data, count, sizeof(struct known_batch), by_id);
    if (!callbacks->counts.failed && !callbacks->batches.failed && !callbacks->tasks.failed) {
        return KTH_OK;
    }
    return client_fail(client, KTH_ERR_NOMEM, "not enough memory for the list of batches");
}

/* Returns the entry of @size bytes that starts with @id in the sorted @entries, or NULL. */
static const void *find(const struct buffer *entries, size_t size, const struct kth_id *id)
{
    if (entries->size == 0) return NULL;
    return bsearch(id, entries->data, entries->size / size, size, by_id);
}

uint64_t dump_callbacks_members(const struct dump_callbacks *callbacks, const struct kth_id *id)
{
    const struct callback *found = find(&callbacks->counts, sizeof(*found), id);
    return found != NULL && found->members > 0 ? (uint64_t)found->members : 0;
}

void dump_callbacks_add_pending(const struct dump_callbacks *callbacks, const struct kth_id *id,
                                struct json_out *out)
{
    char key[KTH_ID_TEXT_SIZE];
    const struct known_batch *batch = find(&callbacks->batches, sizeof(*batch), id);
    if (batch == NULL) return;
    json_add_object(out, "pending_callbacks");
    for (unsigned depth = 0; batch != NULL && depth < KTH_BATCH_DEPTH_MAX; depth++) {
        kth_id_format(&batch->id, key);
        if (batch->task_size > 0) {
            json_add_text(out, key,
                          slice_of(callbacks->tasks.data + batch->task_at, batch->task_size));
        }
        batch = find(&callbacks->batches, sizeof(*batch), &batch->outer);
    }
    json_close_object(out);
}
