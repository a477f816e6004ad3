/* examples_list.h - Lists all examples. Each name is a function here and a file in
 * tests/golden/command. */
#ifndef KTH_TESTS_UNIT_RAFT_FSM_COMMAND_EXAMPLES_LIST_H
#define KTH_TESTS_UNIT_RAFT_FSM_COMMAND_EXAMPLES_LIST_H

#include "raft_fsm/command/command.h"

/* X(name) */
#define COMMAND_EXAMPLES(X) \
    X(enqueue)              \
    X(enqueue_2)            \
    X(enqueue_spaces)       \
    X(claim)                \
    X(claim_2)              \
    X(claim_3)              \
    X(claim_4)              \
    X(complete)             \
    X(fail)                 \
    X(snooze)               \
    X(snooze_2)             \
    X(snooze_3)             \
    X(release)              \
    X(extend)               \
    X(heartbeat)            \
    X(cancel)               \
    X(session_open)         \
    X(session_open_2)       \
    X(session_open_3)       \
    X(session_open_4)       \
    X(session_end)          \
    X(session_wish)         \
    X(query_wish)           \
    X(tick)                 \
    X(query_job)            \
    X(query_job_4)          \
    X(query_jobs)           \
    X(query_queues)         \
    X(query_queues_2)       \
    X(query_workers)        \
    X(query_stats)          \
    X(query_cluster)        \
    X(retry)                \
    X(rerun)                \
    X(progress)             \
    X(checkpoint)           \
    X(query_checkpoint)     \
    X(dead)                 \
    X(query_dead)           \
    X(query_backup)         \
    X(query_node)           \
    X(query_search)         \
    X(query_error_types)    \
    X(query_tasks)          \
    X(query_errors)         \
    X(query_find)           \
    X(query_history)        \
    X(query_queue_history)  \
    X(query_vitals)         \
    X(query_claimers)       \
    X(query_dependents)     \
    X(query_usage)          \
    X(level)                \
    X(room)                 \
    X(extend_2)             \
    X(queue_attributes_2)   \
    X(queue_attributes_3)   \
    X(schedule_set_2)       \
    X(query_preview_2)      \
    X(retry_2)              \
    X(disk_space)           \
    X(payload_max)          \
    X(delete)               \
    X(change)               \
    X(queue_set)            \
    X(queue_pause)          \
    X(import)               \
    X(split)                \
    X(lost_member)          \
    X(clock_lead)           \
    X(query_lost_members)   \
    X(query_job_row)        \
    X(query_cause)          \
    X(query_causes)         \
    X(query_causes_2)       \
    X(query_preview)        \
    X(query_holder)         \
    X(query_holder_task)    \
    X(query_export)         \
    X(enqueue_rules)        \
    X(query_search_4)       \
    X(query_find_4)         \
    X(query_find_5)         \
    X(dead_4)               \
    X(query_groups)         \
    X(queue_attributes)     \
    X(query_queue_facts)    \
    X(query_key)            \
    X(complete_2)           \
    X(queue_purge_2)        \
    X(queue_purge_3)        \
    X(actions)              \
    X(change_2)             \
    X(change_3)             \
    X(change_4)             \
    X(query_pause)          \
    X(queue_delete)         \
    X(queue_purge)          \
    X(query_queue)          \
    X(schedule_set)         \
    X(schedule_delete)      \
    X(schedule_pause)       \
    X(schedule_resume)      \
    X(schedule_run)         \
    X(schedule_fire)        \
    X(query_schedules)      \
    X(query_schedule)       \
    X(query_schedule_2)     \
    X(query_wait)           \
    X(query_wait_4)         \
    X(query_events)         \
    X(batch_open)           \
    X(batch_open_2)         \
    X(batch_open_3)         \
    X(batch_close)          \
    X(batch_delete)         \
    X(batch_add_2)          \
    X(batch_add)            \
    X(batch_cancel)         \
    X(query_members)        \
    X(query_before)         \
    X(query_batch)          \
    X(query_batches)        \
    X(query_change)         \
    X(user_set)             \
    X(user_set_3)           \
    X(query_users_3)        \
    X(user_set_2)           \
    X(user_delete)          \
    X(query_users_2)        \
    X(query_users)

#define RESULT_EXAMPLES(X) \
    X(result_refused)      \
    X(result_enqueue)      \
    X(result_claim)        \
    X(result_moved)        \
    X(result_actions)      \
    X(result_heartbeat)    \
    X(result_job)          \
    X(result_job_4)        \
    X(result_queues)       \
    X(result_workers)      \
    X(result_tasks)        \
    X(result_claimers)     \
    X(result_dependents)   \
    X(result_usage)        \
    X(result_opened)       \
    X(result_wish)         \
    X(result_stats)        \
    X(result_cluster)      \
    X(result_queue)        \
    X(result_export)       \
    X(result_import)       \
    X(result_lost_members) \
    X(result_cause)        \
    X(result_groups)       \
    X(result_queue_facts)  \
    X(result_key)          \
    X(result_claim_3)      \
    X(result_pause)        \
    X(result_checkpoint)   \
    X(result_purge)        \
    X(result_dead)         \
    X(result_backup)       \
    X(result_node)         \
    X(result_errors)       \
    X(result_history)      \
    X(result_vitals)       \
    X(result_level)        \
    X(result_schedule_set) \
    X(result_schedule)     \
    X(result_events)       \
    X(result_batch)        \
    X(result_change)       \
    X(result_user_set)     \
    X(result_users_2)      \
    X(result_users)

#define X(name) void example_##name(struct buffer *to);
COMMAND_EXAMPLES(X)
RESULT_EXAMPLES(X)
#undef X

/* Reads the whole body of an answer to a query for figures. */
bool figures_result_read(uint16_t type, struct slice bytes);

#endif
