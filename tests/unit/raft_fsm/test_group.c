/* test_group.c - What the scenarios cannot show about groups and expiry: limits on work and size,
 * what old clients see, filters, snapshots and imports. */
#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/state/state.h"
#include "tests/support/golden.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define WORKER          9000u
#define KEY             "account 7"
#define GOLDEN_SNAPSHOT "state/groups.hex"

static struct fixture *cluster_new(void)
{
    struct fixture *fx = fixture_new(NULL);
    command_encode_level(fx_next(fx), &(struct command_level){.level = FEATURE_GROUPS});
    assert_int_equal(fx_apply(fx), KTH_OK);
    (void)fx_open_ttl(fx, WORKER, KTH_SESSION_TTL_MS_MAX);
    return fx;
}

static int setup(void **state)
{
    *state = cluster_new();
    return 0;
}

/* Returns job @n with @group, which may be NULL. The job is valid until the next call. */
static struct job_spec spec_of(uint64_t n, const struct job_group *group, uint64_t expires_in_ms)
{
    static uint8_t bytes[KTH_OPTIONS_MAX];
    struct job_spec spec = fx_spec(n);
    struct buffer options;
    buffer_init(&options, sizeof(bytes));
    if (group != NULL) job_group_put(&options, group);
    if (expires_in_ms != 0) job_expiry_put(&options, &(struct job_expiry){.in_ms = expires_in_ms});
    memcpy(bytes, options.data, options.size);
    spec.options = slice_of(bytes, options.size);
    buffer_release(&options);
    return spec;
}

static void enqueue(struct fixture *fx, uint64_t n, const struct job_group *group,
                    uint64_t expires_in_ms)
{
    const struct job_spec spec = spec_of(n, group, expires_in_ms);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
}

/* Enqueues the jobs @from to @to, each in its own group. */
static void enqueue_groups(struct fixture *fx, unsigned from, unsigned to)
{
    fx->unchecked = true;
    for (unsigned n = from; n <= to; n++) {
        char key[16];
        (void)snprintf(key, sizeof(key), "%05u", n);
        enqueue(fx, n, &(struct job_group){.key = slice_text(key)}, 0);
    }
    fx->unchecked = false;
}

static const struct job_group ordered = {
    .key = {(const uint8_t *)KEY, sizeof(KEY) - 1},
    .ordered = true,
};

