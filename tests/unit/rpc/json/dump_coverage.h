/* dump_coverage.h - Says for each piece of replicated state whether a dump carries it.
 *
 * test_dump_coverage.c expands the lists of the snapshot format against these macros, so it does not
 * compile while a record type, a field, a job flag or a job option has no line here. */
#ifndef KTH_TESTS_UNIT_RPC_JSON_DUMP_COVERAGE_H
#define KTH_TESTS_UNIT_RPC_JSON_DUMP_COVERAGE_H

/* A field, flag or option that is CARRIED must be set in some job, queue or schedule of
 * test_dump_coverage.c, and must be equal after a dump and a load. */
#define CARRIED           true
#define LEFT_OUT(because) false

#define DUMP_RECORD_HEAD            LEFT_OUT("clocks, counters and the level belong to one cluster")
#define DUMP_RECORD_STATE_MAX       LEFT_OUT("the limit depends on the memory of the nodes")
#define DUMP_RECORD_SPLIT           LEFT_OUT("it describes the past of one cluster")
#define DUMP_RECORD_LOST            LEFT_OUT("each cluster has its own members")
#define DUMP_RECORD_CLOCK_LEAD      LEFT_OUT("each cluster has its own clock")
#define DUMP_RECORD_DISK_SPACE      LEFT_OUT("each cluster measures its own disks")
#define DUMP_RECORD_EVICTIONS       LEFT_OUT("they describe the past of one cluster")
#define DUMP_RECORD_PAYLOADS        LEFT_OUT("addresses belong to one cluster; jobs carry their args")
#define DUMP_RECORD_QUEUE           CARRIED /* All of KTH_QUEUE_FIELDS, but no rate bucket. */
#define DUMP_RECORD_ATTRIBUTES      CARRIED /* Except for the revision. */
#define DUMP_RECORD_PAUSE           CARRIED /* The reason. The load sets the user and the time. */
#define DUMP_RECORD_SESSION         LEFT_OUT("workers open new sessions")
#define DUMP_RECORD_SESSION_CONTROL LEFT_OUT("workers open new sessions")
#define DUMP_RECORD_TASK_LIST       LEFT_OUT("workers declare their tasks again")
#define DUMP_RECORD_SESSION_TASKS   LEFT_OUT("workers open new sessions")
#define DUMP_RECORD_GROUP           LEFT_OUT("jobs recreate their groups, with new turns and full buckets")
#define DUMP_RECORD_JOB             CARRIED
#define DUMP_RECORD_SCHEDULE        CARRIED
#define DUMP_RECORD_BATCH           LEFT_OUT("members are loaded as plain jobs; use a backup")
#define DUMP_RECORD_EVENTS          LEFT_OUT("event cursors belong to one cluster")
#define DUMP_RECORD_TOMBSTONES      LEFT_OUT("they last only ten minutes")
#define DUMP_RECORD_USER            LEFT_OUT("a dump must not contain credentials")
#define DUMP_RECORD_REVOKED         LEFT_OUT("a dump has no users")

#define DUMP_JOB_seq            LEFT_OUT("the new cluster issues it; a merge reads the old one")
#define DUMP_JOB_order          LEFT_OUT("the lines of a dump are in this order")
#define DUMP_JOB_content_hash   CARRIED
#define DUMP_JOB_payload_hash   LEFT_OUT("it is derived from the payload")
#define DUMP_JOB_inserted_ms    CARRIED
#define DUMP_JOB_scheduled_ms   CARRIED
#define DUMP_JOB_available_ms   CARRIED
#define DUMP_JOB_started_ms     CARRIED
#define DUMP_JOB_finished_ms    LEFT_OUT("retention starts at the import; the history has the time")
#define DUMP_JOB_token          LEFT_OUT("leases end")
#define DUMP_JOB_deadline_ms    CARRIED /* As waits_for, which shares its place. */
#define DUMP_JOB_claim_no       LEFT_OUT("leases end, and finished jobs are classified again")
#define DUMP_JOB_session        LEFT_OUT("leases end")
#define DUMP_JOB_queue          LEFT_OUT("the queue is carried by name, not by number")
#define DUMP_JOB_lease_ms       CARRIED
#define DUMP_JOB_held_lease_ms  LEFT_OUT("leases end")
#define DUMP_JOB_attempts       CARRIED
#define DUMP_JOB_errors_dropped CARRIED
#define DUMP_JOB_history_total  CARRIED
#define DUMP_JOB_priority       CARRIED
#define DUMP_JOB_max_attempts   CARRIED
#define DUMP_JOB_state          CARRIED
#define DUMP_JOB_flags          LEFT_OUT("each flag has its own line")
#define DUMP_JOB_marks          LEFT_OUT("leases end, and crashes are counted anew")
#define DUMP_JOB_error_count    CARRIED /* Without workers, which released loaders would reject. */

