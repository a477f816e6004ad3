/* test_dump_coverage.c - A dump and a load keep everything that dump_coverage.h says they carry. */
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/job/job_work.h"
#include "raft_fsm/snapshot/snapshot_format.h"
#include "raft_fsm/state/job/job_move.h"
#include "raft_fsm/state/state.h"
#include "rpc/client/values/payload.h"
#include "rpc/json/job_dump.h"
#include "rpc/json/job_import.h"
#include "rpc/json/queue_json.h"
#include "rpc/json/settings_dump.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/every_record.h"
#include "tests/unit/rpc/json/dump_coverage.h"

/* ---- Each of these fails to compile if dump_coverage.h lacks a line. ---- */

enum {
#define X(name, number) RECORD_IS_CARRIED_##name = DUMP_RECORD_##name,
    RECORD_TYPES(X)
#undef X
};

#define X(type, last)                                                     \
    static_assert(OFFSET_AFTER(struct type, last) == sizeof(struct type), \
                  "struct " #type " has a new field; see dump_coverage.h");
DUMP_LAST_FIELDS(X)
#undef X

struct item {
    const char *name;
    bool is_carried;
};

static const struct item items[] = {
#define X(width, name) {"the field " #name, DUMP_JOB_##name},
    JOB_FIELDS(X)
#undef X
#define X(name, bit) {"the flag " #name, DUMP_FLAG_##name},
        JOB_FLAGS(X)
#undef X
#define X(name, ...) {"the option " #name, DUMP_OPTION_##name},
            JOB_OPTION_TABLE(X)
#undef X
                {"the task name", true},
    {"the errors", true},
    {"the history", true},
    {"the result", true},
    {"the link", DUMP_LINK},
};

#define ITEMS (sizeof(items) / sizeof(*items))

static uint64_t hash_of(struct slice bytes)
{
    return bytes.size == 0 ? 0 : job_payload_hash(bytes);
}

/* Ignores the workers, which a dump leaves out. */
static uint64_t errors_hash(const struct job *job)
{
    struct kth_job view;
    uint64_t hash = 0;
    job_errors_view(job, &view);
    for (uint32_t i = 0; i < view.error_count; i++) {
        const struct kth_job_error *error = &view.errors[i];
        const uint64_t words[] = {hash, error->at_ms, error->attempt,
                                  hash_of(slice_of(error->reason.data, error->reason.size))};
        hash = word_hash(words, 4);
    }
    return hash;
}

static uint64_t option_hash(const struct job *job, enum job_option kind)
{
    struct slice value = {NULL, 0};
    (void)job_option_find(job_payload(job).options, kind, &value);
    return hash_of(value);
}

/* Stores one value for each of `items`, which is 0 if @job does not use the item. */
static void values_of(const struct job *job, uint64_t *values)
{
#define X(width, name) *values++ = job->name;
    JOB_FIELDS(X)
#undef X
#define X(name, bit) *values++ = job->flags & (bit);
    JOB_FLAGS(X)
#undef X
#define X(name, ...) *values++ = option_hash(job, JOB_OPTION_##name);
    JOB_OPTION_TABLE(X)
#undef X
    *values++ = hash_of(job_worker(job));
    *values++ = errors_hash(job);
    *values++ = job->history == NULL ? 0 : job_history_hash(job);
    *values++ = hash_of(blob_slice(job->result));
    *values = option_hash(job, JOB_OPTION_LINK);
}

/* ---- The source ---- */

static void raise_level(struct fixture *fx)
{
    command_encode_level(fx_next(fx), &(struct command_level){.level = FSM_LEVEL});
    assert_int_equal(fx_apply(fx), KTH_OK);
}

/* Adds a job that waits for its next attempt with a checkpoint. */
static void add_checkpoint(struct fixture *fx)
{
    struct job_spec spec = fx_spec(210);
    spec.queue = slice_text("steps");
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    uint32_t slot = job_table_find(&fx->fsm->jobs, &spec.id);
    struct job *job = move_edit_begin(fx->fsm, slot);
    job_set_work(job, &fx->fsm->cow, &(struct job_work){.checkpoint = slice_text("row 7")});
    move_edit_end(fx->fsm, job);
}

/* Adds an ordered job that has started and waits for its retry. */
static void add_holder(struct fixture *fx)
{
    struct job_spec spec = fx_spec(220);
    const struct command_claim claim = {
        .session = fx_id(221),
        .claim_no = 1,
        .count_max = 1,
        .queue_count = 1,
        .queues = {slice_text("ledger")},
    };
    struct claimed claimed;
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_group_put(&options, &(struct job_group){.key = slice_text("account 8"), .ordered = true});
    spec.queue = claim.queues[0];
    spec.options = buffer_slice(&options);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    buffer_release(&options);
    (void)fx_open(fx, 221);
    assert_int_equal(fx_claim_with(fx, &claim, &claimed), KTH_OK);
    assert_int_equal(fx_retry_in(fx, 220, claimed.job[0].token, 60000), KTH_OK);
}

static void add_occurrence(struct fixture *fx)
{
    struct buffer job;
    const struct command_schedule_run run = {.name = slice_text("nightly"), .id = fx_id(230)};
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    schedule_job_encode(&job, &(struct job_spec){.worker = slice_text("report")});
    const struct command_schedule_set set = {.name = run.name,
                                             .cron = slice_text("@daily"),
                                             .missed = SCHEDULE_MISSED_ONCE,
                                             .overlap = SCHEDULE_OVERLAP_ALLOW,
                                             .job = buffer_slice(&job)};
    command_encode_schedule_set(fx_next(fx), &set);
    buffer_release(&job);
    assert_int_equal(fx_apply(fx), KTH_OK);
    command_encode_schedule_run(fx_next(fx), &run);
    assert_int_equal(fx_apply(fx), KTH_OK);
}

/* Adds a job that its cancelled dependency has stopped. */
static void add_stopped(struct fixture *fx)
{
    const struct kth_id cause = fx_id(240);
    struct job_spec spec = fx_spec(241);
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_after_put(&options, JOB_AFTER_CANCEL, &cause, 1);
    spec.options = buffer_slice(&options);
    assert_int_equal(fx_enqueue(fx, 240), KTH_OK);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    buffer_release(&options);
    assert_int_equal(fx_cancel(fx, 240, 0), KTH_OK);
}

/* Adds the jobs for what every_record_make() does not use. A new item that dumps carry goes here. */
static void add_later_features(struct fixture *fx)
{
    const struct job_unique unique = {
        .key = slice_text("order 7"), .until = KTH_UNIQUE_SPAN, .span_ms = 3600000};
    struct job_spec spec = fx_spec(200);
    struct buffer options;
    raise_level(fx);
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_unique_put(&options, &unique);
    job_group_put(&options, &(struct job_group){.key = slice_text("account 7"), .ordered = true});
    job_expiry_put(&options, &(struct job_expiry){.in_ms = 86400000});
    job_called_at_put(&options, START_MS);
    job_option_put(&options, JOB_OPTION_NAMESPACE, slice_text("shop.*"));
    job_option_put(&options, JOB_OPTION_TRACE, slice_text("00-trace"));
    spec.queue = slice_text("shop.pay");
    spec.options = buffer_slice(&options);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    buffer_release(&options);
    command_encode_rerun(fx_next(fx), &(struct command_rerun){.of = fx_id(21), .id = fx_id(201)});
    assert_int_equal(fx_apply(fx), KTH_OK);
    add_checkpoint(fx);
    add_holder(fx);
    add_occurrence(fx);
    add_stopped(fx);
    fx_pass(fx, 1000);
    (void)fx_tick(fx);
}

static void add_dead_letter(struct fixture *fx)
{
    const struct command_queue_attributes rule = {
        .queue = slice_text("shop.ship"),
        .parts = ATTRIBUTES_DEAD_LETTER,
        .attributes = {.dead_letter_after = 1, .dead_letter_queue = slice_text("shop.dead")},
    };
    struct command_claim claim = {.session = fx_id(202),
                                  .claim_no = 1,
                                  .count_max = 1,
                                  .queue_count = 1,
                                  .queues = {rule.queue}};
    struct job_spec spec = fx_spec(202);
    spec.queue = rule.queue;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    command_encode_queue_attributes(fx_next(fx), &rule);
    assert_int_equal(fx_apply(fx), KTH_OK);
    command_encode_session_open(fx_next(fx),
                                &(struct command_session_open){.session = claim.session});
    assert_int_equal(fx_apply(fx), KTH_OK);
    command_encode_claim(fx_next(fx), &claim);
    assert_int_equal(fx_apply(fx), KTH_OK);
    command_encode_fail(fx_next(fx),
                        &(struct command_fail){.id = spec.id, .token = fx->fsm->core.token});
    assert_int_equal(fx_apply(fx), KTH_OK);
}

/* ---- The dump and the load ---- */

static void dump_job(struct fixture *from, const struct kth_id *id, struct buffer *line)
{
    static uint8_t args[KTH_ARGS_MAX];
    const struct dump_source source = {.cluster_id = 1, .wall_ms = from->wall_ms};
    struct job_export export;
    struct kth_job *job = &export.job;
    struct slice body;
    struct json_out out;
    command_encode_query_export(fx_query(from), &(struct query_export){.id = *id});
    query_raise_version(&from->query, 0);
    query_want_links(&from->query, true);
    assert_int_equal(fx_ask(from, &body), KTH_OK);
    assert_int_equal(job_export_decode(body, &export), KTH_OK);
    struct slice stored = slice_of(job->args.data, job->args.size);
    assert_true(payload_unpack(stored, job->args_raw, args));
    job->args = (struct kth_bytes){.data = args, .size = payload_size(stored, job->args_raw)};
    job->args_raw = 0;
    json_out_init(&out, line);
    json_open_object(&out);
    job_dump_add_line(&out, &export, &source);
    json_close_object(&out);
}

static void load_job(struct fixture *to, struct slice line)
{
    struct job_import job;
    struct field_error error;
    struct buffer command;
    if (!job_import_read(line, JOB_FORMAT_DUMP, &job, &error)) fail_msg("%s", error.text);
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_import(&command, &(struct command_import){.flags = 0});
    import_add(&command, job.source, &job.export);
    buffer_put(fx_next(to), command.data, command.size);
    assert_int_equal(fx_apply(to), KTH_OK);
    buffer_release(&command);
    job_import_release(&job);
}

/* Returns the job with @seq, or NULL if that job was removed. */
static const struct job *job_with_seq(const struct fsm *fsm, uint64_t seq)
{
    for (uint32_t slot = 0; slot < fsm->jobs.records.slot_count; slot++) {
        const struct job *job = pages_peek(&fsm->jobs.records, slot);
        if (job != NULL && job->state != 0 && job->state != JOB_GONE && job->seq == seq) return job;
    }
    return NULL;
}

static void compare(const struct job *before, const struct job *after, bool *is_used)
{
    uint64_t old_values[ITEMS];
    uint64_t new_values[ITEMS];
    values_of(before, old_values);
    values_of(after, new_values);
    for (size_t i = 0; i < ITEMS; i++) {
        if (items[i].is_carried && old_values[i] != new_values[i]) {
            fail_msg("a dump and a load change %s of job %u", items[i].name, (unsigned)before->seq);
        }
        is_used[i] = is_used[i] || old_values[i] != 0;
    }
}

TEST(a_dump_and_a_load_keep_every_carried_item)
{
    struct fixture *from = fixture_new(NULL);
    struct fixture *to = fixture_new(NULL);
    bool is_used[ITEMS] = {false};
    struct buffer line;
    buffer_init(&line, KTH_COMMAND_BYTES_MAX);
    every_record_make(from);
    add_later_features(from);
    add_dead_letter(from);
    to->wall_ms = from->wall_ms;
    raise_level(to);
    for (uint64_t seq = 1; seq <= from->fsm->core.seq; seq++) { /* Dependencies come first. */
        const struct job *before = job_with_seq(from->fsm, seq);
        if (before == NULL) continue;
        buffer_clear(&line);
        dump_job(from, &before->id, &line);
        load_job(to, buffer_slice(&line));
        uint32_t slot = job_table_find(&to->fsm->jobs, &before->id);
        assert_int_not_equal(slot, SLOT_NONE);
        const struct job *after = job_at(&to->fsm->jobs, slot);
        assert_true(slice_equal(queue_name(&from->fsm->queues, before->queue),
                                queue_name(&to->fsm->queues, after->queue)));
        /* The import ends a running attempt; test_import.c checks how. */
        if (before->state != KTH_JOB_EXECUTING) compare(before, after, is_used);
    }
    for (size_t i = 0; i < ITEMS; i++) {
        if (items[i].is_carried && !is_used[i]) {
            fail_msg("no job uses %s; add one to add_later_features()", items[i].name);
        }
    }
    fx_reload(to);
    buffer_release(&line);
    fixture_free(from);
    fixture_free(to);
}

/* ---- Queues and schedules ---- */

static void apply_command(struct fixture *fx, const struct buffer *command)
{
    buffer_put(fx_next(fx), command->data, command->size);
    assert_int_equal(fx_apply(fx), KTH_OK);
}

static const struct kth_queue_settings *settings_of(const struct fixture *fx, struct slice name)
{
    return &queue_at(&fx->fsm->queues, queue_table_find(&fx->fsm->queues, name))->settings;
}

TEST(a_dump_and_a_load_keep_every_setting_of_a_queue)
{
    struct fixture *from = fixture_new(NULL);
    const struct slice name = slice_text("limited");
    struct kth_queue_settings after;
    struct field_error error;
    struct json_out out;
    struct buffer line;
    buffer_init(&line, KTH_COMMAND_BYTES_MAX);
    every_record_make(from);
    struct kth_queue_settings before = *settings_of(from, name);
    before.paused = 1;
    json_out_init(&out, &line);
    json_open_object(&out);
    queue_dump_add_line(&out, name, &before);
    json_close_object(&out);
    assert_true(queue_dump_read(buffer_slice(&line), &after, &error));
#define X(width, field, mask)                                          \
    if (before.field == 0) fail_msg("the queue does not use " #field); \
    assert_int_equal(after.field, before.field);
    KTH_QUEUE_FIELDS(X)
#undef X
    assert_memory_equal(&after, &before, sizeof(after));
    buffer_release(&line);
    fixture_free(from);
}

#define SAMPLE(field) _Generic((field), struct slice : slice_text("x"), default : 1)

TEST(a_dump_and_a_load_keep_every_attribute_of_a_queue)
{
    struct queue_attributes before;
    struct queue_attributes after;
    struct field_error error;
    struct json_out out;
    struct buffer line;
    struct buffer texts;
#define F(type, name) before.name = SAMPLE(before.name)
    FIELDS_queue_attributes(F);
#undef F
    buffer_init(&line, KTH_COMMAND_BYTES_MAX);
    buffer_init(&texts, KTH_COMMAND_BYTES_MAX);
    json_out_init(&out, &line);
    json_open_object(&out);
    queue_json_attributes(&out, &before);
    json_close_object(&out);
    assert_true(buffer_reserve(&texts, line.size));
    assert_true(queue_dump_read_attributes(buffer_slice(&line), &texts, &after, &error));
    assert_true(queue_attributes_equal(&after, &before));
    buffer_release(&texts);
    buffer_release(&line);
}

/* Stores a paused schedule that uses every field, and whose unique key has a namespace. */
static void add_schedule(struct fixture *fx, struct slice name)
{
    static const uint8_t zeros[2 * PAYLOAD_PACK_MIN];
    uint8_t packed[sizeof(zeros)];
    struct buffer options;
    struct buffer job;
    buffer_init(&options, KTH_OPTIONS_MAX);
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    job_option_put(&options, JOB_OPTION_TAGS, slice_text("\1t"));
    job_option_put(&options, JOB_OPTION_META, slice_text("\xff"));
    job_unique_put(&options, &(struct job_unique){
                                 .key = slice_text("k"), .until = KTH_UNIQUE_DONE, .replace = 1});
    job_option_put(&options, JOB_OPTION_NAMESPACE, slice_text("shop.*"));
    const struct job_spec spec = {
        .queue = slice_text("shop.pay"),
        .worker = slice_text("w"),
        .args = slice_of(packed, payload_pack(slice_of(zeros, sizeof(zeros)), packed)),
        .args_raw = sizeof(zeros),
        .options = buffer_slice(&options),
        .priority = 2,
        .max_attempts = 3,
        .lease_ms = 4000,
    };
    schedule_job_encode(&job, &spec);
    const struct command_schedule_set set = {.name = name,
                                             .cron = slice_text("0 3 * * *"),
                                             .zone = slice_text("Europe/Berlin"),
                                             .missed = SCHEDULE_MISSED_ALL,
                                             .overlap = SCHEDULE_OVERLAP_SKIP,
                                             .job = buffer_slice(&job)};
    command_encode_schedule_set(fx_next(fx), &set);
    assert_int_equal(fx_apply(fx), KTH_OK);
    command_encode_schedule_name(fx_next(fx), COMMAND_SCHEDULE_PAUSE, name);
    assert_int_equal(fx_apply(fx), KTH_OK);
    buffer_release(&job);
    buffer_release(&options);
}

static void dump_schedule(struct fixture *from, struct slice name, struct buffer *line)
{
    struct schedule_row row;
    struct reader reader;
    struct slice body;
    struct json_out out;
    command_encode_schedule_name(fx_query(from), QUERY_SCHEDULE, name);
    query_raise_version(&from->query, 0);
    assert_int_equal(fx_ask(from, &body), KTH_OK);
    reader_init(&reader, body);
    assert_true(schedule_row_next(&reader, &row));
    json_out_init(&out, line);
    json_open_object(&out);
    schedule_dump_add_line(&out, &row);
    json_close_object(&out);
}

static const struct schedule *schedule_of(const struct fixture *fx, struct slice name)
{
    return schedule_at(&fx->fsm->schedules, schedule_table_find(&fx->fsm->schedules, name));
}

static void compare_field(const char *name, bool is_carried, uint64_t before, uint64_t after)
{
    if (is_carried && before == 0) fail_msg("the schedule does not use %s", name);
    if (is_carried && before != after) fail_msg("a dump and a load change %s", name);
}

TEST(a_dump_and_a_load_keep_every_carried_item_of_a_schedule)
{
    struct fixture *from = fixture_new(NULL);
    struct fixture *to = fixture_new(NULL);
    const struct slice name = slice_text("nightly");
    struct schedule_import import;
    struct field_error error;
    struct buffer line;
    buffer_init(&line, KTH_COMMAND_BYTES_MAX);
    raise_level(from);
    add_schedule(from, name);
    dump_schedule(from, name, &line);
    assert_true(schedule_import_read(buffer_slice(&line), &import, &error));
    raise_level(to);
    apply_command(to, &import.set);
    apply_command(to, &import.pause);
    const struct schedule *before = schedule_of(from, name);
    const struct schedule *after = schedule_of(to, name);
#define X(width, field) compare_field(#field, DUMP_SCHEDULE_##field, before->field, after->field);
    SCHEDULE_FIELDS(X)
#undef X
    assert_true(slice_equal(blob_slice(before->text), blob_slice(after->text)));
    schedule_import_release(&import);
    buffer_release(&line);
    fixture_free(from);
    fixture_free(to);
}
