/* view_schedules.c - Queries for schedules and the outcomes of their recent occurrences. */
#include "raft_fsm/base/assert.h"
#include "raft_fsm/view/view.h"
#include "raft_fsm/view/visibility.h"

/* A page ends once it reaches this many bytes, but always has at least one row. */
#define PAGE_BYTES (4u * 1024 * 1024)

static void put_row(const struct schedule *schedule, struct slice job, struct buffer *out)
{
    struct schedule_row row = {
        .name = schedule_name(schedule),
        .cron = schedule_cron(schedule),
        .zone = schedule_zone(schedule),
        .job = job,
        .revision = schedule->revision,
        .created_ms = schedule->created_ms,
        .changed_ms = schedule->changed_ms,
        .due_ms = schedule->due_ms,
        .jobs = schedule->jobs,
        .missed = schedule->missed,
        .overlap = schedule->overlap,
        .paused = schedule->paused,
        .past_count = schedule->past_count,
    };
    memcpy(row.past, schedule->past, sizeof(row.past));
    schedule_row_encode(out, &row);
}

void view_template_put(struct slice job, uint8_t version, bool is_short,
                       const struct fsm_visibility *visible, struct buffer *out)
{
    struct job_spec spec;
    uint8_t options[KTH_OPTIONS_MAX];
    schedule_job_decode(job, &spec);
    spec.options = job_options_for_reader(spec.options, version, options);
    if (is_short) {
        spec.args = slice_of(NULL, 0);
        spec.args_raw = 0;
    }
    if (visibility_has_contents(visible, spec.queue)) {
        schedule_job_encode(out, &spec);
    } else {
        job_template_put_hidden(out, &spec);
    }
}

/* Writes a row for a client of command @version. With @is_short, omits the job's args. */
static void put_row_for(const struct schedule *schedule, uint8_t version, bool is_short,
                        const struct fsm_visibility *visible, struct buffer *out)
{
    /* Permission to inspect a schedule shows its job, whichever queue the job is for. */
    bool inspects =
        visible == NULL || visible->sees(visible, schedule_name(schedule), COMMAND_VERB_INSPECT);
    struct buffer job;
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    view_template_put(schedule_job(schedule), version, is_short, inspects ? NULL : visible, &job);
    if (job.failed) out->failed = true;
    put_row(schedule, buffer_slice(&job), out);
    buffer_release(&job);
}

void view_schedules(const struct fsm *fsm, const struct query_page *query,
                    const struct fsm_visibility *visible, struct buffer *out)
{
    const struct name_order *names = &fsm->schedules.names;
    struct name_place place = schedule_table_after(&fsm->schedules, query->cursor);
    uint32_t slot = name_order_next(names, &place);
    size_t begin = result_begin(out, QUERY_SCHEDULES);
    size_t count_at = out->size;
    buffer_put_u16(out, 0);
    struct slice cursor = slice_of(NULL, 0);
    struct slice last = cursor;
    uint32_t count = 0;
    while (slot != SLOT_NONE) {
        if (count == query->limit || (count > 0 && out->size - count_at > PAGE_BYTES)) {
            cursor = last;
            break;
        }
        const struct schedule *schedule = schedule_at(&fsm->schedules, slot);
        slot = name_order_next(names, &place);
        if (!visibility_has_schedule(visible, schedule_name(schedule))) continue;
        put_row_for(schedule, query->version, true, visible, out);
        last = schedule_name(schedule);
        count++;
    }
    buffer_put_slice16(out, cursor);
    if (!out->failed) put_u16(out->data + count_at, (uint16_t)count);
    result_end(out, begin);
}

void view_schedule(const struct fsm *fsm, const struct command_schedule_name *query,
                   const struct fsm_visibility *visible, struct buffer *out)
{
    uint32_t slot = schedule_table_find(&fsm->schedules, query->name);
    if (slot == SLOT_NONE) {
        result_encode_status(out, QUERY_SCHEDULE, KTH_ERR_NOT_FOUND, "no schedule has that name");
        return;
    }
    const struct schedule *schedule = schedule_at(&fsm->schedules, slot);
    size_t begin = result_begin(out, QUERY_SCHEDULE);
    uint8_t version =
        query->is_whole ? command_jobs_version(schedule_job(schedule)) : COMMAND_VERSION;
    put_row_for(schedule, version, false, visible, out);
    result_end(out, begin);
}
