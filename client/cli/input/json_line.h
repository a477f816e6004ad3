/* json_line.h - a JSON object on a line of a file, and its values as the library wants them. */
#ifndef KTH_CLIENT_CLI_INPUT_JSON_LINE_H
#define KTH_CLIENT_CLI_INPUT_JSON_LINE_H

#include "rpc/json/json_read.h"

struct line {
    struct buffer memory; /* the text, and behind it what was taken from it: it never moves */
    struct slice object;  /* in it */
};

/* Copies @text and sees that it is a sound object. Else @err says what is wrong, and there is nothing to close. */
enum kth_status line_open(struct line *line, struct slice text, struct error *err);
void line_close(struct line *line); /* one of zeros, too */

/* ---- A value of the object: of size 0 if it is not there. There is room to take each text once ---- */

/* It ends with a zero, and lives as long as the line. NULL: it is not there, no text, or has a zero inside. */
const char *line_text(struct line *line, struct slice value);

/* As output_bytes() wrote them: text, or {"base64": text}. False: neither. */
bool line_bytes(struct line *line, struct slice value, const void **data_out, size_t *size_out);

/* As output_number() wrote it: a number, or its digits as a text. False: neither, or above @most. */
bool line_number(struct slice value, uint64_t most, uint64_t *number_out);

#endif
