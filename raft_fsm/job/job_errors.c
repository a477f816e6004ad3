#include "raft_fsm/job/job_errors.h"

#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/types/dump_commands.h"
#include "raft_fsm/job/job_history.h"

#define DUPLICATE_OF       "duplicate of job "
#define DUPLICATE_OF_BYTES (sizeof(DUPLICATE_OF) - 1)

/* A job's errors while they are edited. The reasons may point into the job's blob. */
struct error_list {
    struct kth_job_error at[KTH_ERRORS_MAX + 1];
    struct slice workers[KTH_ERRORS_MAX + 1];
    uint32_t count;
};

static bool read_entry(struct reader *entries, struct kth_job_error *error_out,
                       struct slice *worker_out)
{
    if (reader_left(entries) == 0) return false;
    const uint8_t *head = read_slice(entries, JOB_ERROR_BYTES).data;
    if (entries->failed) return false;
    const struct slice reason = read_slice(entries, get_u16(head + 12));
    const struct slice worker = read_slice(entries, get_u16(head + 14));
    if (entries->failed || worker.size > ERROR_WORKER_BYTES_MAX) {
        entries->failed = true;
        return false;
    }
    *error_out = (struct kth_job_error){.at_ms = get_u64(head),
                                        .attempt = get_u32(head + 8),
                                        .reason = {.data = reason.data, .size = reason.size}};
    *worker_out = worker;
    return true;
}

static void list_read(const struct job *job, struct error_list *list_out)
{
    struct reader entries;
    reader_init(&entries, blob_slice(job->errors));
    list_out->count = 0;
    while (list_out->count < KTH_ERRORS_MAX && read_entry(&entries, &list_out->at[list_out->count],
                                                          &list_out->workers[list_out->count])) {
        list_out->count++;
    }
}

static void shorten(struct kth_job_error *error, size_t size_max)
{
    error->reason.size = text_cut(slice_of(error->reason.data, error->reason.size), size_max);
}

/* Replaces the job's errors with the newest errors of @list that fit in @bytes_max, but at least
 * one. */
static void list_store(const struct error_list *list, size_t bytes_max, struct job *job,
                       struct cow *cow)
{
    uint8_t heads[KTH_ERRORS_MAX][JOB_ERROR_BYTES];
    struct slice parts[3 * KTH_ERRORS_MAX];
    size_t first = KTH_ERRORS_MAX; /* The arrays are filled from the end. */
    size_t bytes = 0;
    uint32_t left = list->count;
    for (; left > 0 && first > 0; left--) {
        const struct kth_job_error *error = &list->at[left - 1];
        const struct slice worker = list->workers[left - 1];
        bytes += JOB_ERROR_BYTES + error->reason.size + worker.size;
        if (bytes > bytes_max && left < list->count) break;
        uint8_t *head = heads[--first];
        put_u64(head, error->at_ms);
        put_u32(head + 8, error->attempt);
        put_u16(head + 12, (uint16_t)error->reason.size);
        put_u16(head + 14, (uint16_t)worker.size);
        parts[3 * first] = slice_of(head, JOB_ERROR_BYTES);
        parts[3 * first + 1] = slice_of(error->reason.data, error->reason.size);
        parts[3 * first + 2] = worker;
    }
    uint32_t count = list->count - left;
    struct blob *blob = blob_new_sealed(cow, parts + 3 * first, 3 * count);
    blob_free(cow, job->errors);
    job->errors = blob;
    job->error_count = (uint8_t)count;
    uint64_t dropped = (uint64_t)job->errors_dropped + left;
    job->errors_dropped = dropped < UINT32_MAX ? (uint32_t)dropped : UINT32_MAX;
}

void job_errors_add(struct job *job, struct cow *cow, uint64_t at_ms, uint32_t attempt,
                    struct slice reason)
{
    struct error_list list;
    list_read(job, &list);
    list.workers[list.count] = slice_of(NULL, 0);
    list.at[list.count] = (struct kth_job_error){
        .at_ms = at_ms, .attempt = attempt, .reason = {.data = reason.data, .size = reason.size}};
    shorten(&list.at[list.count++], KTH_REASON_MAX);
    list_store(&list, SIZE_MAX, job, cow);
}

