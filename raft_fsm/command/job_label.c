#include "raft_fsm/command/job_label.h"

#include "raft_fsm/base/text.h"
#include "raft_fsm/command/queries/operate.h"

/* Returns the rest of @text if it has @word at @offset, or else an empty slice. */
static struct slice after(struct slice text, size_t offset, struct slice word)
{
    size_t end = offset + word.size;
    bool has_word = text.size >= end && slice_equal(slice_of(text.data + offset, word.size), word);
    return has_word ? slice_of(text.data + end, text.size - end) : slice_of(NULL, 0);
}

size_t job_label_offset(struct slice meta)
{
    /* A user's name has no quotes. */
    const struct slice sender = after(meta, 0, slice_text(JOB_MESSAGE_PREFIX));
    const uint8_t *quote = sender.size == 0 ? NULL : memchr(sender.data, '"', sender.size);
    return quote == NULL ? 0 : (size_t)(quote + 1 - meta.data);
}

bool job_options_are_message(struct slice options)
{
    struct slice meta;
    return job_option_find(options, JOB_OPTION_META, &meta) && job_label_offset(meta) > 0;
}

struct slice job_label(struct slice options, struct slice otherwise,
                       uint8_t memory[KTH_WORKER_NAME_MAX])
{
    struct slice meta;
    size_t offset = job_option_find(options, JOB_OPTION_META, &meta) ? job_label_offset(meta) : 0;
    if (offset == 0) {
        struct slice kept;
        return job_option_find(options, JOB_OPTION_HIDDEN, &kept) && kept.size > 0 ? kept
                                                                                   : otherwise;
    }
    const struct slice text = after(meta, offset, slice_text(",\"" JOB_LABEL_KEY "\":\""));
    struct slice label = {.data = memory};
    for (size_t at = 0; at < text.size; at++) {
        if (text.data[at] == '"') {
            return label.size > 0 && text_is_printable_utf8(label) ? label : otherwise;
        }
        /* Printable text needs only the escapes \\ and \". */
        if (text.data[at] == '\\') at++;
        if (at == text.size || label.size == KTH_WORKER_NAME_MAX) break;
        memory[label.size++] = text.data[at];
    }
    return otherwise;
}

bool job_has_task(struct slice options, struct slice worker, struct slice name)
{
    uint8_t memory[KTH_WORKER_NAME_MAX];
    return slice_equal(job_label(options, worker, memory), name);
}
