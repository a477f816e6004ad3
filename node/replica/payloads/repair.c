#include "node/replica/payloads/repair.h"

#include "node/replica/replica_internal.h"

#define SILENCE_MS 5000u /* How long after the last batch a member still counts as silent. */

static uint32_t id_find(const struct id_list *list, uint64_t id)
{
    uint32_t at = 0;
    while (at < list->count && list->at[at] != id) {
        at++;
    }
    return at;
}

static void id_add(struct id_list *list, uint64_t id)
{
    if (list->count < PEERS_MAX) list->at[list->count++] = id;
}

static void id_remove(struct id_list *list, uint64_t id)
{
    uint32_t at = id_find(list, id);
    if (at < list->count) list->at[at] = list->at[--list->count];
}

/* ---- Batches ---- */

/* Requests the first @count payloads of the batch from member @id. Returns the mask of the requests
 * that were sent. */
static uint32_t ask(struct replica *r, uint64_t id, uint32_t count)
{
    uint32_t sent = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct peer_payload request = {.ref = r->payloads.repair.batch.refs[i]};
        size_t size = 0;
        uint8_t *frame = peer_encode_payload(PEER_FRAME_PAYLOAD_REQUEST, &request, &size);
        if (peer_send(r, id, NET_CHANNEL_BULK, frame, size)) sent |= 1u << i;
    }
    return sent;
}

static void batch_start(struct replica *r)
{
    struct repair *repair = &r->payloads.repair;
    struct repair_batch *batch = &repair->batch;
    struct repair_request *request = repair->first;
    size_t left = request->damaged.count - repair->position;
    uint64_t bytes = 0;
    *batch = (struct repair_batch){.refs = request->damaged.at + repair->position,
                                   .deadline_ms = r->now.mono_ms + REPAIR_TIMEOUT_MS};
    for (; batch->count < left && batch->count < REPAIR_BATCH_MAX; batch->count++) {
        bytes += batch->refs[batch->count].size;
        if (batch->count > 0 && bytes > KTH_ARGS_MAX) break;
        batch->missing |= 1u << batch->count;
    }
    bool starts_afresh = request->is_patient && repair->position == 0;
    if (starts_afresh || r->now.mono_ms > repair->silent_until_ms) repair->silent.count = 0;
    if (!repair_reaches_all(r)) request->missed_member = true;
    for (uint32_t i = 0; i < r->peer_count && !request->is_hopeless; i++) {
        uint64_t id = r->peers[i].id;
        if (r->peers[i].guest) continue;
        if (id_find(&repair->silent, id) < repair->silent.count) {
            (void)ask(r, id, 1); /* A response shows that the member is back. */
        } else {
            batch->pending[batch->asked.count] = ask(r, id, batch->count);
            id_add(&batch->asked, id);
        }
    }
}

/* Returns true if a member may still supply a missing payload. */
static bool batch_waits(const struct repair_batch *batch)
{
    for (uint32_t i = 0; i < batch->asked.count; i++) {
        if ((batch->pending[i] & batch->missing) != 0) return true;
    }
    return false;
}

static bool batch_has_copies(const struct repair_batch *batch)
{
    return (uint32_t)__builtin_popcount(batch->missing) < batch->count;
}

static void batch_release(struct repair_batch *batch)
{
    for (uint32_t i = 0; i < batch->count; i++) {
        free(batch->copies[i]);
    }
    *batch = (struct repair_batch){.count = 0};
}

/* Ends the batch. Its payloads stay damaged, except for the copies if @is_written. */
static void batch_finish(struct replica *r, bool is_written)
{
    struct repair *repair = &r->payloads.repair;
    struct repair_batch *batch = &repair->batch;
    for (uint32_t i = 0; i < batch->count; i++) {
        if (is_written && batch->copies[i] != NULL) {
            r->payloads.counts.repaired++;
            continue;
        }
        ref_list_add(&repair->first->lost, &batch->refs[i]);
        if (batch->copies[i] == NULL) {
            r->payloads.counts.lost++;
        } else {
            repair->first->unwritten_count++;
            recheck_add_unwritten(r, &batch->refs[i]);
        }
    }
    repair->position += batch->count;
    repair->silent_until_ms = r->now.mono_ms + SILENCE_MS;
    batch_release(batch);
}

/* ---- Requests ---- */

static void finish_request(struct replica *r)
{
    struct repair *repair = &r->payloads.repair;
    struct repair_request *request = repair->first;
    repair->first = request->next;
    repair->position = 0;
    request->damaged.count = 0;
    ref_list_sort(&request->lost);
    if (request->missed_member) recheck_postpone(r, &request->lost);
    request->done(request->context);
}

static void write_start(struct replica *r);

/* Continues with the first request, until a response or a write is pending. */
static void proceed(struct replica *r)
{
    struct repair *repair = &r->payloads.repair;
    while (repair->first != NULL && !repair->busy && !batch_waits(&repair->batch)) {
        if (batch_has_copies(&repair->batch)) {
            write_start(r);
        } else if (repair->batch.count > 0) {
            batch_finish(r, false);
        } else if (repair->position < repair->first->damaged.count) {
            batch_start(r);
        } else {
            finish_request(r);
        }
    }
}

