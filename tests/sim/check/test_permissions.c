/* test_permissions.c - Tests which completions I25 accepts for a job that has left the user's
 * queue. The user may claim from OWN, and the job starts there. */
#include <string.h>

#include "tests/sim/sim.h"
#include "tests/support/test.h"

enum { OWN, DEAD, OTHER, NO_RULE = BOOK_QUEUES_MAX };

static struct sim sim;
static struct book_job *job;
static void *checker;
static uint64_t last_index;

/* Moves the job in the next log entry. @source is the queue whose dead-letter rule moves it. */
static void move(unsigned queue, unsigned source)
{
    const struct slice name = book_queue_name(queue);
    struct buffer options;
    buffer_init(&options, BOOK_OPTIONS_MAX);
    if (source != NO_RULE) job_option_put(&options, JOB_OPTION_MOVED_FROM, book_queue_name(source));
    struct model_job moved = {.view = {.id = job->id,
                                       .state = KTH_JOB_SCHEDULED,
                                       .queue = {name.data, name.size},
                                       .options = {options.data, options.size}}};
    struct model_job *jobs[] = {&moved};
    *sim.witness.model = (struct model){.jobs = jobs, .job_count = 1};
    book_follow(&sim, &(struct fact){.index = ++last_index});
    buffer_release(&options);
}

/* Replaces the job with one that a single log entry enqueues in @first and removes from @last. */
static void enqueue_and_remove(unsigned first, unsigned last)
{
    const struct fact entry = {.index = ++last_index};
    job = book_job_new(&sim.book);
    for (unsigned step = 0; step < 3; step++) {
        const struct slice name = book_queue_name(step == 0 ? first : last);
        struct model_job now = {
            .view = {.id = job->id, .state = KTH_JOB_SCHEDULED, .queue = {name.data, name.size}},
            .gone = step == 2};
        struct model_job *jobs[] = {&now};
        *sim.witness.model = (struct model){.jobs = jobs, .job_count = 1};
        book_follow(&sim, &entry);
    }
}

static void grant_own_queue(void)
{
    struct buffer rights;
    buffer_init(&rights, 100);
    user_right_put(&rights, &(struct user_right){COMMAND_VERB_CLAIM, book_queue_name(OWN)});
    const struct command set = {
        .type = COMMAND_USER_SET,
        .user_set = {.name = guest_name(1), .rights = buffer_slice(&rights)}};
    const struct fact fact = {.index = ++last_index, .command = set, .decoded = true};
    check_i25_rights.fact(&sim, checker, &fact);
    buffer_release(&rights);
}

static int setup(void **state)
{
    (void)state;
    static struct model model;
    struct cluster_options options;
    cluster_options_init(&options, 1, 1);
    memset(&sim, 0, sizeof(sim));
    sim.cluster = cluster_new(&options);
    sim.plan.guests = 2;
    sim.witness.model = &model;
    history_init(&sim.history);
    book_init(&sim.book, 1);
    job = book_job_new(&sim.book);
    checker = test_calloc(1, check_i25_rights.bytes);
    grant_own_queue();
    move(OWN, NO_RULE);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    check_i25_rights.release(checker);
    test_free(checker);
    book_release(&sim.book);
    history_release(&sim.history);
    cluster_free(sim.cluster);
    return 0;
}

/* Records that the user sends a completion, and returns its bytes. */
static struct slice request(bool is_late, uint64_t token)
{
    const struct finish_item item = {.id = job->id, .token = token};
    struct buffer bytes;
    buffer_init(&bytes, 100);
    (is_late ? command_encode_complete_late : command_encode_complete)(&bytes, &item, 1);
    const struct call call = {.type = COMMAND_COMPLETE,
                              .guest = 1,
                              .begin_index = last_index,
                              .request = history_keep(&sim.history, buffer_slice(&bytes))};
    (void)history_begin(&sim.history, &call);
    buffer_release(&bytes);
    return call.request;
}

/* Returns true if I25 accepts @command in the next log entry. */
static bool accepts(struct slice command)
{
    struct fact fact = {.index = ++last_index, .bytes = command, .decoded = true};
    assert_int_equal(command_decode(command, &fact.command, NULL), KTH_OK);
    check_i25_rights.fact(&sim, checker, &fact);
    return cluster_fault(sim.cluster) == NULL;
}

TEST(only_a_late_completion_follows_a_job_into_its_dead_letter_queue)
{
    move(DEAD, OWN);
    assert_true(accepts(request(true, 1)));
    assert_false(accepts(request(false, 1)));
}

TEST(only_a_fenced_item_follows_a_job_that_an_operator_moved)
{
    move(OTHER, NO_RULE);
    assert_true(accepts(request(true, 0)));
    assert_false(accepts(request(true, 1)));
}

TEST(a_late_completion_does_not_follow_a_second_dead_letter_rule)
{
    move(DEAD, OWN);
    move(OTHER, DEAD);
    assert_false(accepts(request(true, 1)));
}

TEST(only_a_request_in_flight_follows_a_job_out_of_its_dead_letter_queue)
{
    move(DEAD, OWN);
    const struct slice in_flight = request(true, 1);
    move(OTHER, NO_RULE);
    assert_true(accepts(in_flight));
    assert_false(accepts(request(true, 2)));
}

TEST(a_job_that_one_entry_enqueues_and_removes_counts_only_for_its_last_queue)
{
    enqueue_and_remove(OWN, OWN);
    assert_true(accepts(request(false, 1)));
    enqueue_and_remove(OWN, OTHER);
    assert_false(accepts(request(false, 1)));
}

EACH_TEST_WITH(setup, teardown)
