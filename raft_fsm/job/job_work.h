/* job_work.h - The checkpoint and the progress of a job that has not completed.
 *
 * Both share the blob that later holds the job's result, so jobs that use neither pay nothing. The
 * blob has one of two forms. A percentage is never 255, which tells the forms apart:
 *
 *   {progress}
 *   {u8 255, u64 number, u32 size, checkpoint, progress or nothing}
 *
 * The progress is a u8 percentage followed by a note. */
#ifndef KTH_RAFT_FSM_JOB_JOB_WORK_H
#define KTH_RAFT_FSM_JOB_JOB_WORK_H

#include "raft_fsm/job/job_record.h"

struct job_work {
    struct slice checkpoint; /* Outlives the lease. */
    uint64_t number;         /* The number of the current lease's last save, or 0. */
    /* What the current lease has reported. After a snooze, the note is the snooze's reason. */
    struct slice progress;
};

/* What a checkpoint adds to the blob besides its own bytes. */
#define JOB_WORK_HEAD_BYTES 13u

/* Returns the work of @job, which is empty if the job has completed. The slices point into the job's
 * blob. */
struct job_work job_work(const struct job *job);

/* Replaces the work of @job. The slices of @work may point into the blob that is replaced. */
void job_set_work(struct job *job, struct cow *cow, const struct job_work *work);

/* Returns a static description of what is wrong with the blob of a job that has not completed, or
 * NULL. */
const char *job_work_error(const struct job *job);

#endif
