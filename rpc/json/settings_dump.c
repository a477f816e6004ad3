#include "rpc/json/settings_dump.h"

#include "rpc/client/values/payload.h"
#include "rpc/json/job_import.h"
#include "rpc/json/queue_json.h"

/* ---- Queues ---- */

void queue_dump_add_line(struct json_out *out, struct slice name,
                         const struct kth_queue_settings *settings)
{
    json_add_text(out, "kind", slice_text("queue"));
    json_add_text(out, "name", name);
#define X(width, field, mask) json_add_u64(out, #field, settings->field);
    KTH_QUEUE_FIELDS(X)
#undef X
}

/* Returns the required number at @key. */
static uint64_t needed_number(struct fields *fields, size_t key, uint64_t most)
{
    field_need(fields, key);
    return field_number(fields, key, 0, most, 0);
}

bool queue_dump_read(struct slice object, struct kth_queue_settings *settings_out,
                     struct field_error *error_out)
{
#define X(width, field, mask) #field,
    static const char *const keys[] = {KTH_QUEUE_FIELDS(X)};
#undef X
    struct kth_queue_settings settings = {0};
    struct fields fields;
    size_t key = 0;
    fields_init_shown(&fields, object, keys, sizeof(keys) / sizeof(*keys), NULL);
#define X(width, field, mask) \
    settings.field =          \
        (typeof(settings.field))needed_number(&fields, key++, (typeof(settings.field))UINT64_MAX);
    KTH_QUEUE_FIELDS(X)
#undef X
    *error_out = fields.fault;
    if (fields.fault.status == KTH_OK) *settings_out = settings;
    return fields.fault.status == KTH_OK;
}

bool queue_dump_read_attributes(struct slice object, struct buffer *texts,
                                struct queue_attributes *attributes_out,
                                struct field_error *error_out)
{
    static const char *const keys[] = {QUEUE_ATTRIBUTE_KEYS};
    struct queue_attributes attributes = {.revision = 0};
    struct fields fields;
    fields_init_shown(&fields, object, keys, QUEUE_ATTRIBUTE_KEY_COUNT, texts);
    (void)queue_attributes_read(&fields, 0, &attributes);
    const char *why = queue_attributes_error(&attributes);
    if (why != NULL) field_error_set(&fields.fault, KTH_ERR_INVALID, NULL, "%s", why);
    *error_out = fields.fault;
    if (fields.fault.status == KTH_OK) *attributes_out = attributes;
    return fields.fault.status == KTH_OK;
}

/* ---- Writing a schedule ---- */

void schedule_dump_add_record(struct json_out *out, struct slice job)
{
    struct job_spec spec;
    schedule_job_decode(job, &spec);
    if (spec.options.size == 0) return;
    json_put_key(out, "record");
    json_put_base64(out, spec.options);
}

static void add_args(struct json_out *out, const struct job_spec *spec)
{
    struct buffer args;
    buffer_init(&args, KTH_ARGS_MAX);
    if (spec->args.size > 0) {
        uint8_t *to = buffer_grow(&args, payload_size(spec->args, spec->args_raw));
        if (to == NULL || !payload_unpack(spec->args, spec->args_raw, to)) out->to->failed = true;
    }
    if (!out->to->failed) job_write_payload(out, "args", buffer_slice(&args), JOB_FORMAT_DUMP);
    buffer_release(&args);
}

void schedule_dump_add_line(struct json_out *out, const struct schedule_row *row)
{
    struct job_spec spec;
    struct job_fields job;
    schedule_job_decode(row->job, &spec);
    job_fields_decode(&spec, &job);
    json_add_text(out, "kind", slice_text("schedule"));
    json_add_text(out, "name", row->name);
    json_add_text(out, "cron", row->cron);
    json_add_text(out, "zone", row->zone.size > 0 ? row->zone : slice_text("UTC"));
    json_add_u64(out, "missed", row->missed);
    json_add_bool(out, "skip_overlap", row->overlap == SCHEDULE_OVERLAP_SKIP);
    json_add_bool(out, "paused", row->paused != 0);
    job_write(out, &job, JOB_FORMAT_DUMP);
    add_args(out, &spec);
    schedule_dump_add_record(out, row->job);
}

/* ---- Reading a schedule ---- */

/* Appends the template @job to @to, with the options that only the block @recorded has. */
static void add_recorded_options(struct slice job, struct slice recorded, struct buffer *to)
{
    struct job_spec spec;
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    schedule_job_decode(job, &spec);
    job_import_combine(&options, spec.options, recorded);
    spec.options = buffer_slice(&options);
    schedule_job_encode(to, &spec);
    if (options.failed) to->failed = true;
    buffer_release(&options);
}

