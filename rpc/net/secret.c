#include "rpc/net/secret.h"

#include <errno.h>
#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>
#include <string.h>
#include <sys/random.h>

/* The stored hash of a token is computed with two rounds of SHA-256. The first round hashes the
 * token followed by SALT, and the second round hashes the first result in hex. A standard Faktory
 * client sends exactly that first result when the server's challenge has this salt and one
 * iteration. One stored hash therefore works for every protocol. The salt is fixed because salting
 * adds nothing to a random token. */
#define SALT "6b617468696b6f6e"

static void put_hex(char *to, const uint8_t *bytes, size_t count)
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < count; i++) {
        to[2 * i] = digits[bytes[i] >> 4];
        to[2 * i + 1] = digits[bytes[i] & 15];
    }
}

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
    put_hex(token_out + size, bytes, sizeof(bytes));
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
    return gnutls_hash_fast(GNUTLS_DIG_SHA256, bytes.data, bytes.size, hash_out) == 0;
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
        put_hex(inner_hex, inner, sizeof(inner));
        hashed = secret_sha256(slice_of(inner_hex, sizeof(inner_hex)), hash_out);
        secret_wipe(inner_hex, sizeof(inner_hex));
    }
    secret_wipe(salted, sizeof(salted));
    secret_wipe(inner, sizeof(inner));
    return hashed;
}

bool secret_equal(const void *a, const void *b, size_t size)
{
    return gnutls_memcmp(a, b, size) == 0;
}

void secret_wipe(void *memory, size_t size)
{
    gnutls_memset(memory, 0, size);
}
