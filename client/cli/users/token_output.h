/* token_output.h - Atomic replacement of the file that --token-to names.
 *
 * The access token is stored in a temporary file before the cluster learns of it, so an unwritable
 * path or a full disk changes nothing. */
#ifndef KTH_CLIENT_CLI_USERS_TOKEN_OUTPUT_H
#define KTH_CLIENT_CLI_USERS_TOKEN_OUTPUT_H

#include <limits.h>

struct token_output {
    char path[PATH_MAX]; /* The file to replace, which is the target of any symbolic link. */
    char temporary[PATH_MAX + 8];
};

/* Writes @token to a temporary file next to @path. That file gets the owner and the permissions of
 * @path, or is private if @path does not exist. Prints an error and returns false on failure.
 * Otherwise, the caller must commit or discard @output. */
bool token_output_prepare(struct token_output *output, const char *path, const char *token);

/* Replaces the file. On failure, prints where the access token is and returns false. */
bool token_output_commit(const struct token_output *output);

void token_output_discard(const struct token_output *output);

#endif
