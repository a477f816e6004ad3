/* test_new_job.c - Tests that a job's options and compressed arguments reach the cluster, and
 * that the client handles unique key conflicts and intact or corrupt arguments in responses. */
#include <string.h>

#include "raft_fsm/command/job_options.h"
#include "tests/support/fake_server.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"
#include "tests/unit/client/lib/handles.h"

#define ARGS_BYTES 3000u

static const struct kth_id holder = {{7, 7, 7}};

/* What the node keeps of the job: its record, for the answers that follow. */
struct kept {
    struct job_spec spec;
    uint8_t bytes[4 * ARGS_BYTES];
    bool damaged;
};

static struct slice keep(struct kept *kept, size_t *at, struct slice bytes)
{
    struct slice copy = slice_of(kept->bytes + *at, bytes.size);
    if (*at + bytes.size > sizeof kept->bytes) return slice_of(NULL, 0);
    if (bytes.size > 0) memcpy(kept->bytes + *at, bytes.data, bytes.size);
    *at += bytes.size;
    return copy;
}

static void take(struct kept *kept, struct command_enqueue jobs, struct buffer *to)
{
    enum kth_status status;
    const char *why;
    struct job_spec spec;
    buffer_put_u16(to, jobs.count);
    while (enqueue_next(&jobs, &spec, NULL, &status, &why)) {
        struct job_unique unique;
        size_t at = 0;
        if (status == KTH_OK && job_unique_find(spec.options, &unique) && unique.replace == 0) {
            item_result_encode(to, KTH_ERR_DUPLICATE, KTH_JOB_EXECUTING, "held");
            buffer_put(to, holder.bytes, KTH_ID_BYTES);
            continue;
        }
        item_result_encode(to, status, KTH_JOB_AVAILABLE, why);
        kept->spec = spec;
        kept->spec.options = keep(kept, &at, spec.options);
        kept->spec.args = keep(kept, &at, spec.args);
    }
}

static void give(const struct kept *kept, struct buffer *to)
{
    struct claimed_job job = {
        .id = kept->spec.id,
        .token = 1,
        .queue = slice_text("default"),
        .worker = slice_text("w"),
        .args = kept->spec.args,
        .args_raw = kept->spec.args_raw,
        .options = kept->spec.options,
    };
    buffer_put_u16(to, 2);
    claimed_job_encode(to, &job);
    if (kept->damaged) job.args.size--;
    claimed_job_encode(to, &job);
}

static void show(const struct kept *kept, struct buffer *to)
{
    struct kth_job job = {
        .id = kept->spec.id,
        .state = KTH_JOB_AVAILABLE,
        .queue = {"q", 1},
        .worker = {"w", 1},
        .args = {kept->spec.args.data, kept->spec.args.size - (kept->damaged ? 1 : 0)},
        .args_raw = kept->spec.args_raw,
        .options = {kept->spec.options.data, kept->spec.options.size},
    };
    size_t size = kth_job_encoded_size(&job);
    (void)kth_job_encode(&job, buffer_grow(to, size), size, &size);
}

static void node(struct fake_server *server, const struct fake_request *request, uint32_t number,
                 struct fake_reply *reply)
{
    struct command command;
    const char *why = NULL;
    struct buffer *to = &reply->result;
    if (command_decode(slice_of(request->bytes, request->size), &command, &why) != KTH_OK ||
        (command.type != COMMAND_ENQUEUE && command.type != COMMAND_CLAIM &&
         command.type != QUERY_JOB)) {
        fake_good(server, request, number, reply);
        return;
    }
    size_t begin = result_begin(to, command.type);
    if (command.type == COMMAND_ENQUEUE) take(server->context, command.enqueue, to);
    if (command.type == COMMAND_CLAIM) give(server->context, to);
    if (command.type == QUERY_JOB) show(server->context, to);
    result_end(to, begin);
    reply->action = FAKE_ANSWER;
}

static struct kept kept;
static struct fake_server *server;
static struct kth_client *client;

static int setup(void **state)
{
    (void)state;
    memset(&kept, 0, sizeof kept);
    server = fake_server_start(node, &kept);
    client = client_of(server->address, 5000);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    kth_client_close(client, 1000);
    fake_server_free(server);
    return 0;
}

TEST(a_new_job_or_batch_joins_the_batch_of_a_running_job)
{
    struct kth_claimed running = {.id = {{1}}, .token = 7};
    struct kth_new_job job;
    struct kth_new_batch batch;
    kth_new_job_init(&job);
    kth_new_batch_init(&batch);
    assert_false(kth_new_job_join(&job, &running) || kth_new_batch_join(&batch, &running));
    running.batch.bytes[0] = 2;
    assert_true(kth_new_job_join(&job, &running) && kth_new_batch_join(&batch, &running));
    assert_true(kth_id_equal(&job.batch, &running.batch) && kth_id_equal(&job.member, &running.id));
    assert_true(kth_id_equal(&batch.outer, &running.batch) &&
                kth_id_equal(&batch.member, &running.id));
    assert_true(job.member_token == 7 && batch.member_token == 7);
}

TEST(a_new_batch_runs_its_callback_job_after_a_success)
{
    struct kth_new_batch batch;
    kth_new_batch_init(&batch);
    assert_string_equal(kth_batch_when_text(batch.when), "succeeded");
}

