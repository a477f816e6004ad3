/* interrupt.h - Recognizes one Ctrl-C that arrives twice. The terminal sends SIGINT to the whole
 * process group, and a parent such as npm forwards its own copy. */
#ifndef KTH_RPC_NET_INTERRUPT_H
#define KTH_RPC_NET_INTERRUPT_H

#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define INTERRUPT_COPY_MS 250u

/* Returns true if signal @number is a SIGINT that closely follows the first SIGINT. *@first_ms starts
 * as 0, and keeps the time of that first one. Safe in a signal handler on any thread. */
static inline bool interrupt_is_copy(_Atomic uint64_t *first_ms, int number, uint64_t now_ms)
{
    uint64_t first = 0;
    return number == SIGINT && !atomic_compare_exchange_strong(first_ms, &first, now_ms) &&
           now_ms < first + INTERRUPT_COPY_MS;
}

#endif