#define DUMP_FLAG_DUE            CARRIED
#define DUMP_FLAG_CANCEL_REQUEST LEFT_OUT("the import cancels the job")
#define DUMP_FLAG_KEY            CARRIED
#define DUMP_FLAG_WAITS          CARRIED
#define DUMP_FLAG_GROUP          CARRIED
#define DUMP_FLAG_HOLDS          CARRIED
#define DUMP_FLAG_EXPIRES        CARRIED
#define DUMP_FLAG_MEMBER         LEFT_OUT("a dump has no batches")

/* The job of a schedule keeps all its options. */
#define DUMP_OPTION_TAGS       CARRIED
#define DUMP_OPTION_META       CARRIED
#define DUMP_OPTION_UNIQUE     CARRIED
#define DUMP_OPTION_BATCH      LEFT_OUT("a dump has no batches")
#define DUMP_OPTION_AFTER      CARRIED
#define DUMP_OPTION_RERUN_OF   CARRIED
#define DUMP_OPTION_GROUP      CARRIED
#define DUMP_OPTION_EXPIRY     CARRIED
#define DUMP_OPTION_OCCURRENCE CARRIED
#define DUMP_OPTION_CALLED_AT  CARRIED
#define DUMP_OPTION_MOVED_FROM CARRIED
#define DUMP_OPTION_NAMESPACE  CARRIED
#define DUMP_OPTION_TRACE      CARRIED

#define DUMP_LINK CARRIED /* An internal option. A callback job no longer resumes with its batch. */

#define DUMP_SCHEDULE_number      LEFT_OUT("the new cluster issues it")
#define DUMP_SCHEDULE_revision    LEFT_OUT("the new cluster issues it")
#define DUMP_SCHEDULE_created_ms  LEFT_OUT("a loaded schedule is new")
#define DUMP_SCHEDULE_changed_ms  LEFT_OUT("a loaded schedule is new")
#define DUMP_SCHEDULE_due_ms      LEFT_OUT("the leader computes the next occurrence")
#define DUMP_SCHEDULE_evaluate_ms LEFT_OUT("the leader computes the next occurrence")
#define DUMP_SCHEDULE_jobs        LEFT_OUT("a loaded schedule is new")
#define DUMP_SCHEDULE_text_hash   LEFT_OUT("it is derived from the texts and the job")
#define DUMP_SCHEDULE_cron_size   CARRIED
#define DUMP_SCHEDULE_zone_size   CARRIED
#define DUMP_SCHEDULE_missed      CARRIED
#define DUMP_SCHEDULE_overlap     CARRIED
#define DUMP_SCHEDULE_paused      CARRIED
#define DUMP_SCHEDULE_past_count  LEFT_OUT("a loaded schedule is new")
#define DUMP_SCHEDULE_name_size   CARRIED

/* A field can also enter a snapshot outside those lists, as a blob or at the end of a record. It then
 * changes where its struct ends. Decide whether dumps carry the field, and name it here. */
#define DUMP_LAST_FIELDS(X)  \
    X(job, result)           \
    X(job_event, zero)       \
    X(queue, purge_until_ms) \
    X(schedule, text)        \
    X(fsm_core, lead_end_ms)

#endif