TEST(an_idempotency_key_has_1_to_255_bytes)
{
    char key[257] = {0};
    struct kth_id id;
    assert_int_equal(kth_id_from_key(" ", &id), KTH_ERR_INVALID);
    memset(key, 'k', 255);
    assert_int_equal(kth_id_from_key(key, &id), KTH_OK);
    key[255] = 'k';
    assert_int_equal(kth_id_from_key(key, &id), KTH_ERR_INVALID);
}

TEST(options_go_out_as_they_were_given)
{
    static const char *const tags[] = {"eu", "x"};
    struct kth_new_job job = job_of("");
    struct slice value;
    struct job_unique unique;
    job.tags = tags;
    job.tag_count = 2;
    job.meta = "a\0b";
    job.meta_size = 3;
    job.unique_key = "key";
    job.unique_until = KTH_UNIQUE_SPAN;
    job.unique_ms = 5000;
    job.unique_replace = true;
    assert_int_equal(kth_enqueue(client, &job), KTH_OK);
    assert_true(job_option_find(kept.spec.options, JOB_OPTION_TAGS, &value));
    assert_true(slice_equal(value, slice_text("\2eu\1x")));
    assert_true(job_option_find(kept.spec.options, JOB_OPTION_META, &value));
    assert_true(slice_equal(value, slice_of("a\0b", 3)));
    assert_true(job_unique_find(kept.spec.options, &unique));
    assert_true(slice_equal(unique.key, slice_text("key")));
    assert_int_equal(unique.until, KTH_UNIQUE_SPAN);
    assert_int_equal(unique.span_ms, 5000);
}

TEST(a_conflict_names_the_job_that_holds_the_key)
{
    struct kth_new_job job = job_of("");
    job.unique_key = "key";
    assert_int_equal(kth_enqueue(client, &job), KTH_ERR_DUPLICATE);
    assert_true(kth_id_equal(&job.holder, &holder));
    assert_int_equal(job.state, KTH_JOB_EXECUTING);
    assert_non_null(strstr(kth_client_error(client), "07070700000000000000000000000000"));
}

TEST(what_cannot_be_sent_is_refused_with_its_limit)
{
    static const char *tags[17];
    static char text[257];
    struct kth_new_job job = job_of("");
    for (size_t i = 0; i < 17; i++) {
        tags[i] = "t";
    }
    memset(text, 'k', sizeof text - 1);
    job.tags = tags;
    job.tag_count = 17;
    assert_int_equal(kth_enqueue(client, &job), KTH_ERR_INVALID);
    assert_non_null(strstr(job.error, "16 tags"));
    job.tag_count = 16;
    tags[3] = "";
    assert_int_equal(kth_enqueue(client, &job), KTH_ERR_INVALID);
    job = job_of("");
    job.meta = text;
    job.meta_size = 4097;
    assert_int_equal(kth_enqueue(client, &job), KTH_ERR_INVALID);
    assert_non_null(strstr(job.error, "4096"));
    job = job_of("");
    job.unique_key = text;
    assert_int_equal(kth_enqueue(client, &job), KTH_ERR_INVALID);
    assert_non_null(strstr(job.error, "255"));
    job.unique_key = "k";
    job.unique_until = 4;
    assert_int_equal(kth_enqueue(client, &job), KTH_ERR_INVALID);
}

TEST(large_arguments_travel_packed_and_come_back_whole)
{
    static char args[ARGS_BYTES];
    struct kth_claimed_list *list = NULL;
    struct kth_job *shown = NULL;
    struct kth_new_job job = job_of("");
    memset(args, 'a', sizeof args);
    job.args = args;
    job.args_size = sizeof args;
    job.meta = "m";
    job.meta_size = 1;
    assert_int_equal(kth_enqueue(client, &job), KTH_OK);
    assert_int_equal(kept.spec.args_raw, ARGS_BYTES);
    assert_in_range(kept.spec.args.size, 1, 100);

    kept.damaged = true; /* the second of the two that are claimed */
    assert_int_equal(kth_claim(client, NULL, &list), KTH_OK);
    assert_int_equal(list->count, 2);
    assert_int_equal(list->jobs[0].status, KTH_OK);
    assert_int_equal(list->jobs[0].args_size, ARGS_BYTES);
    assert_memory_equal(list->jobs[0].args, args, ARGS_BYTES);
    assert_string_equal(list->jobs[0].meta, "m");
    assert_int_equal(list->jobs[1].status, KTH_ERR_CORRUPT);
    assert_int_equal(list->jobs[1].args_size, 0);
    kth_claimed_list_free(list);

    assert_int_equal(kth_get(client, &job.id, &shown), KTH_OK);
    assert_int_equal(shown->args_raw, ARGS_BYTES);
    kth_job_free(shown);
    kept.damaged = false;
    assert_int_equal(kth_get(client, &job.id, &shown), KTH_OK);
    assert_int_equal(shown->args_raw, 0);
    assert_int_equal(shown->args.size, ARGS_BYTES);
    assert_memory_equal(shown->args.data, args, ARGS_BYTES);
    kth_job_free(shown);
}

EACH_TEST_WITH(setup, teardown)
