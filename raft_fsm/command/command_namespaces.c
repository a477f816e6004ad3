/* command_namespaces.c - Adds the namespace option to enqueued jobs that have a unique key. */
#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/layout.h"

/* Appends the item for @spec with its unique key in the namespace @space. @content is the original
 * item without its id. Returns the command version that the new item requires. */
static uint8_t put_item(struct buffer *to, const struct job_spec *spec, struct slice content,
                        struct slice space)
{
    size_t begin = to->size;
    buffer_put(to, spec->id.bytes, KTH_ID_BYTES);
    buffer_put(to, content.data, (size_t)(spec->options.data - content.data));
    size_t options_at = to->size;
    struct slice options = job_options_content(spec->options);
    buffer_put(to, options.data, options.size);
    job_option_copy(to, spec->options, JOB_OPTION_CALLED_AT);
    if (space.size > 0) job_option_put(to, JOB_OPTION_NAMESPACE, space);
    job_option_copy(to, spec->options, JOB_OPTION_TRACE);
    if (to->failed) return COMMAND_VERSION;
    put_u16(to->data + begin + SPEC_OPTIONS_SIZE, (uint16_t)(to->size - options_at));
    uint8_t version = job_options_version(slice_of(to->data + options_at, to->size - options_at));
    buffer_put(to, spec->args.data, spec->args.size);
    return version;
}

void command_put_namespaces(struct buffer *to, struct slice enqueue,
                            const struct key_namespaces *spaces)
{
    struct command_enqueue jobs;
    struct job_spec spec;
    struct job_unique unique;
    struct slice content;
    const char *why = NULL;
    enum kth_status status = command_decode_enqueue(enqueue, &jobs, &why);
    KTH_ASSERT(status == KTH_OK);
    size_t begin = to->size;
    /* Version 3 also selects the layout of the result, so it is never lowered. */
    uint8_t version = jobs.version > COMMAND_VERSION_TRACED ? jobs.version : COMMAND_VERSION;
    buffer_put(to, enqueue.data, COMMAND_HEADER_BYTES + ITEMS_AT);
    while (enqueue_next(&jobs, &spec, &content, &status, &why)) {
        uint8_t needed = status == KTH_OK ? job_options_version(spec.options) : COMMAND_VERSION;
        if (status == KTH_OK && job_unique_find(spec.options, &unique)) {
            needed = put_item(to, &spec, content, spaces->find(spaces, spec.queue));
        } else {
            buffer_put(to, spec.id.bytes, KTH_ID_BYTES);
            buffer_put(to, content.data, content.size);
        }
        if (needed > version) version = needed;
    }
    if (to->failed) return;
    put_u32(to->data + begin, (uint32_t)(to->size - begin - COMMAND_HEADER_BYTES));
    to->data[begin + HEADER_VERSION] = version;
}
