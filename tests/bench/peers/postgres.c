/* postgres.c - Drives a PostgreSQL job table with prepared statements and FOR UPDATE SKIP
 * LOCKED. */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/bench/peers/peer.h"

#define TEXT_MAX (1u << 20) /* of a parameter */

enum { INSERT_ONE, INSERT_LIST, TAKE, DELETE, STATEMENTS };

static const char *const statements[STATEMENTS] = {
    [INSERT_ONE] = "INSERT INTO jobs(args) VALUES($1)",
    [INSERT_LIST] = "INSERT INTO jobs(args) SELECT unnest($1::text[])",
    [TAKE] = "WITH taken AS MATERIALIZED (SELECT id FROM jobs WHERE state = 0 AND run_at <= now() "
             "ORDER BY priority, run_at, id LIMIT $1::int FOR UPDATE SKIP LOCKED) "
             "UPDATE jobs SET state = 1, attempt = attempt + 1, run_at = now() FROM taken "
             "WHERE jobs.id = taken.id RETURNING jobs.id, jobs.args",
    [DELETE] = "DELETE FROM jobs WHERE id = ANY($1::bigint[])",
};

static char text[TEXT_MAX];

static void put_number(struct peer_connection *connection, uint32_t number)
{
    uint32_t bytes = htonl(number);
    peer_put(connection, &bytes, sizeof(bytes));
}

static void put_short(struct peer_connection *connection, uint16_t number)
{
    uint16_t bytes = htons(number);
    peer_put(connection, &bytes, sizeof(bytes));
}

static void put_type(struct peer_connection *connection, char type, size_t size)
{
    peer_put(connection, &type, 1);
    put_number(connection, (uint32_t)size + 4);
}

static uint32_t number_at(const char *at)
{
    uint32_t bytes;
    memcpy(&bytes, at, sizeof(bytes));
    return ntohl(bytes);
}

/* The size of the message that begins at @at; 0: not all of it is there yet. */
static size_t message_size(const char *at, size_t size)
{
    if (size < 5 || size < number_at(at + 1) + (size_t)1) return 0;
    size_t whole = number_at(at + 1) + (size_t)1;
    if (*at == 'E') {
        for (size_t i = 5; i + 1 < whole; i++) {
            text[i - 5] = at[i] == '\0' ? ' ' : at[i];
        }
        peer_fail("postgres: %.*s", (int)(whole - 6), text);
    }
    return whole;
}

static void wait_ready(struct peer_connection *connection)
{
    size_t at = 0;
    for (;;) {
        const char *bytes = (const char *)connection->in.data + at;
        size_t size = connection->in.size == 0 ? 0 : message_size(bytes, connection->in.size - at);
        at += size;
        if (size > 0 && *bytes == 'Z') break;
        if (size == 0) peer_exchange(connection);
    }
    buffer_clear(&connection->in);
}

static void setup(struct peer_connection *connection)
{
    static const char who[] = "user\0postgres\0database\0bench\0";
    put_number(connection, 8 + sizeof(who));
    put_number(connection, 3 << 16); /* version 3.0 */
    peer_put(connection, who, sizeof(who));
    wait_ready(connection);
    for (int i = 0; i < STATEMENTS; i++) {
        const char name[2] = {(char)('a' + i), '\0'};
        size_t size = strlen(statements[i]) + 1;
        put_type(connection, 'P', sizeof(name) + size + 2);
        peer_put(connection, name, sizeof(name));
        peer_put(connection, statements[i], size);
        put_short(connection, 0);
    }
    put_type(connection, 'S', 0);
    wait_ready(connection);
}

static void execute(struct peer_connection *connection, int statement, const char *parameter,
                    size_t size)
{
    const char name[3] = {'\0', (char)('a' + statement), '\0'}; /* the portal's is empty */
    put_type(connection, 'B', sizeof(name) + 2 + 2 + 4 + size + 2);
    peer_put(connection, name, sizeof(name));
    put_short(connection, 0);
    put_short(connection, 1);
    put_number(connection, (uint32_t)size);
    peer_put(connection, parameter, size);
    put_short(connection, 0);
    put_type(connection, 'E', 5);
    peer_put(connection, "\0\0\0\0\0", 5);
    put_type(connection, 'S', 0);
}

static void enqueue(struct peer_connection *connection, unsigned jobs)
{
    size_t size = 0;
    if (jobs == 1) {
        execute(connection, INSERT_ONE, peer_args(), peer_options.args_bytes);
        return;
    }
    if ((size_t)jobs * (peer_options.args_bytes + 1) + 1 > TEXT_MAX) peer_fail("too many jobs");
    for (unsigned i = 0; i < jobs; i++) {
        text[size++] = i == 0 ? '{' : ',';
        memcpy(text + size, peer_args(), peer_options.args_bytes);
        size += peer_options.args_bytes;
    }
    text[size++] = '}';
    execute(connection, INSERT_LIST, text, size);
}

static void claim(struct peer_connection *connection, unsigned jobs)
{
    int size = snprintf(text, sizeof(text), "%u", jobs);
    execute(connection, TAKE, text, (size_t)size);
}

static void complete(struct peer_connection *connection)
{
    size_t size = 0;
    for (unsigned i = 0; i < connection->held; i++) {
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%c%s", i == 0 ? '{' : ',',
                                 connection->ids[i]);
    }
    text[size++] = '}';
    execute(connection, DELETE, text, size);
}

static size_t receive(struct peer_connection *connection, const char *bytes, size_t size)
{
    size_t at = 0;
    size_t whole;
    while ((whole = message_size(bytes + at, size - at)) > 0) {
        const char *message = bytes + at;
        const struct peer_operation *operation = peer_oldest(connection);
        at += whole;
        if (*message == 'D') { /* count of columns, then size and bytes of each */
            const char *id = message + 11;
            size_t id_size = number_at(message + 7);
            peer_job(connection, id, id_size, id + id_size + 4);
        } else if (*message == 'Z' && operation != NULL) {
            bool is_claim = operation->request == PEER_CLAIM;
            peer_done(connection, is_claim ? connection->held : operation->jobs);
        }
    }
    return at;
}

const struct peer_protocol peer_postgres = {
    .name = "postgres",
    .setup = setup,
    .enqueue = enqueue,
    .claim = claim,
    .complete = complete,
    .receive = receive,
};
