#include "rpc/sqs/format/signature.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "raft_fsm/base/buffer.h"
#include "rpc/json/json_read.h"
#include "rpc/json/user_input.h"
#include "rpc/net/hash.h"
#include "rpc/net/secret.h"
#include "rpc/sqs/format/text.h"

#define ALGORITHM         "AWS4-HMAC-SHA256"
#define DIGITS            (2 * SQS_SIGNING_KEY_BYTES)
#define TIME_SIZE         16u /* As in 20261226T111739Z. */
#define DATE_SIZE         8u
#define HEADER_NAME_MAX   128u
#define CANONICAL_MAX     (64u * 1024)
#define CANONICAL_TYPICAL 512u
#define SECRET_MAX        128u

/* ---- Parsing ---- */

static bool parse_credential(struct slice credential, struct sqs_signature *signature)
{
    signature->access_key = sqs_take_until(&credential, '/');
    signature->scope = credential;
    struct slice date = sqs_take_until(&credential, '/');
    signature->region = sqs_take_until(&credential, '/');
    (void)sqs_take_until(&credential, '/');
    return date.size == DATE_SIZE && sqs_equals(credential, "aws4_request") &&
           signature->scope.size <= SQS_SCOPE_MAX;
}

bool sqs_signature_parse(struct slice header, struct sqs_signature *signature_out,
                         struct sqs_error *err)
{
    struct sqs_signature signature = {.digits = {NULL, 0}};
    bool has_algorithm = sqs_equals(sqs_take_until(&header, ' '), ALGORITHM);
    bool has_credential = false;
    while (header.size > 0) {
        struct slice value = user_input_trim(sqs_take_until(&header, ','));
        struct slice name = sqs_take_until(&value, '=');
        if (sqs_equals(name, "Credential")) has_credential = parse_credential(value, &signature);
        if (sqs_equals(name, "SignedHeaders")) signature.signed_headers = value;
        if (sqs_equals(name, "Signature")) signature.digits = value;
    }
    if (!has_algorithm || !has_credential || signature.signed_headers.size == 0 ||
        signature.digits.size == 0) {
        return sqs_fail(err, SQS_MALFORMED_SIGNATURE,
                        "invalid Authorization header: expected " ALGORITHM
                        " Credential=KEY/DATE/REGION/sqs/aws4_request, SignedHeaders=..., "
                        "Signature=...");
    }
    *signature_out = signature;
    return true;
}

/* ---- The time and the scope ---- */

static void keep_first(void *to, const char *value)
{
    const char **first = to;
    if (*first == NULL) *first = value;
}

static const char *find_header(const struct sqs_signed_request *request, const char *name)
{
    const char *first = NULL;
    request->header(request->context, name, keep_first, (void *)&first);
    return first;
}

/* Returns the value of X-Amz-Date or else of Date, or NULL. An HTTP date is converted into @text. */
static const char *find_time(const struct sqs_signed_request *request, char text[TIME_SIZE + 1])
{
    struct tm parts = {.tm_year = 0};
    const char *time = find_header(request, "x-amz-date");
    if (time != NULL) return time;
    time = find_header(request, "date");
    bool is_converted = time != NULL && strptime(time, "%a, %d %b %Y %H:%M:%S", &parts) != NULL &&
                        strftime(text, TIME_SIZE + 1, "%Y%m%dT%H%M%SZ", &parts) > 0;
    return is_converted ? text : time;
}

static int digits_at(const char *text, size_t at, size_t count, bool *is_valid)
{
    uint64_t number = 0;
    if (!json_u64(slice_of(text + at, count), &number)) *is_valid = false;
    return (int)number;
}

static bool parse_time(const char *text, int64_t *seconds_out)
{
    if (text == NULL || strlen(text) != TIME_SIZE) return false;
    bool is_valid = text[DATE_SIZE] == 'T' && text[TIME_SIZE - 1] == 'Z';
    struct tm parts = {.tm_year = digits_at(text, 0, 4, &is_valid) - 1900};
    parts.tm_mon = digits_at(text, 4, 2, &is_valid) - 1;
    parts.tm_mday = digits_at(text, 6, 2, &is_valid);
    parts.tm_hour = digits_at(text, 9, 2, &is_valid);
    parts.tm_min = digits_at(text, 11, 2, &is_valid);
    parts.tm_sec = digits_at(text, 13, 2, &is_valid);
    if (is_valid) *seconds_out = timegm(&parts);
    return is_valid;
}

