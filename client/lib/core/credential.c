#include "client/lib/core/credential.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/client/values/variable.h"
#include "rpc/json/user_input.h"

#define TOKEN_VARIABLE "KATHIKON_TOKEN"
#define FILE_VARIABLE  "KATHIKON_TOKEN_FILE"
#define USER_VARIABLE  "KATHIKON_USER_TOKEN"

/* Returns true if @token is a lease token rather than an access token. When `kathikon work` runs a
 * command, it puts the job's lease token in TOKEN_VARIABLE and the worker's access token in
 * USER_VARIABLE. USER_VARIABLE is read last, so that the command can set its own access token in
 * one of the other variables. */
static bool is_lease_token(struct slice token)
{
    for (size_t i = 0; i < token.size; i++) {
        if (token.data[i] < '0' || token.data[i] > '9') return false;
    }
    return true;
}

/* Returns the text of a variable without copying it, because it may be a secret. */
static struct slice secret_variable(const char *name)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the application must not call setenv() concurrently */
    const char *text = getenv(name);
    return slice_text(text == NULL ? "" : text);
}

enum kth_status credential_init(struct credential *credential, struct error *err)
{
    *credential = (struct credential){0};
    struct slice token = secret_variable(TOKEN_VARIABLE);
    if (!is_lease_token(user_input_plain(token))) {
        return token_parse(token, TOKEN_VARIABLE, &credential->token, err);
    }
    char *file = NULL;
    enum kth_status status = variable_read(FILE_VARIABLE, &file, err);
    if (status != KTH_OK) return status;
    if (file != NULL) {
        status = credential_set_file(credential, file, err);
        free(file);
        return status;
    }
    struct slice user = secret_variable(USER_VARIABLE);
    if (user_input_plain(user).size == 0) return KTH_OK;
    return token_parse(user, USER_VARIABLE, &credential->token, err);
}

void credential_release(struct credential *credential)
{
    token_wipe(&credential->token);
    free(credential->file);
    credential->file = NULL;
}

enum kth_status credential_set(struct credential *credential, const char *token, struct error *err)
{
    struct token taken = {0};
    if (token != NULL) {
        enum kth_status status = token_parse(slice_text(token), "the given string", &taken, err);
        if (status != KTH_OK) return status;
    }
    credential_release(credential);
    credential->token = taken;
    token_wipe(&taken);
    return KTH_OK;
}

enum kth_status credential_set_file(struct credential *credential, const char *path,
                                    struct error *err)
{
    /* Read the file now, so that the caller gets any error immediately. */
    struct token token = {0};
    enum kth_status status = token_read(path, &token, err);
    token_wipe(&token);
    if (status != KTH_OK) return status;
    char *file = strdup(path);
    if (file == NULL) {
        return error_set(err, KTH_ERR_NOMEM, "not enough memory for a path in the client");
    }
    credential_release(credential);
    credential->file = file;
    return KTH_OK;
}

bool credential_get(void *context, struct token *token_out, struct error *err)
{
    const struct credential *credential = context;
    if (credential->file != NULL) return token_read(credential->file, token_out, err) == KTH_OK;
    *token_out = credential->token;
    return true;
}
