/* relay_log.h - what the relay says on stderr: a line for each event, as kathikond's are. deploy/outbox.md and deploy/spool.md explain them. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_LOG_H
#define KTH_CLIENT_CLI_RELAY_RELAY_LOG_H

#define RELAY_LOG_MS 60000u /* a trouble that lasts is said again after it */

enum relay_event {
    RELAY_CONNECTED,
    RELAY_DB_AWAY,
    RELAY_SPOOL_AWAY,
    RELAY_CLUSTER_AWAY,
    RELAY_PUT_ASIDE,
    RELAY_BEHIND,
    RELAY_DID,
    RELAY_EVENTS
};

/* Writes "time=... level=... part=relay event=... " and the words. What cannot be printed becomes a question mark. */
void relay_log(enum relay_event event, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The same, once in RELAY_LOG_MS for each event. */
void relay_log_seldom(enum relay_event event, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* That trouble is over: the next one is said at once. */
void relay_log_over(enum relay_event event);

#endif
