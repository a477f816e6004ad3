/* test_resolve.c - Tests which job or batch an id names after admission, when two teams use the
 * same id. */
#include "node/access/authorize.h"
#include "node/access/scoped_ids.h"
#include "raft_fsm/command/job_options.h"
#include "tests/unit/node/access/world.h"

/* These users have the same first pattern, and so the same stand-ins. Queue "a" belongs to another team. */
#define PRODUCER "enqueue:mail.*"
#define OWNER    "enqueue,claim,manage:mail.* enqueue:hr"
#define OUTSIDER "enqueue:mail.* claim,manage:other.*"

static struct buffer request;
static struct error why;

static struct buffer *new_request(void)
{
    buffer_init(&request, 4096);
    return &request;
}

/* Sends the request as a user with @rights. Returns the status of admission, of the command, or of its first job. */
static enum kth_status send_as(const char *rights)
{
    struct command command;
    struct result_header header;
    world_user("u", rights, 0);
    struct caller *caller = world_caller("u");
    assert_int_equal(command_decode(buffer_slice(&request), &command, NULL), KTH_OK);
    struct authorization admission = {
        .caller = caller, .fsm = world, .command = &command, .bytes = command.bytes};
    enum kth_status status = authorize(&admission, &why);
    if (status == KTH_OK) {
        assert_true(slice_equal(authorized_command(&admission)->bytes, admission.bytes));
        struct buffer *admitted = admission.own.size > 0 ? &admission.own : &request;
        assert_int_equal(result_decode(world_apply(admitted), &header), KTH_OK);
        bool has_items = header.status == KTH_OK && command.type == COMMAND_ENQUEUE;
        status = has_items ? (enum kth_status)header.body.data[2] : header.status;
    }
    buffer_release(&admission.own);
    buffer_release(&request);
    free(caller);
    return status;
}

static struct kth_id stand_in(struct kth_id id)
{
    struct kth_id scoped;
    world_user("u", PRODUCER, 0);
    struct caller *caller = world_caller("u");
    assert_int_equal(scoped_id_of(caller, &id, &scoped, &why), KTH_OK);
    free(caller);
    return scoped;
}

/* Enqueues a job that has the option @kind with @value, or no option if @value is empty. */
static enum kth_status enqueue(const char *rights, struct kth_id id, const char *queue,
                               enum job_option kind, struct slice value)
{
    struct buffer options;
    buffer_init(&options, 256);
    if (value.size > 0) job_option_put(&options, kind, value);
    const struct job_spec spec = {.id = id,
                                  .queue = slice_text(queue),
                                  .worker = slice_text("w"),
                                  .options = buffer_slice(&options)};
    command_encode_enqueue(new_request(), &spec, 1);
    buffer_release(&options);
    return send_as(rights);
}

static void store_job(const char *rights, struct kth_id id, const char *queue)
{
    assert_int_equal(enqueue(rights, id, queue, JOB_OPTION_META, slice_of(NULL, 0)), KTH_OK);
}

static enum kth_status cancel(const char *rights, struct kth_id id)
{
    command_encode_cancel(new_request(), &(struct command_cancel){.id = id});
    return send_as(rights);
}

/* Opens a batch whose completion job goes to @queue; NULL: it has no completion job. */
static enum kth_status open_batch(const char *rights, struct kth_id id, struct kth_id outer,
                                  const char *queue)
{
    struct buffer options;
    struct buffer job;
    buffer_init(&options, 256);
    buffer_init(&job, 4096);
    if (!kth_id_is_zero(&outer)) {
        job_option_put(&options, JOB_OPTION_BATCH, slice_of(outer.bytes, KTH_ID_BYTES));
    }
    if (queue != NULL) {
        schedule_job_encode(&job, &(struct job_spec){.queue = slice_text(queue),
                                                     .worker = slice_text("w"),
                                                     .options = buffer_slice(&options)});
    }
    const struct command_batch_open open = {.id = id, .outer = outer, .job = buffer_slice(&job)};
    command_encode_batch_open(new_request(), &open);
    buffer_release(&job);
    buffer_release(&options);
    return send_as(rights);
}

static const struct kth_id no_batch = {{0}};

TEST(a_batch_that_turns_out_to_be_in_itself_is_rejected)
{
    static const char *const completion_queues[] = {NULL, "mail.q"};
    const struct kth_id taken = world_batch('a');
    for (size_t i = 0; i < 2; i++) {
        const char *queue = completion_queues[i];
        assert_int_equal(open_batch(PRODUCER, taken, stand_in(taken), queue), KTH_ERR_INVALID);
        assert_string_equal(why.text, "a batch cannot be nested in itself");
        assert_int_equal(open_batch(PRODUCER, stand_in(taken), taken, queue), KTH_ERR_NOT_FOUND);
    }
}

