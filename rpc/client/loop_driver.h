/* loop_driver.h - the engine of calls.h on a libuv loop: polls its descriptor and keeps its time.
 *
 * The owner's step does calls_step() and what else it has to do, then pump_rearm(). Loop thread only. */
#ifndef KTH_RPC_CLIENT_LOOP_DRIVER_H
#define KTH_RPC_CLIENT_LOOP_DRIVER_H

#include <stdbool.h>
#include <uv.h>

#include "rpc/client/calls.h"

struct pump {
    struct calls *calls;
    void (*step)(struct pump *pump); /* from the loop; may close the pump */
    void (*closed)(struct pump *pump);
    uv_loop_t *loop;
    uv_timer_t timer;
    uv_poll_t *poll; /* NULL: there is nothing to poll */
    int poll_events; /* that are polled; 0: none */
};

/* Requires: calls_init() was called. It keeps no loop alive before the first pump_soon(). */
void pump_init(struct pump *pump, uv_loop_t *loop, struct calls *calls,
               void (*step)(struct pump *pump));

/* Waits for what the engine waits for, and at most until @due_ms (os_now_ms(); UINT64_MAX: no matter how
 * long). @keeps_loop: the loop does not end meanwhile. */
void pump_rearm(struct pump *pump, uint64_t due_ms, bool keeps_loop);

/* Steps in the next turn of the loop. */
void pump_soon(struct pump *pump);

/* Waits for nothing until pump_soon(), and keeps no loop alive. */
void pump_rest(struct pump *pump);

/* Requires: calls_release() or calls_drop() was called. @closed is called from the loop; the memory may go then. */
void pump_close(struct pump *pump, void (*closed)(struct pump *pump));

#endif
