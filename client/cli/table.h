/* table.h - Prints aligned tables that fit the terminal. */
#ifndef KTH_CLIENT_CLI_TABLE_H
#define KTH_CLIENT_CLI_TABLE_H

#include <kathikon/kathikon.h>
#include <stdio.h>

#include "client/cli/terminal.h"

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

/* Replaces the cell in @row and @column with that of table_args(). Row 0 follows the headings. */
void table_replace_args(struct table *table, size_t row, size_t column, const struct kth_job *job);

/* Appends a cell with size_text(). */
void table_size(struct table *table, uint64_t bytes);

/* Appends a rounded duration, such as "240ms" or "2.4s", or "-" unless @is_known. */
void table_duration(struct table *table, bool is_known, uint64_t ms);

/* Sets the color of the last cell added. */
void table_color(struct table *table, enum output_color color);
void table_print(struct table *table); /* Prints to stdout and frees the table's memory. */

#endif
