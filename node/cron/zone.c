#include "node/cron/zone.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/cron/civil.h"

#define HEADER_BYTES 44u
#define TYPE_BYTES   6u
#define TYPES_MAX    256u
#define PATH_BYTES   512u

void zone_init_utc(struct zone *zone)
{
    zone->offset_first = 0;
    zone->count = 0;
    zone->has_rule = false;
}

/* ---- TZif ---- */

/* TZif integers are big-endian. */
static uint32_t be32(const uint8_t *at)
{
    return (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3];
}

static int64_t be64_signed(const uint8_t *at)
{
    return (int64_t)((uint64_t)be32(at) << 32 | be32(at + 4));
}

struct block { /* The counts in a TZif header. */
    uint32_t utc_flags;
    uint32_t standard_flags;
    uint32_t leaps;
    uint32_t times;
    uint32_t types;
    uint32_t chars;
};

/* Parses the header at the start of @file, and stores the size of the following data block in
 * *@size_out. Returns false if the header is invalid or the block is truncated. */
static bool block_read(struct slice file, uint32_t time_bytes, struct block *block_out,
                       uint64_t *size_out)
{
    if (file.size < HEADER_BYTES || memcmp(file.data, "TZif", 4) != 0) return false;
    struct block block = {
        .utc_flags = be32(file.data + 20),
        .standard_flags = be32(file.data + 24),
        .leaps = be32(file.data + 28),
        .times = be32(file.data + 32),
        .types = be32(file.data + 36),
        .chars = be32(file.data + 40),
    };
    *size_out = (uint64_t)block.times * (time_bytes + 1) + (uint64_t)block.types * TYPE_BYTES +
                block.chars + (uint64_t)block.leaps * (time_bytes + 4) + block.standard_flags +
                block.utc_flags;
    *block_out = block;
    return *size_out <= file.size - HEADER_BYTES;
}

static struct slice skip_bytes(struct slice bytes, uint64_t size)
{
    return slice_of(bytes.data + size, bytes.size - (size_t)size);
}

static bool transitions_read(const uint8_t *at, const struct block *block, struct zone *zone)
{
    const uint8_t *types_of = at + (uint64_t)block->times * 8;
    const uint8_t *types = types_of + block->times;
    for (uint32_t i = 0; i < block->types; i++) {
        int32_t offset = (int32_t)be32(types + (uint64_t)i * TYPE_BYTES);
        if (offset > ZONE_OFFSET_MAX || offset < -ZONE_OFFSET_MAX) return false;
    }
    zone->offset_first = (int32_t)be32(types);
    for (uint32_t i = 0; i < block->times; i++) {
        struct zone_transition *transition = &zone->transition[i];
        if (types_of[i] >= block->types) return false;
        transition->at = be64_signed(at + (uint64_t)i * 8);
        transition->offset = (int32_t)be32(types + (uint64_t)types_of[i] * TYPE_BYTES);
        if (i > 0 && transition->at <= transition[-1].at) return false;
    }
    zone->count = block->times;
    return true;
}

enum kth_status zone_decode(struct slice file, struct zone *zone_out, struct error *err)
{
    struct block block;
    uint64_t size = 0;
    if (!block_read(file, 4, &block, &size)) {
        return error_set(err, KTH_ERR_FORMAT, "the file is not in the time zone (TZif) format");
    }
    if (file.data[4] < '2' || file.data[4] > '9') {
        return error_set(err, KTH_ERR_FORMAT,
                         "TZif version 1 is not supported because its data ends in 2037; update "
                         "the tzdata package");
    }
    struct slice rest = skip_bytes(file, HEADER_BYTES + size);
    if (!block_read(rest, 8, &block, &size)) {
        return error_set(err, KTH_ERR_FORMAT,
                         "the file is truncated; reinstall the tzdata package");
    }
    if (block.leaps != 0) {
        return error_set(err, KTH_ERR_FORMAT, "zones with leap seconds are not supported");
    }
    if (block.times > ZONE_TRANSITIONS_MAX || block.types < 1 || block.types > TYPES_MAX) {
        return error_set(err, KTH_ERR_FORMAT,
                         "the number of transitions or time types is out of range");
    }
    if (!transitions_read(rest.data + HEADER_BYTES, &block, zone_out)) {
        return error_set(
            err, KTH_ERR_FORMAT,
            "the file has an invalid list of clock changes; reinstall the tzdata package");
    }
    struct slice footer = skip_bytes(rest, HEADER_BYTES + size);
    zone_out->has_rule = footer.size > 2;
    if (!zone_out->has_rule) return KTH_OK;
    if (footer.data[0] != '\n' || footer.data[footer.size - 1] != '\n' ||
        !zone_rule_parse(slice_of(footer.data + 1, footer.size - 2), &zone_out->rule)) {
        return error_set(err, KTH_ERR_FORMAT,
                         "the daylight saving rule at the end of the file is invalid; reinstall "
                         "the tzdata package");
    }
    return KTH_OK;
}

/* ---- Spans ---- */

