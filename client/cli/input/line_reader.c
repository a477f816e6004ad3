#include "client/cli/input/line_reader.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "raft_fsm/base/json_escape.h"

#define READ_BYTES (8u * 1024)

void line_reader_init(struct line_reader *in, int fd, struct line_limits limits)
{
    *in = (struct line_reader){.fd = fd, .limits = limits, .encoding = LINES_UTF8};
    buffer_init(&in->text, SIZE_MAX);
}

void line_reader_allow_utf16(struct line_reader *in)
{
    in->encoding = LINES_UNKNOWN;
}

void line_reader_release(struct line_reader *in)
{
    buffer_release(&in->text);
}

/* Returns the encoding indicated by the first bytes of a file. A JSON text starts with an ASCII
 * character, so a zero byte in that character identifies UTF-16 even without a byte-order mark. */
static enum line_encoding detect_encoding(const uint8_t *bytes, size_t size)
{
    if (size < 2) return LINES_UTF8;
    if (memcmp(bytes, "\xff\xfe", 2) == 0) return LINES_UTF16_LE;
    if (memcmp(bytes, "\xfe\xff", 2) == 0) return LINES_UTF16_BE;
    if ((bytes[0] == 0) == (bytes[1] == 0)) return LINES_UTF8;
    return bytes[1] == 0 ? LINES_UTF16_LE : LINES_UTF16_BE;
}

static uint32_t unit_at(const struct line_reader *in, const uint8_t *at)
{
    return in->encoding == LINES_UTF16_LE ? (uint32_t)(at[0] | at[1] << 8)
                                          : (uint32_t)(at[0] << 8 | at[1]);
}

/* Converts complete UTF-16 characters to UTF-8 and returns the number of input bytes consumed. An
 * unpaired surrogate becomes invalid UTF-8, so that the line's parser rejects it. */
static size_t decode_utf16(struct line_reader *in, const uint8_t *bytes, size_t size)
{
    size_t at = 0;
    while (size - at >= 2) {
        uint32_t unit = unit_at(in, bytes + at);
        if (unit >= 0xd800 && unit < 0xdc00) {
            if (size - at < 4) break;
            uint32_t second = unit_at(in, bytes + at + 2);
            if (second >= 0xdc00 && second < 0xe000) {
                unit = 0x10000 + ((unit - 0xd800) << 10) + (second - 0xdc00);
                at += 2;
            }
        }
        uint8_t character[4];
        buffer_put(&in->text, character, utf8_put(unit, character));
        at += 2;
    }
    return at;
}

/* Decodes @bytes into in->text. An incomplete character at the end is kept for the next call. */
static void decode_bytes(struct line_reader *in, const uint8_t *bytes, size_t size)
{
    if (in->encoding == LINES_UNKNOWN) {
        if (size < sizeof(in->left) && !in->at_eof) {
            memcpy(in->left, bytes, size);
            in->left_size = size;
            return;
        }
        in->encoding = detect_encoding(bytes, size);
    }
    if (in->encoding == LINES_UTF8) {
        buffer_put(&in->text, bytes, size);
        in->left_size = 0;
        return;
    }
    size_t at = decode_utf16(in, bytes, size);
    in->left_size = size - at;
    memcpy(in->left, bytes + at, in->left_size);
    if (in->at_eof) buffer_put(&in->text, in->left, in->left_size);
}

static void fill(struct line_reader *in)
{
    uint8_t bytes[sizeof(in->left) + READ_BYTES];
    size_t left = in->left_size;
    ssize_t got;
    memcpy(bytes, in->left, left);
    do {
        got = read(in->fd, bytes + left, READ_BYTES);
    } while (got < 0 && errno == EINTR);
    if (got < 0) in->error = errno;
    if (got <= 0) in->at_eof = true;
    if (got > 0) in->bytes += (uint64_t)got;
    decode_bytes(in, bytes, left + (got > 0 ? (size_t)got : 0));
    if (in->text.failed) {
        in->error = ENOMEM;
        in->at_eof = true;
    }
}

/* Moves the unread text to the start of the buffer. An overlong line is truncated to kept_max + 1
 * bytes, so the caller can still see that the line is too long. */
static void compact(struct line_reader *in)
{
    struct buffer *text = &in->text;
    size_t left = text->size - in->used;
    if (left > in->limits.kept_max + 1) left = in->limits.kept_max + 1;
    in->dropped += text->size - in->used - left;
    if (left > 0 && in->used > 0) memmove(text->data, text->data + in->used, left);
    text->size = left;
    in->used = 0;
    in->searched = left;
}

/* Returns @line without a trailing carriage return or a leading byte-order mark. Any line can start
 * with a mark, because files may have been concatenated. */
static struct slice bare(struct slice line)
{
    if (line.size > 0 && line.data[line.size - 1] == '\r') line.size--;
    if (line.size < 3 || memcmp(line.data, "\xef\xbb\xbf", 3) != 0) return line;
    return slice_of(line.data + 3, line.size - 3);
}

bool line_reader_next(struct line_reader *in, struct slice *line_out)
{
    in->dropped = 0;
    while (in->error != EMSGSIZE) {
        struct buffer *text = &in->text;
        const uint8_t *end = NULL;
        if (in->searched < text->size) {
            end = memchr(text->data + in->searched, '\n', text->size - in->searched);
        }
        size_t size = end != NULL ? (size_t)(end - text->data) : text->size;
        if (in->dropped + size - in->used > in->limits.read_max) {
            in->error = EMSGSIZE;
            break;
        }
        if (end == NULL && !in->at_eof) {
            compact(in);
            fill(in);
            continue;
        }
        if (end == NULL && (in->error != 0 || in->used == text->size)) return false;
        *line_out = bare(slice_of(text->data + in->used, size - in->used));
        in->used = in->searched = end != NULL ? size + 1 : size;
        return true;
    }
    return false;
}

const char *line_reader_error(const struct line_reader *in, char text[LINE_ERROR_SIZE])
{
    if (in->error == EMSGSIZE) {
        (void)snprintf(
            text, LINE_ERROR_SIZE,
            "a line is longer than the limit of %zu MiB; check that this is the right file",
            in->limits.read_max >> 20);
    } else {
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): the CLI is single-threaded */
        (void)snprintf(text, LINE_ERROR_SIZE, "%s", strerror(in->error));
    }
    return text;
}

bool line_reader_would_block(const struct line_reader *in)
{
    struct pollfd fd = {.fd = in->fd, .events = POLLIN};
    if (in->at_eof) return false;
    if (in->searched < in->text.size &&
        memchr(in->text.data + in->searched, '\n', in->text.size - in->searched) != NULL) {
        return false;
    }
    return poll(&fd, 1, 0) == 0;
}
