/* queues.c - The actions that create a queue, and read or change its attributes and tags. */
#include "rpc/client/os.h"
#include "rpc/sqs/actions/request.h"
#include "rpc/sqs/format/queue_command.h"

/* ---- Reading ---- */

static void respond_url(struct sqs_request *request)
{
    (void)sqs_response(request);
    sqs_put_queue_url(request, "QueueUrl", request->queue);
    sqs_respond(request);
}

static void on_found(struct sqs_request *request)
{
    struct queue_facts facts;
    if (sqs_read_facts(request, &facts)) respond_url(request);
}

void sqs_get_queue_url(struct sqs_request *request)
{
    request->queue = sqs_required_text(request->parameters, "QueueName", &request->error);
    if (!sqs_reject_if_no_queue_name(request)) sqs_query_queue(request, request->queue, on_found);
}

/* Responds with the requested attributes, or with the tags. */
static void show(struct sqs_request *request, bool shows_tags)
{
    struct sqs_error *err = &request->error;
    struct queue_facts facts;
    struct sqs_queue queue;
    if (!sqs_read_facts(request, &facts)) return;
    const struct sqs_queue_view view = {
        .names = sqs_list(request->parameters, "AttributeNames", SQS_TEXT, err),
        .region = sqs_region(request),
        .counts = facts.queue.row.counts,
    };
    (void)sqs_queue_init(&queue, request->queue, &facts.attributes, err);
    queue.is_encrypted = queue.is_encrypted && request->sqs->disks_encrypted;
    if (shows_tags) {
        sqs_queue_write_tags(&queue, "Tags", sqs_response(request));
    } else {
        (void)sqs_queue_write_attributes(&queue, &view, sqs_response(request), err);
    }
    sqs_queue_release(&queue);
    if (!sqs_reject_if_failed(request)) sqs_respond(request);
}

static void show_attributes(struct sqs_request *request)
{
    show(request, false);
}

static void show_tags(struct sqs_request *request)
{
    show(request, true);
}

void sqs_get_queue_attributes(struct sqs_request *request)
{
    sqs_query_queue(request, request->queue, show_attributes);
}

void sqs_list_queue_tags(struct sqs_request *request)
{
    sqs_query_queue(request, request->queue, show_tags);
}

/* ---- Changing ----
 *
 * A change reads the queue, merges the request into it, and writes it back if its revision is still
 * the same. Otherwise the change starts again, until the request's deadline. */

struct change {
    const struct sqs_value *attributes; /* Each list is given by its first item. */
    const struct sqs_value *tags;
    const struct sqs_value *removed_tags;
    bool creates;
    bool is_optional; /* CreateQueue has found the queue, and was asked to set nothing. */
};

static struct change *change_of(const struct sqs_request *request)
{
    return request->http->handler_state;
}

static bool merge(const struct change *change, struct sqs_queue *queue, struct sqs_error *err)
{
    sqs_queue_remove_tags(queue, change->removed_tags);
    return sqs_queue_set_attributes(queue, change->attributes, err) &&
           sqs_queue_set_tags(queue, change->tags, err);
}

static void read_queue(struct sqs_request *request);

static void on_written(struct sqs_request *request)
{
    const struct change *change = change_of(request);
    enum kth_status status = sqs_result(request)->status;
    request->sqs->cache.generation++;
    if (status == KTH_ERR_CONFLICT) {
        read_queue(request);
    } else if (status == KTH_ERR_REFUSED && change->is_optional) {
        respond_url(request);
    } else if (!sqs_reject_if_call_failed(request)) {
        (change->creates ? respond_url : sqs_respond_empty)(request);
    }
}

static void write_queue(struct sqs_request *request, const struct queue_facts *facts,
                        struct sqs_queue *queue)
{
    struct command_queue_attributes command = {.queue = request->queue,
                                               .parts = ATTRIBUTES_DATA,
                                               .attributes.revision = facts->attributes.revision};
    const struct slice target = slice_text(queue->dead_letter_queue);
    const struct kth_queue_settings *old = &facts->queue.settings;
    if (sqs_is_unused(facts) && (change_of(request)->creates || queue_settings_are_default(old))) {
        sqs_set_behavior(old, &command);
    }
    /* Sending the rule takes a permission on its target, so an unchanged rule is left out. */
    if (queue->dead_letter_after != facts->attributes.dead_letter_after ||
        !slice_equal(target, facts->attributes.dead_letter_queue)) {
        command.parts |= ATTRIBUTES_DEAD_LETTER;
        command.attributes.dead_letter_after = queue->dead_letter_after;
        command.attributes.dead_letter_queue = target;
    }
    uint64_t now_s = os_wall_ms() / 1000;
    if (queue->created_s == 0 || change_of(request)->attributes != NULL) queue->modified_s = now_s;
    if (queue->created_s == 0) queue->created_s = now_s;
    sqs_store_queue(request, queue, &command, on_written);
}

/* Returns true if CreateQueue has nothing to write. A native queue gets the requested attributes
 * and tags, but keeps its settings. */
static bool is_created(const struct change *change, const struct queue_facts *facts)
{
    return change->creates &&
           (facts->attributes.data.size > 0 || (change->is_optional && !sqs_is_unused(facts)));
}

