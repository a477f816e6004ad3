/* calendar.h - Implements the planner interface with cron expressions and the system's time zones.
 *
 * Up to ZONE_CACHE_SIZE parsed zones are cached, and a zone is reloaded when its file changes. Not
 * thread-safe. */
#ifndef KTH_NODE_CRON_CALENDAR_H
#define KTH_NODE_CRON_CALENDAR_H

#include "node/interfaces/schedule_planner.h"

#define ZONE_DIRECTORY  "/usr/share/zoneinfo"
#define ZONE_CACHE_SIZE 32u

/* Creates a planner that reads zone files from the given directory. The path is not copied. Returns
 * NULL if allocation fails. Release the planner with free(). */
struct schedule_planner *cron_calendar_new(const char *directory);

#endif
