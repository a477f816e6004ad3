#include "raft_fsm/command/types/schedule_commands.h"

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/hashed_id.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/fields.h"
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/command/queries/operate.h"

static_assert(KTH_CRON_MAX == 256 && KTH_ZONE_MAX == 64, "texts");
static_assert(KTH_QUEUE_NAME_MAX == 128, "texts");

#define WHY_NAME "invalid schedule name: expected 1 to 128 bytes of [A-Za-z0-9._:/-]"

struct kth_id schedule_no_id(void)
{
    struct kth_id id;
    memset(id.bytes, 0xff, KTH_ID_BYTES);
    return id;
}

struct kth_id schedule_job_id(struct slice name, uint64_t occurrence_ms)
{
    return hashed_id(name, occurrence_ms);
}

/* --- decode --- */

/* Returns an error message if a job template of command @version cannot have @options, or NULL. */
static const char *template_options_error(struct slice options, uint8_t version)
{
    struct job_unique unique;
    struct job_expiry expiry;
    struct slice value;
    bool has_space = job_unique_find(options, &unique) && unique.space.size > 0;
    if (job_option_find(options, JOB_OPTION_TRACE, &value) ||
        (version == COMMAND_VERSION_TRACED && !has_space)) {
        return "a recurring or callback job cannot have a trace";
    }
    if (job_called_at_ms(options) != 0) {
        return "a recurring or callback job cannot have a call time";
    }
    if (version != job_options_version(options)) {
        return "a recurring or callback job must be encoded in the lowest version that has its "
               "options";
    }
    if (job_option_find(options, JOB_OPTION_AFTER, &value)) {
        return "a recurring or callback job cannot depend on other jobs";
    }
    if (job_expiry_find(options, &expiry) && expiry.at_ms != 0) {
        return "a recurring or callback job cannot have expires_at_ms; use expires_in_ms";
    }
    return NULL;
}

enum kth_status job_template_check(struct slice job, const char **why)
{
    struct command_enqueue jobs;
    struct job_spec spec;
    struct kth_id no_id = schedule_no_id();
    enum kth_status status = command_decode_enqueue(job, &jobs, why);
    if (status != KTH_OK) return status;
    if (jobs.count != 1) return reject("a schedule or batch must specify exactly one job", why);
    (void)enqueue_next(&jobs, &spec, NULL, &status, why);
    if (status != KTH_OK) return status;
    if (!kth_id_equal(&spec.id, &no_id)) {
        return reject("a recurring or callback job cannot have its own id; all id bits must be set",
                      why);
    }
    if (spec.schedule_at_ms != 0 || spec.schedule_in_ms != 0) {
        return reject("a recurring or callback job cannot have a scheduled time or delay", why);
    }
    const char *reason = template_options_error(spec.options, jobs.version);
    return reason == NULL ? KTH_OK : reject(reason, why);
}

/* Validates the job template of a schedule. Returns KTH_OK, or an error with a message in *@why. */
static enum kth_status job_check(struct slice bytes, const char **why)
{
    struct job_spec spec;
    struct kth_id batch;
    enum kth_status status = job_template_check(bytes, why);
    if (status != KTH_OK) return status;
    schedule_job_decode(bytes, &spec);
    if (job_batch_find(spec.options, &batch)) {
        return reject("a recurring job cannot be a member of a batch", why);
    }
    return KTH_OK;
}

enum kth_status validate_schedule_set(const struct command_schedule_set *set, const char **why)
{
    if (!text_is_queue_name(set->name)) return reject(WHY_NAME, why);
    if (set->cron.size < 1 || set->cron.size > KTH_CRON_MAX || !text_is_printable_utf8(set->cron)) {
        return reject("cron must be 1 to 256 bytes of printable text", why);
    }
    if (set->zone.size > KTH_ZONE_MAX || !text_is_printable_utf8(set->zone)) {
        return reject("zone must be at most 64 bytes of printable text", why);
    }
    if (set->missed > SCHEDULE_MISSED_ALL) {
        return reject("invalid value for 'missed': expected 0 (skip), 1 (once) or 2 (all)", why);
    }
    if (set->overlap > SCHEDULE_OVERLAP_SKIP) {
        return reject("the value of 'overlap' is unknown; it must be 0 (allow) or 1 (skip)", why);
    }
    return job_check(set->job, why);
}

