/* test_hostile.c - Tests that hostile input on either port closes one connection and has no
 * other effect. It covers cases C79, C80 and C85, requests beyond every limit, and resource
 * exhaustion. */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "tests/integration/harness/cluster.h"
#include "tests/integration/harness/raw.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

#define CONF     "connections_max = 100\nmemory_max = 16M\n"
#define SILENT   90u  /* connections: an eighth of all is no longer free */
#define FOLLOWER 2u   /* lets another stand for election before it does */
#define FILES    400u /* that each node may open */

static struct cluster cluster;

static void limit_files(void *context)
{
    const struct rlimit limit = {FILES, FILES};
    (void)context;
    PROCESS_CHECK(setrlimit(RLIMIT_NOFILE, &limit) == 0);
}

static int setup(void **state)
{
    *state = &cluster;
    cluster_init(&cluster, 3, CONF);
    for (unsigned i = 0; i < cluster.count; i++) {
        char path[PROCESS_PATH_MAX];
        cluster_conf(&cluster, i, path);
        FILE *conf = fopen(path, "ae");
        assert_non_null(conf);
        (void)fputs(i == FOLLOWER ? "election_timeout = 60000\nheartbeat = 400\n"
                                  : cluster_steady_conf(""),
                    conf);
        (void)fclose(conf);
        cluster.nodes[i].prepare = limit_files;
    }
    cluster_start_all(&cluster);
    (void)cluster_wait_leader(&cluster, 20000);
    return 0;
}

/* All nodes run, one leader serves, and it is the same term as before. */
static uint64_t expect_service(uint64_t term_before)
{
    struct kth_client *client = cluster_client(&cluster, 10000);
    struct kth_new_job job;
    struct kth_member_list *list = NULL;
    uint64_t term = 0;
    kth_new_job_init(&job);
    job.queue = "honest";
    job.worker = "honest";
    enum kth_status status = kth_enqueue(client, &job);
    if (status != KTH_OK) process_fail("honest enqueue: %s", kth_client_error(client));
    assert_int_equal(kth_cluster(client, &list), KTH_OK);
    for (size_t i = 0; i < list->count; i++) {
        if (list->members[i].self) term = list->members[i].term;
    }
    kth_member_list_free(list);
    kth_client_close(client, 0);
    for (unsigned i = 0; i < cluster.count; i++) {
        if (!process_alive(&cluster.nodes[i])) process_fail("node %u has died", i + 1);
    }
    if (term_before != 0) assert_int_equal(term, term_before);
    return term;
}

static void expect_closed_after(uint16_t port, struct slice bytes)
{
    struct raw raw;
    assert_true(raw_open(&raw, port));
    (void)raw_send(&raw, bytes); /* it may close before it has all */
    assert_true(raw_closed(&raw, 8000));
    raw_close(&raw);
}

TEST(c79_c80_garbage_on_both_ports_closes_one_connection)
{
    static uint8_t bytes[70000];
    static const char http[] = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";
    struct prng prng;
    uint64_t term = expect_service(0);
    prng_init(&prng, 20261125);
    for (unsigned round = 0; round < 20; round++) {
        size_t size = 64 + prng_below(&prng, sizeof(bytes) - 64);
        prng_fill(&prng, bytes, size);
        unsigned node = round % cluster.count;
        expect_closed_after(cluster.client_ports[node], slice_of(bytes, size));
        expect_closed_after(cluster.peer_ports[node], slice_of(bytes, size));
    }
    memset(bytes, 0, sizeof(bytes));
    expect_closed_after(cluster.client_ports[0], slice_of(bytes, sizeof(bytes)));
    expect_closed_after(cluster.peer_ports[0], slice_of(bytes, sizeof(bytes)));
    memset(bytes, 0xff, sizeof(bytes));
    expect_closed_after(cluster.client_ports[0], slice_of(bytes, sizeof(bytes)));
    expect_closed_after(cluster.peer_ports[0], slice_of(bytes, sizeof(bytes)));
    expect_closed_after(cluster.client_ports[0], slice_text(http));
    expect_closed_after(cluster.peer_ports[0], slice_text(http));
    (void)expect_service(term);
}