TEST(a_job_under_a_stand_in_needs_the_permission_for_its_queue)
{
    store_job(PRODUCER, world_job('a'), "mail.q");
    assert_int_equal(cancel(OUTSIDER, world_job('a')), KTH_ERR_NOT_FOUND);
    assert_int_equal(cancel(OUTSIDER, stand_in(world_job('a'))), KTH_ERR_NOT_FOUND);
    assert_int_equal(cancel(OWNER, world_job('a')), KTH_OK);
}

TEST(a_command_cannot_reach_a_job_that_is_stored_after_its_admission)
{
    struct command command;
    struct result_header header;
    world_user("outsider", OUTSIDER, 0);
    struct caller *caller = world_caller("outsider");
    command_encode_cancel(new_request(), &(struct command_cancel){.id = world_job('a')});
    assert_int_equal(command_decode(buffer_slice(&request), &command, NULL), KTH_OK);
    struct authorization admission = {
        .caller = caller, .fsm = world, .command = &command, .bytes = command.bytes};
    assert_int_equal(authorize(&admission, &why), KTH_OK);
    buffer_release(&request);
    store_job(PRODUCER, world_job('a'), "mail.q");
    assert_int_equal(result_decode(world_apply(&admission.own), &header), KTH_OK);
    assert_int_equal(header.status, KTH_ERR_NOT_FOUND);
    free(caller);
}

/* Admits the request as a user with @rights, and leaves it unapplied. Returns the id under which
 * the first job of an enqueue was admitted. */
static struct kth_id propose_as(const char *rights, struct proposed_ids *table)
{
    struct command command;
    struct kth_id id;
    world_user("u", rights, 0);
    struct caller *caller = world_caller("u");
    assert_int_equal(command_decode(buffer_slice(&request), &command, NULL), KTH_OK);
    struct authorization admission = {.caller = caller,
                                      .fsm = world,
                                      .command = &command,
                                      .bytes = command.bytes,
                                      .proposed = table};
    assert_int_equal(authorize(&admission, &why), KTH_OK);
    proposed_ids_commit(table, 1);
    memcpy(&id, admission.bytes.data + COMMAND_HEADER_BYTES + sizeof(uint16_t), sizeof(id));
    buffer_release(&admission.own);
    buffer_release(&request);
    free(caller);
    return id;
}

TEST(a_team_does_not_get_the_id_of_a_job_that_is_being_imported)
{
    const struct job_spec spec = {
        .id = world_job('x'), .queue = slice_text("mail.q"), .worker = slice_text("w")};
    const struct job_export job = {
        .job = {.id = spec.id, .queue = {"a", 1}, .worker = {"w", 1}, .state = KTH_JOB_AVAILABLE},
        .version = JOB_EXPORT_VERSION};
    for (uint8_t flags = 0; flags <= IMPORT_DRY_RUN; flags++) {
        struct proposed_ids table = {.count = 0};
        command_encode_import(new_request(), &(struct command_import){.flags = flags});
        import_add(&request, 0, &job);
        (void)propose_as("cluster", &table);
        command_encode_enqueue(new_request(), &spec, 1);
        const struct kth_id admitted = propose_as(PRODUCER, &table);
        const struct kth_id expected = flags == IMPORT_DRY_RUN ? spec.id : stand_in(spec.id);
        assert_true(kth_id_equal(&admitted, &expected));
        proposed_ids_release(&table);
    }
}

TEST(a_batch_under_a_stand_in_needs_the_permission_for_its_queue)
{
    const struct kth_id batch = world_batch('a');
    const struct slice member_of = slice_of(batch.bytes, KTH_ID_BYTES);
    assert_int_equal(open_batch(OWNER, batch, no_batch, "hr"), KTH_OK);
    assert_int_equal(enqueue(PRODUCER, world_job('1'), "mail.q", JOB_OPTION_BATCH, member_of),
                     KTH_ERR_NOT_FOUND);
    assert_int_equal(open_batch(PRODUCER, world_batch('1'), batch, NULL), KTH_ERR_NOT_FOUND);
    command_encode_batch_id(new_request(), COMMAND_BATCH_CLOSE, &batch);
    assert_int_equal(send_as(PRODUCER), KTH_ERR_NOT_FOUND);
    command_encode_batch_members(new_request(), COMMAND_BATCH_CANCEL,
                                 &(struct batch_members){.id = batch, .limit = 1});
    assert_int_equal(send_as(OUTSIDER), KTH_ERR_NOT_FOUND);

    assert_int_equal(enqueue(OWNER, world_job('1'), "mail.q", JOB_OPTION_BATCH, member_of), KTH_OK);
    command_encode_batch_id(new_request(), COMMAND_BATCH_CLOSE, &batch);
    assert_int_equal(send_as(OWNER), KTH_OK);
}

