/* relay_log.h - The relay's log on stderr, with one line per event in the same format as
 * kathikond. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_LOG_H
#define KTH_CLIENT_CLI_RELAY_RELAY_LOG_H

#define RELAY_LOG_MS 60000u /* Interval at which a persistent problem is logged again. */

enum relay_event {
    RELAY_CONNECTED,
    RELAY_DB_DOWN,
    RELAY_SPOOL_DOWN,
    RELAY_CLUSTER_DOWN,
    RELAY_QUEUE_FULL,
    RELAY_ROWS_REJECTED,
    RELAY_ROWS_HIDDEN,
    RELAY_BEHIND,
    RELAY_COUNTS,
    RELAY_EVENTS
};

/* Keeps a blocked log from holding up the relay. See service_log.h. */
void relay_log_start(void);

/* Logs "time=... level=... part=relay event=... " followed by the message. Unprintable characters
 * become question marks. */
void relay_log(enum relay_event event, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Like relay_log(), but logs each event at most once per RELAY_LOG_MS. */
void relay_log_throttled(enum relay_event event, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Marks the problem as resolved, so that its next occurrence is logged immediately. */
void relay_log_resolved(enum relay_event event);

#endif
