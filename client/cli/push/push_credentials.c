#include "client/cli/push/push_credentials.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "raft_fsm/base/text.h"
#include "rpc/json/json_read.h"
#include "rpc/json/json_write.h"
#include "rpc/net/hash.h"
#include "rpc/net/secret.h"

#define SECRET_PREFIX "whsec_"
#define SECRETS_MAX   4u
#define KEY_BYTES_MIN 24u
#define KEY_BYTES_MAX 64u
#define MASKED_MIN    8u /* Shorter words are not credentials, and would match ordinary text. */

/* ---- Parsing ---- */

/* Takes the next line from @rest and trims it. Skips blank lines and comments. Returns false at the end. */
static bool next_line(struct slice *rest, struct slice *line_out)
{
    while (rest->size > 0) {
        const uint8_t *start = rest->data;
        const uint8_t *newline = memchr(start, '\n', rest->size);
        const uint8_t *end = newline == NULL ? start + rest->size : newline + 1;
        *rest = slice_of(end, rest->size - (size_t)(end - start));
        while (start < end && isspace(*start)) {
            start++;
        }
        while (start < end && isspace(end[-1])) {
            end--;
        }
        if (start == end || *start == '#') continue;
        *line_out = slice_of(start, (size_t)(end - start));
        return true;
    }
    return false;
}

static bool starts_with(struct slice line, const char *prefix)
{
    size_t size = strlen(prefix);
    return line.size >= size && strncasecmp((const char *)line.data, prefix, size) == 0;
}

/* Signs @message with the @secret on one line of the file. Returns false if the secret is invalid. */
static bool hmac(struct slice secret, struct slice message, uint8_t hash_out[HASH_SHA256_BYTES])
{
    struct buffer key;
    size_t skip = strlen(SECRET_PREFIX);
    buffer_init(&key, PUSH_FILE_MAX);
    bool is_signed = starts_with(secret, SECRET_PREFIX) &&
                     base64_read(slice_of(secret.data + skip, secret.size - skip), &key) &&
                     key.size >= KEY_BYTES_MIN && key.size <= KEY_BYTES_MAX &&
                     hash_hmac_sha256(buffer_slice(&key), message, hash_out);
    buffer_release(&key);
    return is_signed;
}

/* Returns what is wrong with the entry at @index of a file, or NULL if the entry is valid. */
typedef const char *entry_check(struct slice line, unsigned index);

static const char *check_secret(struct slice line, unsigned index)
{
    uint8_t hash[HASH_SHA256_BYTES];
    if (index >= SECRETS_MAX) return "the limit is 4 secrets";
    if (hmac(line, line, hash)) return NULL;
    return "expected whsec_ and 24 to 64 bytes in base64, as from: echo whsec_$(openssl rand "
           "-base64 32)";
}

static const char *check_header(struct slice line, unsigned index)
{
    static const char *const reserved[] = {"content-length:", "content-type:",      "expect:",
                                           "traceparent:",    "transfer-encoding:", "webhook-"};
    size_t at = 0;
    (void)index;
    while (at < line.size && (isalnum(line.data[at]) || strchr("-_.", line.data[at]) != NULL)) {
        at++;
    }
    if (at == 0 || at + 1 >= line.size || line.data[at] != ':' || !text_is_printable_utf8(line)) {
        return "expected 'Name: value' without control characters";
    }
    for (size_t i = 0; i < sizeof reserved / sizeof *reserved; i++) {
        if (starts_with(line, reserved[i])) return "the worker controls this header, so remove it";
    }
    return NULL;
}

/* ---- Reading ---- */

/* Reads @file into @text, and adopts the contents if they are valid. Comparing the contents is cheap,
 * and notices changes that the modification time would miss. */
static enum kth_status load(struct push_file *file, entry_check *check, char *text,
                            struct error *err)
{
    struct slice line;
    unsigned count = 0;
    int fd = open(file->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) return error_unreadable(err, errno, file->path);
    ssize_t got = pread(fd, text, PUSH_FILE_MAX + 1, 0);
    int error_number = errno;
    (void)close(fd);
    if (got < 0) return error_unreadable(err, error_number, file->path);
    size_t size = (size_t)got;
    if (size > PUSH_FILE_MAX) {
        return error_set(err, KTH_ERR_INVALID, "%s exceeds the limit of %u bytes", file->path,
                         PUSH_FILE_MAX);
    }
    if (size > 0 && size == file->size && memcmp(text, file->text, size) == 0) return KTH_OK;
    for (struct slice rest = slice_of(text, size); next_line(&rest, &line);) {
        const char *why = check(line, count++);
        if (why != NULL) {
            return error_set(err, KTH_ERR_INVALID, "%s, entry %u: %s", file->path, count, why);
        }
    }
    if (count == 0) return error_set(err, KTH_ERR_INVALID, "%s has no entries", file->path);
    memcpy(file->text, text, size);
    file->size = size;
    return KTH_OK;
}

