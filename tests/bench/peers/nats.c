/* nats.c - Drives a NATS JetStream work queue with a durable pull consumer and confirmed
 * explicit acks.
 *
 * With mode=create1 or mode=create3, the program creates the stream and the consumer with that
 * many replicas, prints the name of the stream's leader (such as "n1") and exits. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/bench/peers/peer.h"

#define LINE_MAX_BYTES 512u
#define WORDS_MAX      8u

/* ---- Making a stream ---- */

/* Sends a request to the API and returns its answer, valid until the next one. */
static const char *ask(struct peer_connection *connection, const char *subject, const char *text)
{
    struct buffer *in = &connection->in;
    buffer_clear(in);
    peer_print(connection, "PUB %s _A.x %zu\r\n%s\r\n", subject, strlen(text), text);
    do {
        peer_exchange(connection);
        buffer_put_u8(in, 0);
        in->size--;
    } while (strstr((const char *)in->data, "}\r\n") == NULL);
    return (const char *)in->data;
}

[[noreturn]] static void create(struct peer_connection *connection, char replicas)
{
    char subject[128];
    char text[512];
    const char *queue = peer_options.queue;
    peer_print(connection, "SUB _A.* 2\r\n");
    (void)snprintf(subject, sizeof(subject), "$JS.API.STREAM.CREATE.%s", queue);
    (void)snprintf(text, sizeof(text),
                   "{\"name\":\"%s\",\"subjects\":[\"%s.q\"],\"retention\":\"workqueue\","
                   "\"storage\":\"file\",\"num_replicas\":%c,\"max_consumers\":-1,\"max_msgs\":-1,"
                   "\"max_bytes\":-1,\"max_age\":0,\"discard\":\"old\"}",
                   queue, queue, replicas);
    const char *answer = ask(connection, subject, text);
    if (strstr(answer, "\"error\"") != NULL) peer_fail("nats: %s", answer);
    const char *leader = strstr(answer, "\"leader\":\"");
    char name[8] = "n1";
    if (leader != NULL) (void)sscanf(leader, "\"leader\":\"%7[^\"]", name);
    (void)snprintf(subject, sizeof(subject), "$JS.API.CONSUMER.DURABLE.CREATE.%s.w", queue);
    (void)snprintf(text, sizeof(text),
                   "{\"stream_name\":\"%s\",\"config\":{\"durable_name\":\"w\",\"ack_policy\":"
                   "\"explicit\",\"deliver_policy\":\"all\",\"replay_policy\":\"instant\","
                   "\"ack_wait\":60000000000,\"max_deliver\":-1,\"max_ack_pending\":20000,"
                   "\"max_waiting\":512}}",
                   queue);
    answer = ask(connection, subject, text);
    if (strstr(answer, "\"error\"") != NULL) peer_fail("nats: %s", answer);
    (void)puts(name);
    exit(0);
}

/* ---- The protocol ---- */

/* The subject for answers: of enqueues (e), claims (c) and acks (a). */
static const char *inbox(const struct peer_connection *connection, char kind)
{
    static char name[48];
    (void)snprintf(name, sizeof(name), "_I.%d.%u.%c", (int)getpid(), connection->number, kind);
    return name;
}

static void setup(struct peer_connection *connection)
{
    peer_print(connection, "CONNECT {\"verbose\":false,\"pedantic\":false,\"headers\":true,"
                           "\"no_responders\":true,\"protocol\":1,\"lang\":\"c\"}\r\n");
    peer_print(connection, "SUB %s 1\r\nPING\r\n", inbox(connection, '*'));
    do {
        peer_exchange(connection);
    } while (memmem(connection->in.data, connection->in.size, "PONG\r\n", 6) == NULL);
    buffer_clear(&connection->in);
    if (strncmp(peer_options.mode, "create", 6) == 0) create(connection, peer_options.mode[6]);
}

static void enqueue(struct peer_connection *connection, unsigned jobs)
{
    for (unsigned i = 0; i < jobs; i++) {
        peer_print(connection, "PUB %s.q %s %u\r\n", peer_options.queue, inbox(connection, 'e'),
                   peer_options.args_bytes);
        peer_put_args(connection);
        peer_put(connection, "\r\n", 2);
    }
}

