/* loop_driver.h - the engine of calls.h on a libuv loop: polls its descriptor and keeps its time.
 *
 * The owner's step does calls_step() and what else it has to do, then loop_driver_rearm(). Loop thread only. */
#ifndef KTH_RPC_CLIENT_LOOP_DRIVER_H
#define KTH_RPC_CLIENT_LOOP_DRIVER_H

#include <stdbool.h>
#include <uv.h>

#include "rpc/client/calls.h"

struct loop_driver {
    struct calls *calls;
    void (*step)(struct loop_driver *pump); /* from the loop; may close the pump */
    void (*closed)(struct loop_driver *pump);
    uv_loop_t *loop;
    uv_timer_t timer;
    uv_poll_t *poll; /* NULL: there is nothing to poll */
    int poll_events; /* that are polled; 0: none */
};

/* Requires: calls_init() was called. It keeps no loop alive before the first loop_driver_soon(). */
void loop_driver_init(struct loop_driver *pump, uv_loop_t *loop, struct calls *calls,
                      void (*step)(struct loop_driver *pump));

/* Waits for what the engine waits for, and at most until @due_ms (os_now_ms(); UINT64_MAX: no matter how
 * long). @keeps_loop: the loop does not end meanwhile. */
void loop_driver_rearm(struct loop_driver *pump, uint64_t due_ms, bool keeps_loop);

/* Steps in the next turn of the loop. */
void loop_driver_soon(struct loop_driver *pump);

/* Waits for nothing until loop_driver_soon(), and keeps no loop alive. */
void loop_driver_rest(struct loop_driver *pump);

/* Requires: calls_release() or calls_drop() was called. @closed is called from the loop; the memory may go then. */
void loop_driver_close(struct loop_driver *pump, void (*closed)(struct loop_driver *pump));

#endif
