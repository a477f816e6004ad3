#include "raft_fsm/base/hashed_id.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/fields.h"
#include "raft_fsm/command/job.h"
#include "raft_fsm/command/queries/operate.h"

static_assert(KTH_PAGE_MAX == 1000 && KTH_BATCH_NOTE_MAX == 255 && KTH_WAIT_MS_MAX == 600000,
              "texts");

/* The hash seed for the ids of callback jobs. Schedules derive their job ids with the same hash,
 * seeded with the occurrence time. UINT64_MAX is not a valid time, so the id of a callback job does
 * not collide with the id of a schedule's job. */
#define JOB_ID_SEED UINT64_MAX

struct kth_id batch_job_id(const struct kth_id *batch)
{
    return hashed_id(slice_of(batch->bytes, KTH_ID_BYTES), JOB_ID_SEED);
}

bool batch_makes_job(uint8_t when, bool succeeded)
{
    return when == BATCH_WHEN_ENDED || (when == BATCH_WHEN_SUCCEEDED) == succeeded;
}

/* --- decode --- */

/* Validates a callback job for batch_job_check(). @job must not be empty. */
static enum kth_status job_check(struct slice job, const struct kth_id *outer, const char **why)
{
    struct job_spec spec;
    struct kth_id batch = {{0}};
    enum kth_status status = job_template_check(job, why);
    if (status != KTH_OK) return status;
    schedule_job_decode(job, &spec);
    (void)job_batch_find(spec.options, &batch);
    struct job_unique unique;
    if (job_unique_find(spec.options, &unique)) {
        return reject("the callback job cannot have a unique key, because a conflict would prevent "
                      "its creation",
                      why);
    }
    if (kth_id_equal(&batch, outer)) return KTH_OK;
    return reject(
        "a callback job can be a member only of the batch that its own batch is nested in", why);
}

enum kth_status batch_job_check(struct slice job, const struct kth_id *outer, const char **why)
{
    return job.size == 0 ? KTH_OK : job_check(job, outer, why);
}

enum kth_status validate_batch_open(const struct command_batch_open *open, const char **why)
{
    if (kth_id_is_zero(&open->id)) return reject(WHY_ID, why);
    if (kth_id_equal(&open->id, &open->outer)) {
        return reject("a batch cannot be nested in itself", why);
    }
    if (open->note.size > KTH_BATCH_NOTE_MAX || !text_is_printable_utf8(open->note)) {
        return reject("description must be at most 255 bytes of printable UTF-8", why);
    }
    if (open->when > BATCH_WHEN_FAILED) {
        return reject("the value of 'when' is unknown; it must be ended, succeeded or failed", why);
    }
    if (open->owner.size > 0 && !user_pattern_is_valid(open->owner)) {
        return reject("the batch owner is not a valid queue pattern", why);
    }
    if (open->owner.size > 0 && open->job.size > 0) {
        return reject("a batch with a callback job cannot have an explicit owner", why);
    }
    return batch_job_check(open->job, &open->outer, why);
}

enum kth_status decode_batch_add(struct slice bytes, const struct command_version *version,
                                 struct command *out, const char **why)
{
    (void)version;
    struct reader body;
    reader_init(&body, bytes);
    struct command_batch_add add;
    struct command_enqueue jobs;
    get_field_id(&body, &add.member_lease.member);
    add.member_lease.token = read_u64(&body);
    add.jobs = read_slice(&body, reader_left(&body));
    if (!reader_done(&body)) return malformed(why);
    if (kth_id_is_zero(&add.member_lease.member)) {
        return reject("the field 'member' is zero; it must be the id of an executing job", why);
    }
    enum kth_status status = command_decode_enqueue(add.jobs, &jobs, why);
    if (status != KTH_OK) return status;
    out->batch_add = add;
    return KTH_OK;
}

enum kth_status validate_batch_id(const struct command_batch_id *batch, const char **why)
{
    return kth_id_is_zero(&batch->id) ? reject(WHY_ID, why) : KTH_OK;
}

