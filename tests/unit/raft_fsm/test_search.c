/* test_search.c - Tests searching jobs by text, time and error, and grouping failures. Results
 * must be complete and pages bounded. */
#include <stdlib.h>

#include "fixture.h"
#include "raft_fsm/state/state.h"
#include "tests/support/test.h"

#define SESSION (1u << 20)

static uint64_t claim_no;

struct found {
    uint32_t pages;
    uint32_t count;
    uint64_t job[64];
};

/* All pages; @query has queue "default". */
static struct found search(struct fixture *fx, struct query_search query)
{
    struct found found = {.count = 0};
    struct fx_cursor cursor = {.size = 0};
    query.limit = query.limit > 0 ? query.limit : 100;
    query.queue = slice_text("default");
    do {
        struct slice bytes;
        struct reader body;
        struct kth_job job;
        query.cursor = slice_of(cursor.bytes, cursor.size);
        command_encode_search(fx_query(fx), QUERY_SEARCH, &query);
        assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
        reader_init(&body, bytes);
        for (uint16_t left = read_u16(&body); left > 0; left--) {
            struct slice record = read_slice32(&body);
            assert_int_equal(kth_job_decode(record.data, record.size, &job), KTH_OK);
            assert_true(found.count < 64);
            found.job[found.count++] = get_u64(job.id.bytes);
        }
        fx_keep_cursor(&body, &cursor);
        found.pages++;
    } while (cursor.size > 0);
    return found;
}

static void enqueue_args(struct fixture *fx, uint64_t n, struct slice args, uint32_t raw)
{
    struct job_spec spec = fx_spec(n);
    spec.args = args;
    spec.args_raw = raw;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
}

static void fail_job(struct fixture *fx, uint64_t n, const char *worker, const char *reason)
{
    struct job_spec spec = fx_spec(n);
    struct claimed claimed;
    spec.worker = slice_text(worker);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_claim(fx, SESSION, ++claim_no, 1, &claimed), KTH_OK);
    struct command_fail fail = {.id = fx_id(n),
                                .token = claimed.job[0].token,
                                .flags = FAIL_PERMANENT,
                                .reason = slice_text(reason)};
    assert_int_equal(fx_fail_with(fx, &fail), KTH_OK);
}

TEST(text_is_found_in_arguments_also_packed_ones_and_in_errors)
{
    struct fixture *fx = *state;
    /* One literal run of 3 bytes, a match of 40 that repeats them, and 5 last literals: 48 bytes. */
    static const uint8_t packed[] = {0x3f, 'a', 'd', 'a', 3, 0, 21, 0x50, 'b', 'y', 'e', '!', '!'};
    (void)fx_open(fx, SESSION);
    fail_job(fx, 1, "w", "no such user: ada");
    enqueue_args(fx, 2, slice_text("{\"to\":\"ada@example.org\"}"), 0);
    enqueue_args(fx, 3, slice_text("{\"to\":\"bob@example.org\"}"), 0);
    enqueue_args(fx, 4, slice_of(packed, sizeof(packed)), 48);
    const struct query_search ada = {.state = KTH_JOB_AVAILABLE, .text = slice_text("ada")};
    const struct query_search bye = {.state = KTH_JOB_AVAILABLE, .text = slice_text("aabye")};
    const struct query_search dead = {.state = KTH_JOB_DISCARDED, .text = slice_text("r: ada")};
    struct found found = search(fx, ada);
    assert_int_equal(found.count, 2);
    assert_int_equal(found.job[0], 2);
    assert_int_equal(found.job[1], 4);
    assert_int_equal(search(fx, bye).count, 1);
    assert_int_equal(search(fx, dead).count, 1);
}

TEST(letters_are_found_however_json_writes_them)
{
    struct fixture *fx = *state;
    /* 13 literal bytes, a match of 40 that repeats the last of them, and 5 last literals: 58 bytes. */
    static const uint8_t packed[] = {0xdf, '"', 'M', '\\', 'u', '0',  '0', 'f', 'c', 'l', 'l', 'e',
                                     'r',  ' ', 1,   0,    21,  0x50, 'b', 'y', 'e', '!', '"'};
    (void)fx_open(fx, SESSION);
    enqueue_args(fx, 1, slice_text("{\"name\":\"J\\u00F6rg M\\u00fcller\"}"), 0);
    enqueue_args(fx, 2, slice_text("{\"name\":\"J\u00f6rg M\u00fcller\"}"), 0);
    enqueue_args(fx, 3, slice_text("{\"path\":\"2026\\/\\ud83d\\ude00.pdf\"}"), 0);
    enqueue_args(fx, 4, slice_text("C:\\users\\ud83d"), 0); /* no JSON */
    enqueue_args(fx, 5, slice_of(packed, sizeof(packed)), 58);
    static const struct {
        const char *text;
        uint32_t count;
    } searches[] = {
        {"M\u00fcller", 3}, {"J\u00f6rg M", 2}, {"2026/\U0001F600.pdf", 1},
        {"\\u00fc", 2},     {"C:\\users", 1},   {"users\\ud83d", 1},
        {"Muller", 0},
    };
    for (size_t i = 0; i < sizeof(searches) / sizeof(searches[0]); i++) {
        const struct query_search query = {.state = KTH_JOB_AVAILABLE,
                                           .text = slice_text(searches[i].text)};
        assert_int_equal(search(fx, query).count, searches[i].count);
    }
}

