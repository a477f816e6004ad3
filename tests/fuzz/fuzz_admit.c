/* fuzz_admit.c - Fuzzes admission and the state machine with requests from restricted users.
 *
 * Besides crashes and assertions, it detects an admitted command that does not decode, an
 * admitted command that names a job or batch for which its user has no permission, and a
 * response that contains another team's data. */
#include <stdio.h>
#include <stdlib.h>

#include "node/access/authorize.h"
#include "node/service/service.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/result.h"
#include "tests/fuzz/requests.h"

#define STEPS_MAX 64u
#define WALL_MS   1700000000000u
#define ALL_VERBS \
    (COMMAND_VERB_INSPECT | COMMAND_VERB_ENQUEUE | COMMAND_VERB_CLAIM | COMMAND_VERB_MANAGE)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Several users have the same first pattern, and therefore the same stand-ins, but different permissions. */
static const struct {
    uint8_t verbs;
    const char *pattern;
} permissions[][2] = {
    {{COMMAND_VERB_ENQUEUE, "mail.*"}},
    {{ALL_VERBS, "shop.*"}},
    {{ALL_VERBS, "mail.*"}},
    {{COMMAND_VERB_ENQUEUE, "mail.*"}, {COMMAND_VERB_MANAGE | COMMAND_VERB_CLAIM, "other.*"}},
    {{COMMAND_VERB_ENQUEUE, "mail.*"}, {ALL_VERBS, "other.*"}},
    {{COMMAND_VERB_CLAIM, "mail.q"}, {COMMAND_VERB_INSPECT, "shop.q"}},
    {{COMMAND_VERB_ENQUEUE, "*"}, {COMMAND_VERB_MANAGE, "other.*"}},
    {{ALL_VERBS, "*"}},
};
#define USER_COUNT (sizeof(permissions) / sizeof(*permissions))

struct run {
    struct fsm *fsm;
    struct caller *callers[USER_COUNT];
    struct buffer answer;
    bool has_moved_jobs; /* a job that moves takes the secret of its first queue along */
};

static void check(bool holds, const char *what)
{
    if (holds) return;
    (void)fprintf(stderr, "fuzz_admit: %s\n", what);
    abort();
}

static void apply(struct run *run, struct slice command)
{
    uint64_t index = fsm_applied_index(run->fsm) + 1;
    const struct entry_header header = {.count = 1, .wall_ms = WALL_MS + index, .lease_ms = index};
    struct buffer entry;
    buffer_init(&entry, KTH_ENTRY_BYTES_MAX);
    entry_encode_header(buffer_grow(&entry, ENTRY_HEADER_BYTES), &header);
    buffer_put(&entry, command.data, command.size);
    check(fsm_apply(run->fsm, index, buffer_slice(&entry), &run->answer) == KTH_OK,
          "the state machine cannot read an admitted command");
    buffer_release(&entry);
}

static void add_user(struct run *run, size_t number)
{
    const char name[] = {'u', (char)('0' + number), '\0'};
    struct command_user_set set = {.what = USER_SET_RIGHTS, .name = slice_text(name)};
    struct buffer rights;
    struct buffer command;
    struct error err;
    buffer_init(&rights, 4096);
    buffer_init(&command, 4096);
    for (size_t i = 0; i < 2 && permissions[number][i].verbs != 0; i++, set.right_count++) {
        user_right_put(&rights,
                       &(struct user_right){.verbs = permissions[number][i].verbs,
                                            .pattern = slice_text(permissions[number][i].pattern)});
    }
    set.rights = buffer_slice(&rights);
    command_encode_user_set(&command, &set);
    apply(run, buffer_slice(&command));
    check(caller_by_name(run->fsm, set.name, &run->callers[number], &err) == KTH_OK,
          "a user was not created");
    buffer_release(&command);
    buffer_release(&rights);
}

static void raise_level(struct run *run, uint32_t level)
{
    struct buffer command;
    buffer_init(&command, 64);
    command_encode_level(&command, &(struct command_level){.level = level});
    apply(run, buffer_slice(&command));
    buffer_release(&command);
}

