/* examples_reencode.c - Encodes decoded examples again, for round-trip tests. */
#include <stdlib.h>

#include "raft_fsm/command/decode.h"
#include "tests/unit/raft_fsm/command/examples.h"

static void again_enqueue(struct buffer *to, const struct command *command)
{
    struct command_enqueue jobs = command->enqueue;
    static struct job_spec specs[KTH_ENQUEUE_COUNT_MAX];
    enum kth_status status;
    uint16_t count = 0;
    while (enqueue_next(&jobs, &specs[count], NULL, &status, NULL)) {
        count++;
    }
    command_encode_enqueue(to, specs, count);
}

static void again_complete(struct buffer *to, const struct command *command)
{
    struct command_complete items = command->complete;
    static struct finish_item list[KTH_COMPLETE_COUNT_MAX];
    enum kth_status status;
    uint16_t count = 0;
    while (complete_next(&items, &list[count], &status, NULL)) {
        count++;
    }
    (items.is_late ? command_encode_complete_late : command_encode_complete)(to, list, count);
}

/* again_BODY() for each body. */
#define X(of, body, type)                                                      \
    static void again_##body(struct buffer *to, const struct command *command) \
    {                                                                          \
        command_encode_##body(to, &command->body);                             \
    }
X(command_claim, claim, -)
X(command_session_open, session_open, -)
X(command_user_set, user_set, -)
#undef X

#define X(of, body, several)                                                   \
    static void again_##body(struct buffer *to, const struct command *command) \
    {                                                                          \
        encode_##body(to, command->type, &command->body);                      \
    }
LISTED_BODY_TABLE(X)
#undef X

static void again_batch_add(struct buffer *to, const struct command *command)
{
    const struct command_batch_add *add = &command->batch_add;
    static struct job_spec specs[KTH_ENQUEUE_COUNT_MAX];
    struct command_enqueue jobs;
    const char *why = NULL;
    enum kth_status status = command_decode_enqueue(add->jobs, &jobs, &why);
    uint16_t count = 0;
    while (status == KTH_OK && enqueue_next(&jobs, &specs[count], NULL, &status, NULL)) {
        count++;
    }
    command_encode_batch_add(to, &add->member_lease, specs, count);
}

static void again_plain(struct buffer *to, const struct command *command)
{
    if (command->type == COMMAND_TICK) {
        command_encode_tick(to);
    } else {
        command_encode_query_plain(to, command->type);
    }
}

void encode_decoded(struct buffer *to, const struct command *command)
{
    switch (command->type) {
#define X(known, number, name, body, ...) \
    case known: again_##body(to, command); break;
        ALL_TABLES(X)
#undef X
    default: abort();
    }
}
