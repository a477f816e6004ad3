/* secret.h - Generates and hashes access tokens.
 *
 * A token is a prefix followed by 64 hex digits, which encode 32 random bytes. The cluster stores
 * only the token's hash, which cannot be used to log in. A fast hash is safe because 256 random
 * bits cannot be guessed. Strings of any other form are rejected, so users cannot choose weak
 * passwords. All functions are thread-safe. */
#ifndef KTH_RPC_NET_SECRET_H
#define KTH_RPC_NET_SECRET_H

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

/* The text form of that hash, which the `first_admin` file can hold instead of the token. */
#define SECRET_HASH_PREFIX    "kthh_"
#define SECRET_HASH_TEXT_SIZE 70u /* Includes the NUL. */

/* Writes the hash of @token as a string. Returns false if @token is not a user's access token. */
bool secret_hash_format(struct slice token, char text_out[SECRET_HASH_TEXT_SIZE]);

/* Decodes a string from secret_hash_format(). Returns false if @text is anything else. */
bool secret_hash_parse(struct slice text, uint8_t hash_out[SECRET_HASH_BYTES]);

/* An SQS signature can be checked only with the token itself, which the cluster does not store. The
 * access key of a token therefore carries the token, masked with the token's stored hash H:
 *
 *     "KTH" + uppercase hex of (the first 4 bytes of H, token xor HMAC-SHA256(H, "kathikon access key"))
 *
 * Neither the key nor the hash alone reveals the token, but both together do. */
#define SECRET_ACCESS_KEY_PREFIX "KTH"
#define SECRET_ACCESS_KEY_SIZE   76u /* Includes the NUL. */

/* The HTTP port sends this text instead of an access token to open a connection for QUERY_KEY. Such
 * a connection can do nothing else, and works even if the cluster rejects anonymous clients. */
#define SECRET_KEY_LOOKUP "key-lookup"

/* Computes the access key of @token. Returns false if @token is not a well-formed user token. */
bool secret_access_key(struct slice token, char key_out[SECRET_ACCESS_KEY_SIZE]);

/* Reads the id of the token that @key carries. Returns false if @key is malformed. */
bool secret_access_key_id(struct slice key, uint32_t *id_out);

/* Recovers the token from @key. Returns false unless @key carries the token whose hash is @hash. */
bool secret_access_key_open(struct slice key, const uint8_t hash[SECRET_HASH_BYTES],
                            char token_out[SECRET_TOKEN_SIZE]);

/* Compares two buffers in constant time. */
bool secret_equal(const void *a, const void *b, size_t size);

/* Zeroes @memory in a way that the compiler cannot optimize away. */
void secret_wipe(void *memory, size_t size);

/* Computes the SHA-256 of @bytes. Returns false if GnuTLS fails. */
bool secret_sha256(struct slice bytes, uint8_t hash_out[SECRET_HASH_BYTES]);

#endif