/* ---- What an admitted command may name ---- */

static void check_job(const struct authorization *a, uint8_t verbs, const struct kth_id *id)
{
    struct slice queue;
    check(!fsm_job_queue(a->fsm, id, &queue) || rights_allow(&a->caller->rights, verbs, queue),
          "an admitted command names a job for which its user has no permission");
}

static void check_batch(const struct authorization *a, uint8_t verbs, const struct kth_id *id)
{
    struct slice queue;
    check(!fsm_batch_queue(a->fsm, id, &queue) || queue.size == 0 ||
              rights_allow(&a->caller->rights, verbs, queue),
          "an admitted command names a batch for which its user has no permission");
}

/* A worker of the job @member may add to the batch of that job. */
static void check_join(const struct authorization *a, const struct kth_id *batch,
                       const struct kth_id *member)
{
    struct kth_id own;
    if (fsm_job_batch(a->fsm, member, &own) && kth_id_equal(&own, batch)) {
        struct slice queue;
        (void)fsm_job_queue(a->fsm, member, &queue);
        if (rights_allow(&a->caller->rights, COMMAND_VERB_CLAIM, queue)) return;
    }
    check_batch(a, COMMAND_VERB_ENQUEUE, batch);
}

static void check_new_jobs(const struct authorization *a, struct slice bytes,
                           const struct kth_id *member)
{
    struct command_enqueue jobs;
    struct job_spec spec;
    struct job_after after;
    struct kth_id id;
    enum kth_status status;
    const char *why = NULL;
    check(command_decode_enqueue(bytes, &jobs, &why) == KTH_OK, "admitted jobs do not decode");
    while (enqueue_next(&jobs, &spec, NULL, &status, &why)) {
        if (status != KTH_OK) continue;
        check(rights_allow(&a->caller->rights, COMMAND_VERB_ENQUEUE, spec.queue),
              "a job was admitted to a queue for which its user has no permission");
        if (job_batch_find(spec.options, &id)) check_join(a, &id, member);
        if (!job_after_find(spec.options, &after)) continue;
        for (uint32_t i = 0; i < after.count; i++) {
            id = job_after_at(&after, i);
            check_job(a, COMMAND_VERB_SOME, &id);
        }
    }
}

static void check_completed(const struct authorization *a, struct command_complete items)
{
    struct finish_item item;
    enum kth_status status;
    const char *why = NULL;
    while (complete_next(&items, &item, &status, &why)) {
        check_job(a, COMMAND_VERB_CLAIM, &item.id);
    }
}

/* Checks the job or the batch that the table of commands names as the object of @command. */
static void check_object(const struct authorization *a, const struct command *command)
{
    uint8_t verbs = (uint8_t)command_info(command->type)->verb;
#define CHECK_JOB(body, field)      check_job(a, verbs, &command->body.field)
#define CHECK_JOBS(body, field)     check_completed(a, command->complete)
#define CHECK_BATCH(body, field)    check_batch(a, verbs, &command->body.field)
#define CHECK_QUEUE(body, field)    (void)0
#define CHECK_QUEUES(body, field)   (void)0
#define CHECK_SCHEDULE(body, field) (void)0
#define CHECK_SESSION(body, field)  (void)0
#define CHECK_NOTHING(body, field)  (void)0
#define X(of, number, name, body, since, kind, verb, object, field) \
    if (command->type == of) CHECK_##object(body, field);
    COMMAND_TABLE(X)
#undef X
}

