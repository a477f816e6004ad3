/* token_hash.h - The text form of an access token's hash. The `first_admin` file can hold this text
 * instead of the token, so that the file gives its readers no access. */
#ifndef KTH_RPC_CLIENT_VALUES_TOKEN_HASH_H
#define KTH_RPC_CLIENT_VALUES_TOKEN_HASH_H

#include "rpc/net/secret.h"

#define TOKEN_HASH_PREFIX "kthh_"
#define TOKEN_HASH_SIZE   (sizeof(TOKEN_HASH_PREFIX) + SECRET_DIGITS) /* Includes the NUL. */

/* Writes the hash of @token as a string. Returns false if @token is not a user's access token. */
bool token_hash_format(struct slice token, char text_out[TOKEN_HASH_SIZE]);

/* Decodes a string from token_hash_format(). Returns false if @text is anything else. */
bool token_hash_parse(struct slice text, uint8_t hash_out[SECRET_HASH_BYTES]);

#endif
