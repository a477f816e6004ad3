/* http_watch.h - Reports the HTTP port's limits in the log and the metrics. Loop thread only. */
#ifndef KTH_NODE_SERVICE_HTTP_WATCH_H
#define KTH_NODE_SERVICE_HTTP_WATCH_H

#include "node/log/log.h"
#include "rpc/http/stats.h"

struct metrics;

struct http_watch {
    struct http_stats stats;      /* Written by the HTTP thread. */
    uint64_t logged[HTTP_LIMITS]; /* The counts that the log has reported. */
    uint64_t quiet_until_ms[HTTP_LIMITS];
};

/* Logs each limit that was reached since its last log line, at most once a minute. */
void http_watch_run(struct http_watch *watch, struct log *log, uint64_t mono_ms);

void http_watch_collect(const struct http_watch *watch, struct metrics *metrics);

#endif
