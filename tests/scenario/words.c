#include "words.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct place place;

[[noreturn]] void blame(const char *format, ...)
{
    va_list arguments;
    (void)fprintf(stderr, "%s:%u: ", place.file, place.line);
    va_start(arguments, format);
    (void)vfprintf(stderr, format, arguments);
    va_end(arguments);
    (void)fprintf(stderr, "\n");
    exit(1);
}

/* Cuts one word off @at, in place, without its quotes; returns where to go on. */
static char *cut_word(char *at)
{
    char *to = at;
    bool quoted = false;
    while (*at != '\0' && (quoted || !isspace((unsigned char)*at))) {
        if (*at == '"') {
            quoted = !quoted;
        } else {
            *to++ = *at;
            if (*at == '^') to[-1] = '"';
        }
        at++;
    }
    if (quoted) blame("a quote is not closed");
    bool end = *at == '\0';
    *to = '\0';
    return end ? at : at + 1;
}

bool words_split(struct words *words, const char *line)
{
    *words = (struct words){.count = 0};
    if (strlen(line) >= sizeof words->text) {
        blame("the line is longer than %u bytes", LINE_MAX_BYTES);
    }
    memcpy(words->text, line, strlen(line) + 1);
    char *at = words->text;
    while (*at != '\0') {
        while (isspace((unsigned char)*at)) {
            at++;
        }
        if (*at == '\0' || *at == '#') break;
        char *word = at;
        at = cut_word(at);
        if (!words->has_wanted && strcmp(word, "=>") == 0) {
            words->has_wanted = true;
            continue;
        }
        unsigned *count = words->has_wanted ? &words->wanted_count : &words->count;
        char **list = words->has_wanted ? words->wanted : words->word;
        if (*count == WORDS_MAX) blame("the line has more than %u words", WORDS_MAX);
        list[(*count)++] = word;
    }
    return words->count > 0;
}

static void remove_word(struct words *words, unsigned at)
{
    words->count--;
    for (; at < words->count; at++) {
        words->word[at] = words->word[at + 1];
    }
}

const char *words_take(struct words *words, const char *key)
{
    size_t size = strlen(key);
    for (unsigned i = 0; i < words->count; i++) {
        const char *word = words->word[i];
        if (strncmp(word, key, size) != 0 || word[size] != '=') continue;
        remove_word(words, i);
        return word + size + 1;
    }
    return NULL;
}

bool words_take_flag(struct words *words, const char *flag)
{
    for (unsigned i = 0; i < words->count; i++) {
        if (strcmp(words->word[i], flag) != 0) continue;
        remove_word(words, i);
        return true;
    }
    return false;
}

const char *words_next(struct words *words, const char *what)
{
    if (words->count == 0) blame("%s is missing", what);
    const char *word = words->word[0];
    remove_word(words, 0);
    return word;
}

void words_end(const struct words *words)
{
    if (words->count > 0) blame("'%s' is not understood here", words->word[0]);
}

static uint64_t parse_digits(const char *text, char **end)
{
    errno = 0;
    unsigned long long value = strtoull(text, end, 10);
    if (errno != 0 || *end == text || !isdigit((unsigned char)*text)) {
        blame("'%s' is no number", text);
    }
    return value;
}

uint64_t parse_number(const char *text)
{
    char *end;
    uint64_t value = parse_digits(text, &end);
    if (*end != '\0') blame("'%s' is no number", text);
    return value;
}

uint64_t parse_duration(const char *text)
{
    static const struct {
        const char *unit;
        uint64_t ms;
    } units[] = {{"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}, {"d", 86400000}};
    char *end;
    uint64_t value = parse_digits(text, &end);
    if (value == 0 && *end == '\0') return 0;
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        if (strcmp(end, units[i].unit) == 0) return value * units[i].ms;
    }
    blame("'%s' is no duration: give 250ms, 5s, 2m, 3h or 4d", text);
}
