/* test_visibility.c - Tests that no response reveals anything from queues that the user cannot
 * see. */
#include <stdio.h>

#include "raft_fsm/command/types/error_worker.h"
#include "raft_fsm/view/visibility.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define OPEN   1u /* a job in "mail.in", and the batch whose job goes there */
#define SECRET 2u /* the same in "secret" */
#define NOBODY 99u

/* Sees what begins with "mail.", by some verbs; or everything. */
struct limited {
    struct fsm_visibility visible;
    uint8_t verbs;
    bool all;
};

static bool sees(const struct fsm_visibility *visible, struct slice name, uint8_t verbs)
{
    const struct limited *limited = (const struct limited *)visible;
    if ((limited->verbs & verbs) == 0) return false;
    return limited->all || (name.size > 5 && memcmp(name.data, "mail.", 5) == 0);
}

static struct limited seer(uint8_t verbs)
{
    if ((verbs & COMMAND_VERB_INSPECT) != 0) verbs |= COMMAND_VERB_MONITOR;
    return (struct limited){.visible = {.sees = sees, .user = slice_text("ci")}, .verbs = verbs};
}

/* The answer to what fx_query() was given. */
static struct slice ask(struct fixture *fx, const struct limited *as)
{
    buffer_clear(&fx->answer);
    fsm_query(fx->fsm, buffer_slice(&fx->query), as == NULL ? NULL : &as->visible, &fx->answer);
    assert_false(fx->answer.failed);
    return buffer_slice(&fx->answer);
}

static void later_job(struct buffer *job, const char *queue)
{
    const struct job_spec spec = {.queue = slice_text(queue), .worker = slice_text("w")};
    buffer_init(job, KTH_COMMAND_BYTES_MAX);
    schedule_job_encode(job, &spec);
}

/* In @queue: job @n is available and 10 + @n discarded; a batch @n, and a schedule called @queue. */
static void fill(struct fixture *fx, uint64_t n, const char *queue)
{
    struct buffer job;
    later_job(&job, queue);
    struct job_spec spec = fx_spec(10 + n);
    const struct kth_id dead = fx_id(10 + n);
    struct claimed claimed;
    const struct command_claim claim = {
        .session = fx_id(9),
        .claim_no = n,
        .count_max = 1,
        .queue_count = 1,
        .queues = {slice_text(queue)},
    };
    spec.queue = slice_text(queue);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_claim_with(fx, &claim, &claimed), KTH_OK);
    const struct command_fail fail = {
        .id = dead, .token = claimed.job[0].token, .flags = FAIL_PERMANENT};
    assert_int_equal(fx_fail_with(fx, &fail), KTH_OK);
    struct buffer options;
    buffer_init(&options, 64);
    job_unique_put(&options, &(struct job_unique){.key = spec.queue, .until = KTH_UNIQUE_DONE});
    spec.id = fx_id(n);
    spec.options = buffer_slice(&options);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    buffer_release(&options);
    const struct command_batch_open batch = {.id = fx_id(n), .job = buffer_slice(&job)};
    command_encode_batch_open(fx_next(fx), &batch);
    assert_int_equal(fx_apply(fx), KTH_OK);
    const struct command_schedule_set schedule = {
        .name = slice_text(queue), .cron = slice_text("@daily"), .job = buffer_slice(&job)};
    command_encode_schedule_set(fx_next(fx), &schedule);
    assert_int_equal(fx_apply(fx), KTH_OK);
    buffer_release(&job);
}

static int setup(void **state)
{
    struct fixture *fx = fixture_new(NULL);
    command_encode_level(fx_next(fx), &(struct command_level){2});
    assert_int_equal(fx_apply(fx), KTH_OK);
    (void)fx_open(fx, 9);
    fill(fx, OPEN, "mail.in");
    fill(fx, SECRET, "secret");
    *state = fx;
    return 0;
}

static void preview_deletion(struct buffer *to, struct slice name)
{
    struct buffer command;
    buffer_init(&command, 64);
    command_encode_schedule_name(&command, COMMAND_SCHEDULE_DELETE, name);
    command_encode_query_preview(to, &(struct query_preview){.command = buffer_slice(&command)});
    buffer_release(&command);
}

