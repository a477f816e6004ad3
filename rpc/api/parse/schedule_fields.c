#include "rpc/api/parse/schedule_fields.h"

#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
#include "rpc/api/parse/new_job.h"
#include "rpc/json/settings_dump.h"
#include "rpc/json/user_input.h"

enum { CRON, ZONE, MISSED, SKIP_OVERLAP, JOB, DRY, REVISION, NAME, PAUSED, RECORD, KEYS };
static_assert(KEYS <= FIELDS_MAX, "struct fields must hold every key");

static const char *const keys[KEYS] = {"cron", "zone",     "missed", "skip_overlap", "job",
                                       "dry",  "revision", "name",   "paused",       "record"};

const char *const schedule_missed_words[] = {"skip", "once", "all", NULL};

static struct command_schedule_set read_set(struct fields *fields, struct slice name)
{
    field_need(fields, CRON);
    return (struct command_schedule_set){
        .name = name,
        .cron = user_input_plain(field_text(fields, CRON, KTH_CRON_MAX)),
        .zone = user_input_plain(field_text(fields, ZONE, KTH_ZONE_MAX)),
        .missed = (uint8_t)field_word(fields, MISSED, schedule_missed_words, SCHEDULE_MISSED_ONCE),
        .overlap = field_bool(fields, SKIP_OVERLAP, false) ? SCHEDULE_OVERLAP_SKIP
                                                           : SCHEDULE_OVERLAP_ALLOW,
    };
}

/* Encodes @set with its job. @fallback is NULL unless the schedule is being imported. */
static void encode(struct fields *fields, struct command_schedule_set *set, struct buffer *command,
                   struct buffer *fallback)
{
    struct buffer job;
    field_need(fields, JOB);
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    set->job = later_job_read(fields->values[JOB], NULL, fields->texts, &job, &fields->fault);
    if (fields->fault.status == KTH_OK && fallback == NULL) {
        command_encode_schedule_set(command, set);
    } else if (fields->fault.status == KTH_OK) {
        schedule_import_encode(set, fields->values[RECORD], command, fallback, &fields->fault);
    }
    buffer_release(&job);
}

bool schedule_read(struct slice object, struct slice name, struct buffer *texts,
                   struct buffer *command, struct field_error *fault)
{
    struct fields fields;
    fields_init(&fields, object, keys, NAME, texts);
    bool dry = field_bool(&fields, DRY, false);
    struct command_schedule_set set = read_set(&fields, name);
    if (field_is_given(&fields, REVISION)) {
        set.revision = field_number(&fields, REVISION, 0, INT64_MAX, 0);
        if (set.revision == 0) set.revision = SCHEDULE_REVISION_ABSENT;
    }
    if (dry) {
        const struct query_node query = {
            .about = NODE_ABOUT_TIMES, .cron = set.cron, .zone = set.zone};
        command_encode_query_node(command, &query);
    } else {
        encode(&fields, &set, command, NULL);
    }
    *fault = fields.fault;
    return dry;
}

bool schedule_read_exported(struct slice object, struct buffer *texts, struct buffer *command,
                            struct exported_schedule *to, struct field_error *fault)
{
    struct fields fields;
    fields_init_shown(&fields, object, keys, KEYS, texts);
    to->paused = field_bool(&fields, PAUSED, false);
    field_need(&fields, NAME);
    struct command_schedule_set set =
        read_set(&fields, field_text(&fields, NAME, KTH_QUEUE_NAME_MAX));
    encode(&fields, &set, command, to->fallback);
    *fault = fields.fault;
    return fault->status == KTH_OK;
}
