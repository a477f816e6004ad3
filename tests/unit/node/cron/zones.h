/* zones.h - Generates time zone files, so that tests do not depend on the installed ones. */
#ifndef KTH_TESTS_UNIT_NODE_CRON_ZONES_H
#define KTH_TESTS_UNIT_NODE_CRON_ZONES_H

#include "node/cron/zone.h"

#define ZONES_FILE_MAX 4096u

struct zones_change {
    int64_t at;
    uint8_t type; /* place in the offsets */
};

/* Writes a TZif file of version 2 with these offsets and changes, and @rule as its last line; returns
 * its size. */
size_t zones_file(uint8_t to[ZONES_FILE_MAX], const int32_t *offsets, uint32_t offset_count,
                  const struct zones_change *changes, uint32_t change_count, const char *rule);

/* Builds a zone that always follows @rule. */
void zones_of_rule(struct zone *zone, const char *rule);

#define RULE_BERLIN    "CET-1CEST,M3.5.0,M10.5.0/3"
#define RULE_LONDON    "GMT0BST,M3.5.0/1,M10.5.0"
#define RULE_NEW_YORK  "EST5EDT,M3.2.0,M11.1.0"
#define RULE_LORD_HOWE "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0"
#define RULE_KOLKATA   "IST-5:30"

#endif