static bool check_time(const char *time, uint64_t now_s, struct sqs_error *err)
{
    int64_t signed_s = 0;
    if (!parse_time(time, &signed_s)) {
        sqs_fail(err, SQS_MALFORMED_SIGNATURE,
                 "a signed request needs an X-Amz-Date header such as 20260131T235959Z");
        return false;
    }
    int64_t skew_s = imaxabs(signed_s - (int64_t)now_s);
    /* SDKs look for the words "Signature expired", and then correct their clock offset. */
    return skew_s <= SQS_CLOCK_SKEW_S_MAX ||
           sqs_fail(err, SQS_WRONG_SIGNATURE,
                    "Signature expired: %s is %" PRId64 " seconds from the node's time, and the "
                    "limit is %u; check the clocks",
                    time, skew_s, SQS_CLOCK_SKEW_S_MAX);
}

static bool is_signed(const struct sqs_signature *signature, const char *name)
{
    for (struct slice names = signature->signed_headers; names.size > 0;) {
        if (sqs_equals(sqs_take_until(&names, ';'), name)) return true;
    }
    return false;
}

static bool check_scope(const struct sqs_signature *signature,
                        const struct sqs_signed_request *request, const char *time,
                        struct sqs_error *err)
{
    struct slice scope = signature->scope;
    struct slice date = sqs_take_until(&scope, '/');
    (void)sqs_take_until(&scope, '/');
    bool is_served = sqs_starts_with(scope, "sqs/") || sqs_starts_with(scope, "sts/");
    if (!slice_equal(date, slice_of(time, DATE_SIZE)) || !is_served) {
        return sqs_fail(err, SQS_WRONG_SIGNATURE,
                        "the credential scope '%.*s' must have the date of X-Amz-Date and the "
                        "service sqs or sts",
                        SQS_QUOTE(signature->scope));
    }
    bool has_target = find_header(request, "x-amz-target") != NULL;
    return (is_signed(signature, "host") &&
            (!has_target || is_signed(signature, "x-amz-target"))) ||
           sqs_fail(err, SQS_WRONG_SIGNATURE,
                    "SignedHeaders must include host, and x-amz-target if the request has it");
}

/* ---- The canonical request ---- */

static void put_line(struct buffer *to, struct slice text)
{
    buffer_put(to, text.data, text.size);
    buffer_put_u8(to, '\n');
}

/* Appends the path with a second round of percent-encoding, as the algorithm requires. */
static void put_path(struct buffer *to, const char *path, bool merges_slashes)
{
    for (; *path != '\0'; path++) {
        if (merges_slashes && path[0] == '/' && path[1] == '/') continue;
        if (sqs_is_name(slice_of(path, 1)) || strchr("/.~", *path) != NULL) {
            buffer_put(to, path, 1);
        } else {
            char escape[4];
            (void)snprintf(escape, sizeof escape, "%%%02X", (unsigned)(uint8_t)*path);
            buffer_put(to, escape, 3);
        }
    }
}

struct header_line {
    struct buffer *to;
    bool has_value;
};

/* Appends @value, with each run of whitespace reduced to one space. */
static void put_value(void *context, const char *value)
{
    struct header_line *line = context;
    if (line->has_value) buffer_put_u8(line->to, ',');
    line->has_value = true;
    value += strspn(value, " \t");
    while (*value != '\0') {
        size_t size = strcspn(value, " \t");
        buffer_put(line->to, value, size);
        value += size + strspn(value + size, " \t");
        if (*value != '\0') buffer_put_u8(line->to, ' ');
    }
}

/* Appends "name:value". The values of a repeated header are joined with commas. */
static void put_header(struct buffer *to, struct slice name,
                       const struct sqs_signed_request *request)
{
    char terminated[HEADER_NAME_MAX + 1] = "";
    if (name.size <= HEADER_NAME_MAX) memcpy(terminated, name.data, name.size);
    buffer_put(to, name.data, name.size);
    buffer_put_u8(to, ':');
    request->header(request->context, terminated, put_value, &(struct header_line){.to = to});
    buffer_put_u8(to, '\n');
}

