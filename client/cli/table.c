#include "client/cli/table.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/output.h"
#include "raft_fsm/command/job_label.h"
#include "raft_fsm/command/queries/operate.h"
#include "rpc/client/os.h"
#include "rpc/json/frameworks/envelope.h"

#define COLUMN_MIN      6u  /* A truncated column keeps at least this width. */
#define COLUMN_READABLE 16u /* Optional columns are omitted to leave the others this width. */
#define ARGS_WIDTH      100u
#define GAP             2u

void table_init(struct table *table, const char *names)
{
    *table = (struct table){.now_ms = os_wall_ms()};
    for (; *names != '\0'; table->columns++) {
        for (; strspn(names, "!>?") > 0; names++) {
            table->right[table->columns] |= *names == '>';
            table->whole[table->columns] |= *names != '?';
            table->optional[table->columns] |= *names == '?';
        }
        size_t piped_size = strcspn(names, "|,");
        if (output_columns() != 0 && names[piped_size] == '|') names += piped_size + 1;
        table_cell(table, "%.*s", (int)strcspn(names, "|,"), names);
        table_color(table, COLOR_BOLD);
        names += strcspn(names, ",");
        names += *names == ',';
    }
}

void table_cell(struct table *table, const char *format, ...)
{
    char *text = NULL;
    va_list args;
    if (table->count == table->capacity) {
        table->capacity = 2 * table->capacity + TABLE_COLUMNS_MAX;
        table->cells =
            output_check_alloc(realloc(table->cells, table->capacity * sizeof(*table->cells)));
        table->colors = output_check_alloc(realloc(table->colors, table->capacity));
    }
    va_start(args, format);
    if (vasprintf(&text, format, args) < 0) text = NULL;
    va_end(args);
    table->colors[table->count] = COLOR_NONE;
    table->cells[table->count++] = sanitize_copy(output_check_alloc(text));
    free(text);
}

void table_bytes(struct table *table, const struct kth_bytes *bytes, size_t width)
{
    char *text = output_check_alloc(malloc(width + 4));
    table_cell(table, "%s", sanitize_text(bytes, width, text));
    free(text);
}

void table_task(struct table *table, const struct kth_job *job, size_t width)
{
    uint8_t memory[KTH_WORKER_NAME_MAX];
    const struct slice name = job_label(slice_of(job->options.data, job->options.size),
                                        slice_of(job->worker.data, job->worker.size), memory);
    table_bytes(table, &(struct kth_bytes){name.data, name.size}, width);
}

void table_id(struct table *table, const struct kth_id *id)
{
    char text[KTH_ID_TEXT_SIZE];
    kth_id_format(id, text);
    table_cell(table, "%s", kth_id_is_zero(id) ? "-" : text);
}

void table_time(struct table *table, uint64_t ms)
{
    char exact[TIME_TEXT_SIZE];
    char relative[RELATIVE_TEXT_SIZE];
    bool is_exact = output_columns() == 0 || ms == 0;
    table_cell(table, "%s",
               is_exact ? time_text(ms, exact) : relative_text(ms, table->now_ms, relative));
}

/* Appends a cell and returns true if @args are those of Action Mailer. The mailer goes last, because a
 * narrow column would otherwise look the same for every email. */
static bool table_mail(struct table *table, const struct kth_bytes *args)
{
    char text[2 * ARGS_WIDTH + 4];
    char mailer[64];
    char action[64];
    int start = 0;
    int names = sscanf(sanitize_text(args, sizeof text - 4, text),
                       "[\"%63[^\"]\", \"%63[^\"]\", \"deliver_now%*[!\"], {\"%*[a-z]\": %n",
                       mailer, action, &start);
    if (names != 2 || start == 0) return false;
    int end = (int)strlen(text);
    if (strcmp(text + end - 2, "}]") == 0) end -= 2;
    table_cell(table, "%s %.*s (%s)", action, end - start, text + start, mailer);
    return true;
}

void table_args(struct table *table, const struct kth_job *job)
{
    struct envelope envelope;
    struct kth_bytes args = job->args;
    if (job_is_hidden(job)) {
        table_cell(table, "Hidden");
        return;
    }
    envelope_init(&envelope, slice_of(job->options.data, job->options.size),
                  slice_of(args.data, args.size));
    if (envelope.args.size > 0) args = (struct kth_bytes){envelope.args.data, envelope.args.size};
    if (envelope.args.size == 0 || output_columns() == 0 || !table_mail(table, &args)) {
        table_bytes(table, args.size == 0 ? &(struct kth_bytes){"-", 1} : &args, ARGS_WIDTH);
    }
    envelope_release(&envelope);
}