/* Clients may be slow while places are free: here they take too many, and keep them until our side ends, too. */
TEST(half_a_frame_and_silence_is_closed_in_time)
{
    static struct raw silent[SILENT];
    struct buffer bytes;
    const struct frame frame = {.type = FRAME_HELLO, .payload = slice_text("a hello, in part")};
    buffer_init(&bytes, 4096);
    frame_encode(&bytes, &frame);
    for (unsigned i = 0; i < SILENT; i++) {
        assert_true(raw_open(&silent[i], cluster.client_ports[0]));
        assert_true(raw_send(&silent[i], slice_of(bytes.data, bytes.size / 2)));
    }
    expect_closed_after(cluster.peer_ports[0], slice_of(bytes.data, bytes.size / 2));
    for (unsigned i = 0; i < SILENT; i++) {
        assert_true(raw_closed(&silent[i], 70000));
    }
    for (unsigned i = 0; i < SILENT; i++) {
        raw_close(&silent[i]);
    }
    buffer_release(&bytes);
    (void)expect_service(0);
}

TEST(a_request_before_hello_is_refused)
{
    struct buffer query;
    struct buffer bytes;
    buffer_init(&query, 64);
    buffer_init(&bytes, 256);
    command_encode_query_plain(&query, QUERY_STATS);
    const struct frame frame = {
        .request_id = 1, .type = FRAME_REQUEST, .payload = buffer_slice(&query)};
    frame_encode(&bytes, &frame);
    expect_closed_after(cluster.client_ports[0], buffer_slice(&bytes));
    buffer_release(&query);
    buffer_release(&bytes);
}

TEST(a_frame_over_the_limit_is_refused_before_it_is_read)
{
    struct raw raw;
    uint8_t header[FRAME_HEADER_BYTES] = {0};
    put_u32(header, 0x7fffffff);
    put_u16(header + 16, FRAME_REQUEST);
    assert_true(raw_open(&raw, cluster.client_ports[0]));
    assert_true(raw_hello(&raw));
    assert_true(raw_send(&raw, slice_of(header, sizeof(header))));
    assert_true(raw_closed(&raw, 5000));
    raw_close(&raw);
    (void)expect_service(0);
}

/* Sends one encoded command on a good connection; the answer's status, or of the error frame. */
static enum kth_status status_of(struct raw *raw, struct slice command, struct slice *body_out)
{
    struct frame answer;
    struct result_header header;
    const struct frame frame = {
        .request_id = 7, .type = FRAME_REQUEST, .deadline_ms = 5000, .payload = command};
    assert_true(raw_send_frame(raw, &frame));
    assert_true(raw_receive(raw, &answer, 10000));
    assert_int_equal(answer.request_id, 7);
    *body_out = answer.payload;
    if (answer.type == FRAME_ERROR) return (enum kth_status)get_u16(answer.payload.data);
    assert_int_equal(answer.type, FRAME_RESULT);
    assert_int_equal(result_decode(answer.payload, &header), KTH_OK);
    *body_out = header.status == KTH_OK ? header.body : header.text;
    return header.status;
}