/* Asks for job, batch, queue or schedule @n, @name; false: for nothing of the kind. */
static bool ask_for_one(struct buffer *to, uint16_t type, uint64_t n, struct slice name)
{
    const struct query_wait wait = {.id = fx_id(n), .wait_ms = 1000};
    const struct query_batch batch = {.id = fx_id(n), .wait_ms = 1000};
    const struct query_job job = {.id = fx_id(n)};
    const struct query_jobs jobs = {.queue = name, .limit = 9, .state = KTH_JOB_AVAILABLE};
    const struct query_dead dead = {.limit = 9, .filter.queue = name};
    const struct query_events events = {.limit = 9, .wait_ms = 1000, .queue = name};
    const struct command_queue_name queue = {.queue = name};
    const struct query_search search = {.queue = name, .limit = 9, .state = KTH_JOB_DISCARDED};
    const struct query_find find = {.search = search};
    const struct batch_members members = {.id = fx_id(n), .limit = 9};
    switch (type) {
    case QUERY_WAIT: command_encode_query_wait(to, &wait); return true;
    case QUERY_BATCH: command_encode_query_batch(to, &batch); return true;
    case QUERY_JOB: command_encode_query_job(to, &job); return true;
    case QUERY_EXPORT:
        command_encode_query_export(to, &(struct query_export){.id = job.id});
        return true;
    case QUERY_JOB_ROW:
        command_encode_query_job_row(to, &(struct query_job_row){.id = job.id});
        return true;
    case QUERY_CHECKPOINT:
        command_encode_query_checkpoint(to, &(struct query_checkpoint){job.id});
        return true;
    case QUERY_JOBS: command_encode_query_jobs(to, &jobs); return true;
    case QUERY_DEAD: command_encode_query_dead(to, &dead); return true;
    case QUERY_EVENTS: command_encode_query_events(to, &events); return true;
    case QUERY_SEARCH:
    case QUERY_ERROR_TYPES:
    case QUERY_ERRORS: command_encode_search(to, type, &search); return true;
    case QUERY_CAUSE:
        command_encode_query_cause(to, &(struct query_cause){.id = job.id});
        return true;
    case QUERY_DOWNSTREAM:
        command_encode_query_downstream(to, &(struct query_downstream){.id = job.id});
        return true;
    case QUERY_CAUSES:
        command_encode_query_causes(to, &(struct query_causes){.limit = 9, .queue = name});
        return true;
    case QUERY_GROUPS:
        command_encode_query_groups(to, &(struct query_groups){.limit = 9, .queue = name});
        return true;
    case QUERY_QUEUE_FACTS:
        command_encode_query_queue_facts(to,
                                         &(struct query_queue_facts){.queue = name, .limit = 9});
        return true;
    case QUERY_FIND: command_encode_query_find(to, &find); return true;
    case QUERY_SELECT:
        command_encode_query_select(
            to, &(struct query_select){.where = {.states = STATES_ALL, .by = search}, .limit = 9});
        return true;
    case QUERY_PREVIEW: preview_deletion(to, name); return true;
    case QUERY_DEPENDENTS:
        command_encode_query_dependents(to, &(struct query_dependents){.queue = name});
        return true;
    case QUERY_HOLDER:
        command_encode_query_holder(to, &(struct query_holder){.key = name});
        return true;
    case QUERY_MEMBERSHIP:
        command_encode_query_membership(
            to, &(struct query_membership){members.id, slice_of(job.id.bytes, KTH_ID_BYTES)});
        return true;
    case QUERY_RESULTS:
    case QUERY_BEFORE:
    case QUERY_MEMBERS: command_encode_batch_members(to, type, &members); return true;
    case QUERY_PAUSE:
    case QUERY_QUEUE: command_encode_queue_name(to, type, &queue); return true;
    case QUERY_SCHEDULE: command_encode_schedule_name(to, type, name); return true;
    default: return false;
    }
}

