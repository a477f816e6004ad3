#include "rpc/sqs/format/allow_policy.h"

static bool read_sources(const struct sqs_value *arn, struct sqs_allow_policy *policy)
{
    size_t count = 0;
    for (; arn != NULL; arn = arn->next) {
        struct slice name = sqs_queue_of_arn(arn->text);
        if (name.size == 0 || count == SQS_ALLOWED_SOURCES_MAX) return false;
        memcpy(policy->sources[count++], name.data, name.size);
    }
    return count > 0;
}

bool sqs_allow_policy_read(struct slice json, struct sqs_allow_policy *policy_out,
                           struct sqs_error *err)
{
    struct sqs_allow_policy policy = {.json = json};
    struct sqs_document document = {.root = NULL};
    struct sqs_error invalid = {.code = SQS_OK};
    bool is_valid = json.size == 0;
    if (!is_valid && sqs_document_read_json(json, &document, &invalid)) {
        struct slice permission = sqs_text(document.root, "redrivePermission", &invalid);
        const struct sqs_value *arns =
            sqs_list(document.root, "sourceQueueArns", SQS_TEXT, &invalid);
        policy.is_limited = !sqs_equals(permission, "allowAll");
        is_valid = !policy.is_limited || sqs_equals(permission, "denyAll") ||
                   (sqs_equals(permission, "byQueue") && read_sources(arns, &policy));
    }
    sqs_document_release(&document);
    if (invalid.code == SQS_UNAVAILABLE) return sqs_fail_resources(err);
    if (is_valid) *policy_out = policy;
    return is_valid ||
           sqs_fail(err, SQS_ATTRIBUTE_VALUE,
                    "RedriveAllowPolicy must be a JSON object whose redrivePermission is allowAll, "
                    "denyAll, or byQueue with 1 to %u ARNs in sourceQueueArns",
                    SQS_ALLOWED_SOURCES_MAX);
}

bool sqs_allow_policy_allows(const struct sqs_allow_policy *policy, struct slice queue_name)
{
    for (size_t i = 0; i < SQS_ALLOWED_SOURCES_MAX; i++) {
        if (sqs_equals(queue_name, policy->sources[i])) return true;
    }
    return !policy->is_limited;
}

bool sqs_allow_policy_equal(const struct sqs_allow_policy *a, const struct sqs_allow_policy *b)
{
    return (a->json.size == 0) == (b->json.size == 0) && a->is_limited == b->is_limited &&
           memcmp(a->sources, b->sources, sizeof a->sources) == 0;
}