TEST(a_batch_with_the_default_callback_condition_can_get_an_owner)
{
    const struct command_batch_open open = {.id = world_batch('1'), .is_when_default = true};
    command_encode_batch_open(new_request(), &open);
    assert_int_equal(send_as(PRODUCER), KTH_OK);
}

TEST(waiting_for_a_job_under_a_stand_in_needs_a_permission_for_its_queue)
{
    uint8_t after[1 + KTH_ID_BYTES] = {JOB_AFTER_CANCEL};
    const struct slice value = slice_of(after, sizeof(after));
    const struct kth_id first = world_job('a');
    memcpy(after + 1, first.bytes, KTH_ID_BYTES);
    store_job(OWNER, first, "hr");
    assert_int_equal(enqueue(PRODUCER, world_job('1'), "mail.q", JOB_OPTION_AFTER, value),
                     KTH_ERR_NOT_FOUND);
    assert_int_equal(enqueue(OWNER, world_job('1'), "mail.q", JOB_OPTION_AFTER, value), KTH_OK);
}

/* A user who may enqueue everywhere can store a job under any id. */
TEST(a_job_under_the_stand_in_of_nobody_cannot_be_reached_either)
{
    const struct kth_id id = world_job('x');
    struct kth_id planted;
    assert_int_equal(scoped_id_unowned(&id, &planted, &why), KTH_OK);
    store_job("enqueue:*", planted, "mail.q");
    assert_int_equal(cancel("enqueue:* manage:other.*", id), KTH_ERR_REFUSED);
    assert_int_equal(cancel(OUTSIDER, id), KTH_ERR_REFUSED);
}

static void remove_job(struct kth_id id)
{
    assert_int_equal(cancel("cluster", id), KTH_OK);
    command_encode_delete(new_request(), &(struct command_delete){.id = id});
    assert_int_equal(send_as("cluster"), KTH_OK);
}

TEST(a_removed_job_belongs_to_the_team_of_its_queue)
{
    const struct kth_id id = world_job('1');
    const struct slice other_content = slice_text("meta");
    store_job(OWNER, id, "mail.q");
    remove_job(id);
    assert_int_equal(enqueue(OWNER, id, "mail.q", JOB_OPTION_META, other_content),
                     KTH_ERR_CONFLICT);
    assert_int_equal(enqueue("enqueue:hr", id, "hr", JOB_OPTION_META, other_content), KTH_OK);

    /* A worker's late report reaches the tombstone only if the worker may claim from that queue. */
    const struct command_release release = {.id = id, .token = 1};
    command_encode_release(new_request(), &release);
    assert_int_equal(send_as("claim:mail.*"), KTH_ERR_FENCED);
    command_encode_release(new_request(), &release);
    assert_int_equal(send_as(OUTSIDER), KTH_ERR_NOT_FOUND);
}

/* Authorizes a cancel of @id by OWNER, and stores the authorized command in @cancel_out. */
static void admit_cancel(struct kth_id id, struct proposed_ids *table, struct buffer *cancel_out)
{
    struct command command;
    world_user("u", OWNER, 0);
    struct caller *caller = world_caller("u");
    command_encode_cancel(new_request(), &(struct command_cancel){.id = id});
    assert_int_equal(command_decode(buffer_slice(&request), &command, NULL), KTH_OK);
    struct authorization auth = {.caller = caller,
                                 .fsm = world,
                                 .command = &command,
                                 .bytes = command.bytes,
                                 .proposed = table};
    assert_int_equal(authorize(&auth, &why), KTH_OK);
    buffer_init(cancel_out, 4096);
    buffer_put(cancel_out, auth.bytes.data, auth.bytes.size);
    buffer_release(&auth.own);
    buffer_release(&request);
    free(caller);
}

TEST(a_proposed_id_gives_no_access_to_the_callback_job_of_another_team)
{
    const struct kth_id batch = world_batch('a');
    const struct job_spec spec = {
        .id = batch_job_id(&batch), .queue = slice_text("mail.q"), .worker = slice_text("w")};
    struct proposed_ids table = {.count = 0};
    struct buffer admitted;
    struct result_header header;
    command_encode_enqueue(new_request(), &spec, 1);
    (void)propose_as(OWNER, &table);
    admit_cancel(spec.id, &table, &admitted);
    proposed_ids_release(&table);

    /* This command was already in flight, and it creates the callback job. */
    command_encode_batch_id(new_request(), COMMAND_BATCH_CLOSE, &batch);
    assert_int_equal(send_as("cluster"), KTH_OK);
    assert_int_equal(result_decode(world_apply(&admitted), &header), KTH_OK);
    assert_int_equal(header.status, KTH_ERR_NOT_FOUND);
}