/* Asks for all that there is of a kind. */
static void ask_for_all(struct buffer *to, uint16_t type)
{
    const struct query_page page = {.limit = 100};
    switch (type) {
    case QUERY_USAGE:
    case QUERY_STATS: command_encode_query_plain(to, type); break;
    case QUERY_WISH: command_encode_query_wish(to, &(struct query_wish){fx_id(SECRET)}); break;
    case QUERY_QUEUES:
    case QUERY_WORKERS:
    case QUERY_USERS:
    case QUERY_SCHEDULES:
    case QUERY_BATCHES: command_encode_query_page(to, type, &page); break;
    default:
        fail_msg("say here how query '%s' is asked, and what may not be in its answer",
                 command_info(type)->name);
    }
}

static const uint16_t types[] = {
#define X(type, ...) type,
    QUERY_TABLE(X)
#undef X
};

#define TYPE_COUNT (sizeof(types) / sizeof(types[0]))

static bool waits(struct fixture *fx, const struct limited *as)
{
    struct command query;
    uint64_t cursor;
    assert_int_equal(command_decode(buffer_slice(&fx->query), &query, NULL), KTH_OK);
    return fsm_query_waits(fx->fsm, &query, &as->visible, &cursor);
}

TEST(what_may_not_be_seen_is_answered_as_what_is_not_there)
{
    struct fixture *fx = *state;
    const struct limited as = seer(COMMAND_VERB_INSPECT);
    struct buffer unknown;
    buffer_init(&unknown, KTH_RESULT_BYTES_MAX);
    unsigned asked = 0;
    for (size_t i = 0; i < TYPE_COUNT; i++) {
        if (!ask_for_one(fx_query(fx), types[i], NOBODY, slice_text("nobody"))) continue;
        struct slice answer = ask(fx, &as);
        bool is_held = waits(fx, &as);
        buffer_clear(&unknown);
        buffer_put(&unknown, answer.data, answer.size);
        (void)ask_for_one(fx_query(fx), types[i], SECRET, slice_text("secret"));
        assert_true(slice_equal(ask(fx, &as), buffer_slice(&unknown)));
        assert_int_equal(waits(fx, &as), is_held);
        assert_false(slice_equal(ask(fx, NULL), buffer_slice(&unknown)));
        (void)ask_for_one(fx_query(fx), types[i], OPEN, slice_text("mail.in"));
        assert_false(slice_equal(ask(fx, &as), buffer_slice(&unknown)));
        asked++;
    }
    assert_int_equal(asked, 29);
    buffer_release(&unknown);
}

static bool has(struct slice text, const void *part, size_t size)
{
    return memmem(text.data, text.size, part, size) != NULL;
}

TEST(no_list_has_a_word_of_what_may_not_be_seen)
{
    struct fixture *fx = *state;
    const struct limited as = seer(COMMAND_VERB_INSPECT);
    const struct kth_id hidden[] = {fx_id(SECRET), fx_id(10 + SECRET)};
    for (size_t i = 0; i < TYPE_COUNT; i++) {
        bool one = ask_for_one(fx_query(fx), types[i], SECRET, slice_of(NULL, 0));
        bool lists = types[i] == QUERY_DEAD || types[i] == QUERY_EVENTS ||
                     types[i] == QUERY_QUEUE_FACTS || types[i] == QUERY_CAUSES;
        if (one && !lists) continue;
        if (!one) ask_for_all(fx_query(fx), types[i]);
        struct slice answer = ask(fx, NULL);
        bool is_listed = has(answer, "secret", 6);
        bool totals = types[i] == QUERY_STATS || types[i] == QUERY_USAGE ||
                      types[i] == QUERY_WORKERS || types[i] == QUERY_USERS ||
                      types[i] == QUERY_WISH;
        assert_int_equal(is_listed, !totals); /* the test would find it */
        answer = ask(fx, &as);
        assert_false(has(answer, "secret", 6));
        assert_false(has(answer, hidden[0].bytes, KTH_ID_BYTES));
        assert_false(has(answer, hidden[1].bytes, KTH_ID_BYTES));
        assert_int_equal(has(answer, "mail.in", 7), is_listed);
    }
}