/* What people search with @text in the order of @newest: the first digit of each job, and how many there are. */
static void expect_found(struct fixture *fx, struct query_search search, const char *wanted)
{
    struct fx_cursor cursor = {.size = 0};
    char found[64] = "";
    uint32_t all = 0;
    search.queue = slice_text("default");
    for (uint32_t limit = search.limit;;) {
        struct slice bytes;
        struct reader body;
        struct kth_job job;
        search.cursor = slice_of(cursor.bytes, cursor.size);
        command_encode_query_find(fx_query(fx), &(struct query_find){.search = search});
        assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
        reader_init(&body, bytes);
        for (uint16_t left = read_u16(&body); left > 0; left--) {
            struct slice record = read_slice32(&body);
            assert_int_equal(kth_job_decode(record.data, record.size, &job), KTH_OK);
            assert_true(job.args.size <= KTH_FIND_ARGS_MAX && job.args_raw == 0);
            found[strlen(found)] = (char)('0' + get_u64(job.id.bytes));
        }
        all += read_u32(&body);
        fx_keep_cursor(&body, &cursor);
        if (cursor.size > 0) continue;
        if (limit > 0) assert_string_equal(found, wanted);
        assert_int_equal(all, strlen(wanted));
        if (limit == 0) return;
        limit = search.limit = 0; /* and their number alone */
        all = 0;
    }
}

TEST(people_find_jobs_from_either_end_whatever_the_case)
{
    struct fixture *fx = *state;
    char large[1000];
    memset(large, 'x', sizeof large);
    (void)fx_open(fx, SESSION);
    enqueue_args(fx, 1, slice_text("{\"to\":\"Ada@example.org\"}"), 0);
    enqueue_args(fx, 2, slice_text("{\"to\":\"J\u00d6RG M\\u00dcller\"}"), 0);
    enqueue_args(fx, 3, slice_text("{\"to\":\"ADA\"}"), 0);
    enqueue_args(fx, 4, slice_of(large, sizeof large), 0);
    struct query_search search = {.limit = 1, .state = KTH_JOB_AVAILABLE, .newest = true};
    expect_found(fx, search, "4321");
    search.text = slice_text("aDa");
    expect_found(fx, search, "31");
    search.newest = false;
    expect_found(fx, search, "13");
    search.text = slice_text("j\u00f6rg m\u00fcLLER");
    expect_found(fx, search, "2");
    search.text = slice_text("0300000000000000"); /* digits of an id */
    expect_found(fx, search, "3");
    search.text = slice_text("0300000"); /* too few */
    expect_found(fx, search, "");
}

TEST(a_deep_search_finds_text_in_any_layout_but_words_stay_apart)
{
    struct fixture *fx = *state;
    static const char *const cases[][2] = {
        {"\"order\": 56", "12"},
        {"\"order\":56", "12"},
        {"{   \"order\": 56,\n  \"to\": [\"a b\"] }", "1"},
        {"\"order\": 5 6", ""},
        {"[\"ab\"]", ""},
        {"\"city\": \"K\u00f6ln\"", "2"},
    };
    enqueue_args(fx, 1, slice_text("{\"order\":56,\"to\":[\"a b\"]}"), 0);
    enqueue_args(fx, 2, slice_text("{\"order\" :\t56,\"city\":\"K\\u00f6ln\"}"), 0);
    struct query_search query = {.limit = 1, .state = KTH_JOB_AVAILABLE, .deep = true};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        query.text = slice_text(cases[i][0]);
        expect_found(fx, query, cases[i][1]);
    }
    query.text = slice_text(cases[0][0]);
    query.deep = false;
    expect_found(fx, query, "");
}

TEST(jobs_of_a_session_are_found_by_it)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    (void)fx_open(fx, SESSION);
    (void)fx_open(fx, SESSION + 1);
    for (uint64_t n = 1; n <= 3; n++) {
        enqueue_args(fx, n, slice_text("1"), 0);
    }
    assert_int_equal(fx_claim(fx, SESSION, ++claim_no, 1, &claimed), KTH_OK);
    assert_int_equal(fx_claim(fx, SESSION + 1, 1, 2, &claimed), KTH_OK);
    struct query_search search = {
        .limit = 9, .state = KTH_JOB_EXECUTING, .session = fx_id(SESSION + 1)};
    expect_found(fx, search, "23");
    search.session = fx_id(SESSION + 2);
    expect_found(fx, search, "");
}

