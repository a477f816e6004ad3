/* credential.h - the token that a handle shows: what its program says, else what the environment does.
 *
 * Of the owner of the handle's connections: inside share.lock, or of the loop's thread. */
#ifndef KTH_CLIENT_LIB_CORE_CREDENTIAL_H
#define KTH_CLIENT_LIB_CORE_CREDENTIAL_H

#include "rpc/client/values/token.h"

struct credential {
    struct token token; /* if there is no file; empty: nobody */
    char *file;         /* read for each connection; NULL: none */
};

/* Takes KATHIKON_TOKEN, else KATHIKON_TOKEN_FILE, else KATHIKON_USER_TOKEN. KTH_ERR_INVALID, KTH_ERR_IO: that is no token,
 * or cannot be read. */
enum kth_status credential_init(struct credential *credential, struct error *err);
void credential_release(struct credential *credential);

/* Replaces it; @token NULL: by none. Unchanged if it fails: KTH_ERR_INVALID, KTH_ERR_IO, KTH_ERR_NOMEM. */
enum kth_status credential_set(struct credential *credential, const char *token, struct error *err);
enum kth_status credential_set_file(struct credential *credential, const char *path,
                                    struct error *err);

/* get_token of struct dial. */
bool credential_get(void *context, struct token *token_out, struct error *err);

#endif