TEST(of_a_batch_only_members_in_queues_that_are_seen_are_listed)
{
    struct fixture *fx = *state;
    const struct limited as = seer(COMMAND_VERB_INSPECT);
    const struct kth_id batch = fx_id(OPEN);
    const struct kth_id members[] = {fx_id(70), fx_id(71)};
    struct buffer options;
    buffer_init(&options, 64);
    job_option_put(&options, JOB_OPTION_BATCH, slice_of(batch.bytes, KTH_ID_BYTES));
    for (size_t i = 0; i < 2; i++) {
        struct job_spec spec = fx_spec(70 + i);
        spec.queue = slice_text(i == 0 ? "mail.in" : "secret");
        spec.options = buffer_slice(&options);
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    }
    (void)ask_for_one(fx_query(fx), QUERY_MEMBERS, OPEN, slice_of(NULL, 0));
    assert_true(has(ask(fx, NULL), members[1].bytes, KTH_ID_BYTES));
    assert_true(has(ask(fx, &as), members[0].bytes, KTH_ID_BYTES));
    assert_false(has(ask(fx, &as), members[1].bytes, KTH_ID_BYTES));
    buffer_release(&options);
}

static bool has_dependents(struct fixture *fx, const char *queue, const struct limited *as)
{
    struct result_header header;
    struct dependents_result result;
    (void)ask_for_one(fx_query(fx), QUERY_DEPENDENTS, 0, slice_text(queue));
    assert_int_equal(result_decode(ask(fx, as), &header), KTH_OK);
    assert_int_equal(dependents_result_decode(header.body, &result), KTH_OK);
    return result.may_exist;
}

TEST(a_scheduled_dependent_is_reported_only_for_its_own_visible_queue)
{
    struct fixture *fx = *state;
    const struct limited as = seer(COMMAND_VERB_INSPECT);
    const struct kth_id upstream = fx_id(OPEN);
    uint8_t after[1 + KTH_ID_BYTES] = {JOB_AFTER_RUN};
    struct job_spec spec = fx_spec(70);
    struct buffer options;
    memcpy(after + 1, upstream.bytes, KTH_ID_BYTES);
    buffer_init(&options, 64);
    job_option_put(&options, JOB_OPTION_AFTER, slice_of(after, sizeof after));
    spec.queue = slice_text("secret");
    spec.options = buffer_slice(&options);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    buffer_release(&options);
    assert_true(has_dependents(fx, "secret", NULL));
    assert_true(has_dependents(fx, "", NULL));
    assert_false(has_dependents(fx, "mail.in", NULL));
    assert_false(has_dependents(fx, "", &as));
    (void)ask_for_one(fx_query(fx), QUERY_DOWNSTREAM, OPEN, slice_of(NULL, 0));
    assert_true(has(ask(fx, NULL), spec.id.bytes, KTH_ID_BYTES));
    assert_false(has(ask(fx, &as), spec.id.bytes, KTH_ID_BYTES));
    command_encode_cancel(fx_next(fx), &(struct command_cancel){.id = upstream});
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_false(has_dependents(fx, "", NULL));
}

/* Enqueues job @n after job @upstream. */
static void enqueue_after(struct fixture *fx, uint64_t n, const char *queue, uint64_t upstream)
{
    const struct kth_id id = fx_id(upstream);
    struct job_spec spec = fx_spec(n);
    struct buffer options;
    buffer_init(&options, 64);
    job_after_put(&options, JOB_AFTER_CANCEL, &id, 1);
    spec.queue = slice_text(queue);
    spec.options = buffer_slice(&options);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    buffer_release(&options);
}

/* Stops job 70 in "secret" by cancelling job OPEN, which stops job 71 in "mail.in". */
static void stop_chain(struct fixture *fx)
{
    command_encode_level(fx_next(fx), &(struct command_level){FEATURE_RESUMES});
    assert_int_equal(fx_apply(fx), KTH_OK);
    enqueue_after(fx, 70, "secret", OPEN);
    enqueue_after(fx, 71, "mail.in", 70);
    command_encode_cancel(fx_next(fx), &(struct command_cancel){.id = fx_id(OPEN)});
    assert_int_equal(fx_apply(fx), KTH_OK);
}

/* Returns true if the response to the prepared query has a job that was stopped by @cause. */
static bool shows_link(struct fixture *fx, const struct limited *as, struct kth_id cause)
{
    uint8_t option[4 + JOB_LINK_BYTES] = {JOB_OPTION_LINK, 0, JOB_LINK_BYTES};
    (void)job_link_encode(&(struct job_link){cause, LINK_NEEDS, .resumes = true}, option + 4);
    return has(ask(fx, as), option, sizeof option);
}

