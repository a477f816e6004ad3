/* terminal.h - Prepares text for a terminal: colors, escapes and display widths. */
#ifndef KTH_CLIENT_CLI_TERMINAL_H
#define KTH_CLIENT_CLI_TERMINAL_H

#include "client/cli/cli.h"

enum output_color {
    COLOR_NONE,
    COLOR_RED,
    COLOR_GREEN,
    COLOR_YELLOW,
    COLOR_BLUE,
    COLOR_GRAY,
    COLOR_BOLD
};

/* Configures color and width for all output. With CLI_COLOR_AUTO, color is used if stdout is a
 * terminal, NO_COLOR is unset and TERM is not "dumb". The width comes from the terminal, or else
 * from COLUMNS. The width is unlimited if stdout is not a terminal. */
void output_begin(enum cli_color color);
/* Sets color and width directly, for tests. A @columns of 0 means a pipe. */
void output_set(bool colors, size_t columns);
/* Returns the width of the terminal, or 0 if stdout is not a terminal. */
size_t output_columns(void);
/* Returns the escape sequence that turns on @color, or "" if color is off. output_plain() returns
 * the sequence that resets it. */
const char *output_paint(enum output_color color);
const char *output_plain(void);
enum output_color output_state_color(int job_state);

/* Writes at most @width bytes of untrusted text to @text, appends "..." if it was truncated, and
 * returns @text. @text must hold @width + 4 bytes.
 *
 * Control characters and invalid UTF-8 become escapes such as \n, \x1b and \u202e, so that job data
 * cannot control the terminal. Backslashes are not escaped, which keeps JSON text readable. */
const char *sanitize_text(const struct kth_bytes *bytes, size_t width, char *text);

/* Returns a sanitized copy of the whole string @text. The caller must free() the copy. */
char *sanitize_copy(const char *text);

/* Writes @bytes to stdout, and returns false if that fails. A pipe or file gets the exact bytes. A
 * terminal gets the escapes of sanitize_text(), except for tabs and line endings. */
bool terminal_write(struct kth_bytes bytes);

/* Returns @bytes without its final LF or CRLF. Use this for results, errors and progress notes,
 * because programs usually end such text with a newline. Do not use it where the exact bytes
 * matter, as in arguments, names and keys. */
struct kth_bytes strip_final_newline(struct kth_bytes bytes);

/* Returns the display width of @text. Combining marks count as 0 columns, wide characters as 2. */
size_t columns_of(const char *text);

/* Copies @text to @cut, truncated to @columns terminal columns. Truncated text ends with an
 * ellipsis. @cut must hold 4 * @columns + 4 bytes. */
void columns_cut(const char *text, size_t columns, char *cut);

#endif
