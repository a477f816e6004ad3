/* hash.h - Cryptographic hashes, computed by GnuTLS.
 *
 * Each function that returns a bool returns false if GnuTLS fails, for example because a FIPS policy
 * forbids the algorithm. All functions are thread-safe. */
#ifndef KTH_RPC_NET_HASH_H
#define KTH_RPC_NET_HASH_H

#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"

#define HASH_MD5_BYTES    16u
#define HASH_SHA256_BYTES 32u

/* Hash the concatenation of @count @parts. MD5 is only for the checksums of the SQS API. */
bool hash_md5(const struct slice *parts, size_t count, uint8_t hash_out[HASH_MD5_BYTES]);
bool hash_sha256(const struct slice *parts, size_t count, uint8_t hash_out[HASH_SHA256_BYTES]);

/* Works like hash_sha256(), but writes lowercase hex digits without a NUL. */
bool hash_sha256_hex(const struct slice *parts, size_t count,
                     char digits_out[2 * HASH_SHA256_BYTES]);

bool hash_hmac_sha256(struct slice key, struct slice bytes, uint8_t hash_out[HASH_SHA256_BYTES]);

/* Writes 2 * @size lowercase hex digits to @to, without a NUL. */
void hash_hex(const uint8_t *bytes, size_t size, char *to);

#endif
