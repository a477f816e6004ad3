/* zone.h - Time zones: reads TZif files and looks up the UTC offset for a given time.
 *
 * The parser supports TZif versions 2 to 4 (RFC 8536) and validates all input. A file lists
 * transitions, and the rule in its footer covers all later times. Files with leap seconds (the
 * `right/` zones) are rejected, because Kathikon uses POSIX time. All functions are pure, except
 * those that take a directory. */
#ifndef KTH_NODE_CRON_ZONE_H
#define KTH_NODE_CRON_ZONE_H

#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/status.h"
#include "rpc/net/error.h"

#define ZONE_NAME_MAX        64u
#define ZONE_FILE_BYTES_MAX  (64u * 1024)
#define ZONE_TRANSITIONS_MAX 512u
#define ZONE_OFFSET_MAX      (26 * 3600) /* Largest UTC offset in either direction, in seconds. */

/* The day and time of a daylight saving change, as a POSIX TZ string specifies it. */
struct zone_change {
    /* How the day is specified:
     *
     * - 'M': @weekday in week number @week of @month.
     * - 'J': @day of the year, from 1 to 365, where February 29 is never counted.
     * - 'N': @day of the year, from 0 to 365, where February 29 is counted. */
    char kind;
    uint8_t month; /* 1 to 12 */
    uint8_t week;  /* 1 to 5, where 5 means the last. */
    uint8_t weekday;
    uint16_t day;
    /* Time of the change, in seconds after midnight on the clock as it was before the change. The
     * value can be negative or exceed 24 hours. */
    int32_t second;
};

struct zone_rule {
    int32_t standard; /* Seconds east of UTC. */
    int32_t daylight;
    bool has_daylight;
    struct zone_change begin; /* Start of daylight saving time. */
    struct zone_change end;
};

struct zone_transition {
    int64_t at;     /* Seconds since the Unix epoch. */
    int32_t offset; /* The UTC offset after the transition, in seconds east of UTC. */
};

struct zone {
    int32_t offset_first; /* Offset before the first transition. */
    uint32_t count;
    struct zone_transition transition[ZONE_TRANSITIONS_MAX];
    /* If true, @rule applies after the last transition. If false, the offset of the last transition
     * applies forever. */
    bool has_rule;
    struct zone_rule rule;
};

/* A period with a constant UTC offset. */
struct zone_span {
    int64_t begin; /* Seconds since the Unix epoch; INT64_MIN if unbounded. */
    int64_t end;   /* Exclusive; INT64_MAX if unbounded. */
    int32_t offset;
    int32_t offset_before; /* Offset of the previous span; equals @offset if there is none. */
};

/* Initializes @zone as UTC, which needs no file. */
void zone_init_utc(struct zone *zone);

/* Parses the contents of a TZif file. Returns KTH_ERR_FORMAT, with a message in @err, if the file
 * is invalid. *@zone_out may be partly written on error. */
enum kth_status zone_decode(struct slice file, struct zone *zone_out, struct error *err);

/* Parses a POSIX TZ string such as "CET-1CEST,M3.5.0,M10.5.0/3". Returns false if it is invalid. */
bool zone_rule_parse(struct slice bytes, struct zone_rule *rule_out);

/* Returns true if @name is safe to use as a relative path. A valid name has 1 to ZONE_NAME_MAX
 * bytes from [A-Za-z0-9._+/-]. No path component may be empty or start with a dot. */
bool zone_name_is_valid(struct slice name);

/* Loads zone @name from the given directory, with a small blocking read. "UTC" needs no file.
 * Returns KTH_ERR_INVALID for an invalid name, KTH_ERR_NOT_FOUND for an unknown zone, and
 * KTH_ERR_FORMAT for an invalid file. */
enum kth_status zone_read(const char *directory, struct slice name, struct zone *zone_out,
                          struct error *err);

/* Returns the span that contains @at, in seconds since the Unix epoch. */
struct zone_span zone_span_at(const struct zone *zone, int64_t at);

/* Computes the start and end of daylight saving time in @year, in seconds since the Unix epoch.
 * rule->has_daylight must be true. */
void zone_rule_year(const struct zone_rule *rule, int32_t year, int64_t *begin_out,
                    int64_t *end_out);

/* ---- Zone aliases ----
 *
 * Debian 13 ships the files for old zone names in a separate package, tzdata-legacy. Even without
 * that package, tzdata.zi lists the current zone for each old name. */

/* Looks up the zone that the alias @name stands for, and stores that zone's name in @target.
 * Returns the length of the stored name, or 0 if @name is not an alias. This blocks while it reads
 * tzdata.zi (about 100 KB), which has a line "L TARGET NAME" for each alias. */
size_t zone_link_find(const char *directory, struct slice name, char target[ZONE_NAME_MAX]);

/* Finds a zone name in tzdata.zi that equals @name when case is ignored, and stores it in @match.
 * Returns the length of the name, or 0 if no name matches. */
size_t zone_suggest(const char *directory, struct slice name, char match[ZONE_NAME_MAX]);

#endif