static bool reload(struct push_file *file, entry_check *check, char *text, struct error *err)
{
    bool was_failing = file->is_failing;
    file->is_failing = file->path != NULL && load(file, check, text, err) != KTH_OK;
    return was_failing || !file->is_failing;
}

void push_credentials_init(struct push_credentials *credentials, const struct push_options *options)
{
    memset(credentials, 0, sizeof *credentials);
    (void)pthread_mutex_init(&credentials->lock, NULL);
    credentials->secrets.path = options->secret_file;
    credentials->headers.path = options->header_file;
}

void push_credentials_release(struct push_credentials *credentials)
{
    (void)pthread_mutex_destroy(&credentials->lock);
    secret_wipe(credentials, sizeof *credentials);
}

bool push_credentials_read(struct push_credentials *credentials, struct error *err)
{
    (void)pthread_mutex_lock(&credentials->lock);
    bool good = reload(&credentials->secrets, check_secret, credentials->unchecked, err) &&
                reload(&credentials->headers, check_header, credentials->unchecked, err);
    (void)pthread_mutex_unlock(&credentials->lock);
    return good;
}

/* ---- Signing and masking ---- */

static void put_signatures(const struct push_file *secrets, struct slice message,
                           struct buffer *lines)
{
    static const char name[] = "webhook-signature:";
    struct slice secret;
    buffer_put(lines, name, strlen(name));
    for (struct slice rest = slice_of(secrets->text, secrets->size); next_line(&rest, &secret);) {
        uint8_t hash[HASH_SHA256_BYTES] = {0};
        if (!hmac(secret, message, hash)) lines->failed = true;
        buffer_put(lines, " v1,", 4);
        base64_write(lines, slice_of(hash, sizeof hash));
    }
    buffer_put_u8(lines, 0);
}

void push_credentials_sign(struct push_credentials *credentials, const char *id, uint64_t time_s,
                           struct slice body, struct buffer *lines)
{
    char text[128];
    struct buffer message;
    struct slice line;
    (void)snprintf(text, sizeof text, "webhook-id: %s", id);
    buffer_put(lines, text, strlen(text) + 1);
    (void)snprintf(text, sizeof text, "webhook-timestamp: %" PRIu64, time_s);
    buffer_put(lines, text, strlen(text) + 1);
    (void)snprintf(text, sizeof text, "%s.%" PRIu64 ".", id, time_s);
    buffer_init(&message, sizeof text + body.size);
    buffer_put(&message, text, strlen(text));
    buffer_put(&message, body.data, body.size);
    if (message.failed) lines->failed = true;

    (void)pthread_mutex_lock(&credentials->lock);
    if (credentials->secrets.size > 0) {
        put_signatures(&credentials->secrets, buffer_slice(&message), lines);
    }
    struct slice rest = slice_of(credentials->headers.text, credentials->headers.size);
    while (next_line(&rest, &line)) {
        buffer_put(lines, line.data, line.size);
        buffer_put_u8(lines, 0);
    }
    (void)pthread_mutex_unlock(&credentials->lock);
    buffer_release(&message);
}

/* Masks the end of each line of @file, from the last of the @separators onward. */
static void mask(const struct push_file *file, const char *separators, struct buffer *text)
{
    struct slice line;
    for (struct slice rest = slice_of(file->text, file->size); next_line(&rest, &line);) {
        size_t start = line.size;
        while (start > 0 && strchr(separators, line.data[start - 1]) == NULL) {
            start--;
        }
        size_t size = line.size - start;
        for (size_t at = 0; size >= MASKED_MIN && at + size <= text->size; at++) {
            if (memcmp(text->data + at, line.data + start, size) != 0) continue;
            memset(text->data + at, '*', size);
        }
    }
}

void push_credentials_mask(struct push_credentials *credentials, struct buffer *text)
{
    (void)pthread_mutex_lock(&credentials->lock);
    mask(&credentials->secrets, "_", text);
    mask(&credentials->headers, ": ", text);
    (void)pthread_mutex_unlock(&credentials->lock);
}
