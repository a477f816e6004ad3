/* json_chars.h - Character-level helpers that json_check.c and json_read.c share. */
#ifndef KTH_RPC_JSON_JSON_CHARS_H
#define KTH_RPC_JSON_JSON_CHARS_H

#include <stdbool.h>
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

#endif
