#include "raft_fsm/command/types/error_worker.h"

#include <string.h>

struct slice error_worker_encode(const struct error_worker *worker,
                                 uint8_t memory[ERROR_WORKER_BYTES_MAX])
{
    uint8_t *name = memory + ERROR_WORKER_HEAD_BYTES;
    if (!error_worker_is_known(worker)) return slice_of(NULL, 0);
    put_u32(memory, worker->pid);
    memory[4] = (uint8_t)worker->name.size;
    if (worker->name.size > 0) memcpy(name, worker->name.data, worker->name.size);
    if (worker->host.size > 0) {
        memcpy(name + worker->name.size, worker->host.data, worker->host.size);
    }
    return slice_of(memory, ERROR_WORKER_HEAD_BYTES + worker->name.size + worker->host.size);
}

static bool decode_worker(struct slice bytes, struct error_worker *worker_out)
{
    struct error_worker worker = {.pid = 0};
    if (bytes.size > 0) {
        struct reader reader;
        reader_init(&reader, bytes);
        worker.pid = read_u32(&reader);
        worker.name = read_slice(&reader, read_u8(&reader));
        worker.host = read_slice(&reader, reader_left(&reader));
        if (reader.failed) return false;
    }
    if (worker.name.size > KTH_SESSION_NAME_MAX || worker.host.size > KTH_SESSION_NAME_MAX) {
        return false;
    }
    *worker_out = worker;
    return true;
}

bool job_decode_with_workers(struct slice record, struct kth_job *job_out,
                             struct error_worker workers_out[KTH_ERRORS_MAX])
{
    struct reader extras;
    if (job_record_read(record, JOB_RECORD_VERSION_WORKERS, job_out, &extras) != KTH_OK) {
        return false;
    }
    bool has_workers = reader_left(&extras) > 0;
    for (uint32_t i = 0; i < job_out->error_count; i++) {
        const struct slice bytes = has_workers ? read_slice16(&extras) : slice_of(NULL, 0);
        if (!decode_worker(bytes, &workers_out[i])) return false;
    }
    return reader_done(&extras);
}

bool job_result_decode(struct slice record, struct kth_job *job_out)
{
    struct error_worker workers[KTH_ERRORS_MAX];
    return job_decode_with_workers(record, job_out, workers);
}
