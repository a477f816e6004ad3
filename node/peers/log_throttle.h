/* log_throttle.h - lines for the operator that strangers cannot turn into a flood.
 *
 * Each class of lines has so many in ten seconds; the first one of a later time says how many were
 * left out. Loop thread only. */
#ifndef KTH_NODE_PEERS_LOG_THROTTLE_H
#define KTH_NODE_PEERS_LOG_THROTTLE_H

#include <stdint.h>

enum note_class {
    NOTE_MEMBER,   /* of members of the cluster */
    NOTE_STRANGER, /* of connections that have not said who they are */
    NOTE_DEBUG,
    NOTE_CLASSES,
};

/* Levels of on_note. */
#define NOTE_WARNING 1
#define NOTE_INFO    2
#define NOTE_FINE    3

struct log_throttle {
    void (*on_note)(void *context, int level, const char *text); /* NULL: nobody reads them */
    void *context;
    struct note_window {
        uint64_t start_ms;
        uint32_t count;
        uint32_t left_out;
    } windows[NOTE_CLASSES];
};

void log_throttle_init(struct log_throttle *notes,
                       void (*on_note)(void *context, int level, const char *text), void *context);

/* @now_ms on any clock that does not go back. A debug note belongs to NOTE_DEBUG whatever is said. */
void log_throttle_write(struct log_throttle *notes, uint64_t now_ms, enum note_class class,
                        int level, const char *format, ...) __attribute__((format(printf, 5, 6)));

#endif
