/* calendar.h - the calendar of this machine: cron text, and the zone files of a folder.
 *
 * Zones that were read are kept (ZONES_KEPT of them) and read again when their file changes. One
 * thread. */
#ifndef KTH_NODE_CRON_CALENDAR_H
#define KTH_NODE_CRON_CALENDAR_H

#include "node/interfaces/planner.h"

#define ZONE_FOLDER "/usr/share/zoneinfo"
#define ZONES_KEPT  32u

/* free() it. NULL: no memory. @folder is kept by reference. */
struct planner *cron_calendar_new(const char *folder);

#endif
