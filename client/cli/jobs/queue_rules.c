#include "client/cli/jobs/queue_rules.h"

#include <stdio.h>

#include "client/cli/output.h"
#include "raft_fsm/base/limits.h"
#include "rpc/client/os.h"
#include "rpc/json/json_read.h"

#define SQS_TEXT_WIDTH 2048u
#define CONFLICTS_MAX  20u

struct rule_flags rule_flags;

uint32_t rules_mask(const struct cli *cli)
{
    bool has_rule = cli_given(cli, "dead-letter-queue") || cli_given(cli, "dead-letter-after");
    return (has_rule ? KTH_RULE_DEAD_LETTER : 0) |
           (cli_given(cli, "waiting-max") ? KTH_RULE_WAITING_MAX : 0);
}

/* Calls @store with the queue's current facts until they are not outdated. Returns the exit code. */
static int update(const struct cli *cli,
                  enum kth_status (*store)(const struct cli *cli, const struct queue_facts *facts))
{
    enum kth_status status = KTH_ERR_CONFLICT;
    for (unsigned i = 0; i < CONFLICTS_MAX && status == KTH_ERR_CONFLICT; i++) {
        struct queue_facts facts = {.attributes.revision = 0};
        struct call call;
        status = queue_facts_get(cli->client, cli->argv[0], &call, &facts);
        if (status == KTH_OK || status == KTH_ERR_NOT_FOUND) status = store(cli, &facts);
        call_release(&call);
    }
    if (status == KTH_ERR_MISUSE) return cli_usage(cli, "%s", kth_client_error(cli->client));
    return status == KTH_OK ? CLI_OK : cli_failed(cli, cli->argv[0], status);
}

static enum kth_status rules_store(const struct cli *cli, const struct queue_facts *facts)
{
    struct command_queue_attributes command = {.queue = slice_text(cli->argv[0]),
                                               .parts = (uint8_t)rules_mask(cli),
                                               .attributes.revision = facts->attributes.revision};
    struct queue_attributes rules = facts->attributes;
    struct call call;
    rules.waiting_max = rule_flags.waiting_max;
    if (cli_given(cli, "dead-letter-after")) {
        rules.dead_letter_after = rule_flags.dead_letter_after;
        if (rules.dead_letter_after == 0) rules.dead_letter_queue = slice_of(NULL, 0);
    }
    if (rule_flags.dead_letter_queue != NULL) {
        rules.dead_letter_queue = slice_text(rule_flags.dead_letter_queue);
    }
    if ((rules.dead_letter_after == 0) != (rules.dead_letter_queue.size == 0)) {
        return client_fail(cli->client, KTH_ERR_MISUSE,
                           "a dead-letter rule needs both --dead-letter-queue and a "
                           "--dead-letter-after of at least 1");
    }
    queue_attributes_copy(&command.attributes, &rules, command.parts);
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_queue_attributes(&call.command, &command);
    return client_request_and_release(cli->client, &call);
}

int rules_set(const struct cli *cli)
{
    return update(cli, rules_store);
}

int visibility_check(const struct cli *cli)
{
    if (rule_flags.visibility_ms % 1000 != 0) {
        return cli_usage(cli, "--visibility-timeout: expected whole seconds, such as 90s or 1h");
    }
    if (sqs_is_queue_name(slice_text(cli->argv[0]))) return CLI_OK;
    return cli_usage(cli,
                     "--visibility-timeout needs an SQS queue name, which has 1 to %u letters, "
                     "digits, hyphens and underscores, and may end in .fifo",
                     SQS_NAME_MAX);
}