enum kth_status validate_batch_members(const struct batch_members *members, const char **why)
{
    if (kth_id_is_zero(&members->id)) return reject(WHY_ID, why);
    if (members->limit < 1 || members->limit > KTH_PAGE_MAX) {
        return reject("limit is out of range; it must be 1 to 1000", why);
    }
    return KTH_OK;
}

enum kth_status validate_query_batch(const struct query_batch *query, const char **why)
{
    if (kth_id_is_zero(&query->id)) return reject(WHY_ID, why);
    if (query->wait_ms > KTH_WAIT_MS_MAX) {
        return reject("wait_ms is out of range; it must be at most 600000", why);
    }
    return KTH_OK;
}

enum kth_status validate_query_membership(const struct query_membership *query, const char **why)
{
    if (kth_id_is_zero(&query->id)) return reject(WHY_ID, why);
    size_t count = query->jobs.size / KTH_ID_BYTES;
    if (query->jobs.size % KTH_ID_BYTES != 0 || count < 1 || count > KTH_PAGE_MAX) {
        return reject("jobs must have 1 to 1000 ids", why);
    }
    return KTH_OK;
}

/* --- encode --- */

void command_encode_batch_add(struct buffer *to, const struct batch_member_lease *member_lease,
                              const struct job_spec *specs, uint16_t count)
{
    size_t at = command_begin(to, COMMAND_BATCH_ADD, COMMAND_VERSION);
    put_field_id(to, &member_lease->member);
    buffer_put_u64(to, member_lease->token);
    command_encode_enqueue(to, specs, count);
    command_end(to, at);
}

/* --- results --- */

void batch_row_encode(struct buffer *to, const struct batch_row *it)
{
    FIELDS_batch_row(PUT_FIELD);
    for (uint32_t i = 0; i < it->failed_count; i++) {
        put_field_id(to, &it->failed[i].id);
        buffer_put_u8(to, it->failed[i].state);
    }
    buffer_put_slice16(to, it->note);
    buffer_put_slice32(to, it->job);
}

bool batch_row_next(struct reader *from, struct batch_row *row_out)
{
    struct batch_row row = {.may_reopen = false}, *it = &row;
    const char *why = NULL;
    FIELDS_batch_row(GET_FIELD);
    if (row.when > BATCH_WHEN_FAILED) return false;
    if (row.state < BATCH_OPEN || row.state > BATCH_FAILED) return false;
    if (row.failed_count > KTH_BATCH_FAILED_MAX) return false;
    for (uint32_t i = 0; i < row.failed_count; i++) {
        get_field_id(from, &row.failed[i].id);
        row.failed[i].state = read_u8(from);
    }
    row.note = read_slice16(from);
    row.job = read_slice32(from);
    if (from->failed) return false;
    if (batch_job_check(row.job, &row.outer, &why) != KTH_OK && !job_template_is_hidden(row.job)) {
        return false;
    }
    *row_out = row;
    return true;
}

enum kth_status before_result_decode(struct slice body, struct before_result *result_out)
{
    struct reader reader;
    struct before_result result = {.kind = BEFORE_NOTHING};
    reader_init(&reader, body);
    result.kind = read_u8(&reader);
    result.gone = read_u64(&reader);
    if (result.kind > BEFORE_JOBS) return KTH_ERR_FORMAT;
    size_t row_at = reader.offset;
    if (result.kind == BEFORE_BATCH && !batch_row_next(&reader, &result.batch)) {
        return KTH_ERR_FORMAT;
    }
    if (reader.failed) return KTH_ERR_FORMAT;
    result.row = slice_of(body.data + row_at, reader.offset - row_at);
    result.jobs = read_slice(&reader, reader_left(&reader));
    *result_out = result;
    return KTH_OK;
}

RESULT_CODEC(membership_result, it->is_member.size <= KTH_PAGE_MAX)

const char *batch_state_text(int state)
{
    switch (state) {
#define X(name, number, text) \
    case BATCH_##name: return text;
        BATCH_STATE_MAP(X)
#undef X
    default: return "unknown";
    }
}

const char *batch_when_text(int when)
{
    switch (when) {
#define X(name, number, text) \
    case BATCH_WHEN_##name: return text;
        BATCH_WHEN_MAP(X)
#undef X
    default: return "unknown";
    }
}