void schedule_import_encode(const struct command_schedule_set *set, struct slice record,
                            struct buffer *command, struct buffer *fallback,
                            struct field_error *error)
{
    const char *why = NULL;
    /* The cluster explains why a job is invalid. */
    if (record.size == 0 || json_type(record) == JSON_NULL ||
        schedule_job_check(set->job, &why) != KTH_OK) {
        command_encode_schedule_set(command, set);
        return;
    }
    struct buffer recorded;
    struct buffer job;
    buffer_init(&recorded, record.size);
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    if (json_type(record) != JSON_TEXT || !json_base64(record, &recorded) ||
        job_options_error(buffer_slice(&recorded)) != NULL) {
        field_error_set(error, KTH_ERR_INVALID, "record",
                        "record: the record is damaged, or uses a feature of a later release; "
                        "remove this key to load the schedule from its other keys");
    } else {
        struct command_schedule_set whole = *set;
        add_recorded_options(set->job, buffer_slice(&recorded), &job);
        whole.job = buffer_slice(&job);
        command_encode_schedule_set(command, &whole);
        if (job.failed) command->failed = true;
        if (fallback != NULL && !slice_equal(whole.job, set->job)) {
            command_encode_schedule_set(fallback, set);
        }
    }
    buffer_release(&job);
    buffer_release(&recorded);
}

/* Reads the job of the line @object, and appends its template to @to. */
static void read_job(struct slice object, struct fields *fields, struct buffer *to)
{
    struct job_fields job = {.tag_count = 0};
    struct buffer memory;
    if (!job_read(object, JOB_FORMAT_DUMP, fields->texts, &job, &fields->fault)) return;
    size_t memory_size = job.spec.args.size + KTH_OPTIONS_MAX;
    buffer_init(&memory, memory_size);
    if (buffer_reserve(&memory, memory_size)) {
        job.spec.options = job_fields_encode_options(&job, &memory);
        payload_pack_spec(&job.spec, &memory);
        schedule_job_encode(to, &job.spec);
    }
    if (memory.failed || to->failed) {
        field_error_set(&fields->fault, KTH_ERR_NOMEM, NULL, "out of memory while reading the job");
    }
    buffer_release(&memory);
}

static void read_schedule(struct slice object, struct buffer *texts, struct schedule_import *import,
                          struct field_error *error_out)
{
    enum { NAME, CRON, ZONE, MISSED, SKIP_OVERLAP, PAUSED, RECORD, KEYS };
    static const char *const keys[KEYS] = {"name",         "cron",   "zone",  "missed",
                                           "skip_overlap", "paused", "record"};
    struct fields fields;
    struct buffer job;
    fields_init_shown(&fields, object, keys, KEYS, texts);
    field_need(&fields, NAME);
    field_need(&fields, CRON);
    struct command_schedule_set set = {.name = field_text(&fields, NAME, KTH_QUEUE_NAME_MAX)};
    set.cron = field_text(&fields, CRON, KTH_CRON_MAX);
    set.zone = field_text(&fields, ZONE, KTH_ZONE_MAX);
    set.missed = (uint8_t)needed_number(&fields, MISSED, SCHEDULE_MISSED_ALL);
    set.overlap =
        field_bool(&fields, SKIP_OVERLAP, false) ? SCHEDULE_OVERLAP_SKIP : SCHEDULE_OVERLAP_ALLOW;
    if (field_bool(&fields, PAUSED, false)) {
        command_encode_schedule_name(&import->pause, COMMAND_SCHEDULE_PAUSE, set.name);
    }
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    if (fields.fault.status == KTH_OK) read_job(object, &fields, &job);
    set.job = buffer_slice(&job);
    if (fields.fault.status == KTH_OK) {
        schedule_import_encode(&set, fields.values[RECORD], &import->set, NULL, &fields.fault);
    }
    buffer_release(&job);
    *error_out = fields.fault;
}

bool schedule_import_read(struct slice object, struct schedule_import *import_out,
                          struct field_error *error_out)
{
    struct buffer texts;
    *error_out = (struct field_error){.status = KTH_OK};
    buffer_init(&import_out->set, KTH_COMMAND_BYTES_MAX);
    buffer_init(&import_out->pause, KTH_COMMAND_BYTES_MAX);
    buffer_init(&texts, object.size + 1);
    if (buffer_reserve(&texts, object.size + 1)) {
        read_schedule(object, &texts, import_out, error_out);
    }
    if (texts.failed || import_out->set.failed || import_out->pause.failed) {
        field_error_set(error_out, KTH_ERR_NOMEM, NULL, "out of memory while reading the schedule");
    }
    buffer_release(&texts);
    return error_out->status == KTH_OK;
}

void schedule_import_release(struct schedule_import *import)
{
    buffer_release(&import->set);
    buffer_release(&import->pause);
}
