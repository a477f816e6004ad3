/* declaration.h - Parses the queue settings and schedules that an application declares. */
#ifndef KTH_RPC_API_PARSE_DECLARATION_H
#define KTH_RPC_API_PARSE_DECLARATION_H

#include "raft_fsm/base/limits.h"
#include "rpc/json/fields.h"

#define DECLARED_MAX 1000u /* The limit for queues, and also for schedules. */

struct declared {
    char name[KTH_QUEUE_NAME_MAX + 1];
    uint8_t effect;     /* The enum preview_effect of the latest preview. */
    uint8_t applied;    /* The effect of the first command that was sent, or PREVIEW_SAME. */
    uint32_t size;      /* Of the command. */
    struct slice value; /* A JSON object, or empty for an obsolete schedule. */
};

struct declaration {
    bool dry;
    char prefix[KTH_QUEUE_NAME_MAX + 1]; /* Empty if the request leaves all schedules alone. */
    /* An array of struct declared: the queues, the schedules, and then the obsolete schedules. Each
     * part is sorted by name. */
    struct buffer items;
    size_t queues_end;
    size_t schedules_end;
    size_t sorted_end; /* See declaration_sort_obsolete(). */
    size_t count;
};

/* Reads the names in @body, and sets @fault on error. The caller parses the values, which point into
 * @body. The caller must release to->items, even after an error. */
void declaration_read(struct slice body, struct buffer *texts, struct declaration *to,
                      struct field_error *fault);

/* Adds the existing schedule @name as obsolete, unless it is declared or already obsolete. */
void declaration_note_schedule(struct declaration *declaration, struct slice name,
                               struct field_error *fault);

/* Call this after noting all existing schedules, each of them once. */
void declaration_sort_obsolete(struct declaration *declaration);

/* Sets @fault if the JSON object @settings has a queue setting that cannot be declared. */
void declaration_check_settings(struct slice settings, struct field_error *fault);

static inline struct declared *declared_at(const struct declaration *declaration, size_t index)
{
    return (struct declared *)(void *)declaration->items.data + index;
}

#endif
