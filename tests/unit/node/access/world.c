#include "tests/unit/node/access/world.h"

#include "raft_fsm/command/types/schedule_commands.h"

struct fsm *world;
static uint64_t applied;
static struct buffer results;

struct slice world_apply(struct buffer *command)
{
    struct entry_header header = {.count = 1, .wall_ms = WORLD_MS, .lease_ms = 1000};
    struct buffer batch;
    buffer_init(&batch, 1u << 20);
    entry_encode_header(buffer_grow(&batch, ENTRY_HEADER_BYTES), &header);
    buffer_put(&batch, command->data, command->size);
    assert_false(batch.failed || command->failed);
    buffer_clear(&results);
    assert_int_equal(fsm_apply(world, ++applied, buffer_slice(&batch), &results), KTH_OK);
    buffer_release(&batch);
    buffer_release(command);
    return buffer_slice(&results);
}

static void apply_well(struct buffer *command)
{
    struct result_header header;
    assert_int_equal(result_decode(world_apply(command), &header), KTH_OK);
    assert_int_equal(header.status, KTH_OK);
}

struct kth_id world_job(char queue)
{
    return (struct kth_id){{'j', 'o', 'b', (uint8_t)queue}};
}

struct kth_id world_batch(char queue)
{
    return (struct kth_id){{'b', 'a', 't', 'c', 'h', (uint8_t)queue}};
}

static struct job_spec job_in(const char *queue)
{
    return (struct job_spec){
        .id = world_job(queue[0]), .queue = slice_text(queue), .worker = slice_text("w")};
}

static void fill_queue(const char *queue)
{
    struct job_spec spec = job_in(queue);
    struct buffer command;
    struct buffer job;
    buffer_init(&command, 1u << 16);
    command_encode_enqueue(&command, &spec, 1);
    apply_well(&command);

    buffer_init(&job, 1u << 16);
    schedule_job_encode(&job, &spec);
    buffer_init(&command, 1u << 16);
    command_encode_schedule_set(&command,
                                &(struct command_schedule_set){.name = slice_text(queue),
                                                               .cron = slice_text("0 0 1 1 *"),
                                                               .job = buffer_slice(&job)});
    apply_well(&command);
    buffer_init(&command, 1u << 16);
    command_encode_batch_open(&command, &(struct command_batch_open){.id = world_batch(queue[0]),
                                                                     .job = buffer_slice(&job)});
    apply_well(&command);
    buffer_release(&job);
}

void world_start(uint32_t level)
{
    struct buffer command;
    world = fsm_new(NULL);
    assert_non_null(world);
    applied = 0;
    buffer_init(&results, 1u << 20);
    buffer_init(&command, 64);
    command_encode_level(&command, &(struct command_level){.level = level});
    apply_well(&command);
}

int world_setup(void **state)
{
    (void)state;
    world_start(FSM_LEVEL);
    fill_queue("a");
    fill_queue("b");
    return 0;
}

int world_teardown(void **state)
{
    (void)state;
    fsm_free(world);
    buffer_release(&results);
    return 0;
}

/* ---- Users ---- */

static uint8_t verb_of(const char *word, size_t size)
{
    static const char *const words[] = {"inspect", "enqueue", "claim",  "manage",
                                        "cluster", "monitor", "operate"};
    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++) {
        if (strlen(words[i]) == size && memcmp(words[i], word, size) == 0) return (uint8_t)(1 << i);
    }
    fail_msg("'%.*s' is no verb", (int)size, word);
    return 0;
}

void world_rights(const char *text, struct buffer *rights_out, uint8_t *count_out)
{
    buffer_init(rights_out, 1u << 16);
    *count_out = 0;
    while (*text != '\0') {
        struct user_right right = {0};
        size_t size;
        do {
            if (*text == ',') text++;
            size = strcspn(text, ",: ");
            right.verbs |= verb_of(text, size);
            text += size;
        } while (*text == ',');
        if (*text == ':') {
            size = strcspn(++text, " ");
            right.pattern = slice_of(text, size);
            text += size;
        }
        while (*text == ' ')
            text++;
        user_right_put(rights_out, &right);
        ++*count_out;
    }
}

void world_user(const char *name, const char *rights, uint8_t token)
{
    struct command_user_set set = {.what = USER_SET_RIGHTS, .name = slice_text(name)};
    struct buffer list;
    struct buffer command;
    world_rights(rights, &list, &set.right_count);
    set.rights = buffer_slice(&list);
    if (token != 0) {
        set.what |= USER_ADD_TOKEN;
        memset(set.hash, token, sizeof(set.hash));
    }
    buffer_init(&command, 1u << 16);
    if (user_rights_version(set.rights) > COMMAND_VERSION) set.version = USER_VERSION_OPERATE;
    command_encode_user_set(&command, &set);
    apply_well(&command);
    buffer_release(&list);
}

struct caller *world_caller(const char *name)
{
    struct caller *caller = NULL;
    struct error err;
    if (caller_by_name(world, slice_text(name), &caller, &err) != KTH_OK) fail_msg("%s", err.text);
    return caller;
}
