/* temporary_file.h - An unnamed file of lines, for the input that `cluster load` reads repeatedly.
 *
 * The file starts in TMPDIR or /tmp. That directory is often small or read-only, so the file moves
 * to /var/tmp if a write fails, and from there to memory. A node may run on the same machine, so
 * the file takes only a limited part of those two. The functions are not thread-safe. */
#ifndef KTH_CLIENT_CLI_DUMP_TEMPORARY_FILE_H
#define KTH_CLIENT_CLI_DUMP_TEMPORARY_FILE_H

#include <stdio.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/status.h"

enum temporary_location { TEMPORARY_NONE, TEMPORARY_TMPDIR, TEMPORARY_VAR_TMP, TEMPORARY_MEMORY };

/* Initialize with zeros. */
struct temporary_file {
    FILE *stream; /* For reading after the last append. NULL if the file has no lines. */
    uint64_t size;
    enum temporary_location location;
};

/* Appends @line and a newline. Reports an error and returns KTH_ERR_IO if no location has space. */
enum kth_status temporary_file_append(struct temporary_file *file, struct slice line);

/* Deletes the lines, and leaves @file empty. */
void temporary_file_release(struct temporary_file *file);

#endif
