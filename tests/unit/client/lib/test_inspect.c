/* test_inspect.c - Tests the operator calls against a scripted node: fields are sent unchanged,
 * and purges and dead-letter actions resume where they stopped. */
#include <kathikon/groups.h>

#include "client/lib/calls/paused_queues.h"
#include "tests/support/fake_server.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"
#include "tests/unit/client/lib/handles.h"

struct script {
    uint32_t calls;
    uint16_t wrong; /* the first call whose command is not as it should be; 0: none */
};

static void expect(struct script *script, bool right)
{
    if (!right && script->wrong == 0) script->wrong = (uint16_t)script->calls;
}

static void answer_queue(struct buffer *to)
{
    struct queue_result queue = {
        .row = {.name = slice_text("mail"), .counts = {0, 1, 2, 3, 4, 5, 6, 7}},
        .settings = {.paused = 1, .rate_count = 9, .rate_period_ms = 1000},
        .rate_left = 4,
    };
    queue_result_encode(to, &queue);
}

static void answer_purge(struct script *script, const struct command_queue_purge *purge,
                         struct buffer *to)
{
    bool first = script->calls == 1;
    expect(script, purge->order_max == (first ? 0 : 77) && purge->state == KTH_JOB_DISCARDED &&
                       purge->limit == 10 && purge->before_ms == 5);
    struct purge_result result = {.removed = 10, .left = 3, .order_max = 77, .more = first};
    purge_result_encode(to, &result);
}

static void answer_dead(struct script *script, const struct command_dead *dead, struct buffer *to)
{
    bool first = script->calls == 1;
    struct slice cursor = first ? slice_of(NULL, 0) : slice_text("here");
    expect(script, dead->action == DEAD_RETRY && dead->order_max == (first ? 0 : 88) &&
                       slice_equal(dead->cursor, cursor) &&
                       slice_equal(dead->filter.error, slice_text("refused")) &&
                       slice_equal(dead->filter.queue, slice_text("mail")) &&
                       dead->filter.worker.size == 0);
    struct dead_result result = {.done = 6, .order_max = 88};
    if (first) result.cursor = slice_text("here");
    dead_result_encode(to, &result);
}

static void answer_sessions(struct script *script, const struct query_page *page, struct buffer *to)
{
    struct session_row row = {
        .id = {{9}},
        .number = 12,
        .name = slice_text("mailer"),
        .host = slice_text("box-1"),
        .pid = 4711,
        .ttl_ms = 60000,
        .leases = 3,
        .opened_at_ms = 99,
    };
    bool first = script->calls == 1;
    expect(script, page->limit == 10 && page->cursor.size == (first ? 0 : 4));
    buffer_put_u16(to, 1);
    session_row_encode(to, &row);
    buffer_put_slice16(to, slice_text(first ? "more" : ""));
}

static void node(struct fake_server *server, const struct fake_request *request, uint32_t number,
                 struct fake_reply *reply)
{
    struct script *script = server->context;
    struct command command;
    fake_good(server, request, number, reply);
    if (command_decode(slice_of(request->bytes, request->size), &command, NULL) != KTH_OK) return;
    script->calls++;
    struct buffer *to = &reply->result;
    buffer_clear(to);
    size_t begin = result_begin(to, command.type);
    struct kth_queue_settings meant = {.paused = 0};
    switch (command.type) {
    case COMMAND_QUEUE_SET:
        queue_settings_copy(&meant, &command.queue_set.settings, command.queue_set.mask);
        expect(script, command.queue_set.mask == (KTH_QUEUE_RATE | KTH_QUEUE_PAUSED) &&
                           meant.rate_count == 9 && meant.lease_ms == 0);
        answer_queue(to);
        break;
    case COMMAND_QUEUE_PAUSE:
        expect(script, slice_equal(command.queue_pause.reason, slice_text("it moves")));
        answer_queue(to);
        break;
    case COMMAND_GROUP_RESUME:
        expect(script, slice_equal(command.group_resume.queue, slice_text("mail")) &&
                           slice_equal(command.group_resume.group, slice_text("shop 7")));
        break;
    case QUERY_PAUSE:
        pause_result_encode(to, &(struct pause_result){.since_ms = 5,
                                                       .reason = slice_text("it moves"),
                                                       .by = slice_text("ada")});
        break;
    case QUERY_QUEUE:
        if (!slice_equal(command.queue_name.queue, slice_text("malformed"))) answer_queue(to);
        break;
    case COMMAND_QUEUE_PURGE: answer_purge(script, &command.queue_purge, to); break;
    case QUERY_WORKERS: answer_sessions(script, &command.query_page, to); break;
    case COMMAND_DEAD: answer_dead(script, &command.dead, to); break;
    case QUERY_DEAD:
        buffer_put_u16(to, 0);
        buffer_put_slice16(to, slice_text("next"));
        break;
    case COMMAND_DELETE:
    case COMMAND_QUEUE_DELETE: break;
    default: moved_result_encode(to, &(struct moved_result){.state = KTH_JOB_AVAILABLE}); break;
    }
    result_end(to, begin);
}

