#include "rpc/net/secret.h"

#include <ctype.h>
#include <errno.h>
#include <gnutls/gnutls.h>
#include <string.h>
#include <sys/random.h>

#include "rpc/net/hash.h"

/* The stored hash of a token is computed with two rounds of SHA-256. The first round hashes the
 * token followed by SALT, and the second round hashes the first result in hex. A standard Faktory
 * client sends exactly that first result when the server's challenge has this salt and one
 * iteration. One stored hash therefore works for every protocol. The salt is fixed because salting
 * adds nothing to a random token. */
#define SALT "6b617468696b6f6e"

bool secret_random(void *to, size_t size)
{
    ssize_t got;
    do {
        got = getrandom(to, size, 0); /* Reads of up to 256 bytes are never short. */
    } while (got < 0 && errno == EINTR);
    return got == (ssize_t)size;
}

bool secret_generate(const char *prefix, char *token_out)
{
    uint8_t bytes[SECRET_DIGITS / 2];
    if (!secret_random(bytes, sizeof(bytes))) return false;

    size_t size = strlen(prefix);
    memcpy(token_out, prefix, size);
    hash_hex(bytes, sizeof(bytes), token_out + size);
    token_out[size + SECRET_DIGITS] = '\0';
    secret_wipe(bytes, sizeof(bytes));
    return true;
}

bool secret_is(const char *prefix, struct slice token)
{
    size_t size = strlen(prefix);
    if (token.size != size + SECRET_DIGITS || memcmp(token.data, prefix, size) != 0) return false;
    for (size_t i = size; i < token.size; i++) {
        uint8_t digit = token.data[i];
        if (!(digit >= '0' && digit <= '9') && !(digit >= 'a' && digit <= 'f')) return false;
    }
    return true;
}

bool secret_sha256(struct slice bytes, uint8_t hash_out[SECRET_HASH_BYTES])
{
    return hash_sha256(&bytes, 1, hash_out);
}

bool secret_hash(struct slice token, uint8_t hash_out[SECRET_HASH_BYTES])
{
    if (!secret_is(SECRET_TOKEN_PREFIX, token)) return false;

    char salted[SECRET_TOKEN_SIZE - 1 + sizeof(SALT) - 1];
    memcpy(salted, token.data, token.size);
    memcpy(salted + token.size, SALT, sizeof(SALT) - 1);
    uint8_t inner[SECRET_HASH_BYTES];
    bool hashed = secret_sha256(slice_of(salted, sizeof(salted)), inner);
    if (hashed) {
        char inner_hex[2 * SECRET_HASH_BYTES];
        hash_hex(inner, sizeof(inner), inner_hex);
        hashed = secret_sha256(slice_of(inner_hex, sizeof(inner_hex)), hash_out);
        secret_wipe(inner_hex, sizeof(inner_hex));
    }
    secret_wipe(salted, sizeof(salted));
    secret_wipe(inner, sizeof(inner));
    return hashed;
}

bool secret_hash_format(struct slice token, char text_out[SECRET_HASH_TEXT_SIZE])
{
    uint8_t hash[SECRET_HASH_BYTES];
    if (!secret_hash(token, hash)) return false;
    memcpy(text_out, SECRET_HASH_PREFIX, sizeof(SECRET_HASH_PREFIX));
    hash_hex(hash, sizeof(hash), text_out + strlen(SECRET_HASH_PREFIX));
    text_out[SECRET_HASH_TEXT_SIZE - 1] = '\0';
    return true;
}

static unsigned digit_value(uint8_t digit)
{
    return digit <= '9' ? digit - (unsigned)'0' : digit - (unsigned)'a' + 10;
}

bool secret_hash_parse(struct slice text, uint8_t hash_out[SECRET_HASH_BYTES])
{
    if (!secret_is(SECRET_HASH_PREFIX, text)) return false;
    const uint8_t *digits = text.data + strlen(SECRET_HASH_PREFIX);
    for (size_t i = 0; i < SECRET_HASH_BYTES; i++) {
        hash_out[i] = (uint8_t)(digit_value(digits[2 * i]) << 4 | digit_value(digits[2 * i + 1]));
    }
    return true;
}

/* ---- Access keys ---- */

#define TOKEN_BYTES       (SECRET_DIGITS / 2)
#define KEY_ID_BYTES      4u
#define KEY_BYTES         (KEY_ID_BYTES + TOKEN_BYTES)
#define KEY_PREFIX_SIZE   (sizeof(SECRET_ACCESS_KEY_PREFIX) - 1)
#define TOKEN_PREFIX_SIZE (sizeof(SECRET_TOKEN_PREFIX) - 1)

