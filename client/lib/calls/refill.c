#include "client/lib/calls/refill.h"

#include <stdlib.h>

#include "raft_fsm/base/word_hash.h"

#define KEYS_MIN  64u
#define PAGE_JOBS 500u

/* Unlinks and returns the refill of @batch, or returns NULL. */
static struct refill *take(struct kth_client *client, const struct kth_id *batch)
{
    shared_engine_lock(&client->engine);
    struct refill **at = &client->refills;
    while (*at != NULL && !kth_id_equal(&(*at)->batch, batch)) {
        at = &(*at)->next;
    }
    struct refill *refill = *at;
    if (refill != NULL) *at = refill->next;
    shared_engine_unlock(&client->engine);
    return refill;
}

static void keep(struct kth_client *client, struct refill *refill)
{
    shared_engine_lock(&client->engine);
    refill->next = client->refills;
    client->refills = refill;
    shared_engine_unlock(&client->engine);
}

void refill_forget(struct kth_client *client, const struct kth_id *batch)
{
    free(take(client, batch));
}

/* Adds the nonzero @hash to the set of keys. Returns false if the set already has it. */
static bool add_hash(struct refill *refill, uint64_t hash)
{
    size_t at = hash % refill->capacity;
    for (; refill->keys[at] != 0; at = (at + 1) % refill->capacity) {
        if (refill->keys[at] == hash) return false;
    }
    refill->keys[at] = hash;
    refill->key_count++;
    return true;
}

/* Returns a refill with the contents of @old, which may be NULL, and capacity for @count more keys.
 * Takes ownership of @old. Returns NULL if allocation fails. */
static struct refill *reserve(struct refill *old, size_t count)
{
    size_t wanted = 2 * ((old == NULL ? 0 : old->key_count) + count);
    if (old != NULL && old->capacity >= wanted) return old;
    size_t capacity = KEYS_MIN + 2 * wanted;
    struct refill *refill = calloc(1, sizeof *refill + capacity * sizeof *refill->keys);
    if (refill != NULL) {
        refill->capacity = capacity;
        refill->unknown = old == NULL ? 0 : old->unknown;
        for (size_t i = 0; old != NULL && i < old->capacity; i++) {
            if (old->keys[i] != 0) (void)add_hash(refill, old->keys[i]);
        }
    }
    free(old);
    return refill;
}

static uint64_t hash_text(uint64_t hash, struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        hash = word_hash_mix(hash + text.data[i]);
    }
    return word_hash_mix(hash + text.size);
}

static void judge(struct refill *refill, struct pending_job *job, uint8_t found, uint64_t removed)
{
    struct job_unique unique;
    bool is_member = found == 1;
    bool has_key = job_unique_find(job->spec.options, &unique);
    bool is_repeat =
        has_key && !add_hash(refill, hash_text(hash_text(0, job->spec.worker), unique.key) | 1);
    if ((!is_member && is_repeat) || (has_key && found == MEMBERSHIP_MAYBE_SKIPPED)) {
        pending_job_fail(job, KTH_ERR_DUPLICATE, "another job had the same unique key");
    } else if (is_member || ++refill->unknown <= removed) {
        pending_job_fail(job, KTH_ERR_EXISTS, "");
    } else {
        pending_job_fail(
            job, KTH_ERR_STATE,
            "the batch was closed without this job; enqueue it with another batch key");
    }
}

static enum kth_status check_page(struct kth_client *client, struct refill *refill,
                                  struct pending_job *jobs, size_t count)
{
    struct kth_id ids[PAGE_JOBS];
    struct membership_result found = {.removed = 0};
    struct call call;
    for (size_t i = 0; i < count; i++) {
        ids[i] = jobs[i].spec.id;
    }
    const struct query_membership query = {refill->batch, slice_of(ids, count * sizeof *ids)};
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_query_membership(&call.command, &query);
    enum kth_status status = client_request(client, &call);
    if (status == KTH_OK &&
        (membership_result_decode(call.body, &found) != KTH_OK || found.is_member.size != count)) {
        status = client_fail_format(client, "a check of a batch's members");
    }
    for (size_t i = 0; status == KTH_OK && i < found.is_member.size && i < count; i++) {
        if (jobs[i].status != KTH_ERR_UNKNOWN) continue;
        judge(refill, &jobs[i], found.is_member.data[i], found.removed);
    }
    call_release(&call);
    return status;
}

enum kth_status refill_check(struct kth_client *client, const struct kth_id *batch,
                             struct pending_job *jobs, size_t count)
{
    enum kth_status status = KTH_OK;
    struct refill *refill = reserve(take(client, batch), count);
    if (refill == NULL) return client_fail(client, KTH_ERR_NOMEM, REFILL_NO_MEMORY);
    refill->batch = *batch;
    for (size_t at = 0; status == KTH_OK && at < count; at += PAGE_JOBS) {
        size_t left = count - at;
        status = check_page(client, refill, jobs + at, left < PAGE_JOBS ? left : PAGE_JOBS);
    }
    keep(client, refill);
    return status;
}