TEST(a_link_is_shown_on_request_and_names_only_a_visible_job)
{
    static const uint16_t linked[] = {QUERY_JOB,    QUERY_JOB_ROW, QUERY_WAIT,
                                      QUERY_SEARCH, QUERY_FIND,    QUERY_JOBS};
    struct fixture *fx = *state;
    const struct limited as = seer(COMMAND_VERB_INSPECT);
    const struct query_search search = {
        .queue = slice_text("mail.in"), .limit = 9, .state = KTH_JOB_CANCELLED};
    const struct query_jobs jobs = {.queue = search.queue, .limit = 9, .state = search.state};
    stop_chain(fx);
    for (size_t i = 0; i < sizeof linked / sizeof *linked; i++) {
        struct buffer *to = fx_query(fx);
        switch (linked[i]) {
        case QUERY_SEARCH: command_encode_search(to, QUERY_SEARCH, &search); break;
        case QUERY_FIND:
            command_encode_query_find(to, &(struct query_find){.search = search});
            break;
        case QUERY_JOBS: command_encode_query_jobs(to, &jobs); break;
        default: (void)ask_for_one(to, linked[i], 71, search.queue);
        }
        query_raise_version(to, 0);
        assert_false(shows_link(fx, NULL, fx_id(70)));
        query_want_links(to, true);
        assert_true(shows_link(fx, NULL, fx_id(70)));
        assert_true(shows_link(fx, &as, (struct kth_id){{0}}));
    }
}

TEST(a_cause_and_the_dependents_show_links_only_on_request_and_name_only_visible_jobs)
{
    struct fixture *fx = *state;
    const struct limited as = seer(COMMAND_VERB_INSPECT);
    const struct kth_id secret = fx_id(70);
    stop_chain(fx);
    for (int i = 0; i < 2; i++) {
        (void)ask_for_one(fx_query(fx), i == 0 ? QUERY_CAUSE : QUERY_DOWNSTREAM, i == 0 ? 71 : OPEN,
                          slice_of(NULL, 0));
        assert_false(has(ask(fx, NULL), secret.bytes, KTH_ID_BYTES));
        query_want_links(&fx->query, true);
        assert_true(has(ask(fx, NULL), secret.bytes, KTH_ID_BYTES));
        assert_false(has(ask(fx, &as), secret.bytes, KTH_ID_BYTES));
        assert_false(has(ask(fx, &as), "secret", 6));
    }
}

/* Enqueues job @n with a call time, so that it is stored even as a duplicate. */
static void enqueue_relayed(struct fixture *fx, uint64_t n)
{
    uint8_t called[8];
    struct job_spec spec = fx_spec(n);
    struct buffer options;
    buffer_init(&options, 64);
    put_u64(called, fx->wall_ms);
    job_unique_put(&options,
                   &(struct job_unique){.key = slice_text("k"), .until = KTH_UNIQUE_DONE});
    job_option_put(&options, JOB_OPTION_CALLED_AT, slice_of(called, sizeof called));
    spec.queue = slice_text("mail.in");
    spec.options = buffer_slice(&options);
    (void)fx_enqueue_spec(fx, &spec);
    buffer_release(&options);
}

TEST(the_error_of_a_duplicate_names_only_a_visible_holder)
{
    static const uint16_t with_errors[] = {QUERY_JOB,        QUERY_JOB_ROW, QUERY_WAIT,
                                           QUERY_EXPORT,     QUERY_SEARCH,  QUERY_ERRORS,
                                           QUERY_ERROR_TYPES};
    struct fixture *fx = *state;
    const struct limited as = seer(COMMAND_VERB_INSPECT);
    const struct query_search search = {
        .queue = slice_text("mail.in"), .limit = 9, .state = KTH_JOB_CANCELLED};
    const struct kth_id holder = fx_id(70);
    const struct command_change move = {
        .id = holder, .mask = CHANGE_QUEUE, .queue = slice_text("secret")};
    char id[KTH_ID_TEXT_SIZE];
    kth_id_format(&holder, id);
    command_encode_level(fx_next(fx), &(struct command_level){FSM_LEVEL});
    assert_int_equal(fx_apply(fx), KTH_OK);
    enqueue_relayed(fx, 70);
    enqueue_relayed(fx, 71);
    (void)ask_for_one(fx_query(fx), QUERY_JOB, 71, search.queue);
    assert_true(has(ask(fx, &as), id, strlen(id)));
    command_encode_change(fx_next(fx), &move);
    assert_int_equal(fx_apply(fx), KTH_OK);
    for (size_t i = 0; i < sizeof with_errors / sizeof *with_errors; i++) {
        if (i < 4) {
            (void)ask_for_one(fx_query(fx), with_errors[i], 71, search.queue);
        } else {
            command_encode_search(fx_query(fx), with_errors[i], &search);
        }
        assert_true(has(ask(fx, NULL), id, strlen(id)));
        assert_false(has(ask(fx, &as), id, strlen(id)));
    }
}

