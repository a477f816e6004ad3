/* args_file.h - the arguments of a job from a file. */
#ifndef KTH_CLIENT_CLI_JOBS_ARGS_FILE_H
#define KTH_CLIENT_CLI_JOBS_ARGS_FILE_H

#include <stdbool.h>

#include "raft_fsm/base/buffer.h"

/* Reads all of the file @path (- is stdin), at most 1 MiB. JSON that was saved in UTF-16 or with a byte-order mark becomes
 * what a worker can read; other bytes stay what they are. False: said what is wrong. The caller releases @args_out. */
bool args_file_read(const char *path, struct buffer *args_out);

#endif