TEST(fields_beyond_their_limits_are_named_and_the_connection_lives)
{
    static char queue[KTH_QUEUE_NAME_MAX + 2];
    struct raw raw;
    struct buffer command;
    struct slice words;
    assert_true(raw_open(&raw, cluster.client_ports[cluster_wait_leader(&cluster, 10000)]));
    assert_true(raw_hello(&raw));
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);

    memset(queue, 'q', KTH_QUEUE_NAME_MAX + 1);
    struct job_spec spec = {.id = {{1}}, .queue = slice_text(queue), .worker = slice_text("w")};
    command_encode_enqueue(&command, &spec, 1);
    assert_int_equal(status_of(&raw, buffer_slice(&command), &words), KTH_OK);
    assert_true(slice_contains(words, slice_text("queue")));
    assert_true(slice_contains(words, slice_text("128")));

    buffer_clear(&command);
    struct command_claim claim = {.session = {{9}}, .claim_no = 1, .count_max = 1001};
    claim.queue_count = 1;
    claim.queues[0] = slice_text("default");
    command_encode_claim(&command, &claim);
    assert_int_equal(status_of(&raw, buffer_slice(&command), &words), KTH_ERR_INVALID);
    assert_true(slice_contains(words, slice_text("1000")));

    buffer_clear(&command);
    command_encode_tick(&command); /* only a leader proposes it */
    assert_int_not_equal(status_of(&raw, buffer_slice(&command), &words), KTH_OK);

    buffer_clear(&command);
    const struct command_snooze snooze = {.id = {{1}}, .token = 1, .delay_ms = 0};
    command_encode_snooze(&command, &snooze);
    assert_int_equal(status_of(&raw, buffer_slice(&command), &words), KTH_ERR_INVALID);

    buffer_clear(&command);
    command_encode_query_plain(&command, QUERY_STATS); /* and the connection is still good */
    assert_int_equal(status_of(&raw, buffer_slice(&command), &words), KTH_OK);
    buffer_release(&command);
    raw_close(&raw);
}

TEST(args_over_the_limit_are_refused_and_at_the_limit_stored)
{
    struct kth_client *client = cluster_client(&cluster, 20000);
    char *args = malloc(KTH_ARGS_MAX + 1);
    struct kth_new_job job;
    struct kth_job *stored = NULL;
    assert_non_null(args);
    memset(args, 0, KTH_ARGS_MAX + 1); /* C44: NUL bytes are bytes */
    kth_new_job_init(&job);
    job.worker = "large";
    job.queue = "large";
    job.args = args;
    job.args_size = KTH_ARGS_MAX + 1;
    enum kth_status status = kth_enqueue(client, &job);
    assert_true(status == KTH_ERR_INVALID || status == KTH_ERR_TOO_LARGE);
    assert_non_null(strstr(kth_client_error(client), "args"));
    kth_new_job_init(&job);
    job.worker = "large";
    job.queue = "large";
    job.args = args;
    job.args_size = KTH_ARGS_MAX;
    assert_int_equal(kth_enqueue(client, &job), KTH_OK);
    assert_int_equal(kth_get(client, &job.id, &stored), KTH_OK);
    assert_int_equal(stored->args.size, KTH_ARGS_MAX);
    assert_memory_equal(stored->args.data, args, KTH_ARGS_MAX);
    kth_job_free(stored);
    free(args);
    kth_client_close(client, 0);
}

TEST(c85_probes_that_connect_and_go_fill_no_log)
{
    char log[PROCESS_PATH_MAX];
    struct raw raw;
    cluster_log(&cluster, 0, log);
    FILE *file = fopen(log, "re");
    assert_non_null(file);
    (void)fseek(file, 0, SEEK_END);
    long before = ftell(file);
    for (unsigned i = 0; i < 500; i++) {
        assert_true(raw_open(&raw, cluster.client_ports[0]));
        raw_close(&raw);
        assert_true(raw_open(&raw, cluster.peer_ports[0]));
        raw_close(&raw);
    }
    (void)expect_service(0);
    (void)fseek(file, 0, SEEK_END);
    assert_true(ftell(file) - before < 2000);
    (void)fclose(file);
}

/* ---- A follower that a crowd has taken everything from ---- */

#define CROWD 150u               /* at each port: more than it takes */
#define LARGE 8u                 /* of them send the most of a large request */
#define PART  (3u * 1024 * 1024) /* bytes */

struct crowd {
    struct raw clients[CROWD];
    struct raw browsers[CROWD];
};

static uint16_t http_port(unsigned node)
{
    return (uint16_t)(cluster.client_ports[node] + 80);
}

