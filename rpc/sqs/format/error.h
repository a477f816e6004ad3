/* error.h - The errors of the SQS API. The codes are Amazon's, because clients branch on them. The
 * messages are Kathikon's own. */
#ifndef KTH_RPC_SQS_FORMAT_ERROR_H
#define KTH_RPC_SQS_FORMAT_ERROR_H

#include "raft_fsm/base/status.h"
#include "raft_fsm/base/text.h"

#define SQS_LEGACY "AWS.SimpleQueueService."

/* X(NAME, HTTP status, code in the Query protocol, type in the JSON protocol) */
#define SQS_ERROR_TABLE(X)                                                                         \
    X(OK, 200, "OK", "")                                                                           \
    X(INVALID_VALUE, 400, "InvalidParameterValue", "InvalidParameterValueException")               \
    X(MISSING, 400, "MissingParameter", "MissingRequiredParameterException")                       \
    X(INVALID_ACTION, 400, "InvalidAction", "InvalidAction")                                       \
    X(UNSUPPORTED, 400, SQS_LEGACY "UnsupportedOperation", "UnsupportedOperation")                 \
    X(NO_QUEUE, 400, SQS_LEGACY "NonExistentQueue", "QueueDoesNotExist")                           \
    X(QUEUE_EXISTS, 400, "QueueAlreadyExists", "QueueNameExists")                                  \
    X(ATTRIBUTE_NAME, 400, "InvalidAttributeName", "InvalidAttributeName")                         \
    X(ATTRIBUTE_VALUE, 400, "InvalidAttributeValue", "InvalidAttributeValue")                      \
    X(INVALID_CONTENTS, 400, "InvalidMessageContents", "InvalidMessageContents")                   \
    X(BATCH_EMPTY, 400, SQS_LEGACY "EmptyBatchRequest", "EmptyBatchRequest")                       \
    X(BATCH_COUNT, 400, SQS_LEGACY "TooManyEntriesInBatchRequest", "TooManyEntriesInBatchRequest") \
    X(BATCH_SIZE, 400, SQS_LEGACY "BatchRequestTooLong", "BatchRequestTooLong")                    \
    X(BATCH_ID, 400, SQS_LEGACY "InvalidBatchEntryId", "InvalidBatchEntryId")                      \
    X(BATCH_ID_TWICE, 400, SQS_LEGACY "BatchEntryIdsNotDistinct", "BatchEntryIdsNotDistinct")      \
    X(MALFORMED_SIGNATURE, 400, "IncompleteSignature", "IncompleteSignatureException")             \
    X(UNKNOWN_KEY, 403, "InvalidClientTokenId", "UnrecognizedClientException")                     \
    X(WRONG_SIGNATURE, 403, "SignatureDoesNotMatch", "InvalidSignatureException")                  \
    X(DENIED, 403, "AccessDenied", "AccessDeniedException")                                        \
    X(INVALID_HANDLE, 404, "ReceiptHandleIsInvalid", "ReceiptHandleIsInvalid")                     \
    X(NO_RESOURCE, 404, "ResourceNotFoundException", "ResourceNotFoundException")                  \
    X(UNAVAILABLE, 503, "ServiceUnavailable", "ServiceUnavailable")

enum sqs_code {
#define X(name, status, code, type) SQS_##name,
    SQS_ERROR_TABLE(X)
#undef X
        SQS_CODE_COUNT
};

struct sqs_code_info {
    unsigned status;
    const char *code;
    const char *type;
};

#define SQS_ERROR_SIZE 400u

/* A zeroed struct holds no error. Only the first error is kept, so a caller can read all its
 * parameters and check once at the end. */
struct sqs_error {
    enum sqs_code code;
    char message[SQS_ERROR_SIZE];
};

/* Expands to the arguments of "%.*s" for the first 80 bytes of a client's text. */
#define SQS_QUOTE(text) (int)text_cut(text, 80), (text).size == 0 ? "" : (const char *)(text).data

const struct sqs_code_info *sqs_code_info(enum sqs_code code);

/* Sets @err unless it already holds an error. Always returns false. */
bool sqs_fail(struct sqs_error *err, enum sqs_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Works like sqs_fail() for an error that the node returned. @message may be empty. Every error
 * that can be temporary becomes SQS_UNAVAILABLE, because SDKs retry a 503 but not a 4xx. */
bool sqs_fail_status(struct sqs_error *err, enum kth_status status, struct slice message);

/* Works like sqs_fail() after an allocation or a hash function has failed. */
bool sqs_fail_resources(struct sqs_error *err);

static inline bool sqs_is_ok(const struct sqs_error *err)
{
    return err->code == SQS_OK;
}

#endif
