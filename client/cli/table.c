#include "client/cli/table.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "client/cli/output.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/job_label.h"
#include "rpc/client/os.h"
#include "rpc/json/frameworks/envelope.h"

#define COLUMN_MIN      6u  /* A truncated column keeps at least this width. */
#define COLUMN_READABLE 16u /* Optional columns are omitted to leave the others this width. */
#define ARGS_WIDTH      100u
#define GAP             2u
#define ESCAPE_SIZE     sizeof("\\u0000")

static bool colored;
static size_t columns_max; /* Terminal width, or 0 for no limit. */

/* NOLINTBEGIN(concurrency-mt-unsafe): the CLI is single-threaded */
void output_begin(enum cli_color color)
{
    struct winsize size = {0};
    const char *none = getenv("NO_COLOR");
    const char *term = getenv("TERM");
    const char *columns = getenv("COLUMNS");
    bool terminal = isatty(STDOUT_FILENO) == 1;
    bool wanted =
        terminal && (none == NULL || none[0] == '\0') && term != NULL && strcmp(term, "dumb") != 0;
    colored = color == CLI_COLOR_ALWAYS || (color == CLI_COLOR_AUTO && wanted);
    columns_max = 0;
    if (!terminal) return;
    columns_max = 80;
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0) {
        columns_max = size.ws_col;
    } else if (columns != NULL && strtoul(columns, NULL, 10) > 0) {
        columns_max = strtoul(columns, NULL, 10);
    }
}
/* NOLINTEND(concurrency-mt-unsafe) */

void output_set(bool colors, size_t columns)
{
    colored = colors;
    columns_max = columns;
}

size_t output_columns(void)
{
    return columns_max;
}

const char *output_paint(enum output_color color)
{
    static const char *const escapes[] = {
        [COLOR_NONE] = "",           [COLOR_RED] = "\033[31m",  [COLOR_GREEN] = "\033[32m",
        [COLOR_YELLOW] = "\033[33m", [COLOR_BLUE] = "\033[34m", [COLOR_GRAY] = "\033[90m",
        [COLOR_BOLD] = "\033[1m"};
    return colored ? escapes[color] : "";
}

const char *output_plain(void)
{
    return colored ? "\033[0m" : "";
}

enum output_color output_state_color(int job_state)
{
    switch (job_state) {
    case KTH_JOB_EXECUTING: return COLOR_BLUE;
    case KTH_JOB_COMPLETED: return COLOR_GREEN;
    case KTH_JOB_RETRYABLE: return COLOR_YELLOW;
    case KTH_JOB_DISCARDED: return COLOR_RED;
    case KTH_JOB_CANCELLED: return COLOR_GRAY;
    default: return COLOR_NONE;
    }
}

/* Decodes the UTF-8 character at @in into @point_out. Returns its length, or 0 if it is invalid. */
static size_t character_read(const uint8_t *in, size_t size, uint32_t *point_out)
{
    size_t length = text_utf8_char_size(slice_of(in, size));
    *point_out = length < 2 ? in[0] : in[0] & (0xffu >> (length + 1));
    for (size_t i = 1; i < length; i++) {
        *point_out = *point_out << 6 | (in[i] & 0x3fu);
    }
    return length;
}

struct range {
    uint32_t first;
    uint32_t last;
};

static bool in_ranges(uint32_t point, const struct range *ranges, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (point >= ranges[i].first && point <= ranges[i].last) return true;
    }
    return false;
}

static size_t point_columns(uint32_t point)
{
    static const struct range none[] = {{0x300, 0x36f},   {0x483, 0x489},   {0x591, 0x5bd},
                                        {0x610, 0x61a},   {0x64b, 0x65f},   {0xe31, 0xe31},
                                        {0xe34, 0xe3a},   {0x200b, 0x200d}, {0x20d0, 0x20ff},
                                        {0xfe00, 0xfe0f}, {0xfe20, 0xfe2f}, {0xe0100, 0xe01ef}};
    static const struct range wide[] = {{0x1100, 0x115f},   {0x2e80, 0x303e},   {0x3041, 0xa4cf},
                                        {0xac00, 0xd7a3},   {0xf900, 0xfaff},   {0xfe30, 0xfe6f},
                                        {0xff00, 0xff60},   {0xffe0, 0xffe6},   {0x1f300, 0x1f64f},
                                        {0x1f680, 0x1f6ff}, {0x1f900, 0x1f9ff}, {0x20000, 0x3fffd}};
    if (point < 0x300) return 1;
    if (in_ranges(point, none, sizeof(none) / sizeof(none[0]))) return 0;
    return in_ranges(point, wide, sizeof(wide) / sizeof(wide[0])) ? 2 : 1;
}

/* Returns true for C0 and C1 control characters and for bidirectional text controls. */
static bool is_control(uint32_t point)
{
    return point < ' ' || (point >= 0x7f && point < 0xa0) || (point >= 0x202a && point <= 0x202e) ||
           (point >= 0x2066 && point <= 0x2069);
}

/* Writes the escape sequence for a control character, or for the invalid byte @point if @length is
 * 0. Returns the length of the sequence. */
static size_t escape_write(uint32_t point, size_t length, char escape[ESCAPE_SIZE])
{
    if (point == '\n') return (size_t)snprintf(escape, ESCAPE_SIZE, "\\n");
    if (point == '\r') return (size_t)snprintf(escape, ESCAPE_SIZE, "\\r");
    if (point == '\t') return (size_t)snprintf(escape, ESCAPE_SIZE, "\\t");
    if (length < 2) return (size_t)snprintf(escape, ESCAPE_SIZE, "\\x%02x", (uint8_t)point);
    return (size_t)snprintf(escape, ESCAPE_SIZE, "\\u%04x", (uint16_t)point);
}