/* Stores the timeout. Returns KTH_ERR_CONFLICT if the attributes in @facts are outdated. */
static enum kth_status visibility_store(const struct cli *cli, const struct queue_facts *facts)
{
    struct command_queue_attributes command = {.queue = slice_text(cli->argv[0]),
                                               .parts = ATTRIBUTES_DATA,
                                               .attributes.revision = facts->attributes.revision};
    struct sqs_error err = {.code = SQS_OK};
    struct sqs_queue queue;
    struct call call;
    if (!sqs_queue_init(&queue, command.queue, &facts->attributes, &err)) {
        sqs_queue_release(&queue);
        return client_fail(cli->client, KTH_ERR_NOMEM, "out of memory");
    }
    if (sqs_is_unused(facts)) sqs_set_behavior(&facts->queue.settings, &command);
    queue.settings.values[SQS_VISIBILITY_S] = rule_flags.visibility_ms / 1000;
    queue.modified_s = os_wall_ms() / 1000;
    if (queue.created_s == 0) queue.created_s = queue.modified_s;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    sqs_queue_encode_command(&queue, &command, &call.command);
    sqs_queue_release(&queue);
    return client_request_and_release(cli->client, &call);
}

int visibility_set(const struct cli *cli)
{
    return update(cli, visibility_store);
}

void visibility_print(const char *name, const struct queue_attributes *rules)
{
    struct sqs_error ignored = {.code = SQS_OK};
    struct sqs_queue queue;
    if (sqs_queue_init(&queue, slice_text(name), rules, &ignored) &&
        sqs_is_queue_name(queue.name)) {
        (void)printf("%-16s%u s%s\n", "SQS visibility", queue.settings.values[SQS_VISIBILITY_S],
                     rules->data.size == 0 ? " (default)" : "");
    }
    sqs_queue_release(&queue);
}

void rules_warn(const struct queue_attributes *rules, const struct kth_queue_settings *settings)
{
    unsigned attempts = settings->max_attempts != 0 ? settings->max_attempts : KTH_ATTEMPTS_DEFAULT;
    if (rules->dead_letter_after < attempts) return;
    cli_message("jobs are discarded after %u attempts, so they will not reach the dead-letter "
                "queue; set --dead-letter-after below --max-attempts",
                attempts);
}

/* Prints a JSON string without its quotes, and any other value as it is. */
static void value_print(struct slice value, char end)
{
    char text[SQS_TEXT_WIDTH + 4];
    struct buffer decoded;
    buffer_init(&decoded, QUEUE_DATA_MAX);
    if (json_type(value) == JSON_TEXT && json_text(value, &decoded)) value = buffer_slice(&decoded);
    const struct kth_bytes bytes = {value.data, value.size};
    (void)printf("%s%c", sanitize_text(&bytes, SQS_TEXT_WIDTH, text), end);
    buffer_release(&decoded);
}

/* Prints the members of the object @part in the SQS API's @data, which any client may have set. */
static void sqs_print(struct slice data, const char *part, const char *heading)
{
    struct json_cursor cursor;
    struct slice key;
    struct slice value;
    struct error ignored;
    if (data.size == 0 || json_check(data, JSON_DEPTH, &data, &ignored) != KTH_OK ||
        json_type(data) != JSON_OBJECT || json_pick(data, &part, 1, &value, &ignored) != KTH_OK ||
        value.size == 0 || json_type(value) != JSON_OBJECT) {
        return;
    }
    json_members(value, &cursor);
    for (; json_next_member(&cursor, &key, &value); heading = "") {
        (void)printf("%-16s", heading);
        value_print(slice_of(key.data - 1, key.size + 2), '='); /* The key with its quotes. */
        value_print(value, '\n');
    }
}

void rules_print(const struct queue_attributes *rules)
{
    const struct slice target = rules->dead_letter_queue;
    if (rules->waiting_max != 0) (void)printf("%-16s%u\n", "waiting max", rules->waiting_max);
    if (rules->dead_letter_after != 0) {
        (void)printf("%-16sto %.*s after attempt %u\n", "dead letters", (int)target.size,
                     (const char *)target.data, (unsigned)rules->dead_letter_after);
    }
    sqs_print(rules->data, "attributes", "SQS attributes");
    sqs_print(rules->data, "tags", "SQS tags");
}