TEST(totals_are_for_who_sees_all_queues)
{
    struct fixture *fx = *state;
    static const uint16_t totals[] = {QUERY_STATS, QUERY_USAGE, QUERY_WORKERS};
    struct limited as = seer(COMMAND_VERB_INSPECT);
    struct result_header header;
    for (unsigned i = 0; i < 6; i++) {
        as.all = i >= 3;
        ask_for_all(fx_query(fx), totals[i % 3]);
        assert_int_equal(result_decode(ask(fx, &as), &header), KTH_OK);
        assert_int_equal(header.status, as.all ? KTH_OK : KTH_ERR_REFUSED);
    }
}

TEST(who_claims_may_look_at_a_job_and_who_enqueues_may_wait_for_it)
{
    struct fixture *fx = *state;
    static const struct {
        uint16_t type;
        uint8_t verbs;
        enum kth_status status;
    } cases[] = {
        {QUERY_JOB, COMMAND_VERB_CLAIM, KTH_OK},
        {QUERY_JOB, COMMAND_VERB_ENQUEUE, KTH_ERR_NOT_FOUND},
        {QUERY_WAIT, COMMAND_VERB_ENQUEUE, KTH_OK},
        {QUERY_WAIT, COMMAND_VERB_CLAIM, KTH_ERR_NOT_FOUND},
        {QUERY_BATCH, COMMAND_VERB_ENQUEUE, KTH_OK},
        {QUERY_BATCH, COMMAND_VERB_CLAIM, KTH_ERR_NOT_FOUND},
        {QUERY_RESULTS, COMMAND_VERB_CLAIM, KTH_OK},
        {QUERY_RESULTS, COMMAND_VERB_ENQUEUE, KTH_ERR_NOT_FOUND},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct limited as = seer(cases[i].verbs);
        struct result_header header;
        (void)ask_for_one(fx_query(fx), cases[i].type, OPEN, slice_text(""));
        assert_int_equal(result_decode(ask(fx, &as), &header), KTH_OK);
        assert_int_equal(header.status, cases[i].status);
    }
}

TEST(who_may_only_enqueue_waits_for_a_result_and_reads_no_arguments)
{
    struct fixture *fx = *state;
    struct job_spec spec = fx_spec(50);
    struct buffer options;
    buffer_init(&options, 64);
    job_option_put(&options, JOB_OPTION_META, slice_text("hidden meta"));
    spec.queue = slice_text("mail.in");
    spec.args = slice_text("hidden args");
    spec.options = buffer_slice(&options);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    for (unsigned reads = 0; reads < 2; reads++) {
        const struct limited as =
            seer(reads ? COMMAND_VERB_INSPECT_OR_ENQUEUE : COMMAND_VERB_ENQUEUE);
        (void)ask_for_one(fx_query(fx), QUERY_WAIT, 50, slice_text(""));
        struct slice answer = ask(fx, &as);
        assert_true(has(answer, spec.id.bytes, KTH_ID_BYTES));
        assert_int_equal(has(answer, "hidden args", 11), reads);
        assert_int_equal(has(answer, "hidden meta", 11), reads);
    }
    buffer_release(&options);
}