void table_replace_args(struct table *table, size_t row, size_t column, const struct kth_job *job)
{
    size_t index = (row + 1) * table->columns + column;
    table_args(table, job);
    free(table->cells[index]);
    table->cells[index] = table->cells[--table->count];
}

void table_size(struct table *table, uint64_t bytes)
{
    char text[SIZE_TEXT_SIZE];
    table_cell(table, "%s", size_text(bytes, text));
}

void table_duration(struct table *table, bool is_known, uint64_t ms)
{
    if (!is_known) {
        table_cell(table, "-");
    } else if (ms < 1000) {
        table_cell(table, "%ums", (unsigned)ms);
    } else if (ms < 60000) {
        table_cell(table, "%.1fs", (double)ms / 1000);
    } else if (ms < 3600000) {
        table_cell(table, "%.1fm", (double)ms / 60000);
    } else {
        table_cell(table, "%.1fh", (double)ms / 3600000);
    }
}

void table_color(struct table *table, enum output_color color)
{
    table->colors[table->count - 1] = (uint8_t)color;
}

/* Returns the width of a row if the truncatable columns are at most @text_max wide. */
static size_t row_width(const struct table *table, const size_t *widths, size_t text_max)
{
    size_t sum = 0;
    for (size_t i = 0; i < table->columns; i++) {
        if (widths[i] == 0) continue;
        sum +=
            (sum == 0 ? 0 : GAP) + (table->whole[i] || widths[i] < text_max ? widths[i] : text_max);
    }
    return sum;
}

/* Returns true if the table has rows, and each has @text in @column. */
static bool has_only(const struct table *table, size_t column, const char *text)
{
    for (size_t i = table->columns + column; i < table->count; i += table->columns) {
        if (strcmp(table->cells[i], text) != 0) return false;
    }
    return table->count > table->columns;
}

/* What a reader loses if a column is omitted, in ascending order. */
enum loss { LOSS_NOTHING, LOSS_ZEROS, LOSS_DETAIL, LOSS_ESSENTIAL };

static enum loss loss_of(const struct table *table, size_t column)
{
    if (has_only(table, column, "-")) return LOSS_NOTHING;
    if (!table->optional[column]) return LOSS_ESSENTIAL;
    return has_only(table, column, "0") ? LOSS_ZEROS : LOSS_DETAIL;
}

/* Omits columns by setting their width to 0. Then narrows the widest truncatable column until the
 * table fits the terminal or no column can shrink. */
static void widths_fit(const struct table *table, size_t widths[TABLE_COLUMNS_MAX])
{
    for (enum loss loss = LOSS_NOTHING; loss < LOSS_ESSENTIAL; loss++) {
        size_t text_max = loss == LOSS_DETAIL ? COLUMN_READABLE : SIZE_MAX;
        for (size_t i = table->columns;
             i-- > 0 && row_width(table, widths, text_max) > output_columns();) {
            if (loss_of(table, i) == loss) widths[i] = 0;
        }
    }
    while (row_width(table, widths, SIZE_MAX) > output_columns()) {
        size_t widest = table->columns;
        for (size_t i = 0; i < table->columns; i++) {
            bool may = !table->whole[i] && widths[i] > COLUMN_MIN;
            if (may && (widest == table->columns || widths[i] > widths[widest])) widest = i;
        }
        if (widest == table->columns) return;
        widths[widest]--;
    }
}

static void cell_print(const struct table *table, size_t index, size_t width, bool last)
{
    size_t column = index % table->columns;
    char *cut = output_check_alloc(malloc(4 * width + 4));
    columns_cut(table->cells[index], width, cut);
    int pad = (int)(width - columns_of(cut));
    enum output_color color = (enum output_color)table->colors[index];
    bool paint = color != COLOR_NONE;
    (void)printf("%*s%s%s%s", table->right[column] ? pad : 0, "", paint ? output_paint(color) : "",
                 cut, paint ? output_plain() : "");
    (void)printf("%*s%s", table->right[column] || last ? 0 : pad, "", last ? "\n" : "  ");
    free(cut);
}

void table_print(struct table *table)
{
    size_t widths[TABLE_COLUMNS_MAX] = {0};
    for (size_t i = 0; i < table->count; i++) {
        size_t column = i % table->columns;
        size_t width = table->cells[column][0] == '\0' ? 0 : columns_of(table->cells[i]);
        if (width > widths[column]) widths[column] = width;
    }
    if (output_columns() != 0) widths_fit(table, widths);
    size_t last = 0;
    for (size_t i = 0; i < table->columns; i++) {
        if (widths[i] > 0) last = i;
    }
    for (size_t i = 0; i < table->count; i++) {
        size_t column = i % table->columns;
        if (widths[column] > 0) cell_print(table, i, widths[column], column == last);
        free(table->cells[i]);
    }
    free(table->cells);
    free(table->colors);
}
