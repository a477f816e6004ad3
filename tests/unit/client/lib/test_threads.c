/* test_threads.c - Tests many threads on one handle, and host names that do not resolve. */
#include <stdio.h>
#include <string.h>

#include <arpa/inet.h>
#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "rpc/client/os.h"
#include "tests/support/fake_server.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"
#include "tests/unit/client/lib/handles.h"

#define THREADS  64u
#define ROUNDS   4u
#define SLACK_MS 200u /* of the virtual clock, for timers that round up */

/* ---- A name server that says nothing: getaddrinfo() of this program ---- */

static atomic_bool names_work;
static atomic_uint names_asked;

/* As the real one for numbers; a name is 127.0.0.1, or is never found. */
int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                struct addrinfo **addresses_out)
{
    struct addrinfo *address = NULL;
    struct sockaddr_in *in = NULL;
    bool number = host[0] >= '0' && host[0] <= '9';
    if (!number && (hints->ai_flags & AI_NUMERICHOST) != 0) return EAI_NONAME;
    if (!number) {
        (void)atomic_fetch_add(&names_asked, 1);
        for (int i = 0; i < 30 && !atomic_load(&names_work); i++) {
            (void)usleep(100000); /* a name server that is gone; bounded, so that the test ends */
        }
        if (!atomic_load(&names_work)) return EAI_AGAIN;
    }
    address = calloc(1, sizeof *address + sizeof *in);
    if (address == NULL) return EAI_MEMORY;
    in = (struct sockaddr_in *)(void *)(address + 1);
    in->sin_family = AF_INET;
    in->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    in->sin_port = htons((uint16_t)strtoul(port, NULL, 10));
    address->ai_family = AF_INET;
    address->ai_socktype = SOCK_STREAM;
    address->ai_addr = (struct sockaddr *)in;
    address->ai_addrlen = sizeof *in;
    *addresses_out = address;
    return 0;
}

void freeaddrinfo(struct addrinfo *addresses)
{
    free(addresses);
}

TEST(a_name_server_that_is_silent_does_not_outlast_the_deadline)
{
    struct kth_client *client = client_of("nowhere.example:7600", 300);
    atomic_store(&names_work, false);
    uint64_t begin = os_now_ms();
    assert_int_equal(enqueue_one(client), KTH_ERR_TIMEOUT);
    assert_in_range(os_now_ms() - begin, 300, 300 + SLACK_MS);
    begin = os_now_ms();
    kth_client_close(client, 1000);
    assert_true(os_now_ms() - begin < SLACK_MS);
}

TEST(a_name_is_looked_up_and_connected_to)
{
    struct fake_server *server = fake_server_start(fake_good, NULL);
    char nodes[64];
    atomic_store(&names_work, true);
    (void)snprintf(nodes, sizeof nodes, "kathikon://node.example:%u/", server->port);
    struct kth_client *client = client_of(nodes, 5000);
    assert_int_equal(enqueue_one(client), KTH_OK);
    assert_true(atomic_load(&names_asked) > 0);
    kth_client_close(client, 0);
    fake_server_free(server);
}

/* ---- Threads ---- */

struct crowd {
    struct kth_client *client;
    pthread_barrier_t begin;
    atomic_uint rounds;
    atomic_uint failures;
};

static void check(struct crowd *crowd, enum kth_status status)
{
    if (status == KTH_OK && kth_client_error(crowd->client)[0] == '\0') return;
    (void)atomic_fetch_add(&crowd->failures, 1);
}

static void *use_handle(void *argument)
{
    struct crowd *crowd = argument;
    struct kth_client *client = crowd->client;
    (void)pthread_barrier_wait(&crowd->begin);
    for (unsigned i = 0; i < ROUNDS; i++) {
        struct kth_claimed_list *claimed = NULL;
        struct kth_held_list *held = NULL;
        struct kth_new_job jobs[3];
        for (unsigned j = 0; j < 3; j++) {
            kth_new_job_init(&jobs[j]);
            jobs[j].worker = "w";
        }
        check(crowd, kth_enqueue_many(client, jobs, 3));
        check(crowd, kth_claim(client, NULL, &claimed));
        check(crowd, kth_complete(client, &jobs[0].id, 7, "r", 1));
        /* Renews what all threads claimed: one thread is enough for that. */
        if (atomic_fetch_add(&crowd->rounds, 1) % THREADS == 0) {
            check(crowd, kth_heartbeat(client, &held));
        }
        kth_held_list_free(held);
        kth_claimed_list_free(claimed);
        /* What this thread did wrong is told to this thread alone. */
        if (kth_complete(client, NULL, 7, NULL, 0) != KTH_ERR_MISUSE ||
            strcmp(kth_client_error(client), "id is NULL") != 0) {
            (void)atomic_fetch_add(&crowd->failures, 1);
        }
    }
    return NULL;
}

static void run_crowd(struct crowd *crowd, const char *address)
{
    pthread_t threads[THREADS];
    crowd->client = client_of(address, 20000);
    (void)pthread_barrier_init(&crowd->begin, NULL, THREADS);
    for (unsigned i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, use_handle, crowd), 0);
    }
    for (unsigned i = 0; i < THREADS; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    (void)pthread_barrier_destroy(&crowd->begin);
    kth_client_close(crowd->client, 1000);
}

TEST(sixty_four_threads_share_one_connection)
{
    struct crowd crowd = {0};
    struct fake_server *server = fake_server_start(fake_good, NULL);
    server->in_flight_max = 64;
    run_crowd(&crowd, server->address);
    fake_server_stop(server);
    assert_int_equal(atomic_load(&crowd.failures), 0);
    assert_int_equal(server->connection_count, 1);
    fake_server_free(server);
}

