#include "raft_fsm/command/queries/operate.h"

#include "raft_fsm/base/memory.h"
#include "raft_fsm/command/job_label.h"
#include "raft_fsm/command/layout.h"

/* ---- Requests ---- */

static bool returns_jobs(uint16_t type)
{
    switch (type) {
    case QUERY_JOB:
    case QUERY_JOB_ROW:
    case QUERY_WAIT:
    case QUERY_HOLDER:
    case QUERY_JOBS:
    case QUERY_DEAD:
    case QUERY_SEARCH:
    case QUERY_FIND:
    case QUERY_SELECT:
    case QUERY_MEMBERS:
    case QUERY_BEFORE:
    case QUERY_SCHEDULE:
    case QUERY_SCHEDULES:
    case QUERY_BATCH:
    case QUERY_BATCHES: return true;
    default: return false;
    }
}

/* The scan compares a text only with the ids of hidden jobs, which is useless for other texts. */
static bool operate_allows_select(const struct command *command)
{
    const struct query_select *query = &command->query_select;
    const struct slice text = query->where.by.text;
    if (text.size == 0) return command->accepts_hidden || query->rows > ROWS_NONE;
    return command->accepts_hidden &&
           (query->where.scope != SCOPE_QUEUE || select_text_may_be_id(text));
}

/* No text is compared with the contents, because even the number of matches reveals them. */
static bool operate_allows(const struct command *command)
{
    switch (command->type) {
    case COMMAND_CANCEL:
    case COMMAND_RETRY:
    case COMMAND_RERUN:
    case COMMAND_QUEUE_PAUSE:
    case COMMAND_GROUP_RESUME:
    case COMMAND_SCHEDULE_PAUSE:
    case COMMAND_SCHEDULE_RESUME:
    case QUERY_EVENTS:
    case QUERY_GROUPS:
    case QUERY_DEPENDENTS:
    case QUERY_DOWNSTREAM:
    case QUERY_CAUSE:
    case QUERY_CAUSES: return true;
    case COMMAND_QUEUE_SET: return command->queue_set.mask == KTH_QUEUE_PAUSED;
    case COMMAND_DEAD: return command->dead.action == DEAD_RETRY;
    case QUERY_ERRORS:
    case QUERY_ERROR_TYPES: return command->search.text.size == 0;
    case QUERY_SEARCH: return command->accepts_hidden && command->search.text.size == 0;
    case QUERY_FIND: return command->accepts_hidden && command->query_find.search.text.size == 0;
    case QUERY_SELECT: return operate_allows_select(command);
    default: return command->accepts_hidden; /* See query_can_hide(). */
    }
}

uint8_t command_verbs(const struct command *command)
{
    uint8_t verbs = command->type == QUERY_QUEUES
                        ? query_page_verbs(QUERY_QUEUES, &command->query_page)
                        : (uint8_t)command_info(command->type)->verb;
    verbs &= (uint8_t)~COMMAND_VERB_OPERATE;
    return operate_allows(command) ? verbs | COMMAND_VERB_OPERATE : verbs;
}

bool query_can_hide(const uint8_t *header)
{
    uint16_t type = get_u16(header + HEADER_TYPE);
    /* Version 2 of QUERY_QUEUES lists the queues whose jobs the client can list. */
    return returns_jobs(type) || (type == QUERY_QUEUES && header[HEADER_VERSION] == 2);
}

void query_accept_hidden(struct buffer *command)
{
    if (command->size < COMMAND_HEADER_BYTES || !query_can_hide(command->data)) return;
    command->data[HEADER_FLAGS] |= QUERY_ACCEPTS_HIDDEN;
}

/* ---- Results ---- */

void job_hide(struct kth_job *job, uint8_t memory[KTH_OPTIONS_MAX])
{
    const struct slice none = slice_of(NULL, 0);
    const struct slice all = slice_of(job->options.data, job->options.size);
    const struct slice leading = job_options_content(all);
    uint8_t label[KTH_WORKER_NAME_MAX];
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_options_replace(&options, leading, JOB_OPTION_META, none);
    job_option_put(&options, JOB_OPTION_HIDDEN, job_label(all, none, label));
    if (all.size > 0) buffer_put(&options, all.data + leading.size, all.size - leading.size);
    /* The mark fits, because it is smaller than the largest meta. */
    if (options.failed) memory_exhausted();
    memcpy(memory, options.data, options.size);
    job->options = (struct kth_bytes){.data = memory, .size = options.size};
    job->args = job->result = job->note = (struct kth_bytes){.data = NULL};
    job->args_raw = 0;
    buffer_release(&options);
}

bool job_is_hidden(const struct kth_job *job)
{
    struct slice label;
    return job_option_find(slice_of(job->options.data, job->options.size), JOB_OPTION_HIDDEN,
                           &label);
}

static struct kth_id hidden_template_id(void)
{
    struct kth_id id;
    memset(id.bytes, 0xfe, KTH_ID_BYTES);
    return id;
}

void job_template_put_hidden(struct buffer *to, const struct job_spec *job)
{
    struct job_spec spec = *job;
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_options_replace(&options, job->options, JOB_OPTION_META, slice_of(NULL, 0));
    if (options.failed) to->failed = true;
    spec.id = hidden_template_id();
    spec.options = buffer_slice(&options);
    spec.args = slice_of(NULL, 0);
    spec.args_raw = 0;
    command_encode_enqueue(to, &spec, 1);
    buffer_release(&options);
}

bool job_template_is_hidden(struct slice job)
{
    const struct kth_id mark = hidden_template_id();
    struct command_enqueue jobs;
    struct job_spec spec;
    const char *why = NULL;
    enum kth_status status = command_decode_enqueue(job, &jobs, &why);
    return status == KTH_OK && enqueue_next(&jobs, &spec, NULL, &status, NULL) &&
           status == KTH_OK && kth_id_equal(&spec.id, &mark);
}
