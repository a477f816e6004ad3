/* json_chars.h - Character-level helpers for checking, reading and writing JSON. */
#ifndef KTH_RPC_JSON_JSON_CHARS_H
#define KTH_RPC_JSON_JSON_CHARS_H

#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/json_escape.h"

static inline const uint8_t *json_skip_whitespace(const uint8_t *at, const uint8_t *end)
{
    while (at < end && (*at == ' ' || *at == '\n' || *at == '\t' || *at == '\r')) {
        at++;
    }
    return at;
}

static inline bool json_is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

/* Returns true if @c is an ASCII character that needs no escape in a string. */
static inline bool json_is_plain(uint8_t c)
{
    return c >= 0x20u && c < 0x80u && c != '"' && c != '\\';
}

/* The next two functions test eight bytes at once. */
#define JSON_EACH_BYTE UINT64_C(0x0101010101010101)

/* Returns true if @word, whose bytes are all ASCII, contains the ASCII character @c. */
static inline bool json_word_has(uint64_t word, uint8_t c)
{
    return (((word ^ JSON_EACH_BYTE * c) - JSON_EACH_BYTE) & JSON_EACH_BYTE * 0x80) != 0;
}

/* Returns true if @word has only ASCII characters that need no escape in a string. */
static inline bool json_word_is_plain(uint64_t word)
{
    return ((word | (word - JSON_EACH_BYTE * ' ')) & JSON_EACH_BYTE * 0x80) == 0 &&
           !json_word_has(word, '"') && !json_word_has(word, '\\');
}

#endif
