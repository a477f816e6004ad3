/* user_input.h - Cleans up and parses text that people type or paste.
 *
 * Settings, files, flags and headers all use these functions, so the same text means the same
 * everywhere. They correct only input that has a single possible meaning. They are pure and
 * thread-safe. */
#ifndef KTH_RPC_JSON_USER_INPUT_H
#define KTH_RPC_JSON_USER_INPUT_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"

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
 * spaces and byte order marks. */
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

/* Like user_input_bare(), but also removes one pair of straight or typographic quotes. */
static inline struct slice user_input_plain(struct slice text)
{
    static const char *const quotes[][2] = {{"\"", "\""}, {"'", "'"}, {"“", "”"}, {"‘", "’"},
                                            {"„", "“"},   {"„", "”"}, {"«", "»"}};
    text = user_input_bare(text);
    for (size_t i = 0; i < sizeof(quotes) / sizeof(quotes[0]); i++) {
        size_t open = strlen(quotes[i][0]);
        size_t close = strlen(quotes[i][1]);
        if (text.size < open + close || !user_input_begins(text, quotes[i][0]) ||
            !user_input_ends(text, quotes[i][1])) {
            continue;
        }
        struct slice inside = slice_of(text.data + open, text.size - open - close);
        /* Keep the quotes of a list such as 'a', 'b'. */
        return slice_contains(inside, slice_text(quotes[i][1])) ? text : user_input_bare(inside);
    }
    return text;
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
