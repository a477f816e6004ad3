#include "client/lib/core/checkpoint.h"

#include <stdlib.h>

#include "client/lib/core/client.h"
#include "raft_fsm/base/text.h"

enum kth_status checkpoint_encode(const struct kth_checkpoint *checkpoint, struct buffer *to,
                                  const char **why_out)
{
    if (checkpoint == NULL || (checkpoint->data == NULL && checkpoint->size > 0)) {
        *why_out = "the checkpoint or its data is NULL";
        return KTH_ERR_MISUSE;
    }
    if (checkpoint->size > KTH_CHECKPOINT_MAX) {
        *why_out = "the checkpoint is larger than the limit of 32768 bytes";
        return KTH_ERR_TOO_LARGE;
    }
    const struct command_checkpoint save = {checkpoint->id, checkpoint->token, checkpoint->number,
                                            slice_of(checkpoint->data, checkpoint->size)};
    command_encode_checkpoint(to, &save);
    return KTH_OK;
}

enum kth_status checkpoint_read(struct slice body, struct kth_bytes **checkpoint_out)
{
    struct reader reader;
    reader_init(&reader, body);
    const struct slice data = read_slice32(&reader);
    if (!reader_done(&reader)) return KTH_ERR_FORMAT;
    struct kth_bytes *checkpoint = malloc(sizeof *checkpoint + data.size + 1);
    if (checkpoint == NULL) return KTH_ERR_NOMEM;
    char *copy = (char *)(checkpoint + 1);
    *checkpoint = (struct kth_bytes){.data = text_put(&copy, data), .size = data.size};
    *checkpoint_out = checkpoint;
    return KTH_OK;
}

enum kth_status kth_checkpoint_save(struct kth_client *client,
                                    const struct kth_checkpoint *checkpoint)
{
    struct call call;
    const char *why = NULL;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    enum kth_status status = checkpoint_encode(checkpoint, &call.command, &why);
    if (status != KTH_OK) return client_fail(client, status, "%s", why);
    return client_request_state(client, &call, "a checkpoint", NULL);
}

enum kth_status kth_checkpoint_load(struct kth_client *client, const struct kth_id *id,
                                    struct kth_bytes **checkpoint_out)
{
    struct call call;
    if (!client_begin_job(client, id, &call)) return KTH_ERR_MISUSE;
    if (checkpoint_out == NULL) {
        return client_fail(client, KTH_ERR_MISUSE, "checkpoint_out is NULL");
    }
    command_encode_query_checkpoint(&call.command, &(struct query_checkpoint){.id = *id});
    enum kth_status status = client_request(client, &call);
    if (status == KTH_OK) {
        status = client_decode_status(client, checkpoint_read(call.body, checkpoint_out),
                                      "a query for a checkpoint", "the checkpoint");
    }
    call_release(&call);
    return status;
}

void kth_checkpoint_free(struct kth_bytes *checkpoint)
{
    free(checkpoint);
}
