#include "rpc/client/values/idempotency_key.h"

#include <gnutls/crypto.h>
#include <stdio.h>
#include <string.h>

#include "raft_fsm/base/assert.h"

struct kth_id idempotency_key_id(struct slice key, uint64_t line)
{
    char text[IDEMPOTENCY_KEY_BYTES_MAX + 24];
    uint8_t hash[32];
    struct kth_id id;
    KTH_ASSERT(key.size <= IDEMPOTENCY_KEY_BYTES_MAX);
    memcpy(text, key.data, key.size);
    size_t size = key.size;
    if (line > 0) {
        text[size++] = '\0';
        int digits = snprintf(text + size, sizeof text - size, "%llu", (unsigned long long)line);
        size += (size_t)digits;
    }
    int code = gnutls_hash_fast(GNUTLS_DIG_SHA256, text, size, hash);
    KTH_ASSERT(code == 0); /* SHA-256 is always available. */
    memcpy(id.bytes, hash, sizeof id.bytes);
    id.bytes[6] = (uint8_t)(0x80u | (id.bytes[6] & 0x0fu));
    id.bytes[8] = (uint8_t)(0x80u | (id.bytes[8] & 0x3fu));
    return id;
}