TEST(time_is_when_something_last_happened_to_the_job)
{
    struct fixture *fx = *state;
    (void)fx_open(fx, SESSION);
    fail_job(fx, 1, "w", "a");
    fx_pass(fx, 5000);
    uint64_t between_ms = fx->wall_ms;
    fail_job(fx, 2, "w", "a");
    const struct query_search before = {.state = KTH_JOB_DISCARDED, .until_ms = between_ms};
    const struct query_search after = {.state = KTH_JOB_DISCARDED, .since_ms = between_ms};
    assert_int_equal(search(fx, before).count, 1);
    assert_int_equal(search(fx, before).job[0], 1);
    assert_int_equal(search(fx, after).count, 1);
    assert_int_equal(search(fx, after).job[0], 2);
}

TEST(a_job_without_a_history_is_found_by_the_time_at_which_it_finished)
{
    struct fixture *fx = *state;
    command_encode_level(fx_next(fx), &(struct command_level){.level = FEATURE_SHORT_HISTORY});
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    fx->fsm->options.state_bytes_max = 1;
    fx_pass(fx, 5000);
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    assert_int_equal(fx_job(fx, 1)->history_count, 0);
    const struct query_search before = {.state = KTH_JOB_CANCELLED, .until_ms = fx->wall_ms};
    const struct query_search after = {.state = KTH_JOB_CANCELLED, .since_ms = fx->wall_ms};
    assert_int_equal(search(fx, before).count, 0);
    assert_int_equal(search(fx, after).count, 1);
}

TEST(a_page_searches_eight_megabytes_and_goes_on_behind_them)
{
    struct fixture *fx = *state;
    size_t size = KTH_ARGS_MAX;
    char *large = malloc(size);
    assert_non_null(large);
    memset(large, 'x', size);
    fx->unchecked = true;
    for (uint64_t n = 1; n <= 20; n++) {
        enqueue_args(fx, n, slice_of(large, size), 0);
    }
    free(large);
    const struct query_search query = {.state = KTH_JOB_AVAILABLE, .text = slice_text("xyz")};
    uint64_t before = fsm_steps(fx->fsm);
    struct found found = search(fx, query);
    assert_int_equal(found.count, 0);
    assert_int_equal(found.pages, 3);
    assert_true(fsm_steps(fx->fsm) - before >= 20u * KTH_ARGS_MAX / 512);
}

static struct error_row errors_of(struct fixture *fx, struct query_search query, uint32_t at,
                                  uint16_t *count_out)
{
    struct slice bytes;
    struct reader body;
    struct error_row row = {.count = 0};
    query.limit = 1;
    query.queue = slice_text("default");
    query.state = KTH_JOB_DISCARDED;
    command_encode_search(fx_query(fx), QUERY_ERRORS, &query);
    assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
    reader_init(&body, bytes);
    *count_out = read_u16(&body);
    assert_true(at < *count_out);
    for (uint32_t i = 0; i <= at; i++) {
        assert_true(error_row_next(&body, &row));
    }
    return row;
}

TEST(failures_that_differ_in_numbers_are_one_error_of_their_worker)
{
    struct fixture *fx = *state;
    uint16_t count = 0;
    const struct query_search all = {.limit = 0};
    (void)fx_open(fx, SESSION);
    fail_job(fx, 1, "mail", "user 4711: timeout after 30s\n  at send.c:12");
    uint64_t first_ms = fx->wall_ms;
    fx_pass(fx, 5000);
    fail_job(fx, 2, "mail", "user 12: timeout after 5s");
    uint64_t last_ms = fx->wall_ms;
    fail_job(fx, 3, "bill", "user 12: timeout after 5s");
    fail_job(fx, 4, "mail", "refused");
    struct error_row row = errors_of(fx, all, 0, &count);
    struct kth_id last = fx_id(2);
    assert_int_equal(count, 3);
    assert_int_equal(row.count, 2);
    assert_true(slice_equal(row.worker, slice_text("mail")));
    assert_true(slice_equal(row.error, slice_text("user #: timeout after #s")));
    assert_true(slice_equal(row.text, slice_text("user 12: timeout after 5s")));
    assert_true(kth_id_equal(&row.job, &last));
    assert_true(row.first_ms <= first_ms && row.last_ms > first_ms && row.last_ms <= last_ms);

    /* The kind is a filter: for the list, and so for what is done to all of it. */
    const struct query_search kind = {.state = KTH_JOB_DISCARDED,
                                      .worker = slice_text("mail"),
                                      .error = slice_text("user #: timeout after #s")};
    struct found found = search(fx, kind);
    assert_int_equal(found.count, 2);
    assert_int_equal(found.job[0], 1);
    assert_int_equal(found.job[1], 2);
}

