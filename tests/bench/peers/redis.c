/* redis.c - Drives a Redis stream with one consumer group: XADD, XREADGROUP, XACK and XDEL. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/bench/peers/peer.h"

#define STRINGS_MAX 8192u

/* The bulk strings of the answer that is being read. */
static struct {
    const char *bytes;
    size_t size;
} strings[STRINGS_MAX];
static unsigned string_count;

static void setup(struct peer_connection *connection)
{
    (void)connection; /* no greeting */
}

static void put_word(struct peer_connection *connection, const char *word)
{
    peer_print(connection, "$%zu\r\n%s\r\n", strlen(word), word);
}

static void enqueue(struct peer_connection *connection, unsigned jobs)
{
    for (unsigned i = 0; i < jobs; i++) {
        peer_print(connection, "*5\r\n$4\r\nXADD\r\n$%zu\r\n%s\r\n$1\r\n*\r\n$1\r\nd\r\n$%u\r\n",
                   strlen(peer_options.queue), peer_options.queue, peer_options.args_bytes);
        peer_put_args(connection);
        peer_put(connection, "\r\n", 2);
    }
}

static void claim(struct peer_connection *connection, unsigned jobs)
{
    char consumer[32];
    char count[16];
    (void)snprintf(consumer, sizeof(consumer), "w%u", connection->number);
    (void)snprintf(count, sizeof(count), "%u", jobs);
    const char *words[] = {"XREADGROUP", "GROUP", "g",       consumer,           "COUNT", count,
                           "BLOCK",      "2000",  "STREAMS", peer_options.queue, ">"};
    size_t word_count = sizeof(words) / sizeof(words[0]);
    peer_print(connection, "*%zu\r\n", word_count);
    for (size_t i = 0; i < word_count; i++) {
        put_word(connection, words[i]);
    }
}

static void complete(struct peer_connection *connection)
{
    peer_print(connection, "*%u\r\n", 3 + connection->held);
    put_word(connection, "XACK");
    put_word(connection, peer_options.queue);
    put_word(connection, "g");
    for (unsigned i = 0; i < connection->held; i++) {
        put_word(connection, connection->ids[i]);
    }
    peer_print(connection, "*%u\r\n", 2 + connection->held);
    put_word(connection, "XDEL");
    put_word(connection, peer_options.queue);
    for (unsigned i = 0; i < connection->held; i++) {
        put_word(connection, connection->ids[i]);
    }
}

/* The end of the answer that begins at @at; NULL: not all of it is there yet. Arrays of arrays are
 * flat for us: what is left to read only grows by their members. */
static const char *answer_end(const char *at, const char *end)
{
    long left = 1;
    string_count = 0;
    while (left > 0) {
        const char *line = at;
        const char *next = at < end ? memchr(at, '\n', (size_t)(end - at)) : NULL;
        if (next == NULL) return NULL;
        at = next + 1;
        left--;
        if (*line == '-') peer_fail("redis: %.*s", (int)(next - line), line);
        if (*line != '$' && *line != '*') continue;
        long size = strtol(line + 1, NULL, 10);
        if (size < 0) continue;
        if (*line == '*') {
            left += size;
            continue;
        }
        if (end - at < size + 2) return NULL;
        if (string_count == STRINGS_MAX) peer_fail("an answer is too long");
        strings[string_count].bytes = at;
        strings[string_count++].size = (size_t)size;
        at += size + 2;
    }
    return at;
}

static size_t receive(struct peer_connection *connection, const char *bytes, size_t size)
{
    const char *at = bytes;
    const char *next;
    while ((next = answer_end(at, bytes + size)) != NULL) {
        const struct peer_operation *operation = peer_oldest(connection);
        if (operation == NULL) peer_fail("an answer without a request");
        at = next;
        if (operation->request == PEER_CLAIM) {
            for (unsigned i = 1; i + 2 < string_count; i += 3) { /* stream, then id, "d", args */
                peer_job(connection, strings[i].bytes, strings[i].size, strings[i + 2].bytes);
            }
            peer_done(connection, connection->held);
        } else {
            unsigned answers = operation->request == PEER_ENQUEUE ? operation->jobs : 2;
            peer_part_done(connection, answers, operation->jobs);
        }
    }
    return (size_t)(at - bytes);
}

const struct peer_protocol peer_redis = {
    .name = "redis",
    .setup = setup,
    .enqueue = enqueue,
    .claim = claim,
    .complete = complete,
    .receive = receive,
};
