/* zone.h - a time zone: which offset from UTC holds when.
 *
 * Read from a TZif file (RFC 8536, versions 2 to 4) with our own reader, which trusts no byte of it:
 * transitions first, then the rule of its footer for all later times. Leap seconds are refused (the
 * zones of the `right/` folder): our clocks count as POSIX does. Pure but for zone_read(). */
#ifndef KTH_NODE_CRON_ZONE_H
#define KTH_NODE_CRON_ZONE_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/status.h"
#include "rpc/net/error.h"

#define ZONE_NAME_MAX        64u
#define ZONE_FILE_BYTES_MAX  (64u * 1024)
#define ZONE_TRANSITIONS_MAX 512u
#define ZONE_OFFSET_MAX      (26 * 3600) /* seconds, either way */

/* The day and second of a change, as the rule of a POSIX TZ string has it. */
struct zone_change {
    char kind;     /* 'M': day @weekday of week @week of @month; 'J': day 1-365 without 29 February;
                    * 'N': day 0-365 */
    uint8_t month; /* 1 to 12 */
    uint8_t week;  /* 1 to 5; 5 is the last */
    uint8_t weekday;
    uint16_t day;
    int32_t second; /* of that day, local time before the change; may be outside of the day */
};

struct zone_rule {
    int32_t standard; /* seconds east of UTC */
    int32_t daylight;
    bool has_daylight;
    struct zone_change begin; /* of daylight time */
    struct zone_change end;
};

struct zone_transition {
    int64_t at;     /* s since the epoch; from here on... */
    int32_t offset; /* ...local time is so many seconds ahead of UTC */
};

struct zone {
    int32_t offset_first; /* before the first transition */
    uint32_t count;
    struct zone_transition transition[ZONE_TRANSITIONS_MAX];
    bool has_rule; /* for times after the last transition; else the last offset stays */
    struct zone_rule rule;
};

/* A stretch of time with one offset. */
struct zone_span {
    int64_t begin; /* s since the epoch; INT64_MIN: since ever */
    int64_t end;   /* the first second behind it; INT64_MAX: for ever */
    int32_t offset;
    int32_t offset_before; /* of the span before; the same as offset if there is none */
};

/* UTC, which needs no file. */
void zone_init_utc(struct zone *zone);

/* Reads the bytes of a TZif file. KTH_ERR_FORMAT with words. On an error *@zone_out may be half
 * written. */
enum kth_status zone_decode(struct slice file, struct zone *zone_out, struct error *err);

/* Reads a rule as "CET-1CEST,M3.5.0,M10.5.0/3". False: it is none. */
bool zone_rule_parse(struct slice text, struct zone_rule *rule_out);

/* True for a name that may be looked up: 1 to ZONE_NAME_MAX bytes of [A-Za-z0-9._+/-], no part of it
 * empty or beginning with a dot, no slash at its ends. */
bool zone_name_is_valid(struct slice name);

/* Reads zone @name from the zone files in @folder; "UTC" needs none. Blocks for a small file.
 * KTH_ERR_INVALID: no zone can have that name. KTH_ERR_NOT_FOUND: there is none. KTH_ERR_FORMAT. */
enum kth_status zone_read(const char *folder, struct slice name, struct zone *zone_out,
                          struct error *err);

/* The span that holds @at (s since the epoch). */
struct zone_span zone_span_at(const struct zone *zone, int64_t at);

/* When daylight time begins and ends in @year, in s since the epoch. Requires: has_daylight. */
void zone_rule_year(const struct zone_rule *rule, int32_t year, int64_t *begin_out,
                    int64_t *end_out);

/* ---- Former names of zones. Debian 13 keeps their files in a package of its own (tzdata-legacy), and tzdata.zi still says
 * what each name stands for. ---- */

/* The zone that @name stands for, by the lines "L TARGET NAME" of tzdata.zi in @folder. Blocks for a file of 100 KB.
 * Returns the size of what is in @target; 0: it stands for none. */
size_t zone_link_find(const char *folder, struct slice name, char target[ZONE_NAME_MAX]);

/* The name in tzdata.zi that is @name but for capital letters. Returns its size in @meant; 0: there is none. */
size_t zone_meant(const char *folder, struct slice name, char meant[ZONE_NAME_MAX]);

#endif
