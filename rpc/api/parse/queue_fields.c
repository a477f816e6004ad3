#include "rpc/api/parse/queue_fields.h"

#include "raft_fsm/base/limits.h"
#include "rpc/json/queue_json.h"

enum {
#define X(width, name, mask) KEY_##name,
    KTH_QUEUE_FIELDS(X)
#undef X
        KEY_attributes,
    KEYS = KEY_attributes + QUEUE_RULE_KEY_COUNT,
    KEY_name = KEY_attributes + QUEUE_ATTRIBUTE_KEY_COUNT,
    SHOWN_KEYS
};
static_assert(SHOWN_KEYS <= FIELDS_MAX, "struct fields must hold every key");

static const char *const keys[SHOWN_KEYS] = {
#define X(width, name, mask) #name,
    KTH_QUEUE_FIELDS(X)
#undef X
        QUEUE_ATTRIBUTE_KEYS,
    "name",
};

#define MAX_u8  UINT8_MAX
#define MAX_u16 UINT16_MAX
#define MAX_u32 UINT32_MAX
#define MAX_u64 KTH_TIME_MS_MAX

/* Returns the value of the setting @key. JSON null selects the default, which is stored as 0. */
static uint64_t setting(struct fields *fields, size_t key, uint64_t most)
{
    static const char *const backoffs[] = {"quadratic", "exponential", "fixed", NULL};
    if (key == KEY_paused) return field_bool(fields, key, false);
    if (key == KEY_backoff) return field_word(fields, key, backoffs, 0);
    return field_number(fields, key, 0, most, 0);
}

/* Overwrites @settings with the fields that are present. Returns a bit mask of the setting groups
 * that those fields belong to. */
static uint32_t take_settings(struct fields *fields, struct kth_queue_settings *settings)
{
    uint32_t mask = 0;
#define X(width, name, group)                                                              \
    if (fields->values[KEY_##name].size > 0) {                                             \
        mask |= (group);                                                                   \
        settings->name = (typeof(settings->name))setting(fields, KEY_##name, MAX_##width); \
    }
    KTH_QUEUE_FIELDS(X)
#undef X
    return mask;
}

/* Returns the parts of the selected backoff and retentions that are absent. */
static uint16_t omitted_parts(const struct fields *fields, uint32_t mask)
{
    unsigned omitted = 0;
#define X(width, name, group) \
    omitted |= (unsigned)(fields->values[KEY_##name].size == 0) << QUEUE_FIELD_##name;
    KTH_QUEUE_FIELDS(X)
#undef X
    return (uint16_t)(omitted & queue_settings_parts(mask));
}

void queue_settings_read(struct slice object, struct buffer *texts,
                         struct command_queue_attributes *set, struct field_error *fault)
{
    struct fields fields;
    fields_init(&fields, object, keys, KEYS, texts);
    set->mask = take_settings(&fields, &set->settings);
    set->kept = omitted_parts(&fields, set->mask);
    set->parts = queue_attributes_read(&fields, KEY_attributes, &set->attributes);
    if (set->mask == 0 && set->parts == 0) {
        field_error_set(&fields.fault, KTH_ERR_INVALID, NULL,
                        "nothing to change: give at least one queue setting (a GET request for the "
                        "queue lists them)");
    }
    *fault = fields.fault;
}

bool queue_read_exported(struct slice object, struct buffer *texts,
                         struct command_queue_attributes *set_out, struct field_error *fault)
{
    struct fields fields;
    struct command_queue_attributes set = {.mask = KTH_QUEUE_ALL};
    fields_init_shown(&fields, object, keys, SHOWN_KEYS, texts);
    field_need(&fields, KEY_name);
    set.queue = field_text(&fields, KEY_name, KTH_QUEUE_NAME_MAX);
    (void)take_settings(&fields, &set.settings);
    set.parts = queue_attributes_read(&fields, KEY_attributes, &set.attributes);
    *fault = fields.fault;
    if (fault->status == KTH_OK) *set_out = set;
    return fault->status == KTH_OK;
}

void queue_change_encode(struct buffer *to, const struct command_queue_attributes *set)
{
    if (set->parts == 0 && set->attributes.revision == 0 && set->kept == 0) {
        command_encode_queue_set(to,
                                 &(struct command_queue_set){set->queue, set->mask, set->settings});
        return;
    }
    struct command_queue_attributes change = *set;
    change.attributes = (struct queue_attributes){.revision = QUEUE_REVISION_ANY};
    queue_attributes_copy(&change.attributes, &set->attributes, set->parts);
    command_encode_queue_attributes(to, &change);
}
