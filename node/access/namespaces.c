#include "node/access/authorize.h"

struct caller_namespaces {
    struct key_namespaces base; /* Must be first, because find() casts from this field. */
    const struct rights *rights;
};

static struct slice find(const struct key_namespaces *base, struct slice queue)
{
    const struct caller_namespaces *own = (const struct caller_namespaces *)(const void *)base;
    return rights_key_namespace(own->rights, queue);
}

/* Encodes the BATCH_OPEN command again, with the caller's queue pattern as the batch's owner. Only
 * a batch without a callback job needs an owner. */
static void put_batch(struct buffer *to, const struct authorization *a)
{
    struct command_batch_open open = authorized_command(a)->batch_open;
    open.owner = rights_owner_pattern(&a->caller->rights);
    open.is_when_default = false; /* It concerns only a callback job, and excludes an owner. */
    command_encode_batch_open(to, &open);
}

/* Encodes the command with a namespace for each unique key. */
static void put_jobs(struct buffer *to, const struct authorization *a,
                     const struct key_namespaces *spaces)
{
    const struct command *command = authorized_command(a);
    struct buffer job;
    if (command->type != COMMAND_SCHEDULE_SET) {
        /* A BATCH_ADD command ends with an embedded ENQUEUE command. */
        bool is_inside = command->type == COMMAND_BATCH_ADD;
        size_t head = is_inside ? a->bytes.size - command->batch_add.jobs.size : 0;
        buffer_put(to, a->bytes.data, head);
        command_put_namespaces(to, slice_of(a->bytes.data + head, a->bytes.size - head), spaces);
        if (!to->failed) put_u32(to->data, (uint32_t)(to->size - COMMAND_HEADER_BYTES));
        return;
    }
    struct command_schedule_set set = command->schedule_set;
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    command_put_namespaces(&job, set.job, spaces);
    set.job = buffer_slice(&job);
    command_encode_schedule_set(to, &set);
    if (job.failed) to->failed = true;
    buffer_release(&job);
}

static bool is_owned(const struct authorization *a)
{
    return a->command->type == COMMAND_BATCH_OPEN && a->command->batch_open.job.size == 0 &&
           rights_owner_pattern(&a->caller->rights).size > 0;
}

bool namespaces_are_needed(const struct authorization *a)
{
    return is_owned(a) || a->asks_for_keys;
}

enum kth_status namespaces_assign(struct authorization *a, struct error *err)
{
    const struct caller_namespaces own = {{find}, &a->caller->rights};
    struct buffer encoded;
    buffer_init(&encoded, KTH_COMMAND_BYTES_MAX);
    if (is_owned(a)) {
        put_batch(&encoded, a);
    } else {
        put_jobs(&encoded, a, &own.base);
    }
    if (encoded.failed) {
        buffer_release(&encoded);
        return error_set(
            err, KTH_ERR_INVALID,
            "the request is too large: send fewer jobs per request. The node adds your queue "
            "pattern (up to %u bytes) to each unique key, which counts toward the size",
            KTH_PATTERN_MAX);
    }
    buffer_release(&a->own);
    a->own = encoded;
    a->bytes = buffer_slice(&a->own);
    return KTH_OK;
}