static void gather(struct crowd *crowd, unsigned node)
{
    static uint8_t part[PART];
    static const char upload[] =
        "POST /v1/jobs HTTP/1.1\r\nHost: localhost\r\n"
        "Content-Type: application/json\r\nContent-Length: 4000000\r\n\r\n";
    put_u32(part, KTH_COMMAND_BYTES_MAX);
    put_u16(part + 16, FRAME_REQUEST);
    for (unsigned i = 0; i < CROWD; i++) {
        PROCESS_CHECK(raw_open(&crowd->clients[i], cluster.client_ports[node]));
        PROCESS_CHECK(raw_open(&crowd->browsers[i], http_port(node)));
        PROCESS_CHECK(raw_hello(&crowd->clients[i]) || i >= LARGE);
    }
    for (unsigned i = 0; i < LARGE; i++) {
        struct raw *browser =
            &crowd->browsers[CROWD - 1 - i]; /* the first ones may be closed for others */
        (void)raw_send(&crowd->clients[i], slice_of(part, PART));
        (void)raw_send(browser, slice_text(upload));
        (void)raw_send(browser, slice_of(part, PART));
    }
}

static void disperse(struct crowd *crowd)
{
    for (unsigned i = 0; i < CROWD; i++) {
        raw_close(&crowd->clients[i]);
        raw_close(&crowd->browsers[i]);
    }
}

/* Asks as Kubernetes does, on a connection of its own. There is an answer, which may be that the node's loop has stood still
 * for a second, as a busy machine does to it. */
static bool probe(unsigned node, const char *path)
{
    char text[128];
    char answer[sizeof("HTTP/1.1 200") - 1];
    struct raw raw;
    int size = snprintf(text, sizeof(text),
                        "GET %s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n", path);
    PROCESS_CHECK(raw_open(&raw, http_port(node)) && raw_send(&raw, slice_of(text, (size_t)size)));
    struct pollfd fd = {.fd = raw.fd, .events = POLLIN};
    PROCESS_CHECK(poll(&fd, 1, (int)scaled_ms(20000)) == 1);
    ssize_t got = recv(raw.fd, answer, sizeof(answer), MSG_WAITALL);
    if (got != sizeof(answer)) process_fail("%s was cut after %zd bytes", path, got);
    raw_close(&raw);
    return memcmp(answer, "HTTP/1.1 200", sizeof(answer)) == 0;
}

TEST(a_follower_at_its_limits_votes_syncs_and_answers_its_probes)
{
    static struct crowd crowd;
    struct raw late;
    struct kth_new_job job;
    enum kth_status status;
    unsigned leader = cluster_wait_leader(&cluster, 20000);
    assert_int_not_equal(leader, FOLLOWER);
    gather(&crowd, FOLLOWER);
    assert_false(raw_open(&late, cluster.client_ports[FOLLOWER]) && raw_hello(&late));
    raw_close(&late);

    cluster_kill(&cluster, leader);
    /* Of two nodes, each has to vote, and to store the job. */
    struct kth_client *client = cluster_client_of(&cluster, FOLLOWER - 1 - leader, 500);
    uint64_t end = now_ms() + scaled_ms(20000);
    kth_new_job_init(&job);
    job.worker = "honest";
    do {
        (void)probe(FOLLOWER, "/healthz");
        status = kth_enqueue(client, &job);
        if (now_ms() > end) process_fail("nobody leads: %s", kth_client_error(client));
    } while (status != KTH_OK);
    while (!probe(FOLLOWER, "/healthz") || !probe(FOLLOWER, "/readyz")) {
        if (now_ms() > end) process_fail("the node is not well, or not ready");
    }
    assert_true(process_alive(&cluster.nodes[FOLLOWER]));
    kth_client_close(client, 0);

    disperse(&crowd);
    cluster_start(&cluster, leader);
    cluster_wait_equal(&cluster, 20000);
}

ALL_TESTS_WITH(setup, cluster_teardown)
