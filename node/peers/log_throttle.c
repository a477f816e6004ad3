#include "node/peers/log_throttle.h"

#include <stdarg.h>
#include <stdio.h>

#define WINDOW_MS 10000u
#define TEXT_MAX  512u

static const uint32_t count_max[THROTTLE_CLASSES] = {
    [THROTTLE_MEMBER] = 100,
    [THROTTLE_UNIDENTIFIED] = 5,
    [THROTTLE_DEBUG] = 20,
};

void log_throttle_init(struct log_throttle *throttle,
                       void (*on_note)(void *context, int level, const char *text), void *context)
{
    *throttle = (struct log_throttle){.on_note = on_note, .context = context};
}

void log_throttle_write(struct log_throttle *throttle, uint64_t now_ms, enum throttle_class class,
                        int level, const char *format, ...)
{
    char text[TEXT_MAX];
    va_list args;
    if (throttle->on_note == NULL) return;
    if (level >= PEER_LOG_DEBUG) class = THROTTLE_DEBUG;
    struct throttle_window *window = &throttle->windows[class];
    if (now_ms - window->start_ms >= WINDOW_MS) {
        window->start_ms = now_ms;
        window->count = 0;
    }
    if (window->count >= count_max[class]) {
        window->left_out++;
        return;
    }
    window->count++;
    va_start(args, format);
    int used = vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (window->left_out > 0 && used >= 0 && (size_t)used < sizeof(text)) {
        (void)snprintf(text + used, sizeof(text) - (size_t)used, " left_out=%u", window->left_out);
        window->left_out = 0;
    }
    throttle->on_note(throttle->context, level, text);
}