enum kth_status validate_schedule_name(const struct command_schedule_name *name, const char **why)
{
    return text_is_queue_name(name->name) ? KTH_OK : reject(WHY_NAME, why);
}

enum kth_status validate_schedule_run(const struct command_schedule_run *run, const char **why)
{
    if (kth_id_is_zero(&run->id)) return reject(WHY_ID, why);
    if (!text_is_queue_name(run->name)) return reject(WHY_NAME, why);
    return KTH_OK;
}

static bool fire_is_valid(const struct command_schedule_fire *fire)
{
    if (fire->due_ms > KTH_TIME_MS_MAX || fire->next_ms > KTH_TIME_MS_MAX) return false;
    switch (fire->what) {
    case SCHEDULE_FIRE_PLAN: return fire->due_ms == 0 && fire->run_ms == 0 && fire->missed == 0;
    case SCHEDULE_FIRE_RUN:
        return fire->due_ms != 0 && fire->run_ms >= fire->due_ms &&
               (fire->next_ms == 0 || fire->next_ms > fire->run_ms);
    case SCHEDULE_FIRE_SKIP:
        return fire->due_ms != 0 && fire->run_ms == 0 &&
               (fire->next_ms == 0 || fire->next_ms > fire->due_ms);
    case SCHEDULE_FIRE_DEFER: return fire->run_ms == 0 && fire->next_ms != 0 && fire->missed == 0;
    default: return false;
    }
}

enum kth_status validate_schedule_fire(const struct command_schedule_fire *fire, const char **why)
{
    if (!text_is_queue_name(fire->name)) return reject(WHY_NAME, why);
    if (!fire_is_valid(fire)) {
        return reject("the times in the schedule fire command are inconsistent", why);
    }
    return KTH_OK;
}

/* Exported because result rows and snapshots also contain job templates. */
enum kth_status schedule_job_check(struct slice job, const char **why)
{
    return job_check(job, why);
}

void schedule_job_decode(struct slice job, struct job_spec *spec_out)
{
    struct command_enqueue jobs;
    const char *why = NULL;
    enum kth_status status = command_decode_enqueue(job, &jobs, &why);
    KTH_ASSERT(status == KTH_OK);
    bool is_there = enqueue_next(&jobs, spec_out, NULL, &status, NULL);
    KTH_ASSERT(is_there);
    KTH_ASSERT(status == KTH_OK);
}

/* --- encode --- */

void schedule_job_encode(struct buffer *to, const struct job_spec *job)
{
    struct job_spec spec = *job;
    spec.id = schedule_no_id();
    command_encode_enqueue(to, &spec, 1);
}

/* --- results --- */

RESULT_CODEC(schedule_set_result, true)

static void put_past(struct buffer *to, const struct schedule_past *it)
{
    FIELDS_schedule_past(PUT_FIELD);
}

static void get_past(struct reader *from, struct schedule_past *it)
{
    FIELDS_schedule_past(GET_FIELD);
}

void schedule_row_encode(struct buffer *to, const struct schedule_row *it)
{
    FIELDS_schedule_row(PUT_FIELD);
    for (uint32_t i = 0; i < it->past_count; i++) {
        put_past(to, &it->past[i]);
    }
}

bool schedule_row_next(struct reader *from, struct schedule_row *row_out)
{
    struct schedule_row row, *it = &row;
    FIELDS_schedule_row(GET_FIELD);
    if (from->failed || row.past_count > KTH_SCHEDULE_PAST_MAX) return false;
    for (uint32_t i = 0; i < row.past_count; i++) {
        get_past(from, &row.past[i]);
    }
    const char *why = NULL;
    if (from->failed) return false;
    if (job_check(row.job, &why) != KTH_OK && !job_template_is_hidden(row.job)) return false;
    *row_out = row;
    return true;
}

const char *schedule_outcome_text(int outcome)
{
    switch (outcome) {
#define X(name, number, text) \
    case SCHEDULE_OUTCOME_##name: return text;
        SCHEDULE_OUTCOME_MAP(X)
#undef X
    default: return "unknown";
    }
}
