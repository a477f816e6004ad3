/* test_cost.c - Tests that the instruction count of an asynchronous call does not depend on the
 * number of calls in flight. */
#include <poll.h>
#include <semaphore.h>
#include <stdlib.h>

#include "rpc/client/os.h"
#include "tests/support/fake_server.h"
#include "tests/support/hang.h"
#include "tests/support/instructions.h"
#include "tests/support/test.h"
#include "tests/unit/client/lib/handles.h"

#define FEW  256u
#define MANY 65536u

/* The library's clock, in place of rpc/client/os.c: an hour would pass while instructions are
 * counted. */
uint64_t os_now_ms(void)
{
    return 1;
}

uint64_t os_wall_ms(void)
{
    return 1;
}

struct timespec os_time_of(uint64_t now_ms)
{
    return (struct timespec){.tv_sec = (time_t)(now_ms / 1000)};
}

uint64_t os_fork_generation(void)
{
    return 1;
}

void os_random_fill(void *to, size_t size)
{
    static uint64_t count;
    uint8_t *bytes = to;
    count++;
    for (size_t i = 0; i < size; i++) {
        bytes[i] = (uint8_t)(count >> (i % 8 * 8));
    }
}

struct crowd {
    uv_loop_t loop;
    struct kth_async *async;
    struct kth_new_job *jobs;
    struct fake_server *server;
    sem_t wanted;    /* the answer */
    uint64_t ticket; /* of a call in the midst of the others */
    unsigned ended;
};

static void begin(struct crowd *crowd, uint32_t number, kth_async_done *done)
{
    struct kth_async_call call = {.done = done, .data = crowd};
    crowd->jobs[number] = job_of("");
    assert_int_equal(kth_async_enqueue(crowd->async, &crowd->jobs[number], 1, &call), KTH_OK);
    if (number == FEW / 2) crowd->ticket = call.ticket;
}

/* Another call takes the place of one that ended. */
static void go_on(struct kth_async *async, struct kth_async_result *result, void *data)
{
    struct crowd *crowd = data;
    (void)async;
    if (result->status == KTH_OK) begin(crowd, crowd->ended++, go_on);
}

/* The first call is answered once that is wanted. */
static void answer_one(struct fake_server *server, const struct fake_request *request,
                       uint32_t number, struct fake_reply *reply)
{
    struct crowd *crowd = server->context;
    fake_good(server, request, number, reply);
    if (number == 0) {
        (void)sem_wait(&crowd->wanted);
    } else {
        reply->action = FAKE_SILENCE;
    }
}

/* With @count calls open, and the first answer there to be read. */
static void crowd_init(struct crowd *crowd, uint32_t count)
{
    *crowd = (struct crowd){.jobs = calloc(count, sizeof *crowd->jobs)};
    assert_non_null(crowd->jobs);
    assert_int_equal(sem_init(&crowd->wanted, 0, 0), 0);
    crowd->server = fake_server_start(answer_one, crowd);
    crowd->server->in_flight_max = 1;
    assert_int_equal(uv_loop_init(&crowd->loop), 0);
    crowd->async = async_of(&crowd->loop, crowd->server->address, 600000, count);
    for (uint32_t i = 0; i < count; i++) {
        begin(crowd, i, go_on);
    }
    for (unsigned i = 0; !fake_server_wait(crowd->server, 1, 1); i++) {
        assert_true(i < hang_ms());
        (void)uv_run(&crowd->loop, UV_RUN_NOWAIT);
    }
    /* A turn tells the kernel what the one before it wants to hear of. */
    (void)uv_run(&crowd->loop, UV_RUN_NOWAIT);
    assert_int_equal(sem_post(&crowd->wanted), 0);
    struct pollfd pollfd = {.fd = uv_backend_fd(&crowd->loop), .events = POLLIN};
    assert_int_equal(poll(&pollfd, 1, (int)hang_ms()), 1);
}

static void crowd_release(struct crowd *crowd)
{
    kth_async_close(crowd->async, NULL, NULL);
    assert_int_equal(uv_run(&crowd->loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&crowd->loop), 0);
    fake_server_free(crowd->server);
    assert_int_equal(sem_destroy(&crowd->wanted), 0);
    free(crowd->jobs);
}

/* One call is abandoned, one is answered, and another begins. */
static void turn(void *context)
{
    struct crowd *crowd = context;
    if (kth_async_abandon(crowd->async, crowd->ticket) != KTH_OK) abort();
    (void)uv_run(&crowd->loop, UV_RUN_NOWAIT);
    if (crowd->ended != 1) abort();
}

/* A half is for what grows with the logarithm, and for malloc(). */
TEST(a_call_costs_the_same_however_many_are_open)
{
    struct crowd crowd;
    crowd_init(&crowd, FEW);
    uint64_t few = instructions_of(turn, &crowd, 1000000);
    crowd_release(&crowd);
    crowd_init(&crowd, MANY);
    uint64_t many = instructions_of(turn, &crowd, few * 2);
    crowd_release(&crowd);
    print_message("%u open: %llu instructions, %u open: %llu\n", FEW, (unsigned long long)few, MANY,
                  (unsigned long long)many);
    assert_true(many <= few + few / 2);
}
