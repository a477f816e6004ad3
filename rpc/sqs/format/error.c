#include "rpc/sqs/format/error.h"

#include <stdarg.h>
#include <stdio.h>

#include "raft_fsm/command/command.h"

const struct sqs_code_info *sqs_code_info(enum sqs_code code)
{
    static const struct sqs_code_info rows[] = {
#define X(name, status, code, type) {status, code, type},
        SQS_ERROR_TABLE(X)
#undef X
    };
    return &rows[code];
}

bool sqs_fail(struct sqs_error *err, enum sqs_code code, const char *format, ...)
{
    va_list arguments;
    if (!sqs_is_ok(err)) return false;
    err->code = code;
    va_start(arguments, format);
    (void)vsnprintf(err->message, sizeof err->message, format, arguments);
    va_end(arguments);
    return false;
}

bool sqs_fail_status(struct sqs_error *err, enum kth_status status, struct slice message)
{
    enum sqs_code code = SQS_UNAVAILABLE;
    if (status == KTH_ERR_INVALID || status == KTH_ERR_TOO_LARGE) code = SQS_INVALID_VALUE;
    if (status == KTH_ERR_REFUSED) code = SQS_DENIED;
    if (status == KTH_ERR_VERSION) code = SQS_UNSUPPORTED;
    if (message.size == 0) message = slice_text(kth_status_text(status));
    return sqs_fail(err, code, "%.*s", (int)message.size, (const char *)message.data);
}

bool sqs_fail_resources(struct sqs_error *err)
{
    return sqs_fail(err, SQS_UNAVAILABLE,
                    "the node is out of memory or cannot compute a hash; retry later");
}
