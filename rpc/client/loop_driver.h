/* loop_driver.h - Drives a call engine from a libuv loop, with a poll handle and a timer.
 *
 * The owner's step callback calls call_engine_step(), does its own work, and then calls
 * loop_driver_rearm(). Use only on the loop's thread. */
#ifndef KTH_RPC_CLIENT_LOOP_DRIVER_H
#define KTH_RPC_CLIENT_LOOP_DRIVER_H

#include <uv.h>

#include "rpc/client/call_engine.h"

struct loop_driver {
    struct call_engine *calls;
    void (*step)(struct loop_driver *driver); /* Called from the loop. May close the driver. */
    void (*closed)(struct loop_driver *driver);
    uv_loop_t *loop;
    uv_timer_t timer;
    uv_poll_t *poll; /* NULL if there is no descriptor to poll. */
    int poll_events; /* The events being polled. 0: none. */
};

/* Initializes the driver. Call this after call_engine_init(). The driver does not keep the loop
 * alive until the first loop_driver_soon(). */
void loop_driver_init(struct loop_driver *driver, uv_loop_t *loop, struct call_engine *calls,
                      void (*step)(struct loop_driver *driver));

/* Schedules the next step for when the engine needs it, but no later than @due_ms (os_now_ms()
 * clock, UINT64_MAX for no limit). If @keeps_loop, the wait keeps the loop alive. */
void loop_driver_rearm(struct loop_driver *driver, uint64_t due_ms, bool keeps_loop);

/* Schedules a step for the next event-loop iteration. */
void loop_driver_soon(struct loop_driver *driver);

/* Stops polling and stops the timer until loop_driver_soon(), so the loop may exit. */
void loop_driver_suspend(struct loop_driver *driver);

/* Closes the driver. Call this after call_engine_release() or call_engine_drop(). The loop later
 * calls @closed, which may free the driver. */
void loop_driver_close(struct loop_driver *driver, void (*closed)(struct loop_driver *driver));

#endif