void repair_submit(struct replica *r, struct repair_request *request)
{
    struct repair_request **end = &r->payloads.repair.first;
    char name[DISK_NAME_MAX];
    ref_list_sort(&request->damaged);
    uint64_t address = request->damaged.at[0].address;
    payload_file_name(address / r->options.payloads.file_bytes, name);
    r->payloads.counts.damaged += request->damaged.count;
    replica_log_event(r, 1,
                      "event=payload_damaged count=%zu file=%s address=%llu text=\"job args are "
                      "damaged on disk, so this node requests copies from the other nodes. Check "
                      "this node's disk\"",
                      request->damaged.count, name, (unsigned long long)address);
    while (*end != NULL) {
        end = &(*end)->next;
    }
    request->missed_member = false;
    request->unwritten_count = 0;
    request->next = NULL;
    *end = request;
    proceed(r);
}

void repair_request_release(struct repair_request *request)
{
    ref_list_release(&request->damaged);
    ref_list_release(&request->lost);
}

/* ---- Writing the copies ---- */

static void write_run(struct disk_work *work)
{
    struct replica *r = work->context;
    struct repair *repair = &r->payloads.repair;
    struct payload_files files = {.dir = replica_payload_dir(r)};
    repair->status = KTH_OK;
    for (uint32_t i = 0; i < repair->batch.count && repair->status == KTH_OK; i++) {
        const struct payload_ref *ref = &repair->batch.refs[i];
        if (repair->batch.copies[i] == NULL) continue;
        struct slice bytes = slice_of(repair->batch.copies[i], ref->size);
        repair->status = payload_files_write(&files, ref->address, bytes, &repair->err);
    }
    if (repair->status == KTH_OK) repair->status = payload_files_sync(&files, &repair->err);
    payload_files_close(&files);
}

static void write_done(struct disk_work *work)
{
    struct replica *r = work->context;
    struct repair *repair = &r->payloads.repair;
    repair->busy = false;
    if (r->failed || r->phase != PHASE_RUNNING) return;
    if (repair->status == KTH_ERR_NOSPACE || repair->status == KTH_ERR_NOMEM) {
        replica_log_event(r, 1, "event=payload_repair_failed error=\"%s\"", repair->err.text);
    } else if (repair->status != KTH_OK) {
        replica_fail(r, &repair->err);
        return;
    }
    maintenance_sweep_again(r); /* A payload's job may have been removed in the meantime. */
    batch_finish(r, repair->status == KTH_OK);
    proceed(r);
    (void)driver_settle(r);
}

static void write_start(struct replica *r)
{
    struct repair *repair = &r->payloads.repair;
    repair->busy = true;
    repair->work = (struct disk_work){.run = write_run, .done = write_done, .context = r};
    r->options.disk->ops->run(r->options.disk, DISK_LANE_POOL, &repair->work);
}

/* ---- Responses and timeouts ---- */

void repair_on_response(struct replica *r, uint64_t from, const struct peer_payload *response)
{
    struct repair *repair = &r->payloads.repair;
    struct repair_batch *batch = &repair->batch;
    uint32_t member = id_find(&batch->asked, from);
    uint32_t at = 0;
    id_remove(&repair->silent, from);
    while (at < batch->count && !payload_ref_equal(&response->ref, &batch->refs[at])) {
        at++;
    }
    /* The response is late if its batch has ended or no longer waits. */
    if (at == batch->count || member == batch->asked.count || !batch_waits(batch)) return;
    batch->pending[member] &= ~(1u << at);
    batch->deadline_ms = r->now.mono_ms + REPAIR_TIMEOUT_MS;
    if (batch->copies[at] == NULL && payload_ref_matches(&response->ref, response->bytes)) {
        batch->copies[at] = memory_alloc(response->bytes.size);
        memcpy(batch->copies[at], response->bytes.data, response->bytes.size);
        batch->missing &= ~(1u << at);
    }
    proceed(r);
}

static bool is_connected(const struct replica *r, uint64_t id)
{
    return r->options.net->ops->connected(r->options.net, id, NET_CHANNEL_BULK);
}

bool repair_reaches_all(const struct replica *r)
{
    for (uint32_t i = 0; i < r->peer_count; i++) {
        if (!r->peers[i].guest && !is_connected(r, r->peers[i].id)) return false;
    }
    return r->payloads.repair.silent.count == 0;
}

void repair_check(struct replica *r)
{
    struct repair *repair = &r->payloads.repair;
    struct repair_batch *batch = &repair->batch;
    /* A member cannot respond to the requests of a closed connection, so it gets a new chance. */
    for (uint32_t i = repair->silent.count; i-- > 0;) {
        uint64_t id = repair->silent.at[i];
        if (!is_connected(r, id)) id_remove(&repair->silent, id);
    }
    if (!batch_waits(batch) || r->now.mono_ms < batch->deadline_ms) return;
    repair->first->missed_member = true;
    for (uint32_t i = 0; i < batch->asked.count; i++) {
        if ((batch->pending[i] & batch->missing) != 0) id_add(&repair->silent, batch->asked.at[i]);
        batch->pending[i] = 0;
    }
    proceed(r);
}

void repair_release(struct replica *r)
{
    batch_release(&r->payloads.repair.batch);
    free(r->payloads.server.frame);
}
