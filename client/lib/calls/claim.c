/* claim.c - Claims jobs under leases. A retried claim reuses its sequence number, so the cluster
 * returns the same jobs again if the first response was lost. */
#include <stdlib.h>
#include <string.h>

#include "client/lib/core/lists.h"
#include "client/lib/core/rules.h"
#include "raft_fsm/base/text.h"
#include "rpc/client/os.h"
#include "rpc/client/values/payload.h"

void kth_claim_options_init(struct kth_claim_options *options)
{
    if (options != NULL) *options = (struct kth_claim_options){.size = sizeof *options};
}

/* ---- Decoding responses ---- */

static struct slice meta_of(const struct claimed_job *job)
{
    struct slice meta = slice_of(NULL, 0);
    if (job->options.size > 0) (void)job_option_find(job->options, JOB_OPTION_META, &meta);
    return meta;
}

static struct slice group_of(const struct claimed_job *job)
{
    struct job_group group = {.limit = 0};
    if (job->options.size > 0) (void)job_group_find(job->options, &group);
    return group.key;
}

/* struct kth_claimed cannot grow, so the group's key follows the metadata and its NUL. */
const char *kth_claimed_group(const struct kth_claimed *job)
{
    if (job == NULL || job->meta == NULL) return NULL;
    const char *group = (const char *)job->meta + job->meta_size + 1;
    return group[0] == '\0' ? NULL : group;
}

static struct job_occurrence occurrence_of(struct slice options)
{
    struct job_occurrence occurrence = {.at_ms = 0};
    if (options.size > 0) (void)job_occurrence_find(options, &occurrence);
    return occurrence;
}

/* The schedule's name follows the group's key and its NUL. */
const char *kth_claimed_schedule(const struct kth_claimed *job, uint64_t *occurrence_ms_out)
{
    if (occurrence_ms_out != NULL) *occurrence_ms_out = 0;
    if (job == NULL || job->meta == NULL) return NULL;
    const char *group = (const char *)job->meta + job->meta_size + 1;
    const char *schedule = group + strlen(group) + 1;
    if (schedule[0] == '\0') return NULL;
    if (occurrence_ms_out != NULL) {
        *occurrence_ms_out = occurrence_of(client_claimed_record(job).options).at_ms;
    }
    return schedule;
}

/* Likewise, the size of the encoded options and their bytes follow the arguments and their NUL. */
static void put_options(char **at, struct slice options)
{
    put_u32((uint8_t *)*at, (uint32_t)options.size);
    *at += sizeof(uint32_t);
    (void)text_put(at, options);
}

struct claimed_job client_claimed_record(const struct kth_claimed *job)
{
    const uint8_t *options = (const uint8_t *)job->args + job->args_size + 1;
    return (struct claimed_job){
        .id = job->id,
        .token = job->token,
        .lease_ms = job->lease_ms,
        .attempt = job->attempt,
        .max_attempts = job->max_attempts,
        .priority = job->priority,
        .inserted_at_ms = job->inserted_at_ms,
        .scheduled_at_ms = job->scheduled_at_ms,
        .queue = slice_text(job->queue),
        .worker = slice_text(job->worker),
        .args = slice_of(job->args, job->args_size),
        .options = slice_of(options + sizeof(uint32_t), get_u32(options)),
    };
}

/* Decompresses a job's arguments. Damage is reported per job, so the claim's other jobs still
 * run. */
static void put_args(char **at, const struct claimed_job *job, struct kth_claimed *claimed)
{
    bool good = payload_unpack(job->args, job->args_raw, *at);
    claimed->status = good ? KTH_OK : KTH_ERR_CORRUPT;
    claimed->args_size = good ? payload_size(job->args, job->args_raw) : 0;
    claimed->args = *at;
    (*at)[claimed->args_size] = '\0';
    *at += claimed->args_size + 1;
}

