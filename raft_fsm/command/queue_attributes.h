/* queue_attributes.h - Queue attributes: the dead-letter rule, the limit on waiting jobs, and the
 * data of the SQS API. Included by command.h.
 *
 * Attributes are separate from struct kth_queue_settings, whose size is part of the public ABI. */
#ifndef KTH_RAFT_FSM_COMMAND_QUEUE_ATTRIBUTES_H
#define KTH_RAFT_FSM_COMMAND_QUEUE_ATTRIBUTES_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/status.h"
#include "raft_fsm/command/queue_settings.h"

#define QUEUE_DATA_MAX 32768u

/* The only JSON key of the data that the state machine reads. Its value is the retention period of
 * the queue's messages, as a number of seconds. */
#define QUEUE_RETENTION_KEY "retention_s"

struct queue_attributes {
    /* Changes whenever the attributes change. 0 if the queue has no attributes. */
    uint64_t revision;
    /* An enqueue is rejected while the queue has this many scheduled, available and retryable jobs.
     * 0 means no limit. */
    uint32_t waiting_max;
    /* The dead-letter rule. A job that fails with at least this many attempts moves to
     * dead_letter_queue instead of being retried. Without a rule, both fields are 0 or empty. */
    uint16_t dead_letter_after;
    struct slice dead_letter_queue;
    struct slice data; /* At most QUEUE_DATA_MAX bytes for the SQS API. */
};
#define FIELDS_queue_attributes(F)                                    \
    F(u64, revision), F(u32, waiting_max), F(u16, dead_letter_after), \
        F(slice16, dead_letter_queue), F(slice32, data)
/* The same fields, in a member called `attributes`. */
#define ATTRIBUTE_FIELDS(F)                                                             \
    F(u64, attributes.revision), F(u32, attributes.waiting_max),                        \
        F(u16, attributes.dead_letter_after), F(slice16, attributes.dead_letter_queue), \
        F(slice32, attributes.data)

void queue_attributes_encode(struct buffer *to, const struct queue_attributes *it);
enum kth_status queue_attributes_decode(struct slice body, struct queue_attributes *result_out);

/* Returns a message that names the first invalid attribute and its limit, or NULL. */
const char *queue_attributes_error(const struct queue_attributes *attributes);

/* Returns true if @a and @b are equal apart from their revisions. */
bool queue_attributes_equal(const struct queue_attributes *a, const struct queue_attributes *b);

/* Returns true if no attribute is set. */
bool queue_attributes_are_empty(const struct queue_attributes *attributes);

/* Returns the retention period in the data of @attributes, or 0 if there is none. */
uint32_t queue_attributes_retention_s(const struct queue_attributes *attributes);

/* Returns true if a queue has the backoff of 1 ms that the SQS API sets for visibility timeouts. */
bool queue_has_sqs_backoff(const struct kth_queue_settings *settings,
                           const struct queue_attributes *attributes);

/* The bits that select the attributes to change. */
#define ATTRIBUTES_DEAD_LETTER 1u
#define ATTRIBUTES_WAITING_MAX 2u
#define ATTRIBUTES_DATA        4u
#define ATTRIBUTES_ALL         7u

/* Copies the attributes that @parts selects. */
void queue_attributes_copy(struct queue_attributes *to, const struct queue_attributes *from,
                           uint8_t parts);

#define QUEUE_REVISION_ANY UINT64_MAX

/* The position of each setting's bit in the field `kept` below. */
enum queue_field {
#define X(width, name, group) QUEUE_FIELD_##name,
    KTH_QUEUE_FIELDS(X)
#undef X
};
#define QUEUE_FIELD_BIT(name) (1u << QUEUE_FIELD_##name)

/* Returns the bits of the settings that share a bit of @mask with others, and that are valid whatever
 * values the others have. These are the parts of a backoff or a retention. */
uint16_t queue_settings_parts(uint32_t mask);

/* Copies the settings whose QUEUE_FIELD_BIT() is in @fields. */
void queue_settings_copy_fields(struct kth_queue_settings *to,
                                const struct kth_queue_settings *from, uint16_t fields);

/* Changes attributes and settings in one step, and creates the queue if necessary. The result is a
 * struct queue_facts.
 *
 * attributes.revision is the revision that the queue must have, or QUEUE_REVISION_ANY. A command
 * with another revision gets KTH_ERR_CONFLICT, unless it would change nothing. */
struct command_queue_attributes {
    struct slice queue;
    uint32_t mask; /* The settings to change, as in QUEUE_SET. May be 0. */
    struct kth_queue_settings settings;
    uint8_t parts; /* The attributes to change. The others must be 0 or empty. */
    struct queue_attributes attributes;
    uint16_t kept; /* Version 3: those of queue_settings_parts(mask) that keep their values. */
};
#define FIELDS_command_queue_attributes(F) \
    F(u32, mask), F(settings, settings), F(slice16, queue), F(u8, parts), ATTRIBUTE_FIELDS(F)

/* Requests the struct queue_facts of `queue`. If `queue` is empty, requests a page of the queues
 * whose names start with `prefix`. Any permission on a queue is enough to see its facts. */
struct query_queue_facts {
    struct slice queue;
    struct slice prefix;
    uint32_t limit; /* 1 to KTH_PAGE_MAX for a page. */
    struct slice cursor;
};
#define FIELDS_query_queue_facts(F) \
    F(u32, limit), F(slice16, queue), F(slice16, prefix), F(slice16, cursor)

/* A page is a u16 count, these rows in the order of their names, and a slice16 cursor. */
struct queue_rules_row {
    struct slice name;
    struct queue_attributes attributes; /* Without the data. */
};
#define FIELDS_queue_rules_row(F) F(slice16, name), ATTRIBUTE_FIELDS(F)

void queue_rules_row_encode(struct buffer *to, const struct queue_rules_row *it);
bool queue_rules_row_next(struct reader *from, struct queue_rules_row *row_out);

#endif