TEST(an_invalid_rule_names_its_field_and_its_limit)
{
    static const uint8_t long_key[KTH_GROUP_KEY_MAX + 1] = "x";
    const struct slice key = slice_text(KEY);
    const struct {
        struct job_group group;
        const char *error;
    } cases[] = {
        {{.limit = 0}, "group must be 1 to 128 bytes"},
        {{.key = {long_key, sizeof(long_key)}}, "group must be 1 to 128 bytes"},
        {{.key = slice_text("a\nb")}, "printable UTF-8"},
        {{.ordered = true}, "group is missing"},
        {{.key = key, .limit = 65536}, "group_limit is out of range; it must be 1 to 65535"},
        {{.key = key, .limit = 1, .ordered = true}, "group_limit cannot be combined"},
        {{.key = key, .rate_period_ms = 1}, "group_rate_count is out of range"},
        {{.key = key, .rate_count = 1000001, .rate_period_ms = 1}, "1 to 1000000"},
        {{.key = key, .rate_count = 1}, "group_rate_period_ms is out of range"},
        {{.key = key, .rate_count = 1, .rate_period_ms = 2678400001}, "1 to 2678400000"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        assert_non_null(strstr(job_group_error(&cases[i].group), cases[i].error));
    }
    assert_null(job_group_error(&(struct job_group){key, false, 65535, 1000000, 2678400000}));
    assert_non_null(strstr(job_expiry_error(&(struct job_expiry){1, 1}), "cannot be combined"));
    assert_non_null(strstr(job_expiry_error(&(struct job_expiry){0, 0}), "expires_in_ms"));
    assert_non_null(job_expiry_error(&(struct job_expiry){.at_ms = KTH_TIME_MS_MAX + 1}));
    assert_non_null(job_expiry_error(&(struct job_expiry){.in_ms = KTH_DELAY_MS_MAX + 1}));
}

/* Encodes a query of @type whose result contains job 1, the schedule or the batch. */
static void put_query(struct buffer *to, uint16_t type)
{
    const struct query_search search = {
        .limit = 9, .state = KTH_JOB_AVAILABLE, .queue = slice_text("default")};
    const struct query_jobs jobs = {.limit = 9, .state = search.state, .queue = search.queue};
    switch (type) {
    case QUERY_JOB: command_encode_query_job(to, &(struct query_job){.id = fx_id(1)}); break;
    case QUERY_JOBS: command_encode_query_jobs(to, &jobs); break;
    case QUERY_SEARCH: command_encode_search(to, type, &search); break;
    case QUERY_FIND: command_encode_query_find(to, &(struct query_find){search}); break;
    case QUERY_BATCH: command_encode_query_batch(to, &(struct query_batch){.id = fx_id(2)}); break;
    default: command_encode_query_page(to, type, &(struct query_page){.limit = 9}); break;
    }
}

static bool shows_group(struct fixture *fx)
{
    struct slice body;
    assert_int_equal(fx_ask(fx, &body), KTH_OK);
    return slice_contains(body, slice_text(KEY));
}

TEST(released_clients_never_see_a_group)
{
    static const uint16_t types[] = {QUERY_JOB,   QUERY_JOBS,    QUERY_SEARCH,   QUERY_FIND,
                                     QUERY_BATCH, QUERY_BATCHES, QUERY_SCHEDULES};
    struct fixture *fx = *state;
    struct buffer job;
    enqueue(fx, 1, &ordered, 1000);
    const struct job_spec spec = spec_of(1, &ordered, 1000);
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    schedule_job_encode(&job, &spec);
    const struct command_batch_open open = {.id = fx_id(2), .job = buffer_slice(&job)};
    const struct command_schedule_set set = {
        .name = slice_text("s"), .cron = slice_text("@daily"), .job = open.job};
    command_encode_batch_open(fx_next(fx), &open);
    command_encode_schedule_set(fx_next(fx), &set);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_false(slice_contains(fx->result.body, slice_text(KEY)));
    buffer_release(&job);
    for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++) {
        for (uint8_t version = 1; version <= COMMAND_VERSION_LEVEL_4; version++) {
            put_query(fx_query(fx), types[i]);
            command_raise_version(&fx->query, version);
            assert_int_equal(shows_group(fx), version == COMMAND_VERSION_LEVEL_4);
        }
    }
    command_encode_schedule_name(fx_query(fx), QUERY_SCHEDULE, set.name);
    assert_false(shows_group(fx));
    command_encode_schedule_name(fx_query(fx), QUERY_SCHEDULE, set.name);
    query_raise_version(&fx->query, 0);
    assert_true(shows_group(fx));
    struct claimed claimed;
    assert_int_equal(fx_claim(fx, WORKER, 1, 1, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 1);
    assert_int_equal(claimed.job[0].options.size, 0);
}

TEST(a_search_filters_by_group_and_never_loses_its_filter)
{
    struct fixture *fx = *state;
    struct query_search search = {.limit = 9,
                                  .state = KTH_JOB_AVAILABLE,
                                  .queue = slice_text("default"),
                                  .group = ordered.key};
    struct slice body;
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    enqueue_groups(fx, 2, 3);
    enqueue(fx, 4, &ordered, 0);
    command_encode_search(fx_query(fx), QUERY_SEARCH, &search);
    assert_int_equal(fx_ask(fx, &body), KTH_OK);
    assert_int_equal(get_u16(body.data), 1);
    assert_true(slice_contains(body, ordered.key));
    search.group = slice_text("account");
    command_encode_query_find(fx_query(fx), &(struct query_find){search});
    assert_int_equal(fx_ask(fx, &body), KTH_OK);
    assert_int_equal(get_u16(body.data), 0);
    search.group = slice_text("\n");
    command_encode_search(fx_query(fx), QUERY_ERRORS, &search);
    assert_int_equal(fx_ask(fx, &body), KTH_ERR_INVALID);
}

/* Reads a page of one group, which must be @key. */
static void assert_next_group(struct fixture *fx, struct fx_cursor *cursor, const char *key)
{
    const struct query_groups query = {.limit = 1,
                                       .queue = slice_text("default"),
                                       .cursor = slice_of(cursor->bytes, cursor->size)};
    struct slice body;
    struct reader reader;
    struct group_totals totals;
    struct group_row row = {.waiting = 0};
    command_encode_query_groups(fx_query(fx), &query);
    assert_int_equal(fx_ask(fx, &body), KTH_OK);
    reader_init(&reader, body);
    assert_true(group_totals_next(&reader, &totals) && read_u16(&reader) == 1);
    assert_true(group_row_next(&reader, &row) && slice_equal(row.key, slice_text(key)));
    fx_keep_cursor(&reader, cursor);
}

TEST(a_listing_continues_after_a_group_that_has_disappeared)
{
    struct fixture *fx = *state;
    struct fx_cursor cursor = {.size = 0};
    enqueue_groups(fx, 1, 3);
    assert_next_group(fx, &cursor, "00001");
    assert_next_group(fx, &cursor, "00002");
    assert_int_equal(fx_cancel(fx, 2, 0), KTH_OK);
    assert_next_group(fx, &cursor, "00003");
    assert_int_equal(cursor.size, 0);
}

TEST(a_claim_cancels_a_limited_number_of_expired_jobs_and_wakes_the_queue)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    struct slice woken;
    for (unsigned n = 1; n <= KTH_CLAIM_EXPIRIES_MAX + 1; n++) {
        enqueue(fx, n, NULL, 1);
    }
    assert_int_equal(fx_enqueue(fx, 500), KTH_OK);
    assert_true(fsm_take_woken(fx->fsm, &woken));
    fx_pass(fx, 1);
    assert_int_equal(fx_claim(fx, WORKER, 1, 9, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 0);
    assert_int_equal(fx_stats(fx).counts[KTH_JOB_CANCELLED], KTH_CLAIM_EXPIRIES_MAX);
    assert_true(fsm_take_woken(fx->fsm, &woken));
    (void)fx_claim_one(fx, WORKER, 500);
}

TEST(a_group_counts_for_the_size_of_the_state_while_it_exists)
{
    struct fixture *fx = *state;
    assert_int_equal(fx_enqueue(fx, 9), KTH_OK); /* Creates the queue. */
    uint64_t before = fsm_state_bytes(fx->fsm);
    enqueue(fx, 1, &ordered, 0);
    uint64_t first = fsm_state_bytes(fx->fsm) - before;
    enqueue(fx, 2, &ordered, 0);
    uint64_t second = fsm_state_bytes(fx->fsm) - before - first;
    assert_int_equal(first - second, GROUP_COST + ordered.key.size);

    /* The remaining capacity suffices for the job, but not for its group. */
    fx->fsm->options.state_bytes_max = fsm_state_bytes(fx->fsm) + second + GROUP_COST / 2;
    const struct job_spec spec = spec_of(3, &(struct job_group){.key = slice_text("account 8")}, 0);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_ERR_MEMORY);
}

