#include "rpc/sqs/actions/table.h"

#include <stdio.h>

#include "rpc/sqs/actions/request.h"

const struct sqs_action sqs_actions[SQS_ACTION_COUNT] = {
#define ACTION(name, handler, flags) {name, handler, flags},
    SQS_ACTION_TABLE(ACTION, ACTION)
#undef ACTION
};

const struct sqs_action *sqs_action_find(struct slice name)
{
    size_t index = 0;
    while (index < SQS_ACTION_COUNT - 1 && !sqs_equals(name, sqs_actions[index].name)) {
        index++;
    }
    return &sqs_actions[index];
}

void sqs_reject_permission(struct sqs_request *request)
{
    sqs_fail(&request->error, SQS_UNSUPPORTED,
             "%s is not supported; change a user's permissions with kathikon user set",
             request->action->name);
    sqs_reject(request);
}

/* This is the only action of STS that is served. Terraform calls it to learn the account. */
void sqs_get_caller_identity(struct sqs_request *request)
{
    char arn[SQS_ARN_SIZE];
    struct sqs_writer *writer = sqs_response(request);
    (void)snprintf(arn, sizeof arn, "arn:aws:iam::" SQS_ACCOUNT ":user/%s", request->identity.user);
    sqs_put(writer, "Arn", slice_text(arn));
    sqs_put(writer, "UserId", slice_text(request->identity.user));
    sqs_put(writer, "Account", slice_text(SQS_ACCOUNT));
    sqs_respond(request);
}

void sqs_reject_unknown(struct sqs_request *request)
{
    sqs_fail(&request->error, SQS_INVALID_ACTION,
             "'%.*s' is not an SQS action; this endpoint serves no other AWS service",
             SQS_QUOTE(request->action_name));
    sqs_reject(request);
}
