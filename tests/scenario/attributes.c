#include "attributes.h"

#include <stdio.h>
#include <string.h>

#include "raft_fsm/command/result.h"

/* Returns the attributes of @queue, which stay valid until @answer is released. */
static struct queue_attributes fetch(struct world *world, struct slice queue, struct buffer *answer)
{
    struct buffer query;
    struct queue_facts facts;
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    buffer_init(answer, KTH_RESULT_BYTES_MAX);
    command_encode_query_queue_facts(&query, &(struct query_queue_facts){.queue = queue});
    struct result_header header = world_ask(world, &query, answer);
    buffer_release(&query);
    if (header.status != KTH_OK || queue_facts_decode(header.body, &facts) != KTH_OK) {
        blame("the queue has no facts: %s", kth_status_name(header.status));
    }
    return facts.attributes;
}

static uint64_t take_revision(struct world *world, struct words *words, struct slice queue)
{
    const char *text = words_take(words, "revision");
    struct buffer answer;
    if (text == NULL) return QUEUE_REVISION_ANY;
    if (strcmp(text, "current") != 0) return parse_number(text);
    uint64_t revision = fetch(world, queue, &answer).revision;
    buffer_release(&answer);
    return revision;
}

/* Reads the attributes that @words names, and returns their ATTRIBUTES_ bits. */
static uint8_t take_attributes(struct words *words, struct queue_attributes *to)
{
    static const uint8_t zeros[QUEUE_DATA_MAX + 1];
    const char *target = words_take(words, "dead_letter");
    const char *after = words_take(words, "after");
    const char *waiting_max = words_take(words, "waiting_max");
    const char *data = words_take(words, "data");
    const char *size = words_take(words, "data_size");
    const char *retention = words_take(words, "retention_s");
    if (retention != NULL) {
        static char json[64];
        (void)snprintf(json, sizeof json, "{\"retention_s\":%s}", retention);
        data = json;
    }
    if (target != NULL) to->dead_letter_queue = slice_text(target);
    if (after != NULL) to->dead_letter_after = (uint16_t)parse_number(after);
    if (waiting_max != NULL) to->waiting_max = (uint32_t)parse_number(waiting_max);
    if (data != NULL) to->data = slice_text(data);
    if (size != NULL) to->data = slice_of(zeros, parse_number(size) % (sizeof zeros + 1));
    return (uint8_t)((target != NULL || after != NULL ? ATTRIBUTES_DEAD_LETTER : 0) |
                     (waiting_max != NULL ? ATTRIBUTES_WAITING_MAX : 0) |
                     (data != NULL || size != NULL ? ATTRIBUTES_DATA : 0));
}

void put_attributes(struct world *world, struct words *words)
{
    struct command_queue_attributes set = {.queue = slice_text(words_next(words, "the queue"))};
    set.attributes.revision = take_revision(world, words, set.queue);
    set.parts = take_attributes(words, &set.attributes);
    command_encode_queue_attributes(&world->commands, &set);
}

void expect_attributes(struct world *world, struct words *words)
{
    struct buffer answer;
    struct queue_attributes wanted = {.revision = 0};
    const struct queue_attributes got =
        fetch(world, slice_text(words_next(words, "the queue")), &answer);
    (void)take_attributes(words, &wanted);
    if (!queue_attributes_equal(&got, &wanted)) {
        blame("the queue has waiting_max=%u after=%u and %zu bytes of data", got.waiting_max,
              (unsigned)got.dead_letter_after, got.data.size);
    }
    words_end(words);
    buffer_release(&answer);
}
