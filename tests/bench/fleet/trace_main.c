/* Runs one simulated worker on a virtual clock, and prints its requests for rhythm_check.py.
 *
 *   trace_main WORKER_NUMBER FAULTS FAULT_FROM_MS FAULT_UNTIL_MS END_MS
 *
 * FAULTS has a letter per node: h (healthy), d (dead), s (silent) or u (unavailable). */
#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/bench/fleet/network.h"
#include "tests/bench/fleet/workers.h"

#define START_MS    1000000
#define STREAMS_MAX 16

struct stream {
    struct connection *connection; /* NULL unless a request is pending. */
    int64_t responds_at;
    int status;
    const char *response;
};

static struct stream streams[STREAMS_MAX];
static const char *faults;
static int64_t elapsed_ms, fault_from_ms, fault_until_ms;

int64_t network_now_ms(void)
{
    return START_MS + elapsed_ms;
}

int64_t network_random(int64_t limit)
{
    (void)limit;
    return 0;
}

uint64_t network_connects(void)
{
    return 0;
}

void connection_close(struct connection *connection)
{
    if (connection->stream != NULL) connection->stream->connection = NULL;
    connection->stream = NULL;
}

void connection_send(struct connection *connection, const char *method_and_target, const char *body)
{
    printf("%" PRId64 " %d %s %s\n", elapsed_ms, connection->node, method_and_target, body);
    struct stream *stream = streams;
    while (stream->connection != NULL) {
        if (++stream == streams + STREAMS_MAX) errx(1, "too many requests are pending");
    }
    *stream = (struct stream){connection, elapsed_ms, 200, "\"token\""};
    connection->stream = stream;
    bool has_fault = elapsed_ms >= fault_from_ms && elapsed_ms < fault_until_ms;
    const char *fault = has_fault ? &faults[connection->node] : "h";
    const char *wait = strstr(body, "wait_ms\":");
    if (*fault == 'd') {
        stream->status = STATUS_FAILED;
    } else if (*fault == 's') {
        stream->responds_at = NEVER;
    } else if (*fault == 'u' && strstr(method_and_target, "/v1/") != NULL) {
        stream->status = 503;
        stream->response = "Retry-After: 1";
    } else if (wait != NULL) {
        stream->responds_at += strtol(wait + strlen("wait_ms\":"), NULL, 10);
    }
}

/* Delivers one due response, and returns whether there was one. */
static bool deliver(void)
{
    for (int i = 0; i < STREAMS_MAX; i++) {
        if (streams[i].connection == NULL || streams[i].responds_at > elapsed_ms) continue;
        struct stream stream = streams[i];
        connection_close(stream.connection);
        stream.connection->on_response(stream.connection, stream.status, stream.response);
        return true;
    }
    return false;
}

int main(int argc, char **argv)
{
    if (argc != 6 || strlen(argv[2]) != NODES) errx(2, "see the head of trace_main.c for usage");
    faults = argv[2];
    fault_from_ms = strtol(argv[3], NULL, 10);
    fault_until_ms = strtol(argv[4], NULL, 10);
    workers_start((int)strtol(argv[1], NULL, 10), 1, 0, 0, SURVEYS_STARTING);
    for (int64_t end_ms = strtol(argv[5], NULL, 10); elapsed_ms < end_ms; elapsed_ms++) {
        while (deliver())
            continue;
        workers_run_timers();
        while (deliver())
            continue;
    }
    return 0;
}