/* Returns how many extra bytes the next job needs for its decompressed arguments and options. */
static size_t more_for_args(struct reader *reader)
{
    struct claimed_job job;
    if (!claimed_job_next(reader, &job)) return 0;
    return payload_size(job.args, job.args_raw) + sizeof(uint32_t) + job.options.size + 1;
}

static bool take_claimed(struct reader *reader, void *to, char **texts)
{
    struct kth_claimed *claimed = to;
    struct claimed_job job;
    if (!claimed_job_next(reader, &job)) return false;
    *claimed = (struct kth_claimed){
        .id = job.id,
        .token = job.token,
        .lease_ms = job.lease_ms,
        .attempt = job.attempt,
        .max_attempts = job.max_attempts,
        .priority = job.priority,
        .inserted_at_ms = job.inserted_at_ms,
        .scheduled_at_ms = job.scheduled_at_ms,
        .queue = text_put(texts, job.queue),
        .worker = text_put(texts, job.worker),
        .meta_size = meta_of(&job).size,
    };
    claimed->meta = text_put(texts, meta_of(&job));
    (void)text_put(texts, group_of(&job)); /* See kth_claimed_group(). */
    (void)text_put(texts, occurrence_of(job.options).schedule);
    put_args(texts, &job, claimed);
    put_options(texts, job.options);
    (void)job_batch_find(job.options, &claimed->batch);
    return true;
}

const struct list_kind list_claimed = {LIST_ALL,     sizeof(struct kth_claimed),
                                       take_claimed, more_for_args,
                                       "a claim",    "the jobs; the next claim will return them"};

void kth_claimed_list_free(struct kth_claimed_list *list)
{
    free(list);
}

static bool take_held(struct reader *reader, void *to, char **texts)
{
    struct held_lease held;
    (void)texts;
    if (!held_lease_next(reader, &held)) return false;
    *(struct kth_held *)to = (struct kth_held){
        .id = held.id,
        .token = held.token,
        .cancel_requested = (held.flags & HELD_CANCEL_REQUESTED) != 0,
    };
    return true;
}

const struct list_kind list_held = {LIST_LEASES, sizeof(struct kth_held), take_held,
                                    NULL,        "a heartbeat",           "the leases"};

void kth_held_list_free(struct kth_held_list *list)
{
    free(list);
}

/* ---- Claim ---- */

/* Encodes the claim with its remaining wait time before each attempt. */
static bool prepare(struct call *call, uint64_t now_ms)
{
    struct client_claim *claim = call->context;
    claim->command.wait_ms = call_wait_left_ms(claim->wait_until_ms, now_ms);
    buffer_clear(&call->command);
    command_encode_claim(&call->command, &claim->command);
    return !call->command.failed;
}

void client_claim_init_call(struct client_claim *claim, struct call *call)
{
    call_init(call, KTH_COMMAND_BYTES_MAX);
    call->prepare = prepare;
    call->wants_details = true;
    call->context = claim;
}

static enum kth_status reject(enum kth_status status, const char *why, const char **why_out)
{
    *why_out = why;
    return status;
}

