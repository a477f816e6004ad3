/* words.h - Parses scenario lines into words, options and durations. See
 * tests/scenario/README.md. */
#ifndef KTH_TESTS_SCENARIO_WORDS_H
#define KTH_TESTS_SCENARIO_WORDS_H

#include <stdint.h>

#define WORDS_MAX      128u
#define LINE_MAX_BYTES 4096u

/* A line split at whitespace. "quoted text" and key="quoted text" are single words, without the
 * quotes. The words after "=>" are the expected result. */
struct words {
    char text[LINE_MAX_BYTES];
    char *word[WORDS_MAX];
    unsigned count;
    char *wanted[WORDS_MAX];
    unsigned wanted_count;
    bool has_wanted;
};

/* Where the runner is, for messages. */
struct place {
    const char *file;
    unsigned line;
};
extern struct place place;

/* Says what is wrong at the place, and ends the program. */
[[noreturn]] void blame(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* False: the line holds nothing but a comment. */
bool words_split(struct words *words, const char *line);

/* Takes the option @key=value out of @words; NULL: it is not there. */
const char *words_take(struct words *words, const char *key);

/* Takes the word @flag out of @words; false: it is not there. */
bool words_take_flag(struct words *words, const char *flag);

/* The first word that is left, taken out; it must be there. */
const char *words_next(struct words *words, const char *what);

/* Nothing must be left. */
void words_end(const struct words *words);

uint64_t parse_number(const char *text);

/* 250ms, 5s, 2m, 3h, 4d as milliseconds. */
uint64_t parse_duration(const char *text);

#endif