void job_errors_add_short(struct job *job, struct cow *cow, const struct kth_job_error *error,
                          struct slice worker, bool is_state_full)
{
    struct error_list list;
    list_read(job, &list);
    for (uint32_t i = 0; i < list.count; i++) {
        shorten(&list.at[i], KTH_REASON_OLD_MAX);
    }
    list.at[list.count] = *error;
    list.workers[list.count] = is_state_full ? slice_of(NULL, 0) : worker;
    shorten(&list.at[list.count++], is_state_full ? KTH_REASON_FULL_MAX : KTH_REASON_MAX);
    list_store(&list, is_state_full ? blob_slice(job->errors).size : SIZE_MAX, job, cow);
}

void job_errors_add_in_place(struct job *job, struct cow *cow, const struct kth_job_error *error)
{
    if (job->errors == NULL) {
        if (job->errors_dropped < UINT32_MAX) job->errors_dropped++;
        return;
    }
    struct kth_job_error fitted = *error;
    shorten(&fitted, blob_slice(job->errors).size - JOB_ERROR_BYTES);
    job_errors_add_short(job, cow, &fitted, slice_of(NULL, 0), true);
}

bool job_errors_next(struct reader *entries, struct kth_job_error *error_out)
{
    struct slice worker;
    return read_entry(entries, error_out, &worker);
}

struct job_error job_errors_last(const struct job *job)
{
    struct kth_job_error error = {.at_ms = 0};
    struct reader entries;
    reader_init(&entries, blob_slice(job->errors));
    while (job_errors_next(&entries, &error)) {
    }
    return (struct job_error){error.at_ms, slice_of(error.reason.data, error.reason.size)};
}

void job_errors_view(const struct job *job, struct kth_job *view)
{
    struct reader entries;
    reader_init(&entries, blob_slice(job->errors));
    uint32_t count = 0;
    while (count < KTH_JOB_ERRORS_MAX && job_errors_next(&entries, &view->errors[count])) {
        count++;
    }
    view->error_count = count;
    view->errors_dropped = job->errors_dropped;
}

void job_errors_put_workers(const struct job *job, struct buffer *to)
{
    struct error_list list;
    list_read(job, &list);
    for (uint32_t i = 0; i < list.count; i++) {
        buffer_put_slice16(to, list.workers[i]);
    }
}

uint64_t job_errors_worker_bytes(const struct job *job)
{
    struct error_list list;
    uint64_t bytes = 0;
    if (job->errors == NULL) return 0;
    list_read(job, &list);
    for (uint32_t i = 0; i < list.count; i++) {
        bytes += list.workers[i].size;
    }
    return bytes;
}

bool job_is_held(const struct job *job)
{
    uint32_t count = job_history_count(job);
    if (job->state != KTH_JOB_CANCELLED || count == 0) return false;
    const struct job_event *event = job_history_at(job, count - 1);
    const struct job_error error = job_errors_last(job);
    return event->event == KTH_EVENT_CANCELLED && event->at_ms == error.at_ms &&
           slice_equal(error.reason, slice_text(IMPORT_ERROR_HELD));
}

bool job_is_replaced(const struct job *job)
{
    struct kth_id holder;
    if (job->state != KTH_JOB_CANCELLED) return false;
    if (job->kept.cancelled_as == JOB_CLASS_HISTORY) return !job_is_duplicate(job, &holder);
    return slice_equal(job_errors_last(job).reason, slice_text(JOB_ERROR_REPLACED));
}

void job_errors_add_duplicate(struct job *job, struct cow *cow, uint64_t at_ms,
                              const struct kth_id *holder)
{
    char reason[DUPLICATE_OF_BYTES + KTH_ID_TEXT_SIZE] = DUPLICATE_OF;
    kth_id_format(holder, reason + DUPLICATE_OF_BYTES);
    job_errors_add(job, cow, at_ms, 0, slice_text(reason));
}

bool job_error_names_holder(struct slice reason, struct kth_id *holder_out)
{
    char id[KTH_ID_TEXT_SIZE] = "";
    if (reason.size != DUPLICATE_OF_BYTES + sizeof(id) - 1 ||
        memcmp(reason.data, DUPLICATE_OF, DUPLICATE_OF_BYTES) != 0) {
        return false;
    }
    memcpy(id, reason.data + DUPLICATE_OF_BYTES, sizeof(id) - 1);
    return kth_id_parse(id, holder_out);
}

bool job_is_duplicate(const struct job *job, struct kth_id *holder_out)
{
    if (job->state != KTH_JOB_CANCELLED || job->token != 0 || job->history_total != 1) return false;
    return job_error_names_holder(job_errors_last(job).reason, holder_out);
}
