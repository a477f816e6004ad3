/* table.h - Terminal output: sanitizes untrusted text, measures display width, applies colors and
 * prints aligned tables. */
#ifndef KTH_CLIENT_CLI_TABLE_H
#define KTH_CLIENT_CLI_TABLE_H

#include <kathikon/kathikon.h>
#include <stdio.h>

#include "client/cli/cli.h"

/* Writes at most @width bytes of untrusted text to @text, appends "..." if it was truncated, and
 * returns @text. @text must hold @width + 4 bytes.
 *
 * Control characters and invalid UTF-8 become escapes such as \n, \x1b and \u202e, so that job data
 * cannot control the terminal. Backslashes are not escaped, which keeps JSON text readable. */
const char *sanitize_text(const struct kth_bytes *bytes, size_t width, char *text);

/* Returns a sanitized copy of the whole string @text. The caller must free() the copy. */
char *sanitize_copy(const char *text);

/* Returns @bytes without its final LF or CRLF. Use this for results, errors and progress notes,
 * because programs usually end such text with a newline. Do not use it where the exact bytes
 * matter, as in arguments, names and keys. */
struct kth_bytes strip_final_newline(struct kth_bytes bytes);

/* Returns the display width of @text. Combining marks count as 0 columns, wide characters as 2. */
size_t columns_of(const char *text);

/* Copies @text to @cut, truncated to @columns terminal columns. Truncated text ends with an
 * ellipsis. @cut must hold 4 * @columns + 4 bytes. */
void columns_cut(const char *text, size_t columns, char *cut);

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

/* Formats the time @ms relative to @now_ms, as in "5m ago", "now" or "in 2h", and returns @text. */
#define RELATIVE_TEXT_SIZE 32
const char *relative_text(uint64_t ms, uint64_t now_ms, char text[RELATIVE_TEXT_SIZE]);

/* Formats a rounded size, such as "512 B" or "1.5 GiB", and returns @text. */
#define SIZE_TEXT_SIZE 32
const char *size_text(uint64_t bytes, char text[SIZE_TEXT_SIZE]);

/* A table is filled cell by cell, row by row. Each column is as wide as its widest cell, unless the
 * table must be narrowed to fit the terminal. The text of every cell is sanitized. */
#define TABLE_COLUMNS_MAX 16
struct table {
    size_t columns;
    size_t count; /* Number of cells. */
    size_t capacity;
    char **cells;
    uint8_t *colors; /* The enum output_color of each cell. */
    bool right[TABLE_COLUMNS_MAX];
    bool whole[TABLE_COLUMNS_MAX];
    bool optional[TABLE_COLUMNS_MAX];
    uint64_t now_ms; /* The time to which table_time() relates. */
};

/* Initializes @table with the comma-separated column headings in @names. A heading can start with
 * these marks:
 *
 *   !   The column is never truncated.
 *   >   The column is numeric, so it is right-aligned and never truncated.
 *   ?   A narrow terminal omits the column. Columns that have only "-" go even earlier, whether
 *       marked or not. Of the marked columns, those with only "0" go first, and then the last.
 *
 * "WISH|STATE" is the heading WISH in a pipe and STATE on a terminal. An empty heading hides the
 * column, so "|ARGS" appears only on a terminal. Append the cells of hidden columns too. */
void table_init(struct table *table, const char *names);

/* These functions append a cell with formatted text, untrusted bytes, an id or a time. A zero id or
 * time is shown as "-". On a terminal, a time is relative, as in "5m ago" or "in 2h". */
void table_cell(struct table *table, const char *format, ...) __attribute__((format(printf, 2, 3)));
void table_bytes(struct table *table, const struct kth_bytes *bytes, size_t width);
void table_id(struct table *table, const struct kth_id *id);
void table_time(struct table *table, uint64_t ms);

/* Appends a cell with the job's label (see job_label.h), or else with its `worker`. */
void table_task(struct table *table, const struct kth_job *job, size_t width);

/* Appends a cell with the start of the job's arguments, or of the task's arguments in a framework's
 * envelope. */
void table_args(struct table *table, const struct kth_job *job);

/* Appends a cell with size_text(). */
void table_size(struct table *table, uint64_t bytes);

/* Appends a rounded duration, such as "240ms" or "2.4s", or "-" unless @is_known. */
void table_duration(struct table *table, bool is_known, uint64_t ms);

/* Sets the color of the last cell added. */
void table_color(struct table *table, enum output_color color);
void table_print(struct table *table); /* Prints to stdout and frees the table's memory. */

#endif