/* Replaces the contents of @text with the string that the client has signed. */
static bool write_string_to_sign(const struct sqs_signature *signature,
                                 const struct sqs_signed_request *request, const char *time,
                                 bool merges_slashes, struct buffer *text)
{
    char digits[DIGITS];
    if (!hash_sha256_hex(&request->body, 1, digits)) return false;
    put_line(text, slice_text("POST"));
    put_path(text, request->path, merges_slashes);
    put_line(text, slice_text("\n")); /* The query string is empty. */
    for (struct slice names = signature->signed_headers; names.size > 0 && !text->failed;) {
        put_header(text, sqs_take_until(&names, ';'), request);
    }
    buffer_put_u8(text, '\n');
    put_line(text, signature->signed_headers);
    buffer_put(text, digits, DIGITS);
    const struct slice canonical = buffer_slice(text);
    if (text->failed || !hash_sha256_hex(&canonical, 1, digits)) return false;

    buffer_clear(text);
    put_line(text, slice_text(ALGORITHM));
    put_line(text, slice_text(time));
    put_line(text, signature->scope);
    buffer_put(text, digits, DIGITS);
    return !text->failed;
}

/* ---- Signing ---- */

bool sqs_signing_key(struct slice secret, struct slice scope,
                     uint8_t key_out[SQS_SIGNING_KEY_BYTES])
{
    uint8_t key[4 + SECRET_MAX] = {'A', 'W', 'S', '4'};
    size_t size = 4 + secret.size;
    bool is_done = secret.size <= SECRET_MAX;
    if (is_done) memcpy(key + 4, secret.data, secret.size);
    while (is_done && scope.size > 0) {
        is_done = hash_hmac_sha256(slice_of(key, size), sqs_take_until(&scope, '/'), key_out);
        size = SQS_SIGNING_KEY_BYTES;
        memcpy(key, key_out, size);
    }
    secret_wipe(key, sizeof key);
    return is_done;
}

/* Returns SQS_OK, SQS_WRONG_SIGNATURE, or SQS_UNAVAILABLE if the digits cannot be computed. */
static enum sqs_code check_digits(const struct sqs_signature *signature,
                                  const uint8_t key[SQS_SIGNING_KEY_BYTES],
                                  const struct sqs_signed_request *request, const char *time,
                                  bool merges_slashes)
{
    struct buffer text;
    uint8_t mac[SQS_SIGNING_KEY_BYTES];
    char digits[DIGITS];
    buffer_init(&text, CANONICAL_MAX);
    bool is_computed =
        buffer_reserve(&text, CANONICAL_TYPICAL) &&
        write_string_to_sign(signature, request, time, merges_slashes, &text) &&
        hash_hmac_sha256(slice_of(key, SQS_SIGNING_KEY_BYTES), buffer_slice(&text), mac);
    buffer_release(&text);
    if (!is_computed) return SQS_UNAVAILABLE;
    hash_hex(mac, sizeof mac, digits);
    bool is_equal =
        signature->digits.size == DIGITS && secret_equal(signature->digits.data, digits, DIGITS);
    return is_equal ? SQS_OK : SQS_WRONG_SIGNATURE;
}

bool sqs_signature_verify(const struct sqs_signature *signature,
                          const uint8_t key[SQS_SIGNING_KEY_BYTES],
                          const struct sqs_signed_request *request, uint64_t now_s,
                          struct sqs_error *err)
{
    char converted[TIME_SIZE + 1];
    const char *time = find_time(request, converted);
    if (!check_time(time, now_s, err) || !check_scope(signature, request, time, err)) return false;
    enum sqs_code code = check_digits(signature, key, request, time, true);
    /* The algorithm merges repeated slashes, but a client may also sign the path as it is sent. */
    if (code == SQS_WRONG_SIGNATURE && strstr(request->path, "//") != NULL) {
        code = check_digits(signature, key, request, time, false);
    }
    if (code == SQS_UNAVAILABLE) return sqs_fail_resources(err);
    return code == SQS_OK ||
           sqs_fail(err, SQS_WRONG_SIGNATURE,
                    "the signature does not match; the secret key must be the access token "
                    "(kth_...), and a proxy must not change the Host header or the path");
}