/* Returns the span that contains @at according to @rule. */
static struct zone_span rule_span(const struct zone_rule *rule, int64_t at)
{
    struct zone_span span = {
        .begin = INT64_MIN,
        .end = INT64_MAX,
        .offset = rule->standard,
        .offset_before = rule->standard,
    };
    if (!rule->has_daylight) return span;
    int32_t year = civil_date_of(civil_floor_div(at, CIVIL_DAY_SECONDS)).year;
    /* The daylight saving changes just before and after @at are in the previous, current or next
     * year. */
    for (int32_t y = year - 1; y <= year + 1; y++) {
        int64_t change[2];
        zone_rule_year(rule, y, &change[0], &change[1]);
        for (uint32_t i = 0; i < 2; i++) {
            if (change[i] <= at && change[i] >= span.begin) {
                span.begin = change[i];
                span.offset = i == 0 ? rule->daylight : rule->standard;
                span.offset_before = i == 0 ? rule->standard : rule->daylight;
            } else if (change[i] > at && change[i] < span.end) {
                span.end = change[i];
            }
        }
    }
    return span;
}

struct zone_span zone_span_at(const struct zone *zone, int64_t at)
{
    uint32_t low = 0; /* Binary search for the number of transitions at or before @at. */
    uint32_t high = zone->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (zone->transition[middle].at <= at) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    struct zone_span span = {.begin = INT64_MIN, .end = INT64_MAX};
    span.offset = low == 0 ? zone->offset_first : zone->transition[low - 1].offset;
    span.offset_before = low < 2 ? zone->offset_first : zone->transition[low - 2].offset;
    if (low > 0) span.begin = zone->transition[low - 1].at;
    if (low < zone->count) {
        span.end = zone->transition[low].at;
        return span;
    }
    if (!zone->has_rule) return span;
    struct zone_span by_rule = rule_span(&zone->rule, at);
    if (by_rule.begin > span.begin) return by_rule;
    /* The file's last transition is more recent than the rule's last change, so the rule determines
     * only where the span ends. */
    span.end = by_rule.end;
    return span;
}

/* ---- Files ---- */

bool zone_name_is_valid(struct slice name)
{
    if (name.size < 1 || name.size > ZONE_NAME_MAX) return false;
    uint8_t before = '/';
    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = name.data[i];
        bool letter = (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
        if (!letter && c != '.' && c != '_' && c != '+' && c != '/' && c != '-') return false;
        if (before == '/' && (c == '/' || c == '.')) return false;
        before = c;
    }
    return before != '/';
}

static enum kth_status file_read(const char *path, uint8_t *bytes, size_t *size_out,
                                 struct error *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) {
        if (errno == ENOENT || errno == ENOTDIR) {
            return error_set(err, KTH_ERR_NOT_FOUND,
                             "zone file '%s' does not exist: check the zone name, and that tzdata "
                             "is installed on the node",
                             path);
        }
        return error_sys(err, errno, "cannot open zone file '%s'", path);
    }
    size_t size = 0;
    ssize_t got = 1;
    while (got > 0 && size <= ZONE_FILE_BYTES_MAX) {
        got = TEMP_FAILURE_RETRY(read(fd, bytes + size, ZONE_FILE_BYTES_MAX + 1 - size));
        if (got > 0) size += (size_t)got;
    }
    enum kth_status status = KTH_OK;
    if (got < 0) status = error_sys(err, errno, "cannot read zone file '%s'", path);
    (void)close(fd);
    if (status != KTH_OK) return status;
    if (size > ZONE_FILE_BYTES_MAX) {
        return error_set(err, KTH_ERR_FORMAT, "zone file '%s' is larger than 65536 bytes", path);
    }
    *size_out = size;
    return KTH_OK;
}

enum kth_status zone_read(const char *directory, struct slice name, struct zone *zone_out,
                          struct error *err)
{
    char path[PATH_BYTES];
    struct error inner;
    if (!zone_name_is_valid(name)) {
        return error_set(
            err, KTH_ERR_INVALID,
            "zone must be a name such as Europe/Berlin: 1 to 64 bytes of [A-Za-z0-9._+/-]");
    }
    if (slice_equal(name, slice_text("UTC"))) {
        zone_init_utc(zone_out);
        return KTH_OK;
    }
    int length =
        snprintf(path, sizeof(path), "%s/%.*s", directory, (int)name.size, (const char *)name.data);
    if (length < 0 || (size_t)length >= sizeof(path)) {
        return error_set(err, KTH_ERR_INVALID, "the path of the zone file is too long");
    }
    uint8_t *bytes = malloc(ZONE_FILE_BYTES_MAX + 1);
    if (bytes == NULL) {
        return error_set(err, KTH_ERR_NOMEM, "out of memory while reading a zone file");
    }
    size_t size = 0;
    enum kth_status status = file_read(path, bytes, &size, err);
    if (status == KTH_OK) {
        status = zone_decode(slice_of(bytes, size), zone_out, &inner);
        if (status != KTH_OK) {
            (void)error_set(err, status, "zone file '%s': %.128s", path, inner.text);
        }
    }
    free(bytes);
    return status;
}