/* Decodes 2 * @size hex digits, whose letters start at @ten. Returns false for any other character. */
static bool hex_decode(const uint8_t *text, size_t size, uint8_t ten, uint8_t *to)
{
    for (size_t i = 0; i < 2 * size; i++) {
        bool is_letter = text[i] >= ten && text[i] < ten + 6;
        if (!is_letter && (text[i] < '0' || text[i] > '9')) return false;
        int value = is_letter ? text[i] - ten + 10 : text[i] - '0';
        to[i / 2] = (uint8_t)(i % 2 == 0 ? value << 4 : to[i / 2] | value);
    }
    return true;
}

static bool key_decode(struct slice key, uint8_t bytes_out[KEY_BYTES])
{
    return key.size == SECRET_ACCESS_KEY_SIZE - 1 &&
           memcmp(key.data, SECRET_ACCESS_KEY_PREFIX, KEY_PREFIX_SIZE) == 0 &&
           hex_decode(key.data + KEY_PREFIX_SIZE, KEY_BYTES, 'A', bytes_out);
}

/* Masks or unmasks the bytes of a token whose stored hash is @hash. */
static bool toggle_mask(const uint8_t hash[SECRET_HASH_BYTES], uint8_t bytes[TOKEN_BYTES])
{
    uint8_t mask[HASH_SHA256_BYTES];
    if (!hash_hmac_sha256(slice_of(hash, SECRET_HASH_BYTES), slice_text("kathikon access key"),
                          mask)) {
        return false;
    }
    for (size_t i = 0; i < TOKEN_BYTES; i++) {
        bytes[i] ^= mask[i];
    }
    secret_wipe(mask, sizeof(mask));
    return true;
}

bool secret_access_key(struct slice token, char key_out[SECRET_ACCESS_KEY_SIZE])
{
    uint8_t hash[SECRET_HASH_BYTES];
    uint8_t bytes[KEY_BYTES] = {0};
    bool is_made =
        secret_hash(token, hash) &&
        hex_decode(token.data + TOKEN_PREFIX_SIZE, TOKEN_BYTES, 'a', bytes + KEY_ID_BYTES) &&
        toggle_mask(hash, bytes + KEY_ID_BYTES);
    if (is_made) {
        memcpy(bytes, hash, KEY_ID_BYTES);
        memcpy(key_out, SECRET_ACCESS_KEY_PREFIX, KEY_PREFIX_SIZE);
        hash_hex(bytes, KEY_BYTES, key_out + KEY_PREFIX_SIZE);
        key_out[SECRET_ACCESS_KEY_SIZE - 1] = '\0';
        for (char *at = key_out; *at != '\0'; at++) {
            *at = (char)toupper((unsigned char)*at);
        }
    }
    secret_wipe(bytes, sizeof(bytes));
    return is_made;
}

bool secret_access_key_id(struct slice key, uint32_t *id_out)
{
    uint8_t bytes[KEY_BYTES] = {0};
    if (!key_decode(key, bytes)) return false;
    *id_out =
        (uint32_t)bytes[0] << 24 | (uint32_t)bytes[1] << 16 | (uint32_t)bytes[2] << 8 | bytes[3];
    return true;
}

bool secret_access_key_open(struct slice key, const uint8_t hash[SECRET_HASH_BYTES],
                            char token_out[SECRET_TOKEN_SIZE])
{
    uint8_t bytes[KEY_BYTES] = {0};
    uint8_t found[SECRET_HASH_BYTES];
    char token[SECRET_TOKEN_SIZE] = SECRET_TOKEN_PREFIX;
    if (!key_decode(key, bytes) || !toggle_mask(hash, bytes + KEY_ID_BYTES)) return false;
    hash_hex(bytes + KEY_ID_BYTES, TOKEN_BYTES, token + TOKEN_PREFIX_SIZE);
    bool matches =
        secret_hash(slice_text(token), found) && secret_equal(found, hash, sizeof(found));
    if (matches) memcpy(token_out, token, sizeof(token));
    secret_wipe(bytes, sizeof(bytes));
    secret_wipe(token, sizeof(token));
    return matches;
}

bool secret_equal(const void *a, const void *b, size_t size)
{
    return gnutls_memcmp(a, b, size) == 0;
}

void secret_wipe(void *memory, size_t size)
{
    gnutls_memset(memory, 0, size);
}
