/* line_reader.h - the lines of a text file as people and other systems save it: UTF-8 or UTF-16, with a byte-order mark or
 * without, and line ends with or without a carriage return. A line is given as soon as it is there, also while
 * the file, a pipe say, goes on. One owner. */
#ifndef KTH_CLIENT_CLI_INPUT_LINE_READER_H
#define KTH_CLIENT_CLI_INPUT_LINE_READER_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/buffer.h"

enum lines_coding { LINES_UNKNOWN, LINES_UTF8, LINES_UTF16_LE, LINES_UTF16_BE };

struct lines_in {
    int fd;
    int error;       /* errno of a read that failed; 0: none did */
    uint64_t bytes;  /* read so far */
    size_t line_max; /* a longer line is given with more bytes than that, and not whole */
    enum lines_coding coding;
    bool over;
    uint8_t left[4]; /* of a character, or of the beginning, whose other bytes are yet to come */
    size_t left_size;
    struct buffer text; /* UTF-8 */
    size_t used;        /* of it: given out */
    size_t searched;    /* of it: there is no line end before */
};

/* @fd stays the caller's. */
void lines_in_init(struct lines_in *in, int fd, size_t line_max);
void lines_in_release(struct lines_in *in);

/* Waits for the next line and gives it without its end, as UTF-8; it is there until the next call. False: there is no
 * more, or in->error says why. */
bool lines_in_next(struct lines_in *in, struct slice *line_out);

/* True if lines_in_next() would wait for whoever writes the file. */
bool lines_in_pauses(const struct lines_in *in);

/* The whole of a file that is in memory already, as UTF-8, its byte-order mark included. @text_out is the caller's to
 * release; it has failed if there is no memory. */
void lines_in_decode(struct slice file, struct buffer *text_out);

#endif
