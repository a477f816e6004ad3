/* batch_members.c - Adds members to batches: repeatably to a keyed batch, or from a running member. */
#include <inttypes.h>
#include <kathikon/groups.h>
#include <stdio.h>

#include "client/lib/calls/refill.h"
#include "client/lib/core/client.h"
#include "client/lib/core/public_jobs.h"
#include "rpc/client/values/idempotency_key.h"
#include "rpc/json/user_input.h"

enum kth_status kth_id_from_key(const char *key, struct kth_id *id_out)
{
    if (key == NULL || id_out == NULL) return KTH_ERR_MISUSE;
    struct slice bare = user_input_bare(slice_text(key));
    if (bare.size < 1 || bare.size > IDEMPOTENCY_KEY_BYTES_MAX) return KTH_ERR_INVALID;
    *id_out = idempotency_key_id(bare, 0);
    return KTH_OK;
}

/* Every package derives this key, so that any of them can continue to fill the batch. */
void kth_batch_next_id(struct kth_keyed_batch *keyed, struct kth_id *id_out)
{
    char id[KTH_ID_TEXT_SIZE];
    char key[sizeof "batch::18446744073709551615" + KTH_ID_TEXT_SIZE];
    if (keyed == NULL || id_out == NULL) return;
    kth_id_format(&keyed->id, id);
    (void)snprintf(key, sizeof key, "batch:%s:%" PRIu64, id, keyed->position++);
    *id_out = idempotency_key_id(slice_text(key), 0);
}

enum kth_status kth_batch_enqueue(struct kth_client *client, struct kth_keyed_batch *keyed,
                                  struct kth_new_job *jobs, size_t count)
{
    return kth_batch_enqueue_with(client, keyed, jobs, NULL, count);
}

enum kth_status kth_batch_enqueue_with(struct kth_client *client, struct kth_keyed_batch *keyed,
                                       struct kth_new_job *jobs, const struct kth_job_rules *rules,
                                       size_t count)
{
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (keyed == NULL || (jobs == NULL && count > 0)) {
        return client_fail(client, KTH_ERR_MISUSE, "the argument keyed or jobs is NULL");
    }
    size_t wrong = public_jobs_find_unset(jobs, count);
    if (wrong < count) {
        return client_fail(client, KTH_ERR_MISUSE,
                           "jobs[%zu].size is wrong: call kth_new_job_init() first", wrong);
    }
    for (size_t i = 0; i < count; i++) {
        struct kth_new_job *job = &jobs[i];
        if (kth_id_is_zero(&job->id)) kth_batch_next_id(keyed, &job->id);
        job->batch = keyed->id;
    }
    if (!keyed->filled) return kth_enqueue_many_with(client, jobs, rules, count);
    struct public_jobs all;
    bool has_memory = public_jobs_init(&all, jobs, rules, count);
    enum kth_status status = has_memory ? refill_check(client, &keyed->id, all.pending, count)
                                        : client_fail(client, KTH_ERR_NOMEM, REFILL_NO_MEMORY);
    if (has_memory) public_jobs_report(&all);
    public_jobs_release(&all);
    return status;
}

bool kth_new_job_join(struct kth_new_job *job, const struct kth_claimed *running)
{
    if (job == NULL || running == NULL || kth_id_is_zero(&running->batch)) return false;
    job->batch = running->batch;
    job->member = running->id;
    job->member_token = running->token;
    return true;
}

bool kth_new_batch_join(struct kth_new_batch *batch, const struct kth_claimed *running)
{
    if (batch == NULL || running == NULL || kth_id_is_zero(&running->batch)) return false;
    batch->outer = running->batch;
    batch->member = running->id;
    batch->member_token = running->token;
    return true;
}