static void on_read(struct sqs_request *request)
{
    struct change *change = change_of(request);
    struct sqs_error *err = &request->error;
    struct queue_facts facts = {.attributes.revision = 0};
    struct sqs_queue queue;
    bool is_new = change->creates && sqs_result(request)->status == KTH_ERR_NOT_FOUND;
    if (!is_new && !sqs_read_facts(request, &facts)) return;
    change->is_optional =
        change->creates && !is_new && change->attributes == NULL && change->tags == NULL;
    (void)sqs_queue_init(&queue, request->queue, &facts.attributes, err);
    const struct sqs_queue before = queue;
    (void)merge(change, &queue, err);
    const char *difference = sqs_queue_difference(&before, &queue);
    if (is_created(change, &facts) && difference != NULL) {
        sqs_fail(err, SQS_QUEUE_EXISTS,
                 "the queue '%.*s' already exists with a different %s; change it with "
                 "SetQueueAttributes or TagQueue",
                 SQS_QUOTE(request->queue), difference);
    }
    if (!sqs_is_ok(err)) {
        sqs_reject(request);
    } else if (is_created(change, &facts)) {
        respond_url(request);
    } else {
        write_queue(request, &facts, &queue);
    }
    sqs_queue_release(&queue);
}

static void read_queue(struct sqs_request *request)
{
    sqs_query_queue(request, request->queue, on_read);
}

static void on_dead_letter_queue(struct sqs_request *request)
{
    struct queue_facts facts;
    struct sqs_queue target;
    if (sqs_result(request)->status == KTH_ERR_NOT_FOUND) {
        sqs_fail(&request->error, SQS_INVALID_VALUE,
                 "the dead-letter queue in RedrivePolicy does not exist, or the user '%s' has no "
                 "permission on it; create that queue first",
                 request->identity.user);
    }
    if (sqs_reject_if_failed(request) || !sqs_read_facts(request, &facts)) return;
    if (sqs_queue_init(&target, facts.queue.row.name, &facts.attributes, &request->error) &&
        !sqs_allow_policy_allows(&target.allow_policy, request->queue)) {
        sqs_fail(&request->error, SQS_INVALID_VALUE,
                 "the RedriveAllowPolicy of the dead-letter queue '%.*s' does not allow the queue "
                 "'%.*s'; change that policy first",
                 SQS_QUOTE(target.name), SQS_QUOTE(request->queue));
    }
    sqs_queue_release(&target);
    if (!sqs_reject_if_failed(request)) read_queue(request);
}

/* Validates @change by merging it into an empty queue, and then starts to apply it. */
static void start_change(struct sqs_request *request, const struct change *change)
{
    const struct queue_attributes none = {.revision = 0};
    struct sqs_queue queue;
    if (sqs_queue_init(&queue, request->queue, &none, &request->error)) {
        (void)merge(change, &queue, &request->error);
    }
    sqs_queue_release(&queue);
    if (queue.is_encrypted && !request->sqs->disks_encrypted) {
        sqs_fail(&request->error, SQS_ATTRIBUTE_VALUE,
                 "SqsManagedSseEnabled cannot be true, because Kathikon does not encrypt stored "
                 "messages; encrypt the disks and set disks_encrypted = yes on every node, or set "
                 "the attribute to false");
    }
    if (sqs_reject_if_failed(request) || !api_state_copy(request->http, change, sizeof *change)) {
        return;
    }
    if (queue.dead_letter_after > 0) {
        sqs_query_queue(request, slice_text(queue.dead_letter_queue), on_dead_letter_queue);
    } else {
        read_queue(request);
    }
}

void sqs_create_queue(struct sqs_request *request)
{
    const struct sqs_value *parameters = request->parameters;
    struct sqs_error *err = &request->error;
    struct change change = {.creates = true};
    change.attributes = sqs_map(parameters, "Attributes", SQS_TEXT, err);
    /* Only this action spells the member in lowercase, and only in the JSON protocol. */
    change.tags =
        sqs_map(parameters, request->protocol == SQS_JSON ? "tags" : "Tags", SQS_TEXT, err);
    request->queue = sqs_required_text(parameters, "QueueName", err);
    bool wants_fifo =
        sqs_equals_nocase(sqs_text(sqs_member(parameters, "Attributes"), "FifoQueue", err), "true");
    if (!sqs_is_queue_name(request->queue) || wants_fifo != sqs_is_fifo(request->queue)) {
        sqs_fail(
            err, SQS_INVALID_VALUE,
            "the queue name '%.*s' must have 1 to %u letters, digits, hyphens and underscores, "
            "and must end in .fifo if and only if the attribute FifoQueue is true",
            SQS_QUOTE(request->queue), SQS_NAME_MAX);
    }
    start_change(request, &change);
}

/* Returns @first, and sets the request's error if it is NULL. */
static const struct sqs_value *required(struct sqs_request *request, const char *name,
                                        const struct sqs_value *first)
{
    if (first == NULL) {
        sqs_fail(&request->error, SQS_MISSING, "the parameter %s is missing or empty", name);
    }
    return first;
}

void sqs_set_queue_attributes(struct sqs_request *request)
{
    const struct sqs_value *first =
        sqs_map(request->parameters, "Attributes", SQS_TEXT, &request->error);
    start_change(request, &(struct change){.attributes = required(request, "Attributes", first)});
}

void sqs_tag_queue(struct sqs_request *request)
{
    const struct sqs_value *first = sqs_map(request->parameters, "Tags", SQS_TEXT, &request->error);
    start_change(request, &(struct change){.tags = required(request, "Tags", first)});
}

void sqs_untag_queue(struct sqs_request *request)
{
    const struct sqs_value *first =
        sqs_list(request->parameters, "TagKeys", SQS_TEXT, &request->error);
    start_change(request, &(struct change){.removed_tags = required(request, "TagKeys", first)});
}