static void hang_up_now_and_then(struct fake_server *server, const struct fake_request *request,
                                 uint32_t number, struct fake_reply *reply)
{
    fake_good(server, request, number, reply);
    if (number % 97 == 96) reply->action = FAKE_CLOSE;
}

TEST(a_connection_that_breaks_under_many_threads_costs_no_call)
{
    struct crowd crowd = {0};
    struct fake_server *server = fake_server_start(hang_up_now_and_then, NULL);
    run_crowd(&crowd, server->address);
    fake_server_stop(server);
    assert_int_equal(atomic_load(&crowd.failures), 0);
    assert_true(server->connection_count > 1);
    fake_server_free(server);
}

/* Holds the first claim back until another call was answered. */
static void slow_claim(struct fake_server *server, const struct fake_request *request,
                       uint32_t number, struct fake_reply *reply)
{
    fake_good(server, request, number, reply);
    if (request->type == COMMAND_CLAIM) reply->action = FAKE_SILENCE;
}

static void *claim_for_long(void *argument)
{
    struct kth_claim_options options;
    struct kth_claimed_list *list = NULL;
    kth_claim_options_init(&options);
    options.wait_ms = 500;
    enum kth_status status = kth_claim(argument, &options, &list);
    kth_claimed_list_free(list);
    return status == KTH_ERR_UNKNOWN ? argument : NULL;
}

TEST(a_claim_that_waits_keeps_no_other_thread_waiting)
{
    struct fake_server *server = fake_server_start(slow_claim, NULL);
    struct kth_client *client = client_of(server->address, 2500);
    pthread_t thread;
    void *told = NULL;
    assert_int_equal(pthread_create(&thread, NULL, claim_for_long, client), 0);
    assert_true(fake_server_wait(server, 2, 2000)); /* session and claim: it drives now */
    uint64_t begin = os_now_ms();
    assert_int_equal(enqueue_one(client), KTH_OK);
    assert_true(os_now_ms() - begin < SLACK_MS);
    (void)pthread_join(thread, &told);
    assert_ptr_equal(told, client); /* and its words did not reach this thread */
    assert_string_equal(kth_client_error(client), "");
    kth_client_close(client, 100);
    fake_server_free(server);
}

/* ---- Waits, and others beside them ---- */

static void *wait_for_job(void *client)
{
    struct kth_job *job = NULL;
    struct kth_id id;
    kth_id_new(&id);
    if (kth_wait(client, &id, 1, &job) == KTH_OK) kth_job_free(job);
    return NULL;
}

static void no_end_in_sight(struct fake_server *server, const struct fake_request *request,
                            uint32_t number, struct fake_reply *reply)
{
    fake_good(server, request, number, reply);
    if (request->type == QUERY_WAIT) reply->action = FAKE_SILENCE;
}

TEST(waits_leave_places_for_others)
{
    struct fake_server *server = fake_server_start(no_end_in_sight, NULL);
    struct kth_client *client = client_of(server->address, 2500);
    pthread_t threads[16];
    server->in_flight_max = 8;
    server->answer_pings = true;
    for (unsigned i = 0; i < 16; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, wait_for_job, client), 0);
    }
    assert_true(fake_server_wait(server, 6, 2000));
    assert_int_equal(enqueue_one(client), KTH_OK);
    for (unsigned i = 0; i < 16; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    kth_client_close(client, 0);
    fake_server_free(server);
}

/* The first enqueue finds the node busy, and its place is taken by a wait when its pause is over. */
static void busy_once(struct fake_server *server, const struct fake_request *request,
                      uint32_t number, struct fake_reply *reply)
{
    no_end_in_sight(server, request, number, reply);
    if (request->type != COMMAND_ENQUEUE || number > 0) return;
    (void)usleep(100000); /* By then the wait call is queued. */
    reply->action = FAKE_ERROR;
    reply->error = (struct wire_error){.status = KTH_ERR_OVERLOADED, .text = slice_text("busy")};
}

static void *wait_for_job_later(void *client)
{
    (void)usleep(10000); /* the enqueue is sent first */
    return wait_for_job(client);
}

/* The virtual clock advances only while all threads sleep, so a busy wait would never time out. */
TEST(who_has_no_place_sleeps)
{
    struct fake_server *server = fake_server_start(busy_once, NULL);
    struct kth_client *client = client_of(server->address, 1500);
    pthread_t thread;
    server->in_flight_max = 1;
    server->answer_pings = true;
    assert_int_equal(pthread_create(&thread, NULL, wait_for_job_later, client), 0);
    assert_int_equal(enqueue_one(client), KTH_ERR_TIMEOUT);
    (void)pthread_join(thread, NULL);
    assert_int_equal(server->requests[0].type, COMMAND_ENQUEUE);
    assert_int_equal(server->requests[1].type, QUERY_WAIT);
    kth_client_close(client, 0);
    fake_server_free(server);
}

/* Who is cancelled in a call drives the connection of all. */
TEST(a_thread_that_is_cancelled_keeps_nothing_of_the_others)
{
    struct fake_server *server = fake_server_start(no_end_in_sight, NULL);
    struct kth_client *client = client_of(server->address, 1000);
    pthread_t thread;
    void *told = NULL;
    server->answer_pings = true;
    assert_int_equal(pthread_create(&thread, NULL, wait_for_job, client), 0);
    assert_true(fake_server_wait(server, 1, 2000));
    assert_int_equal(pthread_cancel(thread), 0);
    assert_int_equal(enqueue_one(client), KTH_OK);
    assert_int_equal(pthread_join(thread, &told), 0);
    assert_int_equal(enqueue_one(client), KTH_OK);
    kth_client_close(client, 0);
    fake_server_free(server);
}
