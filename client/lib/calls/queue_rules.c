#include "client/lib/calls/queue_rules.h"

#include <string.h>

static_assert(KTH_RULE_DEAD_LETTER == ATTRIBUTES_DEAD_LETTER &&
                  KTH_RULE_WAITING_MAX == ATTRIBUTES_WAITING_MAX,
              "the mask is sent unchanged");
static_assert(sizeof(((struct kth_queue_rules *)0)->dead_letter_queue) > KTH_QUEUE_NAME_MAX,
              "the field must hold the longest name");

enum kth_status queue_facts_get(struct kth_client *client, const char *queue, struct call *call_out,
                                struct queue_facts *facts_out)
{
    struct query_queue_facts query = {.limit = 0};
    struct queue_facts facts = {.attributes = {.revision = 0}};
    call_init(call_out, KTH_COMMAND_BYTES_MAX);
    enum kth_status status = client_begin_queue(client, queue, &query.queue);
    if (status != KTH_OK) return status;
    call_out->stale = client->stale;
    command_encode_query_queue_facts(&call_out->command, &query);
    status = client_request(client, call_out);
    if (status != KTH_OK) return status;
    if (queue_facts_decode(call_out->body, &facts) != KTH_OK) {
        return client_fail_format(client, "a queue request");
    }
    *facts_out = facts;
    return KTH_OK;
}

enum kth_status queue_attributes_get(struct kth_client *client, const char *queue,
                                     struct call *call_out, struct queue_attributes *attributes_out)
{
    struct queue_facts facts = {.attributes = {.revision = 0}};
    enum kth_status status = queue_facts_get(client, queue, call_out, &facts);
    if (status == KTH_OK) *attributes_out = facts.attributes;
    return status;
}

enum kth_status queue_attributes_set(struct kth_client *client, const char *queue, uint8_t parts,
                                     const struct queue_attributes *attributes)
{
    struct command_queue_attributes set = {.parts = parts,
                                           .attributes.revision = QUEUE_REVISION_ANY};
    struct call call;
    enum kth_status status = client_begin_queue(client, queue, &set.queue);
    if (status != KTH_OK) return status;
    queue_attributes_copy(&set.attributes, attributes, parts);
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_queue_attributes(&call.command, &set);
    return client_request_and_release(client, &call);
}

enum kth_status kth_queue_rules(struct kth_client *client, const char *queue,
                                struct kth_queue_rules *rules_out)
{
    struct queue_attributes found = {.revision = 0};
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (rules_out == NULL) return client_fail(client, KTH_ERR_MISUSE, "rules_out is NULL");
    enum kth_status status = queue_attributes_get(client, queue, &call, &found);
    if (status == KTH_OK) {
        const struct slice target = found.dead_letter_queue;
        *rules_out = (struct kth_queue_rules){.waiting_max = found.waiting_max,
                                              .dead_letter_after = found.dead_letter_after};
        if (target.size > 0) memcpy(rules_out->dead_letter_queue, target.data, target.size);
    }
    call_release(&call);
    return status;
}

enum kth_status kth_queue_set_rules(struct kth_client *client, const char *queue, uint32_t mask,
                                    const struct kth_queue_rules *rules)
{
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (rules == NULL) return client_fail(client, KTH_ERR_MISUSE, "rules is NULL");
    if (mask == 0 || mask > (KTH_RULE_DEAD_LETTER | KTH_RULE_WAITING_MAX)) {
        return client_fail(client, KTH_ERR_INVALID,
                           "mask must be KTH_RULE_DEAD_LETTER, KTH_RULE_WAITING_MAX or both");
    }
    const char *target = rules->dead_letter_queue;
    const struct queue_attributes attributes = {
        .waiting_max = rules->waiting_max,
        .dead_letter_after = rules->dead_letter_after,
        .dead_letter_queue = slice_of(target, strnlen(target, sizeof rules->dead_letter_queue)),
    };
    return queue_attributes_set(client, queue, (uint8_t)mask, &attributes);
}
