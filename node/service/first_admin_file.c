#include "node/service/first_admin_file.h"

#include "rpc/client/values/token.h"

enum kth_status first_admin_file_read(const char *path, uint8_t hash_out[SECRET_HASH_BYTES],
                                      struct error *err)
{
    struct token token = {.size = 0};
    enum kth_status status = token_read(path, &token, err);
    if (status == KTH_OK && !secret_hash_parse(token_slice(&token), hash_out) &&
        !secret_hash(token_slice(&token), hash_out)) {
        status = error_set(err, KTH_ERR_INVALID,
                           "the first_admin file does not contain a user's access token or its "
                           "hash: generate a token with 'kathikon token'");
    }
    token_wipe(&token);
    return status;
}