static void claim(struct peer_connection *connection, unsigned jobs)
{
    char text[64];
    (void)snprintf(text, sizeof(text), "{\"batch\":%u,%s}", jobs,
                   jobs == 1 ? "\"expires\":2000000000" : "\"no_wait\":true");
    peer_print(connection, "PUB $JS.API.CONSUMER.MSG.NEXT.%s.w %s %zu\r\n%s\r\n",
               peer_options.queue, inbox(connection, 'c'), strlen(text), text);
}

static void complete(struct peer_connection *connection)
{
    for (unsigned i = 0; i < connection->held; i++) {
        peer_print(connection, "PUB %s %s 4\r\n+ACK\r\n", connection->ids[i],
                   inbox(connection, 'a'));
    }
}

/* One message: MSG subject sid [reply] size, or HMSG subject sid [reply] header-size size. */
struct message {
    char line[LINE_MAX_BYTES];
    char *words[WORDS_MAX];
    unsigned word_count;
    bool has_header;
    size_t header_size;
    size_t size;
    const char *body;
};

static void line_split(const char *bytes, size_t size, struct message *message)
{
    char *rest = NULL;
    if (size >= LINE_MAX_BYTES) peer_fail("nats: a line is too long");
    memcpy(message->line, bytes, size);
    message->line[size] = '\0';
    message->word_count = 0;
    char *word = strtok_r(message->line, " \r\n", &rest);
    while (word != NULL && message->word_count < WORDS_MAX) {
        message->words[message->word_count++] = word;
        word = strtok_r(NULL, " \r\n", &rest);
    }
    message->has_header = strcmp(message->words[0], "HMSG") == 0;
    if (!message->has_header && strcmp(message->words[0], "MSG") != 0) {
        peer_fail("nats: %.*s", (int)size, bytes);
    }
    unsigned last = message->word_count - 1;
    message->size = strtoull(message->words[last], NULL, 10);
    message->header_size = message->has_header ? strtoull(message->words[last - 1], NULL, 10) : 0;
}

/* A message that is no answer keeps the subject under which it was stored: a job. */
static void take_job(struct peer_connection *connection, const struct message *message)
{
    const struct peer_operation *operation = peer_oldest(connection);
    if (operation == NULL || operation->request != PEER_CLAIM) return; /* late: it comes again */
    if (message->word_count <= (message->has_header ? 5u : 4u))
        peer_fail("nats: a job without ack");
    const char *reply = message->words[3];
    peer_job(connection, reply, strlen(reply), message->body + message->header_size);
    if (connection->held >= operation->jobs) peer_done(connection, connection->held);
}

static void take_message(struct peer_connection *connection, const struct message *message)
{
    const char *subject = message->words[1];
    const struct peer_operation *operation = peer_oldest(connection);
    if (strncmp(subject, "_I.", 3) != 0) {
        take_job(connection, message);
        return;
    }
    char kind = subject[strlen(subject) - 1];
    if (kind == 'c') { /* the claim has ended without, or with fewer jobs */
        if (message->has_header && message->header_size > 12 && message->body[9] == '5') {
            peer_fail("nats: no responders");
        }
        if (operation != NULL && operation->request == PEER_CLAIM) {
            peer_done(connection, connection->held);
        }
        return;
    }
    if (kind == 'e' &&
        (message->has_header || memmem(message->body, message->size, "\"error\"", 7) != NULL)) {
        peer_fail("nats: %.*s", (int)message->size, message->body);
    }
    if (operation == NULL) peer_fail("nats: an answer without a request");
    peer_part_done(connection, operation->jobs, operation->jobs);
}

static size_t receive(struct peer_connection *connection, const char *bytes, size_t size)
{
    static struct message message;
    size_t at = 0;
    for (;;) {
        const char *line = bytes + at;
        const char *end = size > at ? memchr(line, '\n', size - at) : NULL;
        if (end == NULL) return at;
        size_t used = (size_t)(end - line) + 1;
        if (*line == 'P' && line[1] == 'I') peer_print(connection, "PONG\r\n");
        if (*line == 'P' || *line == 'I' || *line == '+') { /* PING, PONG, INFO, +OK */
            at += used;
            continue;
        }
        line_split(line, used, &message);
        if (size - at < used + message.size + 2) return at;
        message.body = line + used;
        at += used + message.size + 2;
        take_message(connection, &message);
    }
}

const struct peer_protocol peer_nats = {
    .name = "nats",
    .setup = setup,
    .enqueue = enqueue,
    .claim = claim,
    .complete = complete,
    .receive = receive,
};
