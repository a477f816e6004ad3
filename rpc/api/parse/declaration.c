#include "rpc/api/parse/declaration.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/text.h"

enum { PREFIX, SCHEDULES, QUEUES, DRY, KEYS };
static const char *const keys[KEYS] = {"prefix", "schedules", "queues", "dry"};

static int compare(const void *one, const void *other)
{
    return strcmp(((const struct declared *)one)->name, ((const struct declared *)other)->name);
}

/* Returns false if @prefix and @name do not form a valid name. */
static bool set_name(struct declared *item, const char *prefix, struct slice name)
{
    if (!text_is_queue_name(name)) return false;
    int size = snprintf(item->name, sizeof item->name, "%s%.*s", prefix, (int)name.size,
                        (const char *)name.data);
    return (size_t)size < sizeof item->name;
}

static void append(struct declaration *to, const struct declared *item, struct field_error *fault)
{
    buffer_put(&to->items, item, sizeof *item);
    to->count = to->items.size / sizeof *item;
    if (to->items.failed) field_error_set(fault, KTH_ERR_NOMEM, NULL, "out of memory");
}

static void read_part(struct fields *fields, size_t key, const char *prefix, struct declaration *to)
{
    struct field_error *fault = &fields->fault;
    const char *part = keys[key];
    const size_t begin = to->count;
    struct json_cursor members;
    struct slice raw;
    struct declared item = {.effect = 0};
    if (!field_is_given(fields, key)) return;
    if (json_type(fields->values[key]) != JSON_OBJECT) {
        field_error_set(fault, KTH_ERR_INVALID, part, "%s: expected an object", part);
        return;
    }
    json_members(fields->values[key], &members);
    while (fault->status == KTH_OK && json_next_member(&members, &raw, &item.value)) {
        const struct slice quoted = slice_of(raw.data - 1, raw.size + 2);
        if (!set_name(&item, prefix, field_item_text(fields, key, quoted))) {
            field_error_set(fault, KTH_ERR_INVALID, part,
                            "%s: a name must be 1 to %zu letters, digits or characters of ._:/- "
                            "but is \"%.*s\"",
                            part, KTH_QUEUE_NAME_MAX - strlen(prefix), (int)raw.size,
                            (const char *)raw.data);
        } else if (json_type(item.value) != JSON_OBJECT) {
            field_error_set(fault, KTH_ERR_INVALID, part, "%s: expected an object for '%s'", part,
                            item.name);
        } else if (to->count - begin == DECLARED_MAX) {
            field_error_set(fault, KTH_ERR_TOO_LARGE, part,
                            "%s: one request can declare at most %u", part, DECLARED_MAX);
        } else {
            append(to, &item, fault);
        }
    }
    if (to->count > begin) qsort(declared_at(to, begin), to->count - begin, sizeof item, compare);
    for (size_t i = begin + 1; i < to->count; i++) {
        if (compare(declared_at(to, i - 1), declared_at(to, i)) != 0) continue;
        field_error_set(fault, KTH_ERR_INVALID, part, "%s: '%s' is declared twice", part,
                        declared_at(to, i)->name);
    }
}

/* Requires a final separator, because "shop" would also delete the schedules of "shopping". */
static void read_prefix(struct fields *fields, struct declaration *to)
{
    field_need(fields, PREFIX);
    field_need(fields, SCHEDULES);
    const struct slice prefix = field_text(fields, PREFIX, KTH_QUEUE_NAME_MAX - 1);
    if (text_is_queue_name(prefix) && strchr("._:/-", prefix.data[prefix.size - 1]) != NULL) {
        memcpy(to->prefix, prefix.data, prefix.size);
    } else {
        field_error_set(&fields->fault, KTH_ERR_INVALID, "prefix",
                        "prefix: expected a name that ends with one of ._:/- such as \"shop.\"");
    }
}

void declaration_read(struct slice body, struct buffer *texts, struct declaration *to,
                      struct field_error *fault)
{
    struct fields fields;
    fields_init(&fields, body, keys, KEYS, texts);
    *to = (struct declaration){.dry = field_bool(&fields, DRY, false)};
    buffer_init(&to->items, 2 * (DECLARED_MAX + KTH_SCHEDULES_MAX) * sizeof(struct declared));
    if (field_is_given(&fields, PREFIX) || field_is_given(&fields, SCHEDULES)) {
        read_prefix(&fields, to);
    }
    read_part(&fields, QUEUES, "", to);
    to->queues_end = to->count;
    read_part(&fields, SCHEDULES, to->prefix, to);
    to->schedules_end = to->sorted_end = to->count;
    *fault = fields.fault;
}

static bool has(const struct declaration *declaration, size_t begin, size_t end,
                const struct declared *item)
{
    return begin < end && bsearch(item, declared_at(declaration, begin), end - begin, sizeof *item,
                                  compare) != NULL;
}

void declaration_note_schedule(struct declaration *declaration, struct slice name,
                               struct field_error *fault)
{
    struct declared item = {.effect = 0};
    (void)set_name(&item, "", name);
    if (!has(declaration, declaration->queues_end, declaration->schedules_end, &item) &&
        !has(declaration, declaration->schedules_end, declaration->sorted_end, &item)) {
        append(declaration, &item, fault);
    }
}

void declaration_sort_obsolete(struct declaration *declaration)
{
    const size_t begin = declaration->schedules_end;
    declaration->sorted_end = declaration->count;
    if (declaration->count == begin) return;
    qsort(declared_at(declaration, begin), declaration->count - begin, sizeof(struct declared),
          compare);
}

void declaration_check_settings(struct slice settings, struct field_error *fault)
{
    struct json_cursor members;
    struct slice key;
    struct slice value;
    uint64_t number = 0;
    json_members(settings, &members);
    while (json_next_member(&members, &key, &value)) {
        if (json_key_is(key, "paused")) {
            field_error_set(fault, KTH_ERR_INVALID, "paused",
                            "paused: cannot be declared, because every deployment would override "
                            "the operator; pause or resume the queue separately");
        } else if (json_whole(value, &number) && number == 0 &&
                   !json_key_is(key, "jitter_percent") && !json_key_is(key, "dead_letter_queue")) {
            /* The cluster stores 0 for "unlimited", which is the opposite of a limit of 0. */
            field_error_set(fault, KTH_ERR_INVALID, "queues",
                            "%.*s: must be at least 1, or null for the default", (int)key.size,
                            (const char *)key.data);
        }
    }
}
