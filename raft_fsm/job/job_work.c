#include "raft_fsm/job/job_work.h"

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/text.h"

#define HAS_CHECKPOINT 255u
#define NUMBER_AT      1u
#define SIZE_AT        9u

static_assert(JOB_WORK_HEAD_BYTES + KTH_CHECKPOINT_MAX + 1 + KTH_NOTE_MAX <= KTH_RESULT_MAX,
              "a snapshot limits the blob to the size of a result");

static bool needs_head(const struct job_work *work)
{
    return work->number != 0 || work->checkpoint.size > 0;
}

/* Returns false if @bytes is malformed. */
static bool work_read(struct slice bytes, struct job_work *work_out)
{
    if (bytes.size == 0 || bytes.data[0] != HAS_CHECKPOINT) {
        *work_out = (struct job_work){.progress = bytes};
        return true;
    }
    struct reader reader;
    reader_init(&reader, bytes);
    (void)read_u8(&reader);
    struct job_work work = {.number = read_u64(&reader)};
    work.checkpoint = read_slice32(&reader);
    work.progress = read_slice(&reader, reader_left(&reader));
    if (reader.failed || !needs_head(&work)) return false;
    *work_out = work;
    return true;
}

struct job_work job_work(const struct job *job)
{
    struct job_work work = {.number = 0};
    if (job->result == NULL || job->state == KTH_JOB_COMPLETED) return work;
    bool is_valid = work_read(blob_slice(job->result), &work);
    KTH_ASSERT(is_valid);
    return work;
}

void job_set_work(struct job *job, struct cow *cow, const struct job_work *work)
{
    uint8_t head[JOB_WORK_HEAD_BYTES] = {HAS_CHECKPOINT};
    KTH_ASSERT(work->checkpoint.size <= KTH_CHECKPOINT_MAX);
    put_u64(head + NUMBER_AT, work->number);
    put_u32(head + SIZE_AT, (uint32_t)work->checkpoint.size);
    const struct slice parts[] = {slice_of(head, needs_head(work) ? sizeof head : 0),
                                  work->checkpoint, work->progress};
    struct blob *replaced = job->result;
    job->result = blob_new_sealed(cow, parts, sizeof parts / sizeof *parts);
    blob_free(cow, replaced);
}

static bool progress_is_valid(struct slice bytes)
{
    return bytes.size <= 1 + KTH_NOTE_MAX && bytes.data[0] <= 100 &&
           text_is_printable_utf8(slice_of(bytes.data + 1, bytes.size - 1));
}

const char *job_work_error(const struct job *job)
{
    struct job_work work;
    if (!work_read(blob_slice(job->result), &work) || work.checkpoint.size > KTH_CHECKPOINT_MAX) {
        return "the checkpoint of a job is damaged";
    }
    if (work.progress.size > 0 && !progress_is_valid(work.progress)) {
        return "the progress of a job is damaged";
    }
    if (job->state == KTH_JOB_EXECUTING) return NULL;
    if (work.progress.size > 0 && job->end != JOB_END_SNOOZE) {
        return "a job has a result without being completed";
    }
    if (work.number != 0) return "a checkpoint has a number without a lease";
    return job->state == JOB_GONE && job->result != NULL ? "a removed job has a checkpoint" : NULL;
}
