/* beanstalkd.c - Drives beanstalkd with put, reserve-with-timeout and delete, one tube per
 * queue. */
#include <stdlib.h>
#include <string.h>

#include "tests/bench/peers/peer.h"

static void setup(struct peer_connection *connection)
{
    const char *queue = peer_options.queue;
    peer_print(connection, "use %s\r\nwatch %s\r\n", queue, queue);
    unsigned lines = 0;
    while (lines < 2) {
        peer_exchange(connection);
        lines = 0;
        for (size_t i = 0; i < connection->in.size; i++) {
            if (connection->in.data[i] == '\n') lines++;
        }
    }
    buffer_clear(&connection->in);
}

static void enqueue(struct peer_connection *connection, unsigned jobs)
{
    for (unsigned i = 0; i < jobs; i++) {
        peer_print(connection, "put 1000 0 120 %u\r\n", peer_options.args_bytes);
        peer_put_args(connection);
        peer_put(connection, "\r\n", 2);
    }
}

static void claim(struct peer_connection *connection, unsigned jobs)
{
    for (unsigned i = 0; i < jobs; i++) {
        peer_print(connection, "reserve-with-timeout %d\r\n", jobs == 1 ? 2 : 0);
    }
}

static void complete(struct peer_connection *connection)
{
    for (unsigned i = 0; i < connection->held; i++) {
        peer_print(connection, "delete %s\r\n", connection->ids[i]);
    }
}

static bool begins(const char *line, size_t size, const char *word)
{
    return size >= strlen(word) && memcmp(line, word, strlen(word)) == 0;
}

/* A job of a claim: "RESERVED id size", and its args. 0: not all of it is there yet. */
static size_t take_job(struct peer_connection *connection, const char *line, size_t line_size,
                       size_t size)
{
    const char *id = line + strlen("RESERVED ");
    char *id_end = NULL;
    (void)strtoull(id, &id_end, 10);
    size_t whole = line_size + strtoull(id_end, NULL, 10) + 2;
    if (size < whole) return 0;
    peer_job(connection, id, (size_t)(id_end - id), line + line_size);
    return whole;
}

static size_t receive(struct peer_connection *connection, const char *bytes, size_t size)
{
    size_t at = 0;
    for (;;) {
        const char *line = bytes + at;
        const char *end = size > at ? memchr(line, '\n', size - at) : NULL;
        const struct peer_operation *operation = peer_oldest(connection);
        if (end == NULL) return at;
        size_t used = (size_t)(end - line) + 1;
        if (operation == NULL) peer_fail("an answer without a request");
        unsigned jobs = operation->jobs;
        if (begins(line, used, "RESERVED ")) {
            used = take_job(connection, line, used, size - at);
            if (used == 0) return at;
        } else if (!begins(line, used, "INSERTED") && !begins(line, used, "DELETED") &&
                   !begins(line, used, "TIMED_OUT") && !begins(line, used, "DEADLINE_SOON")) {
            peer_fail("beanstalkd: %.*s", (int)used, line);
        }
        at += used;
        bool is_claim = operation->request == PEER_CLAIM;
        peer_part_done(connection, jobs, is_claim ? connection->held : jobs);
    }
}

const struct peer_protocol peer_beanstalkd = {
    .name = "beanstalkd",
    .setup = setup,
    .enqueue = enqueue,
    .claim = claim,
    .complete = complete,
    .receive = receive,
};
