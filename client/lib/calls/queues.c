/* queues.c - Configures, pauses, purges and deletes queues. */
#include <stdlib.h>
#include <string.h>

#include "client/lib/core/client.h"
#include "raft_fsm/base/text.h"

enum kth_status client_begin_queue(struct kth_client *client, const char *queue,
                                   struct slice *name_out)
{
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (queue == NULL) return client_fail(client, KTH_ERR_MISUSE, "queue is NULL");
    struct slice name = slice_text(queue);
    if (!text_is_queue_name(name)) {
        bool has_space = strchr(queue, ' ') != NULL; /* A trailing space is easy to miss. */
        return client_fail(client, KTH_ERR_INVALID,
                           "invalid queue name: expected 1 to 128 bytes of [A-Za-z0-9._:/-]%s",
                           has_space ? ", but the name contains a space" : "");
    }
    *name_out = name;
    return KTH_OK;
}

/* One allocation for a struct kth_queue_info and the queue's name. The struct is the first field,
 * so calling free() on it frees everything. */
struct queue_holder {
    struct kth_queue_info info;
    char name[KTH_QUEUE_NAME_MAX + 1];
};

static enum kth_status decode_info(struct kth_client *client, struct slice body,
                                   struct kth_queue_info **info_out)
{
    struct queue_result found;
    if (queue_result_decode(body, &found) != KTH_OK || !text_is_queue_name(found.row.name)) {
        return client_fail_format(client, "a queue request");
    }
    struct queue_holder *holder = calloc(1, sizeof *holder);
    if (holder == NULL) {
        return client_fail(client, KTH_ERR_NOMEM,
                           "not enough memory for the queue's details in the client");
    }
    memcpy(holder->name, found.row.name.data, found.row.name.size);
    holder->info.queue.name = holder->name;
    holder->info.queue.oldest_available_ms = found.row.oldest_available_ms;
    memcpy(holder->info.queue.counts, found.row.counts, sizeof found.row.counts);
    holder->info.settings = found.settings;
    holder->info.rate_left = found.rate_left;
    *info_out = &holder->info;
    return KTH_OK;
}

/* Runs and releases @call, whose result is a queue. @info_out may be NULL. */
static enum kth_status request_info(struct kth_client *client, struct call *call,
                                    struct kth_queue_info **info_out)
{
    enum kth_status status = client_request(client, call);
    if (status == KTH_OK && info_out != NULL) status = decode_info(client, call->body, info_out);
    call_release(call);
    return status;
}

enum kth_status kth_queue(struct kth_client *client, const char *queue,
                          struct kth_queue_info **info_out)
{
    struct command_queue_name query;
    struct call call;
    enum kth_status status = client_begin_queue(client, queue, &query.queue);
    if (status != KTH_OK) return status;
    if (info_out == NULL) return client_fail(client, KTH_ERR_MISUSE, "info_out is NULL");
    client_query(client, &call);
    command_encode_queue_name(&call.command, QUERY_QUEUE, &query);
    return request_info(client, &call, info_out);
}

enum kth_status kth_queue_set(struct kth_client *client, const char *queue, uint32_t mask,
                              const struct kth_queue_settings *settings,
                              struct kth_queue_info **info_out)
{
    struct command_queue_set set = {.mask = mask};
    struct call call;
    enum kth_status status = client_begin_queue(client, queue, &set.queue);
    if (status != KTH_OK) return status;
    if (settings == NULL) return client_fail(client, KTH_ERR_MISUSE, "settings is NULL");
    set.settings = *settings;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_queue_set(&call.command, &set);
    return request_info(client, &call, info_out);
}

enum kth_status kth_queue_pause(struct kth_client *client, const char *queue, const char *reason,
                                struct kth_queue_info **info_out)
{
    struct command_queue_pause pause = {.reason = slice_text(reason == NULL ? "" : reason)};
    struct call call;
    enum kth_status status = client_begin_queue(client, queue, &pause.queue);
    if (status != KTH_OK) return status;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_queue_pause(&call.command, &pause);
    return request_info(client, &call, info_out);
}

enum kth_status kth_queue_paused(struct kth_client *client, const char *queue,
                                 struct kth_queue_note *note_out)
{
    struct command_queue_name query;
    struct pause_result pause;
    struct call call;
    enum kth_status status = client_begin_queue(client, queue, &query.queue);
    if (status != KTH_OK) return status;
    if (note_out == NULL) return client_fail(client, KTH_ERR_MISUSE, "note_out is NULL");
    client_query(client, &call);
    command_encode_queue_name(&call.command, QUERY_PAUSE, &query);
    status = client_request(client, &call);
    if (status == KTH_OK && pause_result_decode(call.body, &pause) != KTH_OK) {
        status = client_fail_format(client, "a pause request");
    }
    if (status == KTH_OK) {
        *note_out = (struct kth_queue_note){.since_at_ms = pause.since_ms};
        if (pause.by.size > 0) memcpy(note_out->by, pause.by.data, pause.by.size);
        if (pause.reason.size > 0) memcpy(note_out->reason, pause.reason.data, pause.reason.size);
    }
    call_release(&call);
    return status;
}

static_assert(sizeof(((struct kth_queue_note *)0)->by) == KTH_USER_NAME_MAX + 1 &&
                  sizeof(((struct kth_queue_note *)0)->reason) == KTH_PAUSE_REASON_MAX + 1,
              "the fields must hold the longest strings that pause_result_decode() accepts");

void kth_queue_info_free(struct kth_queue_info *info)
{
    free(info);
}

enum kth_status kth_queue_delete(struct kth_client *client, const char *queue)
{
    struct command_queue_name name;
    struct call call;
    enum kth_status status = client_begin_queue(client, queue, &name.queue);
    if (status != KTH_OK) return status;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_queue_name(&call.command, COMMAND_QUEUE_DELETE, &name);
    return client_request_and_release(client, &call);
}

void kth_purge_init(struct kth_purge *purge)
{
    if (purge != NULL) *purge = (struct kth_purge){.size = sizeof *purge, .limit = KTH_PURGE_MAX};
}

enum kth_status kth_queue_purge(struct kth_client *client, const char *queue,
                                struct kth_purge *purge)
{
    struct command_queue_purge command = {};
    struct purge_result result;
    struct call call;
    enum kth_status status = client_begin_queue(client, queue, &command.queue);
    if (status != KTH_OK) return status;
    if (purge == NULL || purge->size != sizeof *purge) {
        return client_fail(client, KTH_ERR_MISUSE,
                           "the argument 'purge' is not initialized: call kth_purge_init() first");
    }
    if (purge->state <= 0 || purge->state >= KTH_JOB_STATE_COUNT) {
        return client_fail(client, KTH_ERR_INVALID, "state is not a valid enum kth_job_state");
    }
    command.state = (uint8_t)purge->state;
    command.limit = purge->limit;
    command.before_ms = purge->before_ms;
    command.order_max = purge->mark;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_queue_purge(&call.command, &command);
    status = client_request(client, &call);
    if (status == KTH_OK && purge_result_decode(call.body, &result) != KTH_OK) {
        status = client_fail_format(client, "a purge request");
    }
    call_release(&call);
    if (status != KTH_OK) return status;
    purge->mark = result.order_max;
    purge->removed = result.removed;
    purge->left = result.left;
    purge->more = result.more != 0;
    return KTH_OK;
}
