#include "node/service/http_watch.h"

#include "node/metrics/metrics.h"

#define QUIET_MS 60000u
#define GROW     "Add memory or nodes, and check the limit on open files"

static_assert(HTTP_LIMITS <= METRICS_HTTP_LIMITS_MAX, "every limit must fit in the metrics");

static const struct {
    const char *name;
    const char *text;
} limits[HTTP_LIMITS] = {
    [HTTP_LIMIT_CONNECTIONS] = {"connections", "closes a connection for each new one. " GROW},
    [HTTP_LIMIT_REQUESTS] = {"requests", "serves only urgent requests. " GROW},
    [HTTP_LIMIT_LONG_POLLS] = {"long_polls", "rejects requests that would have to wait. " GROW},
    [HTTP_LIMIT_MEMORY] = {"memory", "has no memory left for request bodies or responses. Look for "
                                     "slow clients, or spread large requests over more nodes"},
    [HTTP_LIMIT_ACCESS_TOKENS] = {"access_tokens",
                                  "rejects further access tokens. Let workers share "
                                  "access tokens, and look for rejected logins"},
    [HTTP_LIMIT_POOLED_SESSIONS] = {"pooled_sessions",
                                    "rejects SQS receives and claims without a session. "
                                    "Add nodes"},
};

void http_watch_run(struct http_watch *watch, struct log *log, uint64_t mono_ms)
{
    for (unsigned i = 0; i < HTTP_LIMITS; i++) {
        uint64_t count = watch->stats.reached[i] - watch->logged[i];
        if (count == 0 || mono_ms < watch->quiet_until_ms[i]) continue;
        watch->logged[i] += count;
        watch->quiet_until_ms[i] = mono_ms + QUIET_MS;
        log_write(
            log, LOG_LEVEL_WARNING, "node",
            "event=http_limit limit=%s count=%llu http_connections=%u text=\"the HTTP port %s\"",
            limits[i].name, (unsigned long long)count, (unsigned)watch->stats.connections_max,
            limits[i].text);
    }
}

void http_watch_collect(const struct http_watch *watch, struct metrics *metrics)
{
    const struct http_stats *stats = &watch->stats;
    metrics->numbers[METRIC_HTTP_CONNECTIONS] = stats->connections;
    metrics->numbers[METRIC_HTTP_CONNECTIONS_MAX] = stats->connections_max;
    metrics->numbers[METRIC_HTTP_HANDSHAKES] = stats->handshakes_waiting;
    metrics->numbers[METRIC_HTTP_POLLS] = stats->long_polls;
    metrics->numbers[METRIC_HTTP_POLLS_MAX] = stats->long_polls_max;
    metrics->http_limit_count = HTTP_LIMITS;
    for (unsigned i = 0; i < HTTP_LIMITS; i++) {
        metrics->http_limits[i] = (struct metric_http_limit){limits[i].name, stats->reached[i]};
    }
}
