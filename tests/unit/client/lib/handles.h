/* handles.h - Shared setup for the library's tests: a client handle and simple calls. */
#ifndef KTH_TESTS_UNIT_CLIENT_LIB_HANDLES_H
#define KTH_TESTS_UNIT_CLIENT_LIB_HANDLES_H

#include <pthread.h>

#include <kathikon/async.h>
#include <kathikon/worker.h>

/* @timeout_ms: 0 is the library's own. */
struct kth_client *client_of(const char *nodes, uint32_t timeout_ms);

/* One that gives a node 500 ms for its greeting. */
struct kth_client *hasty_client_of(const char *nodes, uint32_t timeout_ms);

struct kth_async *async_of(uv_loop_t *loop, const char *nodes, uint32_t timeout_ms,
                           uint32_t in_flight_max);

/* For the worker "w". */
struct kth_new_job job_of(const char *args);

enum kth_status enqueue_one(struct kth_client *client);
enum kth_status claim_once(struct kth_client *client);

/* A worker that runs in @thread, and has to end well. */
struct kth_worker *worker_begin(const char *nodes, uint32_t session_ttl_ms, pthread_t *thread);
void worker_end(struct kth_worker *worker, pthread_t thread);

#endif
