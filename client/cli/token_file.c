#include "client/cli/token_file.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/cli.h"
#include "rpc/client/values/variable.h"

void token_file_restrict_stdout(void)
{
    struct stat info;
    if (fstat(STDOUT_FILENO, &info) != 0 || !S_ISREG(info.st_mode) || info.st_size > 0) return;
    mode_t others = info.st_mode & (S_IRWXG | S_IRWXO);
    if (others == 0 || fchmod(STDOUT_FILENO, (info.st_mode & 07777) & ~others) == 0) return;
    cli_message("warning: other users can read the output file, which will contain the access "
                "token; run chmod 600 on the file");
}

void token_file_check_mode(void)
{
    char *path = NULL;
    struct error ignored; /* Opening the client reports the error. */
    struct stat info;
    if (variable_read("KATHIKON_TOKEN_FILE", &path, &ignored) != KTH_OK || path == NULL) return;
    if (stat(path, &info) == 0 && S_ISREG(info.st_mode) && info.st_uid == geteuid() &&
        (info.st_mode & (S_IRGRP | S_IROTH)) != 0) {
        cli_message("warning: other users can read the access token in %.300s; run chmod 600 on it",
                    path);
    }
    free(path);
}