TEST(a_scheduled_job_reserves_the_size_of_its_group)
{
    struct fixture *fx = *state;
    struct job_spec spec = spec_of(1, &ordered, 0);
    spec.schedule_at_ms = fx->wall_ms + 1000;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_judge(fx->fsm), KTH_OK);
    uint64_t scheduled = fsm_state_bytes(fx->fsm);
    fx_pass(fx, 1000);
    (void)fx_tick(fx);
    assert_int_equal(fx_job(fx, 1)->state, KTH_JOB_AVAILABLE);
    uint64_t history = job_history_cost(job_at(&fx->fsm->jobs, 0));
    assert_int_equal(fsm_state_bytes(fx->fsm), scheduled + history);
}

/* Runs and deletes a job whose group then needs a second to refill its token bucket. */
static void use_up_a_bucket(struct fixture *fx)
{
    const struct job_group rated = {
        .key = slice_text(KEY), .rate_count = 1, .rate_period_ms = 1000};
    enqueue(fx, 1, &rated, 0);
    assert_int_equal(fx_complete(fx, 1, fx_claim_one(fx, WORKER, 1)), KTH_OK);
    command_encode_delete(fx_next(fx), &(struct command_delete){.id = fx_id(1)});
    assert_int_equal(fx_apply(fx), KTH_OK);
}