TEST(a_page_has_two_hundred_errors_and_the_next_one_goes_on)
{
    struct fixture *fx = *state;
    struct slice bytes;
    struct reader body;
    struct error_row row;
    struct fx_cursor cursor;
    fx->unchecked = true;
    (void)fx_open(fx, SESSION);
    for (uint64_t n = 1; n <= KTH_ERROR_GROUPS_MAX + 1; n++) {
        char worker[8] = {(char)('a' + n % 26), (char)('a' + n / 26), '\0'};
        fail_job(fx, n, worker, "x");
    }
    struct query_search query = {
        .limit = 1, .state = KTH_JOB_DISCARDED, .queue = slice_text("default")};
    for (uint32_t wanted = KTH_ERROR_GROUPS_MAX; wanted > 0;
         wanted = wanted == KTH_ERROR_GROUPS_MAX ? 1 : 0) {
        command_encode_search(fx_query(fx), QUERY_ERRORS, &query);
        assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
        reader_init(&body, bytes);
        assert_int_equal(read_u16(&body), wanted);
        for (uint32_t i = 0; i < wanted; i++) {
            assert_true(error_row_next(&body, &row));
            assert_int_equal(row.count, 1);
        }
        fx_keep_cursor(&body, &cursor);
        assert_int_equal(cursor.size > 0, wanted > 1);
        query.cursor = slice_of(cursor.bytes, cursor.size);
    }
}

static struct error_row first_type(struct fixture *fx)
{
    const struct query_search query = {
        .limit = 1, .state = KTH_JOB_DISCARDED, .queue = slice_text("default")};
    struct slice bytes;
    struct reader body;
    struct error_row row;
    command_encode_search(fx_query(fx), QUERY_ERROR_TYPES, &query);
    assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
    reader_init(&body, bytes);
    assert_int_equal(read_u16(&body), 1);
    assert_true(error_row_next(&body, &row));
    return row;
}

TEST(an_error_is_grouped_by_its_type)
{
    struct fixture *fx = *state;
    (void)fx_open(fx, SESSION);
    fail_job(fx, 1, "mail", "Timeout: after 30s");
    assert_true(slice_equal(first_type(fx).error, slice_text("1:Timeout")));
}

TEST(long_errors_use_up_the_budget_of_a_page)
{
    struct fixture *fx = *state;
    const struct query_search other = {.state = KTH_JOB_DISCARDED, .error = slice_text("other")};
    char reason[KTH_REASON_MAX] = "";
    memset(reason, 'x', sizeof reason - 1);
    (void)fx_open(fx, SESSION);
    for (uint64_t n = 1; n <= 600; n++) {
        fail_job(fx, n, "mail", reason);
    }
    assert_in_range(first_type(fx).count, 400, 599);
    assert_int_equal(search(fx, other).pages, 2);
}

struct seen {
    uint32_t count;
    struct fsm_transition last;
    char error[32];
};

static void see(void *context, const struct fsm_transition *move)
{
    struct seen *seen = context;
    seen->count++;
    seen->last = *move;
    memcpy(seen->error, move->error.data == NULL ? (const uint8_t *)"" : move->error.data,
           move->error.size);
    seen->error[move->error.size] = '\0';
}

TEST(an_observer_is_told_each_move_with_its_times)
{
    struct fixture *fx = *state;
    struct seen seen = {.count = 0};
    struct claimed claimed;
    (void)fx_open(fx, SESSION);
    fsm_observe(fx->fsm, see, &seen);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    uint64_t enqueued_ms = seen.last.at_ms;
    assert_int_equal(seen.last.event, KTH_EVENT_ENQUEUED);
    assert_int_equal(seen.last.since_ms, 0);
    fx_pass(fx, 3000);
    assert_int_equal(fx_claim(fx, SESSION, ++claim_no, 1, &claimed), KTH_OK);
    uint64_t claimed_ms = seen.last.at_ms;
    assert_int_equal(seen.last.event, KTH_EVENT_CLAIMED);
    assert_int_equal(seen.last.since_ms, enqueued_ms);
    fx_pass(fx, 2000);
    assert_int_equal(fx_fail(fx, 1, claimed.job[0].token, "no"), KTH_OK);
    assert_int_equal(seen.count, 3);
    assert_int_equal(seen.last.since_ms, claimed_ms);
    assert_int_equal(seen.last.state, KTH_JOB_RETRYABLE);
    assert_string_equal(seen.error, "no");
    fsm_observe(fx->fsm, NULL, NULL);
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    assert_int_equal(seen.count, 3);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