/* The tombstone could expire, and the schedule could fire, before the command is applied. */
TEST(a_removed_id_gives_no_access_to_the_scheduled_job_of_another_team)
{
    const struct kth_id id = schedule_job_id(slice_text("a"), WORLD_MS);
    struct buffer admitted;
    store_job(OWNER, id, "mail.q");
    assert_int_equal(cancel(OWNER, id), KTH_OK);
    remove_job(id);
    admit_cancel(id, NULL, &admitted);
    assert_memory_not_equal(admitted.data + COMMAND_HEADER_BYTES, id.bytes, KTH_ID_BYTES);
    buffer_release(&admitted);
}

TEST(a_repeat_is_compared_after_its_dependencies_are_resolved)
{
    uint8_t after[1 + KTH_ID_BYTES] = {JOB_AFTER_CANCEL};
    const struct slice value = slice_of(after, sizeof(after));
    const struct kth_id first = world_job('a');
    memcpy(after + 1, first.bytes, KTH_ID_BYTES);
    store_job(PRODUCER, first, "mail.q");
    assert_int_equal(enqueue(PRODUCER, world_job('b'), "mail.q", JOB_OPTION_AFTER, value), KTH_OK);
    assert_int_equal(
        enqueue("enqueue:hr enqueue:mail.*", world_job('b'), "mail.q", JOB_OPTION_AFTER, value),
        KTH_ERR_EXISTS);
}

TEST(a_team_creates_nothing_under_a_scoped_id)
{
    const struct kth_id wanted = stand_in(world_job('x'));
    struct slice queue;
    store_job("enqueue:a", wanted, "a");
    assert_int_equal(open_batch("enqueue:a", wanted, no_batch, NULL), KTH_OK);
    command_encode_schedule_run(
        new_request(), &(struct command_schedule_run){.name = slice_text("a"), .id = wanted});
    assert_int_equal(send_as("manage:a"), KTH_ERR_INVALID);
    assert_int_equal(cancel("manage:a", world_job('a')), KTH_OK);
    command_encode_rerun(new_request(),
                         &(struct command_rerun){.of = world_job('a'), .id = wanted});
    assert_int_equal(send_as("manage:a"), KTH_ERR_INVALID);
    assert_false(fsm_job_queue(world, &wanted, &queue) || fsm_batch_queue(world, &wanted, &queue));
}

TEST(the_callback_job_of_a_deleted_batch_does_not_block_another_team)
{
    const struct kth_id batch = world_batch('a');
    command_encode_batch_id(new_request(), COMMAND_BATCH_CLOSE, &batch);
    assert_int_equal(send_as("cluster"), KTH_OK);
    command_encode_batch_id(new_request(), COMMAND_BATCH_DELETE, &batch);
    assert_int_equal(send_as("cluster"), KTH_OK);
    assert_int_equal(open_batch("enqueue:a", batch, no_batch, "a"), KTH_ERR_CONFLICT);
    assert_int_equal(open_batch(PRODUCER, batch, no_batch, "mail.q"), KTH_OK);
}

TEST(events_are_filtered_by_the_scoped_id)
{
    struct command command;
    const struct kth_id scoped = stand_in(world_job('a'));
    store_job(OWNER, world_job('a'), "mail.q");
    struct caller *caller = world_caller("u");
    command_encode_query_events(new_request(),
                                &(struct query_events){.limit = 1, .job = world_job('a')});
    assert_int_equal(command_decode(buffer_slice(&request), &command, NULL), KTH_OK);
    struct authorization auth = {
        .caller = caller, .fsm = world, .command = &command, .bytes = command.bytes};
    assert_int_equal(authorize(&auth, &why), KTH_OK);
    assert_true(kth_id_equal(&authorized_command(&auth)->query_events.job, &scoped));
    buffer_release(&auth.own);
    buffer_release(&request);
    free(caller);
}

TEST(a_new_job_cannot_claim_to_be_a_rerun)
{
    const struct kth_id original = world_job('a');
    assert_int_equal(enqueue(PRODUCER, world_job('1'), "mail.q", JOB_OPTION_RERUN_OF,
                             slice_of(original.bytes, KTH_ID_BYTES)),
                     KTH_ERR_REFUSED);
    assert_non_null(strstr(why.text, "rerun_of"));
}

EACH_TEST_WITH(world_setup, world_teardown)