const char *sanitize_text(const struct kth_bytes *bytes, size_t width, char *text)
{
    const uint8_t *in = bytes->data;
    size_t at = 0;
    size_t used = 0;
    while (at < bytes->size) {
        char escape[ESCAPE_SIZE];
        uint32_t point = 0;
        size_t length = character_read(in + at, bytes->size - at, &point);
        bool escaped = length == 0 || is_control(point);
        size_t size = escaped ? escape_write(point, length, escape) : length;
        if (used + size > width) break;
        memcpy(text + used, escaped ? escape : (const char *)in + at, size);
        used += size;
        at += length == 0 ? 1 : length;
    }
    (void)snprintf(text + used, 4, "%s", at < bytes->size ? "..." : "");
    return text;
}

char *sanitize_copy(const char *text)
{
    const struct kth_bytes bytes = {text, strlen(text)};
    size_t width = 4 * bytes.size; /* An escape is at most four times as long as its input. */
    char *copy = output_check_alloc(malloc(width + 4));
    (void)sanitize_text(&bytes, width, copy);
    return copy;
}

struct kth_bytes strip_final_newline(struct kth_bytes bytes)
{
    const char *text = bytes.data;
    if (bytes.size == 0 || text[bytes.size - 1] != '\n') return bytes;
    bytes.size--;
    if (bytes.size > 0 && text[bytes.size - 1] == '\r') bytes.size--;
    return bytes;
}

size_t columns_of(const char *text)
{
    size_t size = strlen(text);
    size_t columns = 0;
    for (size_t at = 0; at < size;) {
        uint32_t point = 0;
        size_t length = character_read((const uint8_t *)text + at, size - at, &point);
        columns += length == 0 ? 1 : point_columns(point);
        at += length == 0 ? 1 : length;
    }
    return columns;
}

void columns_cut(const char *text, size_t columns, char *cut)
{
    size_t size = strlen(text);
    size_t used = 0; /* In terminal columns. */
    size_t at = 0;
    bool fits = columns_of(text) <= columns;
    size_t capacity = fits || columns == 0 ? columns : columns - 1;
    size_t out = 0;
    while (at < size) {
        uint32_t point = 0;
        size_t length = character_read((const uint8_t *)text + at, size - at, &point);
        size_t wide = length == 0 ? 1 : point_columns(point);
        if (length == 0) length = 1;
        if (used + wide > capacity || out + length > 4 * columns) break;
        memcpy(cut + out, text + at, length);
        out += length;
        at += length;
        used += wide;
    }
    (void)snprintf(cut + out, 4, "%s", fits || columns == 0 ? "" : "…");
}

const char *relative_text(uint64_t ms, uint64_t now_ms, char text[RELATIVE_TEXT_SIZE])
{
    static const struct {
        uint64_t ms;
        char name;
    } units[] = {{86400000, 'd'}, {3600000, 'h'}, {60000, 'm'}, {1000, 's'}};
    uint64_t span_ms = ms > now_ms ? ms - now_ms : now_ms - ms;
    size_t unit = 0;
    while (units[unit].name != 's' && span_ms < 2 * units[unit].ms) {
        unit++;
    }
    unsigned long long count = (span_ms / (units[unit].ms / 2) + 1) / 2; /* Rounds to nearest. */
    if (count == 0) {
        (void)snprintf(text, RELATIVE_TEXT_SIZE, "now");
    } else {
        (void)snprintf(text, RELATIVE_TEXT_SIZE, ms > now_ms ? "in %llu%c" : "%llu%c ago", count,
                       units[unit].name);
    }
    return text;
}

const char *size_text(uint64_t bytes, char text[SIZE_TEXT_SIZE])
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    size_t unit = 0;
    for (uint64_t left = bytes; left >= 1024; left /= 1024) {
        unit++;
    }
    double amount = (double)bytes / (double)((uint64_t)1 << (10 * unit));
    (void)snprintf(text, SIZE_TEXT_SIZE, "%.*f %s", unit == 0 ? 0 : 1, amount, units[unit]);
    return text;
}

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
        if (columns_max != 0 && names[piped_size] == '|') names += piped_size + 1;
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
    bool is_exact = columns_max == 0 || ms == 0;
    table_cell(table, "%s",
               is_exact ? time_text(ms, exact) : relative_text(ms, table->now_ms, relative));
}

void table_args(struct table *table, const struct kth_job *job)
{
    struct envelope envelope;
    struct kth_bytes args = job->args;
    envelope_init(&envelope, slice_of(job->options.data, job->options.size),
                  slice_of(args.data, args.size));
    if (envelope.args.size > 0) args = (struct kth_bytes){envelope.args.data, envelope.args.size};
    table_bytes(table, args.size == 0 ? &(struct kth_bytes){"-", 1} : &args, ARGS_WIDTH);
    envelope_release(&envelope);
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
             i-- > 0 && row_width(table, widths, text_max) > columns_max;) {
            if (loss_of(table, i) == loss) widths[i] = 0;
        }
    }
    while (row_width(table, widths, SIZE_MAX) > columns_max) {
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
    if (columns_max != 0) widths_fit(table, widths);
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
