/* queue.h - The attributes and tags of an SQS queue, and the JSON in which the cluster stores them.
 *
 *     {"created":1766747859,"modified":1766747859,"attributes":{"DelaySeconds":"0"},"tags":{}}
 *
 * Two attributes are not part of that JSON. FifoQueue follows from the queue's name, and
 * RedrivePolicy is the queue's dead-letter rule, which native clients can change too. The key
 * "dead_letter_arn" only records how the client spelled the rule's target. The key "moves" holds the
 * queue's move tasks. */
#ifndef KTH_RPC_SQS_FORMAT_QUEUE_H
#define KTH_RPC_SQS_FORMAT_QUEUE_H

#include "raft_fsm/command/result.h"
#include "rpc/sqs/format/allow_policy.h"
#include "rpc/sqs/format/moves.h"

#define SQS_ACCOUNT           "000000000000"
#define SQS_MESSAGE_BYTES_MAX KTH_ARGS_MAX
#define SQS_VISIBILITY_S_MAX  43200u
#define SQS_WAIT_S_MAX        20u
#define SQS_DELAY_S_MAX       900u
#define SQS_RECEIVE_COUNT_MAX 1000u /* The highest maxReceiveCount of a RedrivePolicy. */
#define SQS_TAGS_MAX          50u
#define SQS_TAG_KEY_MAX       128u
#define SQS_TAG_VALUE_MAX     256u
#define SQS_ARN_SIZE          256u

enum sqs_setting {
    SQS_VISIBILITY_S,
    SQS_DELAY_S,
    SQS_WAIT_S,
    SQS_MESSAGE_BYTES,
    SQS_RETENTION_S,
    SQS_DEDUPLICATES_CONTENT,
    SQS_DEDUPLICATES_PER_GROUP,
    /* The remaining settings have no effect. They are stored so that clients can read them back. */
    SQS_THROUGHPUT_PER_GROUP,
    SQS_KEY_REUSE_S,
    SQS_SETTING_COUNT
};

struct sqs_settings {
    uint32_t values[SQS_SETTING_COUNT];
};

struct sqs_tag {
    struct slice key;
    struct slice value;
};

struct sqs_queue {
    struct slice name;
    struct sqs_settings settings;
    uint64_t created_s; /* Unix times. Both are 0 for a queue without stored attributes. */
    uint64_t modified_s;
    /* A caller has set the retention period, so the cluster applies it to all waiting messages. */
    bool has_retention;
    uint16_t dead_letter_after; /* 0 if the queue has no dead-letter rule. */
    char dead_letter_queue[KTH_QUEUE_NAME_MAX + 1];
    char dead_letter_arn[SQS_ARN_SIZE]; /* Empty unless a RedrivePolicy named that queue. */
    struct sqs_allow_policy allow_policy;
    bool is_encrypted; /* SqsManagedSseEnabled */
    struct sqs_moves moves;
    uint32_t tag_count;
    struct sqs_tag tags[SQS_TAGS_MAX];
    struct sqs_document stored; /* Holds the stored strings. */
};

/* Reads the queue @name from its @stored attributes, which must outlive @queue. Missing or invalid
 * attributes get Amazon's defaults. Returns false if memory runs out. The caller must release
 * @queue in either case. */
bool sqs_queue_init(struct sqs_queue *queue, struct slice name,
                    const struct queue_attributes *stored, struct sqs_error *err);
void sqs_queue_release(struct sqs_queue *queue);

/* Appends the JSON that the cluster stores for @queue. */
void sqs_queue_encode(const struct sqs_queue *queue, struct buffer *to);

/* Each of these applies a list of a request's values, starting at @first, which may be NULL. They
 * return false and set @err if a value is invalid. */
bool sqs_queue_set_attributes(struct sqs_queue *queue, const struct sqs_value *first,
                              struct sqs_error *err);
bool sqs_queue_set_tags(struct sqs_queue *queue, const struct sqs_value *first,
                        struct sqs_error *err);
void sqs_queue_remove_tags(struct sqs_queue *queue, const struct sqs_value *first);

/* Compares @a with @b, which is a copy of @a in which attributes and tags have been set. Returns the
 * name of an attribute that differs, "tag" if a tag differs, or NULL. */
const char *sqs_queue_difference(const struct sqs_queue *a, const struct sqs_queue *b);

/* What GetQueueAttributes needs besides the queue. */
struct sqs_queue_view {
    const struct sqs_value *names; /* The first of the requested names, or NULL. */
    struct slice region;
    const uint64_t *counts; /* The queue's jobs, indexed by state. */
};

/* Writes the requested attributes. Returns false and sets @err if a name is unknown. */
bool sqs_queue_write_attributes(const struct sqs_queue *queue, const struct sqs_queue_view *view,
                                struct sqs_writer *writer, struct sqs_error *err);
void sqs_queue_write_tags(const struct sqs_queue *queue, const char *member,
                          struct sqs_writer *writer);

/* Returns true if the list of attribute names that starts at @first contains @name or "All". */
bool sqs_is_requested(const struct sqs_value *first, const char *name);

/* Formats the ARN of a queue into @text and returns it. */
struct slice sqs_arn(struct slice region, struct slice queue_name, char text[SQS_ARN_SIZE]);

#endif
