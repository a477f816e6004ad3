/* interrupt.h - Recognizes one signal that arrives twice. A terminal or a supervisor signals the
 * whole process group, and a parent such as npm forwards its own copy. */
#ifndef KTH_RPC_NET_INTERRUPT_H
#define KTH_RPC_NET_INTERRUPT_H

#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>

#define INTERRUPT_COPY_MS 250u

/* The times of the first SIGINT and the first SIGTERM, which start as 0. */
struct interrupts {
    _Atomic uint64_t int_ms;
    _Atomic uint64_t term_ms;
};

/* Returns true if the process runs in an npm script. Not safe in a signal handler. */
static inline bool interrupt_is_under_npm(void)
{
    return getenv("npm_lifecycle_event") != NULL; /* NOLINT(concurrency-mt-unsafe): read only */
}

/* Returns true if signal @number closely follows the first one of its kind. A SIGTERM can be a copy
 * only @under_npm, because scripts send two on purpose. Safe in a signal handler on any thread. */
static inline bool interrupt_is_copy(struct interrupts *seen, int number, bool under_npm,
                                     uint64_t now_ms)
{
    uint64_t first = 0;
    if (number != SIGINT && (number != SIGTERM || !under_npm)) return false;
    _Atomic uint64_t *first_ms = number == SIGINT ? &seen->int_ms : &seen->term_ms;
    return !atomic_compare_exchange_strong(first_ms, &first, now_ms) &&
           now_ms < first + INTERRUPT_COPY_MS;
}

#endif
