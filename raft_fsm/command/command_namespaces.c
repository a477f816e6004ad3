/* command_namespaces.c - Adds the namespace option to enqueued jobs that have a unique key. */
#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/layout.h"

/* Appends the item for @spec with its unique key in the namespace @space. @content is the original
 * item without its id. Returns true if the new item requires version 2 of the command. */
static bool put_item(struct buffer *to, const struct job_spec *spec, struct slice content,
                     struct slice space)
{
    struct slice trace;
    size_t begin = to->size;
    buffer_put(to, spec->id.bytes, KTH_ID_BYTES);
    buffer_put(to, content.data, (size_t)(spec->options.data - content.data));
    size_t options_at = to->size;
    struct slice options = job_options_untraced(spec->options);
    buffer_put(to, options.data, options.size);
    if (space.size > 0) job_option_put(to, JOB_OPTION_NAMESPACE, space);
    bool has_trace = job_option_find(spec->options, JOB_OPTION_TRACE, &trace);
    if (has_trace) job_option_put(to, JOB_OPTION_TRACE, trace);
    if (to->failed) return true;
    put_u16(to->data + begin + SPEC_OPTIONS_SIZE, (uint16_t)(to->size - options_at));
    buffer_put(to, spec->args.data, spec->args.size);
    return has_trace || space.size > 0;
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
    bool is_later = false;
    buffer_put(to, enqueue.data, COMMAND_HEADER_BYTES + ITEMS_AT);
    while (enqueue_next(&jobs, &spec, &content, &status, &why)) {
        if (status == KTH_OK && job_unique_find(spec.options, &unique)) {
            is_later |= put_item(to, &spec, content, spaces->find(spaces, spec.queue));
        } else {
            buffer_put(to, spec.id.bytes, KTH_ID_BYTES);
            buffer_put(to, content.data, content.size);
            is_later |= spec.traced;
        }
    }
    if (to->failed) return;
    put_u32(to->data + begin, (uint32_t)(to->size - begin - COMMAND_HEADER_BYTES));
    to->data[begin + HEADER_VERSION] = is_later ? COMMAND_VERSION_TRACED : COMMAND_VERSION;
}