enum kth_status client_claim_read(const struct kth_claim_options *options,
                                  struct command_claim *command, const char **why_out)
{
    *command = (struct command_claim){
        .count_max = options->count_max == 0 ? 1 : options->count_max,
        .lease_ms = options->lease_ms,
        .queue_count = 1,
        .queues = {slice_text("default")},
    };
    if (options->size != sizeof *options) {
        return reject(KTH_ERR_MISUSE, "options.size is wrong: call kth_claim_options_init() first",
                      why_out);
    }
    if (command->count_max > KTH_CLAIM_COUNT_MAX) {
        return reject(KTH_ERR_INVALID, "count_max is over the limit of 1000 jobs per claim",
                      why_out);
    }
    if (options->lease_ms != 0 &&
        (options->lease_ms < KTH_LEASE_MS_MIN || options->lease_ms > KTH_LEASE_MS_MAX)) {
        return reject(KTH_ERR_INVALID,
                      "lease_ms must be 0 (for the default) or between 1000 and 86400000 (1 second "
                      "to 24 hours)",
                      why_out);
    }
    if (options->wait_ms > KTH_WAIT_MS_MAX) {
        return reject(KTH_ERR_INVALID, "wait_ms is over the limit of 600000 (10 minutes)", why_out);
    }
    if (options->queues == NULL) return KTH_OK;
    if (options->queue_count < 1 || options->queue_count > KTH_CLAIM_QUEUES_MAX) {
        return reject(KTH_ERR_INVALID, "queue_count must be between 1 and 64", why_out);
    }
    command->queue_count = (uint16_t)options->queue_count;
    for (size_t i = 0; i < options->queue_count; i++) {
        command->queues[i] = slice_text(options->queues[i] == NULL ? "" : options->queues[i]);
        if (!text_is_queue_name(command->queues[i])) {
            return reject(
                KTH_ERR_INVALID,
                "invalid queue name in queues: expected 1 to 128 bytes of [A-Za-z0-9._:/-]",
                why_out);
        }
        if (options->weights == NULL) continue;
        if (options->weights[i] > KTH_WEIGHT_MAX) {
            return reject(KTH_ERR_INVALID, "a queue weight is over the limit of 1000", why_out);
        }
        command->weights[i] = options->weights[i];
    }
    return KTH_OK;
}

/* Sends one claim on an open session that this thread has acquired. */
static enum kth_status run_claim(struct kth_client *client, struct client_session *session,
                                 struct client_claim *claim, uint64_t deadline_ms,
                                 struct kth_claimed_list **list_out)
{
    struct call call;
    claim->command.session = session->id;
    claim->command.claim_no = session->claim_no;
    client_claim_init_call(claim, &call);
    enum kth_status status = client_run(client, &call, deadline_ms);
    if (status == KTH_OK) {
        status = client_decode_status(client, list_read(call.body, &list_claimed, list_out),
                                      list_claimed.what, list_claimed.allocation);
    }
    shared_engine_lock(&client->engine);
    client_session_claimed(session, status, *list_out);
    shared_engine_unlock(&client->engine);
    if (status == KTH_ERR_SESSION) client_session_forget(client, session);
    call_release(&call);
    return status;
}

enum kth_status kth_claim(struct kth_client *client, const struct kth_claim_options *options,
                          struct kth_claimed_list **list_out)
{
    struct kth_claim_options defaults;
    struct client_claim claim = {.wait_until_ms = 0};
    const char *why = NULL;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (list_out == NULL) return client_fail(client, KTH_ERR_MISUSE, "list_out is NULL");
    kth_claim_options_init(&defaults);
    if (options == NULL) options = &defaults;
    enum kth_status status = client_claim_read(options, &claim.command, &why);
    if (status != KTH_OK) return client_fail(client, status, "%s", why);

    uint64_t deadline_ms = client_deadline_ms(client, options->wait_ms);
    uint64_t wait_until_ms = os_now_ms() + options->wait_ms;
    struct client_session *session = client_session_acquire(client, deadline_ms);
    if (session == NULL) {
        return client_fail(client, KTH_ERR_TIMEOUT,
                           "timed out because 64 other threads are claiming jobs with this client, "
                           "which is the limit");
    }
    /* Split a long wait into intervals with keepalives between them, so the session does not
     * expire. */
    for (bool again = true; again;) {
        struct kth_claimed_list *list = NULL;
        bool repeated = session->in_doubt;
        status = client_session_open(client, session, deadline_ms);
        claim.wait_until_ms =
            client_wait_interval_end_ms(client->session_ttl_ms, os_now_ms(), wait_until_ms);
        if (status == KTH_OK) status = run_claim(client, session, &claim, deadline_ms, &list);
        again = status == KTH_OK && list->count == 0 &&
                client_should_wait_again(repeated, claim.wait_until_ms, os_now_ms(), wait_until_ms);
        if (again) {
            kth_claimed_list_free(list);
        } else if (status == KTH_OK) {
            *list_out = list;
        }
    }
    client_session_release(client, session);
    return status;
}
