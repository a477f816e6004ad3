/* model_disk.c - The model's eviction for disk space. It assumes that payload_max and the limits on
 * the state size are far away. */
#include "tests/model/model_parts.h"

void model_disk_limit(struct model *model, const struct command *command, struct buffer *results)
{
    bool is_known = model->level >= command_info(command->type)->since;
    if (is_known && command->type == COMMAND_PAYLOAD_MAX) {
        model->payload_max = command->payload_max.bytes;
    } else if (is_known) {
        model->payload_space = command->disk_space.payload_bytes;
    }
    result_encode_status(results, command->type, is_known ? KTH_OK : KTH_ERR_VERSION, NULL);
}

static uint64_t payload_of(const struct model_job *job)
{
    return job->gone ? 0 : job->payload;
}

uint64_t model_payload_bytes(const struct model *model)
{
    uint64_t bytes = 0;
    for (unsigned i = 0; i < model->job_count && model->payload_space != 0; i++) {
        unsigned first = 0;
        if (payload_of(model->jobs[i]) == 0) continue;
        while (payload_of(model->jobs[first]) != model->jobs[i]->payload) {
            first++;
        }
        if (first == i) bytes += model->jobs[i]->view.args.size;
    }
    return bytes;
}

bool model_disk_is_short(const struct model *model)
{
    return model_payload_bytes(model) > model->payload_space / 2 + model->payload_space / 4;
}

static bool all_have_completed(const struct model *model, uint64_t payload)
{
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        if (payload_of(job) != payload) continue;
        if (job->view.state != KTH_JOB_COMPLETED || job->kept.as != CLASS_NONE) return false;
    }
    return true;
}

struct model_job *model_disk_victim(const struct model *model, uint64_t *due_out)
{
    struct model_job *first = NULL;
    *due_out = UINT64_MAX;
    if (model_payload_bytes(model) <= model->payload_space / 2) return NULL;
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *job = model->jobs[i];
        if (payload_of(job) == 0 || (first != NULL && first->order < job->order)) continue;
        if (all_have_completed(model, job->payload)) first = job;
    }
    uint64_t age_ms = model_disk_is_short(model) ? 1000 : 60000;
    if (age_ms > model->options.dedup_window_ms) age_ms = model->options.dedup_window_ms;
    if (first != NULL) *due_out = first->view.completed_at_ms + age_ms;
    return first;
}
