/* test_audit_event.c - Tests the audit event of each administrative command: user, address,
 * access token and target. The expected lines are written out explicitly. */
#include "node/access/audit_event.h"

#include "tests/support/golden.h"
#include "tests/support/test.h"
#include "tests/unit/node/access/world.h"

static const struct expected {
    uint16_t type;
    const char *words;
} acts[] = {
    {COMMAND_SESSION_WISH, "command=session_wish session="},
    {COMMAND_CANCEL, "command=cancel job="},
    {COMMAND_RETRY, "command=retry job="},
    {COMMAND_DELETE, "command=delete job="},
    {COMMAND_CHANGE, "command=change job="},
    {COMMAND_ACTIONS, "command=actions"},
    {COMMAND_RERUN, "command=rerun job="},
    {COMMAND_QUEUE_SET, "command=queue_set queue="},
    {COMMAND_QUEUE_PAUSE, "command=queue_pause queue="},
    {COMMAND_GROUP_RESUME, "command=group_resume queue="},
    {COMMAND_QUEUE_ATTRIBUTES, "command=queue_attributes queue="},
    {COMMAND_QUEUE_DELETE, "command=queue_delete queue="},
    {COMMAND_QUEUE_PURGE, "command=queue_purge queue="},
    {COMMAND_DEAD, "command=dead queue="},
    {COMMAND_SCHEDULE_SET, "command=schedule_set schedule="},
    {COMMAND_SCHEDULE_DELETE, "command=schedule_delete schedule="},
    {COMMAND_SCHEDULE_PAUSE, "command=schedule_pause schedule="},
    {COMMAND_SCHEDULE_RESUME, "command=schedule_resume schedule="},
    {COMMAND_SCHEDULE_RUN, "command=schedule_run schedule="},
    {COMMAND_BATCH_DELETE, "command=batch_delete batch="},
    {COMMAND_BATCH_CANCEL, "command=batch_cancel batch="},
    {COMMAND_IMPORT, "command=import count=1 dry_run=0"},
    {COMMAND_LEVEL, "command=level level="},
    {COMMAND_USER_SET, "command=user_set name="},
    {COMMAND_USER_DELETE, "command=user_delete name="},
};

static const char *words_of(uint16_t type)
{
    for (size_t i = 0; i < sizeof(acts) / sizeof(*acts); i++) {
        if (acts[i].type == type) return acts[i].words;
    }
    return NULL;
}

/* Enqueuing, processing jobs and the leader's own commands are not logged individually. */
static bool is_work(uint8_t verb)
{
    return verb == COMMAND_VERB_ENQUEUE || verb == COMMAND_VERB_CLAIM ||
           verb == COMMAND_VERB_NOBODY;
}

static void look_at(const struct caller *caller, const char *name)
{
    char path[64];
    struct buffer bytes;
    struct command command;
    struct audit_event deed;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    (void)snprintf(path, sizeof(path), "command/%s.hex", name);
    assert_true(golden_load(path, &bytes));
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
    bool counts = audit_event_has_outcome(&command);
    if (counts == is_work((uint8_t)command_info(command.type)->verb)) {
        fail_msg("%s %s", name, counts ? "has a line" : "has no line");
    }
    if (counts) {
        const char *words = words_of(command.type);
        audit_event_describe(&deed, caller, &command);
        if (words == NULL || strstr(deed.text, words) == NULL) fail_msg("%s", deed.text);
        assert_non_null(strstr(deed.text, "user=ada token=0000abcd client=10.0.0.9:51514 "));
    }
    buffer_release(&bytes);
}

TEST(each_command_that_changes_something_has_a_line_that_names_it)
{
    world_user("ada", "cluster", 0);
    struct caller *caller = world_caller("ada");
    caller->token = 0xabcd;
    (void)snprintf(caller->client, sizeof(caller->client), "10.0.0.9:51514");
#define X(type, number, name, ...) look_at(caller, #name);
    COMMAND_TABLE(X)
#undef X
    free(caller);
}

TEST(a_lease_alone_does_not_change_the_name_of_an_enqueue)
{
    const struct batch_member_lease lease = {.member = {{1}}, .token = 1};
    const struct job_spec spec = {.id = {{2}}, .worker = slice_text("w")};
    struct buffer bytes;
    struct command command;
    struct audit_event event;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    command_encode_batch_add(&bytes, &lease, &spec, 1);
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
    audit_event_describe(&event, &(struct caller){.token = 1}, &command);
    assert_non_null(strstr(event.text, "command=enqueue"));
    buffer_release(&bytes);
}

EACH_TEST_WITH(world_setup, world_teardown)
