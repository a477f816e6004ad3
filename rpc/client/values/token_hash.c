#include "rpc/client/values/token_hash.h"

#include <string.h>

#include "rpc/net/hash.h"

#define PREFIX_BYTES (sizeof(TOKEN_HASH_PREFIX) - 1)

bool token_hash_format(struct slice token, char text_out[TOKEN_HASH_SIZE])
{
    uint8_t hash[SECRET_HASH_BYTES];
    if (!secret_hash(token, hash)) return false;
    memcpy(text_out, TOKEN_HASH_PREFIX, PREFIX_BYTES);
    hash_hex(hash, sizeof(hash), text_out + PREFIX_BYTES);
    text_out[TOKEN_HASH_SIZE - 1] = '\0';
    return true;
}

static unsigned digit_value(uint8_t digit)
{
    return digit <= '9' ? digit - (unsigned)'0' : digit - (unsigned)'a' + 10;
}

bool token_hash_parse(struct slice text, uint8_t hash_out[SECRET_HASH_BYTES])
{
    if (!secret_is(TOKEN_HASH_PREFIX, text)) return false;
    const uint8_t *digits = text.data + PREFIX_BYTES;
    for (size_t i = 0; i < SECRET_HASH_BYTES; i++) {
        hash_out[i] = (uint8_t)(digit_value(digits[2 * i]) << 4 | digit_value(digits[2 * i + 1]));
    }
    return true;
}
