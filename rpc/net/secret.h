/* secret.h - Generates and hashes access tokens.
 *
 * A token is a prefix followed by 64 hex digits, which encode 32 random bytes. The cluster stores
 * only the token's hash, which cannot be used to log in. A fast hash is safe because 256 random
 * bits cannot be guessed. Strings of any other form are rejected, so users cannot choose weak
 * passwords. All functions are thread-safe. */
#ifndef KTH_RPC_NET_SECRET_H
#define KTH_RPC_NET_SECRET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"

#define SECRET_DIGITS       64u
#define SECRET_HASH_BYTES   32u
#define SECRET_TOKEN_PREFIX "kth_" /* Prefix of a user's access token. */
/* Prefix of a node's local admin token; see node/access/README.md. */
#define SECRET_PASS_PREFIX "kthn_"
#define SECRET_TOKEN_SIZE  69u /* Includes the NUL. */
#define SECRET_PASS_SIZE   70u /* Includes the NUL. */

/* Generates a token with the prefix @prefix. @token_out must have space for the prefix,
 * SECRET_DIGITS digits and a NUL. Returns false if the system's random generator fails. */
bool secret_generate(const char *prefix, char *token_out);

/* Fills @to with up to SECRET_RANDOM_MAX random bytes. Returns false if the system's random
 * generator fails. */
#define SECRET_RANDOM_MAX 256u
bool secret_random(void *to, size_t size);

/* Returns true if @token is @prefix followed by SECRET_DIGITS lowercase hex digits. */
bool secret_is(const char *prefix, struct slice token);

/* Computes the hash that the cluster stores for @token. Returns false if @token is not a
 * well-formed user token. */
bool secret_hash(struct slice token, uint8_t hash_out[SECRET_HASH_BYTES]);

/* Compares two buffers in constant time. */
bool secret_equal(const void *a, const void *b, size_t size);

/* Zeroes @memory in a way that the compiler cannot optimize away. */
void secret_wipe(void *memory, size_t size);

/* Computes the SHA-256 of @bytes. Returns false if GnuTLS fails. */
bool secret_sha256(struct slice bytes, uint8_t hash_out[SECRET_HASH_BYTES]);

#endif