TEST(a_batch_that_makes_no_job_is_found_by_its_id_and_listed_for_who_sees_all)
{
    struct fixture *fx = *state;
    const struct kth_id id = fx_id(77);
    struct limited as = seer(COMMAND_VERB_INSPECT);
    struct result_header header;
    struct slice queue;
    command_encode_batch_open(fx_next(fx), &(struct command_batch_open){.id = id});
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_true(fsm_batch_queue(fx->fsm, &id, &queue));
    assert_int_equal(queue.size, 0);
    (void)ask_for_one(fx_query(fx), QUERY_BATCH, 77, queue);
    assert_int_equal(result_decode(ask(fx, &as), &header), KTH_OK);
    assert_int_equal(header.status, KTH_OK);
    ask_for_all(fx_query(fx), QUERY_BATCHES);
    assert_false(has(ask(fx, &as), id.bytes, KTH_ID_BYTES));
    as.all = true;
    assert_true(has(ask(fx, &as), id.bytes, KTH_ID_BYTES));
}

/* --- pages that end among what may not be seen --- */

#define HIDDEN (VISIBILITY_ROWS_MAX + 500u)

/* One job in each of the queues "hidden00000" and so on. */
static void make_hidden_queues(struct fixture *fx)
{
    char name[16];
    fx->unchecked = true;
    for (uint32_t n = 0; n < HIDDEN; n++) {
        struct job_spec spec = fx_spec(1000 + n);
        spec.queue =
            slice_of(name, (size_t)snprintf(name, sizeof(name), "hidden%05u", (unsigned)n));
        command_encode_enqueue(fx_next(fx), &spec, 1);
        if (n % 1000 == 999 || n + 1 == HIDDEN) assert_int_equal(fx_apply(fx), KTH_OK);
    }
}

/* The next page of queues; how many there are on it. */
static uint32_t next_queues(struct fixture *fx, const struct limited *as, struct fx_cursor *cursor)
{
    struct result_header header;
    struct reader body;
    struct queue_row row;
    const struct query_page page = {.limit = 100, .cursor = slice_of(cursor->bytes, cursor->size)};
    command_encode_query_page(fx_query(fx), QUERY_QUEUES, &page);
    assert_int_equal(result_decode(ask(fx, as), &header), KTH_OK);
    reader_init(&body, header.body);
    uint32_t count = read_u16(&body);
    for (uint32_t i = 0; i < count; i++) {
        assert_true(queue_row_next(&body, &row));
        assert_true(sees(&as->visible, row.name, COMMAND_VERB_INSPECT));
    }
    fx_keep_cursor(&body, cursor);
    return count;
}

TEST(a_page_of_queues_ends_early_and_goes_on_without_naming_where)
{
    struct fixture *fx = *state;
    const struct limited as = seer(COMMAND_VERB_INSPECT);
    struct fx_cursor first = {.size = 0};
    make_hidden_queues(fx);
    uint64_t before = fsm_steps(fx->fsm);
    assert_int_equal(next_queues(fx, &as, &first), 0);
    assert_true(fsm_steps(fx->fsm) - before <= VISIBILITY_ROWS_MAX);
    assert_true(first.size > 0);
    assert_false(has(slice_of(first.bytes, first.size), "hidden", 6));
    struct fx_cursor cursor = first;
    before = fsm_steps(fx->fsm);
    assert_int_equal(next_queues(fx, &as, &cursor), 1);
    assert_true(fsm_steps(fx->fsm) - before < 1000); /* it did not begin anew */
    assert_int_equal(cursor.size, 0);

    /* The queue at which the page ended goes, and another one gets its number. */
    char name[16];
    (void)snprintf(name, sizeof(name), "hidden%05u", VISIBILITY_ROWS_MAX - 1);
    assert_int_equal(fx_cancel(fx, 1000 + VISIBILITY_ROWS_MAX - 1, 0), KTH_OK);
    const struct kth_id job = fx_id(1000 + VISIBILITY_ROWS_MAX - 1);
    command_encode_delete(fx_next(fx), &(struct command_delete){.id = job});
    assert_int_equal(fx_apply(fx), KTH_OK);
    const struct command_queue_name gone = {.queue = slice_text(name)};
    command_encode_queue_name(fx_next(fx), COMMAND_QUEUE_DELETE, &gone);
    assert_int_equal(fx_apply(fx), KTH_OK);
    struct job_spec spec = fx_spec(500);
    spec.queue = slice_text("zoo");
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    uint32_t seen = 0;
    for (cursor = first; cursor.size > 0;) {
        seen += next_queues(fx, &as, &cursor);
    }
    assert_int_equal(seen, 1);
}

