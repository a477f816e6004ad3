/* log_throttle.h - Rate-limits log messages, so that unknown clients cannot flood the log.
 *
 * Each class of message has a limit per ten-second window. The next message that is logged reports
 * how many were suppressed. Loop thread only. */
#ifndef KTH_NODE_PEERS_LOG_THROTTLE_H
#define KTH_NODE_PEERS_LOG_THROTTLE_H

#include <stdint.h>

enum throttle_class {
    THROTTLE_MEMBER,       /* Messages about cluster members. */
    THROTTLE_UNIDENTIFIED, /* Messages about connections that have not identified themselves. */
    THROTTLE_DEBUG,
    THROTTLE_CLASSES,
};

/* Log levels for on_note. */
#define PEER_LOG_WARNING 1
#define PEER_LOG_INFO    2
#define PEER_LOG_DEBUG   3

struct log_throttle {
    void (*on_note)(void *context, int level, const char *text); /* NULL discards all messages. */
    void *context;
    struct throttle_window {
        uint64_t start_ms;
        uint32_t count;
        uint32_t left_out;
    } windows[THROTTLE_CLASSES];
};

void log_throttle_init(struct log_throttle *throttle,
                       void (*on_note)(void *context, int level, const char *text), void *context);

/* Logs a message unless its class has reached the limit. @now_ms can come from any monotonic clock.
 * Debug-level messages always count against THROTTLE_DEBUG, regardless of @class. */
void log_throttle_write(struct log_throttle *throttle, uint64_t now_ms, enum throttle_class class,
                        int level, const char *format, ...) __attribute__((format(printf, 5, 6)));

#endif
