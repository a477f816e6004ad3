/* allow_policy.h - The attribute RedriveAllowPolicy, which lists the queues that may use a queue as
 * their dead-letter queue. */
#ifndef KTH_RPC_SQS_FORMAT_ALLOW_POLICY_H
#define KTH_RPC_SQS_FORMAT_ALLOW_POLICY_H

#include "rpc/sqs/format/document.h"

#define SQS_ALLOWED_SOURCES_MAX 10u

/* A zeroed policy is unset, and allows all queues. */
struct sqs_allow_policy {
    struct slice json;                                       /* As the client set it. */
    bool is_limited;                                         /* Only `sources` are allowed. */
    char sources[SQS_ALLOWED_SOURCES_MAX][SQS_NAME_MAX + 1]; /* Zero-padded queue names. */
};

/* Parses @json, which may be empty and must outlive the policy. Returns false and sets @err if the
 * policy is invalid. */
bool sqs_allow_policy_read(struct slice json, struct sqs_allow_policy *policy_out,
                           struct sqs_error *err);

bool sqs_allow_policy_allows(const struct sqs_allow_policy *policy, struct slice queue_name);

/* Returns true if @a and @b differ at most in their formatting. */
bool sqs_allow_policy_equal(const struct sqs_allow_policy *a, const struct sqs_allow_policy *b);

#endif