static enum kth_status delete_queue(struct fixture *fx)
{
    const struct command_queue_name name = {.queue = fx_spec(1).queue};
    command_encode_queue_name(fx_next(fx), COMMAND_QUEUE_DELETE, &name);
    return fx_apply(fx);
}

/* The table skips a million numbers, because that many real queues take half a gigabyte. */
TEST(a_queue_with_a_high_number_stays_until_the_buckets_of_its_groups_are_full)
{
    struct fixture *fx = *state;
    struct queue_table *queues = &fx->fsm->queues;
    fx->unchecked = true;
    while (queues->records.slot_count < QUEUE_SLOTS_FOR_TOMBSTONES) {
        pages_skip_slot(&queues->records);
    }
    use_up_a_bucket(fx);
    assert_int_equal(delete_queue(fx), KTH_ERR_NOT_EMPTY);
    fx_pass(fx, 1000);
    (void)fx_tick(fx);
    assert_int_equal(delete_queue(fx), KTH_OK);
}

/* Creates a holder in backoff with a job behind it, a group that waits for its rate, and two ready
 * groups. */
static void make_groups(struct fixture *fx)
{
    const struct job_group rated = {
        .key = slice_text("rated"), .rate_count = 1, .rate_period_ms = 5000};
    enqueue(fx, 1, &ordered, 60000);
    enqueue(fx, 2, &ordered, 0);
    enqueue(fx, 3, &rated, 0);
    enqueue(fx, 4, &rated, 0);
    struct claimed claimed;
    assert_int_equal(fx_claim(fx, WORKER, 1, 2, &claimed), KTH_OK);
    assert_int_equal(fx_retry_in(fx, 1, claimed.job[0].token, 9000), KTH_OK);
    enqueue_groups(fx, 5, 6);
}

