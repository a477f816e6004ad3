/* test_signature.c - Tests Signature Version 4 against signatures that botocore 1.29 computed. */
#include "rpc/sqs/format/signature.h"
#include "tests/support/test.h"

#define SIGNED_AT_S 1769903999u
#define CREDENTIAL  "AWS4-HMAC-SHA256 Credential=KEY/20260131/eu-west-1/sqs/aws4_request, "

struct sample {
    const char *authorization;
    const char *secret;
    const char *path;
    const char *body;
    const char *host;
    const char *date;
    const char *target;
    uint64_t now_s;
};

static const struct sample json = {
    .authorization = CREDENTIAL "SignedHeaders=host;x-amz-date;x-amz-target;x-spaced, Signature="
                                "c26fe3dddfdd13fd30b83abdc8dcf9d87c9d873235a4a125ef286a6f3e7a0901",
    .secret = "secret",
    .path = "/",
    .body = "{\"MessageBody\":\"a\"}",
    .host = "127.0.0.1:7680",
    .date = "20260131T235959Z",
    .target = "AmazonSQS.SendMessage",
    .now_s = SIGNED_AT_S,
};

static const struct sample form = {
    .authorization = CREDENTIAL "SignedHeaders=host;x-amz-date, Signature="
                                "37eec5046982d0a54cb970f086444d888e702610cf7b45e3f975ecf4e32f3cc8",
    .secret = "secret",
    .path = "/000000000000/a%20b.fifo",
    .body = "Action=PurgeQueue",
    .host = "127.0.0.1:7680",
    .date = "20260131T235959Z",
    .now_s = SIGNED_AT_S,
};

static const char *value_of(const void *context, const char *name)
{
    const struct sample *sample = context;
    if (strcmp(name, "host") == 0) return sample->host;
    if (strcmp(name, "x-amz-date") == 0) return sample->date;
    if (strcmp(name, "x-amz-target") == 0) return sample->target;
    return strcmp(name, "x-spaced") == 0 ? " a   b " : NULL;
}

static void header_of(const void *context, const char *name, sqs_header_visitor *visit, void *to)
{
    const char *value = value_of(context, name);
    if (value != NULL) visit(to, value);
}

static enum sqs_code verify(const struct sample *sample)
{
    const struct sqs_signed_request request = {.path = sample->path,
                                               .body = slice_text(sample->body),
                                               .header = header_of,
                                               .context = sample};
    struct sqs_signature signature;
    struct sqs_error err = {.code = SQS_OK};
    uint8_t key[SQS_SIGNING_KEY_BYTES];
    if (!sqs_signature_parse(slice_text(sample->authorization), &signature, &err)) return err.code;
    assert_true(sqs_signing_key(slice_text(sample->secret), signature.scope, key));
    bool is_valid = sqs_signature_verify(&signature, key, &request, sample->now_s, &err);
    assert_int_equal(is_valid, sqs_is_ok(&err));
    return err.code;
}

/* Asserts the outcome for a copy of the sample @base in which one field is changed. */
#define ASSERT_CHANGED(base, field, value, code)    \
    do {                                            \
        struct sample changed = base;               \
        changed.field = value;                      \
        assert_int_equal(verify(&changed), (code)); \
    } while (0)

TEST(the_signatures_of_botocore_verify)
{
    assert_int_equal(verify(&json), SQS_OK);
    assert_int_equal(verify(&form), SQS_OK);
}

TEST(a_signature_covers_the_secret_the_path_the_body_and_the_headers)
{
    ASSERT_CHANGED(json, secret, "other", SQS_WRONG_SIGNATURE);
    ASSERT_CHANGED(form, path, "/000000000000/other", SQS_WRONG_SIGNATURE);
    ASSERT_CHANGED(form, body, "Action=DeleteQueue", SQS_WRONG_SIGNATURE);
    ASSERT_CHANGED(json, host, "localhost:7680", SQS_WRONG_SIGNATURE);
    ASSERT_CHANGED(json, date, "20260131T235958Z", SQS_WRONG_SIGNATURE);
    ASSERT_CHANGED(json, target, "AmazonSQS.PurgeQueue", SQS_WRONG_SIGNATURE);
}

TEST(repeated_slashes_are_merged)
{
    ASSERT_CHANGED(form, path, "//000000000000///a%20b.fifo", SQS_OK);
    ASSERT_CHANGED(form, path, "//000000000000//other", SQS_WRONG_SIGNATURE);
}

TEST(an_action_cannot_be_added_to_a_signed_request)
{
    ASSERT_CHANGED(form, target, "AmazonSQS.DeleteQueue", SQS_WRONG_SIGNATURE);
}

TEST(a_signature_is_valid_for_15_minutes_in_both_directions)
{
    ASSERT_CHANGED(json, now_s, SIGNED_AT_S - 901, SQS_WRONG_SIGNATURE);
    ASSERT_CHANGED(json, now_s, SIGNED_AT_S - 900, SQS_OK);
    ASSERT_CHANGED(json, now_s, SIGNED_AT_S + 900, SQS_OK);
    ASSERT_CHANGED(json, now_s, SIGNED_AT_S + 901, SQS_WRONG_SIGNATURE);
}

TEST(a_malformed_header_is_an_incomplete_signature)
{
    ASSERT_CHANGED(json, date, NULL, SQS_MALFORMED_SIGNATURE);
    ASSERT_CHANGED(json, date, "2026-01-31T23:59", SQS_MALFORMED_SIGNATURE);
    ASSERT_CHANGED(json, authorization, "Bearer kth_00", SQS_MALFORMED_SIGNATURE);
    ASSERT_CHANGED(json, authorization, CREDENTIAL "SignedHeaders=host", SQS_MALFORMED_SIGNATURE);
    ASSERT_CHANGED(json, authorization,
                   "AWS4-HMAC-SHA256 Credential=KEY, SignedHeaders=a, Signature=0",
                   SQS_MALFORMED_SIGNATURE);
}
