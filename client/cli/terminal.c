#include "client/cli/terminal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "client/cli/output.h"
#include "raft_fsm/base/text.h"

/* ---- Colors and width ---- */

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

/* ---- Text ---- */

#define ESCAPE_SIZE sizeof("\\u0000")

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

bool terminal_write(struct kth_bytes bytes)
{
    const uint8_t *in = bytes.data;
    if (output_columns() == 0) return fwrite(in, 1, bytes.size, stdout) == bytes.size;
    for (size_t at = 0; at < bytes.size;) {
        uint32_t point = 0;
        size_t length = character_read(in + at, bytes.size - at, &point);
        bool is_layout = point == '\t' || point == '\n' ||
                         (point == '\r' && at + 1 < bytes.size && in[at + 1] == '\n');
        if (length == 0 || (is_control(point) && !is_layout)) {
            char escape[ESCAPE_SIZE];
            (void)fwrite(escape, 1, escape_write(point, length, escape), stdout);
        } else {
            (void)fwrite(in + at, 1, length, stdout);
        }
        at += length == 0 ? 1 : length;
    }
    return ferror(stdout) == 0;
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