TEST(a_golden_snapshot_keeps_holders_buckets_and_turns)
{
    struct fixture *fx = *state;
    struct buffer bytes;
    struct claimed claimed;
    make_groups(fx);
    buffer_init(&bytes, 1u << 20);
    if (getenv("KTH_GOLDEN_WRITE") != NULL) {
        fx_snapshot(fx->fsm, &bytes);
        (void)golden_equal(GOLDEN_SNAPSHOT, buffer_slice(&bytes));
        buffer_clear(&bytes);
    }
    assert_true(golden_load(GOLDEN_SNAPSHOT, &bytes));
    struct fsm *restored = fx_restore(NULL, buffer_slice(&bytes));
    buffer_release(&bytes);
    assert_int_equal(fsm_digest(restored), fsm_digest(fx->fsm));
    fsm_free(fx->fsm);
    fx->fsm = restored;
    assert_int_equal(fx_claim(fx, WORKER, 2, 9, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 2);
    assert_memory_equal(claimed.job[0].id.bytes, fx_id(5).bytes, KTH_ID_BYTES);
}

/* Returns what a restore says if one word of the group in @slot is @value and the digest agrees. */
static enum kth_status judge_group(struct fixture *fx, uint32_t slot, size_t offset, uint64_t value)
{
    struct group *group = pages_edit(&fx->fsm->groups.records, slot);
    const struct group before = *group;
    uint64_t hash_sum = fx->fsm->hash_sum;
    memcpy((uint8_t *)group + offset, &value, sizeof(value));
    fx->fsm->hash_sum += group_hash(group) - group_hash(&before);
    enum kth_status status = fx_judge(fx->fsm);
    *group = before;
    fx->fsm->hash_sum = hash_sum;
    return status;
}

TEST(a_restore_rejects_impossible_groups)
{
    struct fixture *fx = *state;
    make_groups(fx);
    const struct group ready = *group_at(&fx->fsm->groups, 3);
    const struct {
        uint32_t slot;
        size_t offset;
        uint64_t value;
    } lies[] = {
        {0, offsetof(struct group, turn), 1}, /* The holder blocks this group. */
        {1, offsetof(struct group, turn), 1}, /* The rate blocks this group. */
        {1, offsetof(struct group, full_us), UINT64_MAX},
        {2, offsetof(struct group, turn), ready.turn},
        {2, offsetof(struct group, turn), UINT64_MAX},
        {2, offsetof(struct group, number), ready.number},
        {2, offsetof(struct group, queue), 1},
        {2, offsetof(struct group, queue), 1ull << 32},
    };
    assert_int_equal(judge_group(fx, 3, offsetof(struct group, turn), ready.turn), KTH_OK);
    for (size_t i = 0; i < sizeof(lies) / sizeof(*lies); i++) {
        assert_int_equal(judge_group(fx, lies[i].slot, lies[i].offset, lies[i].value),
                         KTH_ERR_CORRUPT);
    }
}

static void assert_check_finds(struct fixture *fx, uint32_t *field, uint32_t value,
                               const char *fault)
{
    const char *why = "";
    uint32_t before = *field;
    *field = value;
    assert_false(fsm_check(fx->fsm, &why));
    assert_string_equal(why, fault);
    *field = before;
}

TEST(the_consistency_check_finds_faults_in_groups)
{
    struct fixture *fx = *state;
    make_groups(fx);
    struct group_side *held = group_side_at(&fx->fsm->groups, 0);
    struct group_side *ready = group_side_at(&fx->fsm->groups, 2);
    struct queue_groups *groups = &queue_side_at(&fx->fsm->queues, 0)->groups;
    assert_check_finds(fx, &held->holder, SLOT_NONE, "a group does not know its holder");
    assert_check_finds(fx, &held->waiting, 2, "a group's job count is wrong");
    assert_check_finds(fx, &ready->rank, 1, "the rank of a group is wrong");
    assert_check_finds(fx, &ready->in_turns.next, SLOT_NONE,
                       "a ready group is missing from the turns of its queue");
    assert_check_finds(fx, &groups->executing_jobs, 0, "a queue's group count is wrong");
}

static void copy_job(struct fixture *from, uint64_t n, struct fixture *to)
{
    struct slice body;
    struct job_export export;
    struct buffer command;
    command_encode_query_export(fx_query(from), &(struct query_export){.id = fx_id(n)});
    assert_int_equal(fx_ask(from, &body), KTH_OK);
    assert_int_equal(job_export_decode(body, &export), KTH_OK);
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_import(&command, &(struct command_import){.flags = 0});
    import_add(&command, 0, &export);
    buffer_put(fx_next(to), command.data, command.size);
    buffer_release(&command);
    assert_int_equal(fx_apply(to), KTH_OK);
}

TEST(an_imported_holder_runs_first_unless_its_group_has_another_holder)
{
    struct fixture *old = *state;
    struct fixture *empty = cluster_new();
    struct fixture *busy = cluster_new();
    enqueue(old, 1, &ordered, 0);
    enqueue(old, 2, &ordered, 0);
    (void)fx_claim_one(old, WORKER, 1);
    copy_job(old, 2, empty);
    copy_job(old, 1, empty);
    (void)fx_claim_one(empty, WORKER, 1);

    enqueue(busy, 3, &ordered, 0);
    uint64_t token = fx_claim_one(busy, WORKER, 3);
    copy_job(old, 1, busy);
    assert_int_equal(fx_release(busy, 3, token), KTH_OK);
    (void)fx_claim_one(busy, WORKER, 3);
    fixture_free(empty);
    fixture_free(busy);
}

EACH_TEST_WITH(setup, fixture_teardown)
