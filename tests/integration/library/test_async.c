/* test_async.c - Tests every job operation of the asynchronous API against a real node, checking
 * the callback's result and the job's state. */
#include <stdio.h>
#include <string.h>

#include <kathikon/async.h>
#include <kathikon/testing.h>

#include "tests/integration/harness/process.h"
#include "tests/support/test.h"

#define LEASE_MS 3600000u /* never expires */

static struct kth_testing_node *node;
static uv_loop_t loop;
static struct kth_async *async;

/* What the last call was told. */
static struct {
    enum kth_status status;
    uint8_t state;
    char words[256];
    struct kth_claimed_list *claimed;
    struct kth_job *job;
    uint32_t held;
    bool held_cancelled;
} told;

static void note(struct kth_async *from, struct kth_async_result *result, void *data)
{
    (void)from;
    (void)data;
    told.status = result->status;
    told.state = result->state;
    (void)snprintf(told.words, sizeof told.words, "%s", result->words);
    told.claimed = result->claimed;
    told.job = result->job;
    if (result->held != NULL) told.held = (uint32_t)result->held->count;
    if (told.held > 0) told.held_cancelled = result->held->leases[0].cancel_requested;
    result->claimed = NULL; /* ours now */
    result->job = NULL;
}

static struct kth_async_call call = {.done = note};

/* Runs the loop until the call that was begun with @begun has ended. */
static void expect(enum kth_status begun, enum kth_status status)
{
    assert_int_equal(begun, KTH_OK);
    told.held = 0;
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    if (told.status != status) {
        process_fail("%s instead of %s: %s", kth_status_name(told.status), kth_status_name(status),
                     told.words);
    }
}

static int setup(void **state)
{
    (void)state;
    static char program[PROCESS_PATH_MAX];
    struct kth_testing_options options;
    struct kth_async_options wanted;
    const char *why = "";
    program_path("kathikond", program);
    kth_testing_options_init(&options);
    options.program = program;
    options.timeout_ms = (uint32_t)scaled_ms(20000);
    if (kth_testing_node_start(&options, &node, &why) != KTH_OK) process_fail("%s", why);
    assert_int_equal(uv_loop_init(&loop), 0);
    kth_async_options_init(&wanted);
    wanted.timeout_ms = (uint32_t)scaled_ms(20000);
    wanted.nodes = kth_testing_node_address(node);
    return kth_async_open(&loop, &wanted, &async, NULL) == KTH_OK ? 0 : -1;
}

static int teardown(void **state)
{
    (void)state;
    kth_async_close(async, NULL, NULL);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    kth_testing_node_stop(node);
    return uv_loop_close(&loop);
}

/* Claims the only job that waits. */
static uint64_t claim(const struct kth_id *id)
{
    struct kth_claim_options options;
    kth_claim_options_init(&options);
    expect(kth_async_claim(async, &options, &call), KTH_OK);
    assert_int_equal(told.claimed->count, 1);
    assert_memory_equal(&told.claimed->jobs[0].id, id, sizeof *id);
    uint64_t token = told.claimed->jobs[0].token;
    kth_claimed_list_free(told.claimed);
    return token;
}

static uint64_t enqueue_and_claim(struct kth_id *id_out)
{
    struct kth_new_job job;
    kth_new_job_init(&job);
    job.worker = "w";
    job.lease_ms = LEASE_MS;
    expect(kth_async_enqueue(async, &job, 1, &call), KTH_OK);
    *id_out = job.id;
    return claim(&job.id);
}

TEST(a_job_has_its_rules_and_keeps_its_checkpoint_for_the_next_attempt)
{
    (void)state;
    const struct kth_job_rules rules = {
        .group = "shop 7", .group_limit = 2, .expires_in_ms = 86400000};
    struct kth_job_rules shown;
    char group[KTH_GROUP_SIZE];
    struct kth_new_job job;
    struct kth_bytes *loaded = NULL;
    kth_new_job_init(&job);
    job.worker = "w";
    job.meta = "m";
    job.meta_size = 1;
    expect(kth_async_enqueue_with(async, &job, &rules, 1, &call), KTH_OK);
    expect(kth_async_get(async, &job.id, &call), KTH_OK);
    kth_job_rules(told.job, &shown, group);
    assert_string_equal(shown.group, "shop 7");
    assert_int_equal(shown.group_limit, 2);
    assert_int_equal(shown.expires_at_ms, told.job->inserted_at_ms + rules.expires_in_ms);
    kth_job_free(told.job);

    expect(kth_async_claim(async, NULL, &call), KTH_OK);
    assert_string_equal(kth_claimed_group(&told.claimed->jobs[0]), "shop 7");
    const struct kth_checkpoint save = {job.id, told.claimed->jobs[0].token, 1, "row 7", 5};
    kth_claimed_list_free(told.claimed);
    expect(kth_async_checkpoint_save(async, &save, &call), KTH_OK);
    expect(kth_async_release(async, &job.id, save.token, &call), KTH_OK);
    expect(kth_async_checkpoint_save(async, &save, &call), KTH_ERR_FENCED);
    expect(kth_async_checkpoint_load(async, &job.id, &loaded, &call), KTH_OK);
    assert_string_equal(loaded->data, "row 7");
    kth_checkpoint_free(loaded);
    expect(kth_async_cancel_job(async, &job.id, false, &call), KTH_OK);
}

