/* line_reader.h - Reads a text file line by line.
 *
 * The reader accepts UTF-8, with or without a byte-order mark, and both LF and CRLF line endings. It
 * returns each line as soon as the line is complete, so it works on pipes. It is not thread-safe. */
#ifndef KTH_CLIENT_CLI_INPUT_LINE_READER_H
#define KTH_CLIENT_CLI_INPUT_LINE_READER_H

#include <stdint.h>

#include "raft_fsm/base/buffer.h"

enum line_encoding { LINES_UNKNOWN, LINES_UTF8, LINES_UTF16_LE, LINES_UTF16_BE };

struct line_limits {
    /* A longer line may be truncated, but never to this many bytes or fewer. */
    size_t kept_max;
    /* A longer line may be endless, so the reader fails with EMSGSIZE. A multiple of 1 MiB. */
    size_t read_max;
};

struct line_reader {
    int fd;
    int error;      /* errno of a failed read, or 0. */
    uint64_t bytes; /* Bytes read so far. */
    struct line_limits limits;
    size_t dropped; /* Bytes that truncation has removed from the current line. */
    enum line_encoding encoding;
    bool at_eof;
    /* Bytes not decoded yet: an incomplete character, or the start of the file while the encoding
     * is unknown. */
    uint8_t left[4];
    size_t left_size;
    struct buffer text; /* Decoded text in UTF-8. */
    size_t used;        /* Bytes of `text` already returned. */
    size_t searched;    /* Bytes of `text` already searched for a newline. */
};

/* Initializes the reader. The caller keeps ownership of @fd. */
void line_reader_init(struct line_reader *in, int fd, struct line_limits limits);
void line_reader_release(struct line_reader *in);

/* Makes the reader also accept UTF-16, as `enqueue --jsonl` promises. Call this before reading. */
void line_reader_allow_utf16(struct line_reader *in);

/* Blocks until the next line is available and stores it in @line_out, as UTF-8 without the line
 * ending. The line is valid until the next call. Returns false at the end of the file or on an
 * error, which is then in in->error. */
bool line_reader_next(struct line_reader *in, struct slice *line_out);

#define LINE_ERROR_SIZE 128u

/* Writes the message for in->error to @text, and returns @text. */
const char *line_reader_error(const struct line_reader *in, char text[LINE_ERROR_SIZE]);

/* Returns true if line_reader_next() would block. */
bool line_reader_would_block(const struct line_reader *in);

#endif
