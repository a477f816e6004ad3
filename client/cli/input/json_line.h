/* json_line.h - Holds one JSON object from an input file and decodes its values into C types. */
#ifndef KTH_CLIENT_CLI_INPUT_JSON_LINE_H
#define KTH_CLIENT_CLI_INPUT_JSON_LINE_H

#include "rpc/json/json_read.h"

struct line {
    struct buffer memory; /* The JSON text, followed by decoded strings. Never reallocated. */
    struct slice object;  /* The JSON text within `memory`. */
};

/* Copies @text and checks that it is a valid JSON object. On failure, sets @err and returns its
 * status, and @line does not need to be closed. */
enum kth_status line_open(struct line *line, struct slice text, struct error *err);
void line_close(struct line *line); /* Also accepts a zeroed struct. */

/* ---- Decoders. An absent value has size 0. There is space to decode each string once. ---- */

/* Returns the decoded, NUL-terminated string, which stays valid until line_close(). Returns NULL if
 * @value is absent, is not a string, or contains a NUL. */
const char *line_text(struct line *line, struct slice value);

/* Decodes a number or a string of digits, as written by output_number(). Returns false for any
 * other value, or if the number exceeds @most. */
bool line_number(struct slice value, uint64_t most, uint64_t *number_out);

#endif
