#include "examples_list.h"

#include "examples.h"

#include "raft_fsm/command/result.h"

static const struct kth_queue_settings settings = {
    .paused = 1,
    .executing_max = 2,
    .rate_count = 3,
    .rate_period_ms = 4000,
    .lease_ms = 5000,
    .max_attempts = 6,
    .backoff = KTH_BACKOFF_EXPONENTIAL,
    .backoff_base_ms = 7,
    .backoff_cap_ms = 8,
    .jitter_percent = 9,
    .completed_ms = 10,
    .completed_count = 11,
    .cancelled_ms = 12,
    .cancelled_count = 13,
    .discarded_ms = 14,
    .discarded_count = 15,
};

void example_queue_set(struct buffer *to)
{
    struct command_queue_set set = {
        .queue = slice_text("mail"),
        .mask = KTH_QUEUE_ALL,
        .settings = settings,
    };
    command_encode_queue_set(to, &set);
}

void example_queue_pause(struct buffer *to)
{
    const struct command_queue_pause pause = {
        .queue = slice_text("mail"), .reason = slice_text("migration"), .by = slice_text("ada")};
    command_encode_queue_pause(to, &pause);
}

void example_query_pause(struct buffer *to)
{
    const struct command_queue_name name = {.queue = slice_text("mail")};
    command_encode_queue_name(to, QUERY_PAUSE, &name);
}

void example_result_pause(struct buffer *to)
{
    const struct pause_result pause = {
        .since_ms = 1700000000000, .reason = slice_text("migration"), .by = slice_text("ada")};
    size_t begin = result_begin(to, QUERY_PAUSE);
    pause_result_encode(to, &pause);
    result_end(to, begin);
}

void example_queue_delete(struct buffer *to)
{
    struct command_queue_name name = {.queue = slice_text("mail")};
    command_encode_queue_name(to, COMMAND_QUEUE_DELETE, &name);
}

void example_queue_purge(struct buffer *to)
{
    struct command_queue_purge purge = {
        .queue = slice_text("mail"),
        .state = KTH_JOB_DISCARDED,
        .limit = 100,
        .before_ms = 1700000000000,
        .order_max = 99,
    };
    command_encode_queue_purge(to, &purge);
}

void example_query_queue(struct buffer *to)
{
    struct command_queue_name name = {.queue = slice_text("mail")};
    command_encode_queue_name(to, QUERY_QUEUE, &name);
}

void example_result_queue(struct buffer *to)
{
    struct queue_result queue = {
        .row = {.name = slice_text("mail"),
                .counts = {0, 1, 2, 3, 4, 5, 6, 7},
                .oldest_available_ms = 1700000000000},
        .settings = settings,
        .rate_left = 2,
    };
    size_t begin = result_begin(to, QUERY_QUEUE);
    queue_result_encode(to, &queue);
    result_end(to, begin);
}

void example_result_purge(struct buffer *to)
{
    struct purge_result purge = {.removed = 100, .left = 7, .order_max = 99, .more = 1};
    size_t begin = result_begin(to, COMMAND_QUEUE_PURGE);
    purge_result_encode(to, &purge);
    result_end(to, begin);
}

void example_rerun(struct buffer *to)
{
    struct command_rerun rerun = {.of = example_id(0xA1), .id = example_id(0xB1)};
    command_encode_rerun(to, &rerun);
}

void example_progress(struct buffer *to)
{
    struct command_progress progress = {
        .id = example_id(0xA2),
        .token = 15,
        .percent = 42,
        .note = slice_text("half"),
    };
    command_encode_progress(to, &progress);
}

void example_retry(struct buffer *to)
{
    struct command_retry retry = {.id = example_id(0xA0), .flags = RETRY_KEEP_ATTEMPTS};
    command_encode_retry(to, &retry);
}

void example_delete(struct buffer *to)
{
    struct command_delete delete = {.id = example_id(0xA1)};
    command_encode_delete(to, &delete);
}

void example_change(struct buffer *to)
{
    struct command_change change = {
        .id = example_id(0xA2),
        .mask = CHANGE_ALL,
        .priority = 3,
        .schedule_at_ms = 1700000000000,
        .queue = slice_text("mail"),
    };
    command_encode_change(to, &change);
}

static void put_dead(struct buffer *to, bool reports)
{
    struct command_dead dead = {
        .action = DEAD_RETRY,
        .keep_attempts = 1,
        .limit = 100,
        .order_max = 99,
        .filter = {1700000000000, 1700000001000, slice_text("mail"), slice_text("send"),
                   slice_text("refused"), slice_of(NULL, 0)},
        .cursor = slice_text("where"),
        .reports = reports,
    };
    command_encode_dead(to, &dead);
}

void example_dead(struct buffer *to)
{
    put_dead(to, false);
}

void example_dead_5(struct buffer *to)
{
    put_dead(to, true);
}

void example_query_dead(struct buffer *to)
{
    struct query_dead query = {
        .limit = 50,
        .filter = {1, 2, slice_text("mail"), slice_text("send"), slice_text("refused"),
                   slice_of(NULL, 0)},
        .cursor = slice_text("where"),
    };
    command_encode_query_dead(to, &query);
}

void example_result_dead(struct buffer *to)
{
    struct dead_result dead = {.done = 7, .order_max = 99, .cursor = slice_text("where")};
    size_t begin = result_begin(to, COMMAND_DEAD);
    dead_result_encode(to, &dead);
    result_end(to, begin);
}

void example_query_backup(struct buffer *to)
{
    command_encode_query_backup(to, &(struct query_backup){.index = 77, .offset = 1048000});
}

void example_level(struct buffer *to)
{
    command_encode_level(to, &(struct command_level){.level = 3});
}

void example_room(struct buffer *to)
{
    command_encode_state_max(to, &(struct command_state_max){.bytes = 2147483648});
}

void example_disk_space(struct buffer *to)
{
    command_encode_disk_space(
        to, &(struct disk_space){.state_bytes = 1u << 30, .payload_bytes = 5000000000});
}

void example_payload_max(struct buffer *to)
{
    command_encode_payload_max(to, &(struct command_payload_max){.bytes = 107374182400});
}

void example_result_level(struct buffer *to)
{
    size_t begin = result_begin(to, COMMAND_LEVEL);
    buffer_put_u32(to, 3);
    result_end(to, begin);
}

void example_query_node(struct buffer *to)
{
    command_encode_query_node(to, &(struct query_node){.about = NODE_ABOUT_METRICS});
}

void example_result_node(struct buffer *to)
{
    size_t begin = result_begin(to, QUERY_NODE);
    node_result_encode(to, &(struct node_result){.text = slice_text("no leader is known")});
    result_end(to, begin);
}

void example_result_backup(struct buffer *to)
{
    size_t begin = result_begin(to, QUERY_BACKUP);
    struct backup_result backup = {
        .index = 77, .file_bytes = 2000000, .piece = slice_text("KTHSNAP1")};
    backup_result_encode(to, &backup);
    buffer_put(to, backup.piece.data, backup.piece.size);
    result_end(to, begin);
}

void example_query_change(struct buffer *to)
{
    struct query_change change = {
        .action = CLUSTER_REPLACE, .id = 4, .address = slice_text("node4.example:7700")};
    command_encode_query_change(to, &change);
}

void example_result_change(struct buffer *to)
{
    change_result_encode(to, CHANGE_MADE);
}
