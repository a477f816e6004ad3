/* fuzz_envelope.c - Fuzzes the decoder of task envelopes. The input is used as a message's body, as
 * a serialized PHP value, and as a forged meta. */
#include <stdlib.h>

#include "raft_fsm/base/text.h"
#include "rpc/json/frameworks/envelope.h"
#include "rpc/json/frameworks/php.h"
#include "rpc/json/json_read.h"
#include "rpc/sqs/format/document.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(bool holds)
{
    if (!holds) abort();
}

static void check_job(struct slice meta, struct slice args, bool is_forged)
{
    struct buffer options;
    struct envelope envelope;
    uint8_t memory[KTH_WORKER_NAME_MAX];
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_option_put(&options, JOB_OPTION_META, meta);
    envelope_init(&envelope, buffer_slice(&options), args);
    const struct slice label = job_label(buffer_slice(&options), slice_text(""), memory);
    check(text_is_printable_utf8(label));
    check(is_forged || slice_equal(label, buffer_slice(&envelope.name)));
    check(envelope.args.size <= ENVELOPE_ARGS_MAX && text_is_utf8(buffer_slice(&envelope.args)));
    envelope_release(&envelope);
    buffer_release(&options);
}

/* A receive must be able to read the labeled meta, or else the consumer would lose attributes. */
static void check_message(struct slice body)
{
    static const char sent[] = JOB_MESSAGE_PREFIX "ada\"}}";
    struct buffer meta;
    struct sqs_document document;
    struct sqs_error err = {.code = SQS_OK};
    buffer_init(&meta, KTH_META_MAX);
    buffer_put(&meta, sent, strlen(sent));
    envelope_label(body, &meta);
    check(!meta.failed && sqs_document_read_json(buffer_slice(&meta), &document, &err));
    check(slice_equal(sqs_text(document.root->first, "sender", &err), slice_text("ada")));
    check_job(buffer_slice(&meta), body, false);
    sqs_document_release(&document);
    buffer_release(&meta);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct slice input = slice_of(data, size);
    struct buffer json;
    struct slice value;
    struct error err;
    if (size == 0 || size > KTH_ARGS_MAX) return 0;
    check_message(input);
    if (size <= KTH_META_MAX) check_job(input, input, true);
    buffer_init(&json, 8 * KTH_ARGS_MAX);
    check(php_to_json(input, &json)
              ? json_check(buffer_slice(&json), JSON_DEPTH_MAX, &value, &err) == KTH_OK
              : json.size == 0);
    buffer_release(&json);
    return 0;
}