/* Discards @count jobs of "hidden". */
static void make_hidden_dead(struct fixture *fx, uint32_t count)
{
    const uint32_t at_once = 500;
    (void)fx_open(fx, 8);
    fx->unchecked = true;
    for (uint32_t n = 0; n < count; n += at_once) {
        for (uint32_t i = 0; i < at_once; i++) {
            struct job_spec spec = fx_spec(1000 + n + i);
            spec.queue = slice_text("hidden");
            command_encode_enqueue(fx_next(fx), &spec, 1);
        }
        assert_int_equal(fx_apply(fx), KTH_OK);
        const struct command_claim claim = {
            .session = fx_id(8),
            .claim_no = 1 + n,
            .count_max = at_once,
            .queue_count = 1,
            .queues = {slice_text("hidden")},
        };
        command_encode_claim(fx_next(fx), &claim);
        assert_int_equal(fx_apply(fx), KTH_OK);
        uint64_t last = fx->fsm->core.token;
        for (uint32_t i = 0; i < at_once; i++) {
            const struct command_fail fail = {.id = fx_id(1000 + n + i),
                                              .token = last - at_once + 1 + i,
                                              .flags = FAIL_PERMANENT};
            command_encode_fail(fx_next(fx), &fail);
        }
        assert_int_equal(fx_apply(fx), KTH_OK);
    }
}

TEST(the_worker_of_an_error_requires_the_inspect_permission)
{
    struct fixture *fx = *state;
    const struct limited inspector = seer(COMMAND_VERB_INSPECT);
    const struct limited worker = seer(COMMAND_VERB_CLAIM);
    command_encode_level(fx_next(fx), &(struct command_level){FEATURE_ERROR_WORKERS});
    assert_int_equal(fx_apply(fx), KTH_OK);
    fill(fx, 3, "mail.out");
    command_encode_query_job(fx_query(fx), &(struct query_job){.id = fx_id(13)});
    command_raise_version(&fx->query, QUERY_VERSION_WORKERS);
    assert_true(has(ask(fx, &inspector), "host", 4));
    assert_true(has(ask(fx, &worker), "mail.out", 8));
    assert_false(has(ask(fx, &worker), "host", 4));
}

TEST(a_page_of_discarded_jobs_ends_early_and_goes_on_without_naming_where)
{
    struct fixture *fx = *state;
    const struct limited as = seer(COMMAND_VERB_INSPECT);
    struct fx_cursor cursor = {.size = 0};
    struct result_header header;
    struct reader body;
    make_hidden_dead(fx, VISIBILITY_ROWS_MAX + 500);
    fill(fx, 3, "mail.out");
    uint32_t pages = 0;
    uint32_t rows = 0;
    do {
        const struct query_dead query = {.limit = 100,
                                         .cursor = slice_of(cursor.bytes, cursor.size)};
        command_encode_query_dead(fx_query(fx), &query);
        uint64_t before = fsm_steps(fx->fsm);
        assert_int_equal(result_decode(ask(fx, &as), &header), KTH_OK);
        assert_int_equal(header.status, KTH_OK);
        assert_true(fsm_steps(fx->fsm) - before < (pages == 0 ? VISIBILITY_ROWS_MAX + 100 : 1000));
        reader_init(&body, header.body);
        for (uint32_t left = read_u16(&body); left > 0; left--, rows++) {
            (void)read_slice32(&body);
        }
        fx_keep_cursor(&body, &cursor);
        for (uint64_t n = 1000; n < 1000 + VISIBILITY_ROWS_MAX + 500 && cursor.size > 0; n++) {
            const struct kth_id id = fx_id(n);
            assert_false(has(slice_of(cursor.bytes, cursor.size), id.bytes, KTH_ID_BYTES));
        }
        pages++;
    } while (cursor.size > 0);
    assert_int_equal(pages, 2);
    assert_int_equal(rows, 2);
}

EACH_TEST_WITH(setup, fixture_teardown)
