/* token_file.h - Keeps files that contain access tokens private to their owner. */
#ifndef KTH_CLIENT_CLI_TOKEN_FILE_H
#define KTH_CLIENT_CLI_TOKEN_FILE_H

/* Removes group and other permissions from stdout if it is an empty regular file, as created by a
 * shell redirection. Call this before printing an access token. */
void token_file_restrict_stdout(void);

/* Warns if the current user owns the file in KATHIKON_TOKEN_FILE and other users can read it. */
void token_file_check_mode(void);

#endif
