/* user_input.h - Cleans up and parses text that people type or paste.
 *
 * Settings, files, flags and headers all use these functions, so the same text means the same
 * everywhere. They correct only input that has a single possible meaning. They are pure and
 * thread-safe. */
#ifndef KTH_RPC_JSON_USER_INPUT_H
#define KTH_RPC_JSON_USER_INPUT_H

#include <stdint.h>
#include <stdio.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/text.h"

static inline bool user_input_begins(struct slice text, const char *with)
{
    size_t size = strlen(with);
    return text.size >= size && memcmp(text.data, with, size) == 0;
}

static inline bool user_input_ends(struct slice text, const char *with)
{
    size_t size = strlen(with);
    return text.size >= size && memcmp(text.data + text.size - size, with, size) == 0;
}

/* Returns @text without invisible characters at its ends: whitespace, no-break spaces, zero-width
 * spaces and byte order marks. This is for job data such as idempotency keys and stored arguments,
 * whose meaning must not change. Read a setting with user_input_setting(). */
static inline struct slice user_input_bare(struct slice text)
{
    static const char *const unseen[] = {" ",  "\t",       "\r",           "\n",          "\v",
                                         "\f", "\xc2\xa0", "\xe2\x80\x8b", "\xef\xbb\xbf"};
    for (size_t i = 0; i < sizeof(unseen) / sizeof(unseen[0]);) {
        size_t size = strlen(unseen[i]);
        if (user_input_begins(text, unseen[i])) {
            text = slice_of(text.data + size, text.size - size);
        } else if (user_input_ends(text, unseen[i])) {
            text.size -= size;
        } else {
            i++;
            continue;
        }
        i = 0; /* Start over, to remove more. */
    }
    return text;
}

static inline bool user_input_is_space(uint8_t c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

/* Returns @text without ASCII whitespace at its ends. */
static inline struct slice user_input_trim(struct slice text)
{
    while (text.size > 0 && user_input_is_space(text.data[text.size - 1])) {
        text.size--;
    }
    while (text.size > 0 && user_input_is_space(text.data[0])) {
        text = slice_of(text.data + 1, text.size - 1);
    }
    return text;
}

/* Returns @text without a byte order mark, ASCII whitespace and one pair of ASCII quotes. */
static inline struct slice user_input_plain(struct slice text)
{
    if (user_input_begins(text, "\xef\xbb\xbf")) text = slice_of(text.data + 3, text.size - 3);
    text = user_input_trim(text);
    bool is_quoted = text.size >= 2 && (text.data[0] == '"' || text.data[0] == '\'') &&
                     text.data[text.size - 1] == text.data[0];
    return is_quoted ? user_input_trim(slice_of(text.data + 1, text.size - 2)) : text;
}

#define USER_INPUT_WHY_SIZE 64u

/* Returns true if the valid UTF-8 @character may stand at the edge of a setting. Otherwise writes
 * the reason to @why, starting with @verb. */
static inline bool user_input_check_edge(const uint8_t *character, const char *verb,
                                         char why[USER_INPUT_WHY_SIZE])
{
    static const struct {
        uint16_t first;
        uint16_t last;
        bool is_quote;
    } ranges[] = {{0x00AB, 0x00AB, true},  {0x00BB, 0x00BB, true},  {0x2018, 0x201F, true},
                  {0x2039, 0x203A, true},  {0x300C, 0x300F, true},  {0x0080, 0x00A0, false},
                  {0x00AD, 0x00AD, false}, {0x1680, 0x1680, false}, {0x180E, 0x180E, false},
                  {0x2000, 0x200F, false}, {0x2028, 0x202F, false}, {0x205F, 0x206F, false},
                  {0x3000, 0x3000, false}, {0xFEFF, 0xFEFF, false}};
    if (character[0] < 0xC0 || character[0] >= 0xF0) return true;
    unsigned code = (character[0] & 0x1Fu) << 6 | (character[1] & 0x3Fu);
    if (character[0] >= 0xE0) code = code << 6 | (character[2] & 0x3Fu);
    for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++) {
        if (code < ranges[i].first || code > ranges[i].last) continue;
        (void)snprintf(why, USER_INPUT_WHY_SIZE, "%.6s with the %s U+%04X; remove it", verb,
                       ranges[i].is_quote ? "typographic quote" : "invisible character",
                       code & 0xFFFFu);
        return false;
    }
    return true;
}

/* Reads a setting as user_input_plain() does. Returns false if the value is not UTF-8, or starts or
 * ends with a typographic quote or an invisible character. @why then continues a sentence that
 * starts with the setting's name, and never contains the value. */
static inline bool user_input_setting(struct slice text, struct slice *value_out,
                                      char why[USER_INPUT_WHY_SIZE])
{
    text = user_input_plain(text);
    if (text.size > 0) {
        if (memchr(text.data, '\0', text.size) != NULL) {
            (void)snprintf(why, USER_INPUT_WHY_SIZE, "is UTF-16 or binary; save it as UTF-8");
            return false;
        }
        if (!text_is_utf8(text)) {
            (void)snprintf(why, USER_INPUT_WHY_SIZE, "is not valid UTF-8; save it as UTF-8");
            return false;
        }
        const uint8_t *last = text.data + text_cut(text, text.size - 1);
        if (!user_input_check_edge(text.data, "starts", why)) return false;
        if (!user_input_check_edge(last, "ends", why)) return false;
    }
    *value_out = text;
    return true;
}

#define USER_INPUT_COMMENT_ERROR \
    "a comment cannot follow a value: put the comment on a separate line"

/* Returns true if the value of an environment variable may include a trailing comment, which systemd and
 * Docker do not remove from the lines of an environment file. After a closing quote, systemd does remove
 * the space before the #. A semicolon counts only if @is_path, because it can separate a list. */
static inline bool user_input_has_comment(const char *text, bool is_path)
{
    return strchr(text, '#') != NULL ||
           (is_path && (strstr(text, " ;") != NULL || strstr(text, "\t;") != NULL));
}

/* Parses a duration with a unit, such as "250ms", "30s", "5 min", "2h" or "1d". Returns false if
 * the text is malformed or the duration overflows. */
bool user_input_span(const char *text, uint64_t *ms_out);

/* Parses a time such as "2026-11-25T12:00:00Z" into milliseconds since 1970. A space may replace
 * the T, and seconds and their fraction are optional. The zone is required: Z, UTC or an offset
 * such as +01:00. Returns false if the text is malformed or the year is after 9999. */
bool user_input_time(const char *text, uint64_t *ms_out);

#define USER_INPUT_SECONDS_ERROR \
    "this time is in seconds, but milliseconds are expected; add three zeros"

/* Returns true if @ms looks like a current Unix time in seconds. Read as milliseconds, such a time
 * would fall between 1970 and 1973. */
static inline bool user_input_is_seconds(uint64_t ms)
{
    return ms >= 1000000000u && ms < 100000000000u;
}

#endif