static void check_names(const struct authorization *a, const struct command *command)
{
    const struct kth_id nobody = {{0}};
    const struct command_batch_open *open = &command->batch_open;
    switch (command->type) {
    case COMMAND_ENQUEUE: check_new_jobs(a, command->bytes, &nobody); break;
    case COMMAND_SCHEDULE_SET: check_new_jobs(a, command->schedule_set.job, &nobody); break;
    case COMMAND_BATCH_ADD:
        check_new_jobs(a, command->batch_add.jobs, &command->batch_add.member_lease.member);
        break;
    case COMMAND_BATCH_OPEN: /* an existing batch with its id is at most a conflict */
        check_join(a, &open->outer, &open->member_lease.member);
        if (open->job.size > 0) check_new_jobs(a, open->job, &open->member_lease.member);
        break;
    default: check_object(a, command); break;
    }
}

/* ---- What an answer may contain ---- */

static void check_answer(const struct run *run, const struct caller *caller)
{
    check(!run->answer.failed, "an answer is too large");
    if (run->has_moved_jobs || run->answer.size == 0) return;
    for (size_t i = 0; i < REQUEST_QUEUE_COUNT; i++) {
        const struct request_queue *queue = &request_queues[i];
        check(rights_allow(&caller->rights, COMMAND_VERB_SOME, slice_text(queue->name)) ||
                  !memmem(run->answer.data, run->answer.size, queue->secret, strlen(queue->secret)),
              "an answer contains data of a queue for which its user has no permission");
    }
}

/* ---- One request ---- */

static void carry_out(struct run *run, const struct authorization *a)
{
    struct command command;
    check(command_decode(a->bytes, &command, NULL) == KTH_OK,
          "an admitted command does not decode");
    buffer_clear(&run->answer);
    if (command_is_query(command.type)) {
        fsm_query(run->fsm, a->bytes, &a->caller->visible, &run->answer);
    } else if (command_min_level(a->bytes) <= fsm_level(run->fsm)) {
        struct slice rest = command.type == COMMAND_ACTIONS ? command.actions.commands : a->bytes;
        while (actions_next(&rest, &command)) {
            check_names(a, &command);
            if (command.type == COMMAND_CHANGE && (command.change.mask & CHANGE_QUEUE) != 0) {
                run->has_moved_jobs = true;
            }
        }
        apply(run, a->bytes);
    }
    check_answer(run, a->caller);
}

static void send_request(struct run *run, const struct caller *caller, struct slice bytes)
{
    struct command command;
    struct error err;
    if (command_decode(bytes, &command, NULL) != KTH_OK) return; /* the server rejects it */
    /* The node's checks of other commands need a running node. */
    if (command.type == COMMAND_BATCH_CANCEL &&
        node_validate(NULL, caller, &command, &err) != KTH_OK)
        return;
    struct authorization a = {
        .caller = caller, .fsm = run->fsm, .command = &command, .bytes = bytes};
    if (authorize(&a, &err) == KTH_OK) carry_out(run, &a);
    buffer_release(&a.own);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fsm_options bounds;
    const char *why = "";
    fsm_options_init(&bounds);
    bounds.events_max = 64;
    struct run run = {.fsm = fsm_new(&bounds)};
    struct requests requests = {.callers = run.callers, .caller_count = USER_COUNT};
    reader_init(&requests.input, slice_of(data, size));
    buffer_init(&run.answer, KTH_ENTRY_BYTES_MAX);
    raise_level(&run, read_u8(&requests.input) % 4 == 3 ? 2 : FSM_LEVEL); /* 2 has users */
    for (size_t i = 0; i < USER_COUNT; i++) {
        add_user(&run, i);
    }
    for (size_t step = 0; step < STEPS_MAX && reader_left(&requests.input) > 0; step++) {
        struct buffer request;
        const struct caller *caller = run.callers[read_u8(&requests.input) % USER_COUNT];
        buffer_init(&request, KTH_COMMAND_BYTES_MAX);
        requests_next(&requests, &request);
        send_request(&run, caller, buffer_slice(&request));
        buffer_release(&request);
    }
    bool is_consistent = fsm_check(run.fsm, &why);
    check(is_consistent, why);
    for (size_t i = 0; i < USER_COUNT; i++) {
        free(run.callers[i]);
    }
    buffer_release(&run.answer);
    fsm_free(run.fsm);
    return 0;
}