/* The job as it is; it is freed with the next look. */
static const struct kth_job *look(const struct kth_id *id)
{
    static struct kth_job *job;
    kth_job_free(job);
    job = NULL;
    if (id == NULL) return NULL;
    expect(kth_async_get(async, id, &call), KTH_OK);
    job = told.job;
    return job;
}

TEST(a_job_fails_and_is_tried_again_or_not)
{
    struct kth_id id;
    struct kth_fail_options why;
    uint64_t token = enqueue_and_claim(&id);
    kth_fail_options_init(&why);
    why.reason = "no route";
    why.retry_in_set = true; /* at once */
    expect(kth_async_fail(async, &id, token + 1, &why, &call), KTH_ERR_FENCED);
    expect(kth_async_fail(async, &id, token, &why, &call), KTH_OK);
    assert_int_equal(told.state, KTH_JOB_RETRYABLE);
    assert_int_equal(look(&id)->attempts, 1);
    token = claim(&id);
    why.permanent = true;
    expect(kth_async_fail(async, &id, token, &why, &call), KTH_OK);
    assert_int_equal(told.state, KTH_JOB_DISCARDED);
    (void)look(NULL);
}

TEST(a_job_is_put_off_or_given_back)
{
    struct kth_id id;
    uint64_t token = enqueue_and_claim(&id);
    expect(kth_async_snooze(async, &id, token, 3600000, &call), KTH_OK);
    assert_int_equal(look(&id)->state, KTH_JOB_SCHEDULED);
    token = enqueue_and_claim(&id);
    expect(kth_async_snooze_with(async, &id, token, 3600000, KTH_THROTTLE_GROUP, "429", &call),
           KTH_OK);
    assert_int_equal(look(&id)->state, KTH_JOB_RETRYABLE);
    token = enqueue_and_claim(&id); /* another one */
    expect(kth_async_release(async, &id, token, &call), KTH_OK);
    assert_int_equal(look(&id)->state, KTH_JOB_AVAILABLE);
    expect(kth_async_cancel_job(async, &id, false, &call), KTH_OK);
    assert_int_equal(told.state, KTH_JOB_CANCELLED);
    expect(kth_async_cancel_job(async, &id, false, &call), KTH_OK); /* it is already */
    (void)look(NULL);
}

TEST(a_job_in_hand_is_kept_and_shows_how_far_it_is)
{
    struct kth_id id;
    uint64_t token = enqueue_and_claim(&id);
    expect(kth_async_extend(async, &id, token, 2 * LEASE_MS, &call), KTH_OK);
    assert_int_equal(look(&id)->state, KTH_JOB_EXECUTING);
    expect(kth_async_progress(async, &id, token, 101, NULL, &call), KTH_ERR_INVALID);
    expect(kth_async_progress(async, &id, token, 40, "two of five", &call), KTH_OK);
    assert_int_equal(look(&id)->percent, 40);
    assert_memory_equal(look(&id)->note.data, "two of five", 11);
    expect(kth_async_cancel_job(async, &id, true, &call), KTH_OK);
    assert_int_equal(told.state, KTH_JOB_EXECUTING);
    expect(kth_async_heartbeat(async, &call), KTH_OK);
    assert_int_equal(told.held, 1);
    assert_true(told.held_cancelled);
    struct kth_done done = {.id = id, .token = token};
    expect(kth_async_complete(async, &done, 1, &call), KTH_OK);
    assert_int_equal(look(&id)->state, KTH_JOB_COMPLETED);
    (void)look(NULL);
}

TEST(an_extension_sets_the_end_of_the_lease)
{
    struct kth_id id;
    uint64_t token = enqueue_and_claim(&id);
    uint64_t extended_at_ms = now_ms();
    expect(kth_async_extend(async, &id, token, 1000, &call), KTH_OK);
    PROCESS_WAIT(20000, look(&id)->state != KTH_JOB_EXECUTING, "the lease does not expire");
    assert_true(now_ms() - extended_at_ms >= 900);
    assert_int_equal(look(&id)->attempts, 1);
    (void)look(NULL);
}

ALL_TESTS_WITH(setup, teardown)
