/* credential.h - A handle's access token, set by the program or taken from the environment.
 *
 * Protected by engine.lock on a blocking handle, and confined to the loop's thread otherwise. */
#ifndef KTH_CLIENT_LIB_CORE_CREDENTIAL_H
#define KTH_CLIENT_LIB_CORE_CREDENTIAL_H

#include "rpc/client/values/token.h"

struct credential {
    struct token token; /* Used if there is no file. Empty: anonymous. */
    char *file;         /* Read for each connection. NULL: none. */
};

/* Uses the first of KATHIKON_TOKEN, KATHIKON_TOKEN_FILE and KATHIKON_USER_TOKEN that is set.
 * Returns KTH_ERR_INVALID for a malformed token, or KTH_ERR_IO for an unreadable file. */
enum kth_status credential_init(struct credential *credential, struct error *err);
void credential_release(struct credential *credential);

/* Replace the credential. A NULL @token means anonymous. On KTH_ERR_INVALID, KTH_ERR_IO or
 * KTH_ERR_NOMEM, the credential is unchanged. */
enum kth_status credential_set(struct credential *credential, const char *token, struct error *err);
enum kth_status credential_set_file(struct credential *credential, const char *path,
                                    struct error *err);

/* Implements the get_token callback of struct dial. */
bool credential_get(void *context, struct token *token_out, struct error *err);

#endif