static struct script script;
static struct fake_server *server;
static struct kth_client *client;

static int setup(void **state)
{
    (void)state;
    script = (struct script){.calls = 0};
    server = fake_server_start(node, &script);
    client = client_of(server->address, 3000);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    kth_client_close(client, 20);
    fake_server_free(server);
    return script.wrong == 0 ? 0 : -1;
}

TEST(a_group_is_resumed_by_its_queue_and_key)
{
    assert_int_equal(kth_group_resume(client, "mail", "shop 7"), KTH_OK);
    assert_int_equal(kth_group_resume(client, "mail", ""), KTH_ERR_INVALID);
    assert_int_equal(kth_group_resume(client, "mail", NULL), KTH_ERR_MISUSE);
    assert_int_equal(script.calls, 1);
}

TEST(a_pause_has_a_reason_and_tells_who_gave_it)
{
    struct kth_queue_info *info = NULL;
    struct kth_queue_note note;
    assert_int_equal(kth_queue_pause(client, "mail", "it moves", &info), KTH_OK);
    assert_string_equal(info->queue.name, "mail");
    kth_queue_info_free(info);
    assert_int_equal(kth_queue_paused(client, "mail", &note), KTH_OK);
    assert_int_equal(note.since_at_ms, 5);
    assert_string_equal(note.by, "ada");
    assert_string_equal(note.reason, "it moves");
    assert_int_equal(kth_queue_paused(client, "mail", NULL), KTH_ERR_MISUSE);
    assert_int_equal(script.calls, 2);
}

TEST(a_malformed_response_about_a_paused_queue_has_an_error_message)
{
    const struct kth_queue queues[] = {{.name = "malformed"}, {.name = "mail"}};
    bool paused[2];
    assert_int_equal(paused_queues_fetch(client, queues, 2, paused), KTH_ERR_FORMAT);
    assert_string_equal(kth_client_error(client),
                        "cannot decode the node's response to a queue query");
}

TEST(settings_go_out_by_their_mask_and_come_back)
{
    struct kth_queue_settings settings = {
        .paused = 1, .rate_count = 9, .rate_period_ms = 1000, .lease_ms = 5000};
    struct kth_queue_info *info = NULL;
    assert_int_equal(
        kth_queue_set(client, "mail", KTH_QUEUE_RATE | KTH_QUEUE_PAUSED, &settings, &info), KTH_OK);
    assert_string_equal(info->queue.name, "mail");
    assert_int_equal(info->queue.counts[KTH_JOB_EXECUTING], KTH_JOB_EXECUTING);
    assert_int_equal(info->settings.rate_count, 9);
    assert_int_equal(info->rate_left, 4);
    kth_queue_info_free(info);
    assert_int_equal(kth_queue_set(client, "not a name", 1, &settings, NULL), KTH_ERR_INVALID);
    assert_int_equal(kth_queue_set(client, NULL, 1, &settings, NULL), KTH_ERR_MISUSE);
    assert_int_equal(script.calls, 1);
}

TEST(a_purge_goes_on_where_it_ended)
{
    struct kth_purge purge;
    kth_purge_init(&purge);
    purge.state = KTH_JOB_DISCARDED;
    purge.limit = 10;
    purge.before_ms = 5;
    assert_int_equal(kth_queue_purge(client, "mail", &purge), KTH_OK);
    assert_true(purge.more && purge.removed == 10 && purge.left == 3);
    assert_int_equal(kth_queue_purge(client, "mail", &purge), KTH_OK);
    assert_false(purge.more);
    purge.state = 0;
    assert_int_equal(kth_queue_purge(client, "mail", &purge), KTH_ERR_INVALID);
}

TEST(purge_init_accepts_null)
{
    kth_purge_init(NULL);
}

TEST(a_run_over_dead_jobs_goes_on_where_it_ended)
{
    struct kth_dead_run run;
    kth_dead_run_init(&run);
    run.action = KTH_DEAD_RETRY;
    run.filter.queue = "mail";
    run.filter.error = "refused";
    assert_int_equal(kth_dead_run(client, &run), KTH_OK);
    assert_true(run.more && run.done == 6);
    assert_int_equal(kth_dead_run(client, &run), KTH_OK);
    assert_false(run.more);
}

TEST(workers_are_listed_page_by_page)
{
    struct kth_session_list *first = NULL;
    struct kth_session_list *last = NULL;
    assert_int_equal(kth_sessions(client, 10, NULL, &first), KTH_OK);
    assert_int_equal(first->count, 1);
    assert_string_equal(first->sessions[0].name, "mailer");
    assert_string_equal(first->sessions[0].host, "box-1");
    assert_int_equal(first->sessions[0].pid, 4711);
    assert_int_equal(first->sessions[0].leases, 3);
    assert_int_equal(kth_sessions(client, 10, first->cursor, &last), KTH_OK);
    assert_null(last->cursor);
    kth_session_list_free(first);
    kth_session_list_free(last);
    assert_int_equal(kth_sessions(client, 10, "no cursor", &last), KTH_ERR_INVALID);
}

EACH_TEST_WITH(setup, teardown)
