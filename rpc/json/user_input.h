/* user_input.h - text as people type it and programs save it, for all that reads settings, files and headers: the same text
 * means the same wherever it is given. Only what can mean one thing is changed. What is about texts is all in this header: the
 * library reads such texts, too, and has nothing else of this folder. Pure; any thread. */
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

/* @text without what nobody sees at its ends: blanks, line ends (also those of Windows), no-break spaces and byte-order
 * marks. */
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
        i = 0; /* another one may stand behind it */
    }
    return text;
}

/* The same, and without a pair of quotes around it, be they straight or a word processor's. */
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
        /* 'a', 'b' is a list. */
        return slice_contains(inside, slice_text(quotes[i][1])) ? text : user_input_bare(inside);
    }
    return text;
}

/* Reads a time span with its unit: "250ms", "30s", "5 min", "2h", "1d". False: it is none, or does not fit. */
bool user_input_span(const char *text, uint64_t *ms_out);

/* Reads a time with its zone, as ms since 1970, up to the year 9999: "2026-11-25T12:00:00Z", also with a blank for the T,
 * with a fraction or without seconds; the zone is Z, UTC or like +01:00. False: it is none, or has no zone. */
bool user_input_time(const char *text, uint64_t *ms_out);

#define TYPED_SECONDS_WORDS "this time is in seconds, and ms are wanted: add three zeros"

/* True if @ms, a time since 1970, is one of our days in seconds: as ms all of them are in 1970 to 1973. */
static inline bool user_input_is_seconds(uint64_t ms)
{
    return ms >= 1000000000u && ms < 100000000000u;
}

#endif
