/* line_reader.h - Reads a text file line by line.
 *
 * The reader accepts UTF-8 and UTF-16, with or without a byte-order mark, and both LF and CRLF line
 * endings. It returns each line as soon as the line is complete, so it works on pipes. It is not
 * thread-safe. */
#ifndef KTH_CLIENT_CLI_INPUT_LINE_READER_H
#define KTH_CLIENT_CLI_INPUT_LINE_READER_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/buffer.h"

enum lines_coding { LINES_UNKNOWN, LINES_UTF8, LINES_UTF16_LE, LINES_UTF16_BE };

struct lines_in {
    int fd;
    int error;       /* errno of a failed read, or 0. */
    uint64_t bytes;  /* Bytes read so far. */
    size_t line_max; /* A longer line may be truncated, but still exceeds this size. */
    enum lines_coding coding;
    bool over;
    uint8_t left[4]; /* An incomplete character, or the first bytes of the file. */
    size_t left_size;
    struct buffer text; /* Decoded text in UTF-8. */
    size_t used;        /* Bytes of `text` already returned. */
    size_t searched;    /* Bytes of `text` already searched for a newline. */
};

/* Initializes the reader. The caller keeps ownership of @fd. */
void lines_in_init(struct lines_in *in, int fd, size_t line_max);
void lines_in_release(struct lines_in *in);

/* Blocks until the next line is available and stores it in @line_out, as UTF-8 without the line
 * ending. The line is valid until the next call. Returns false at the end of the file or on an
 * error, which is then in in->error. */
bool lines_in_next(struct lines_in *in, struct slice *line_out);

/* Returns true if lines_in_next() would block. */
bool lines_in_pauses(const struct lines_in *in);

/* Converts a whole in-memory file to UTF-8, keeping any byte-order mark. The caller must release
 * @text_out, which is marked as failed if memory ran out. */
void lines_in_decode(struct slice file, struct buffer *text_out);

#endif
