#include "rpc/sqs/format/text.h"

#include <strings.h>

#include "raft_fsm/base/text.h"

#define FIFO_SUFFIX      ".fifo"
#define FIFO_SUFFIX_SIZE (sizeof FIFO_SUFFIX - 1)

size_t sqs_char_size(struct slice text)
{
    uint8_t c = text.data[0];
    if (c < 0x80) return c >= ' ' || c == '\t' || c == '\n' || c == '\r';
    size_t size = text_utf8_char_size(text);
    /* XML excludes U+FFFE and U+FFFF. */
    return size == 3 && c == 0xef && text.data[1] == 0xbf && text.data[2] >= 0xbe ? 0 : size;
}

bool sqs_is_text(struct slice text)
{
    for (size_t at = 0; at < text.size;) {
        size_t size = sqs_char_size(slice_of(text.data + at, text.size - at));
        if (size == 0) return false;
        at += size;
    }
    return true;
}

size_t sqs_char_count(struct slice text)
{
    size_t count = 0;
    for (size_t i = 0; i < text.size; i++) {
        count += (text.data[i] & 0xc0) != 0x80;
    }
    return count;
}

bool sqs_is_name(struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!is_letter && (c < '0' || c > '9') && c != '_' && c != '-') return false;
    }
    return text.size > 0 && text.size <= SQS_NAME_MAX;
}

bool sqs_is_fifo(struct slice queue_name)
{
    return queue_name.size >= FIFO_SUFFIX_SIZE &&
           memcmp(queue_name.data + queue_name.size - FIFO_SUFFIX_SIZE, FIFO_SUFFIX,
                  FIFO_SUFFIX_SIZE) == 0;
}

bool sqs_is_queue_name(struct slice name)
{
    size_t size = sqs_is_fifo(name) ? name.size - FIFO_SUFFIX_SIZE : name.size;
    return name.size <= SQS_NAME_MAX && sqs_is_name(slice_of(name.data, size));
}

struct slice sqs_queue_of_arn(struct slice arn)
{
    struct slice name = sqs_last_part(arn, ':');
    return sqs_starts_with(arn, "arn:") && sqs_is_queue_name(name) ? name : slice_text("");
}

bool sqs_equals(struct slice text, const char *word)
{
    return slice_equal(text, slice_text(word));
}

bool sqs_starts_with(struct slice text, const char *prefix)
{
    size_t size = strlen(prefix);
    return text.size >= size && sqs_equals(slice_of(text.data, size), prefix);
}

bool sqs_equals_nocase(struct slice text, const char *word)
{
    return text.size == strlen(word) &&
           (text.size == 0 || strncasecmp((const char *)text.data, word, text.size) == 0);
}

struct slice sqs_take_until(struct slice *text, char separator)
{
    const uint8_t *end = text->size == 0 ? NULL : memchr(text->data, separator, text->size);
    struct slice part = slice_of(text->data, end == NULL ? text->size : (size_t)(end - text->data));
    *text = end == NULL ? slice_text("") : slice_of(end + 1, text->size - part.size - 1);
    return part;
}

struct slice sqs_last_part(struct slice text, char separator)
{
    const uint8_t *at = text.size == 0 ? NULL : memrchr(text.data, separator, text.size);
    return at == NULL ? text : slice_of(at + 1, text.size - (size_t)(at + 1 - text.data));
}

unsigned sqs_hex_digit(uint8_t c)
{
    if (c >= '0' && c <= '9') return c - (unsigned)'0';
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - (unsigned)'a' + 10 : 16;
}
