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

static bool is_connected(const struct replica *r, uint64_t id)
{
    return r->options.net->ops->connected(r->options.net, id, NET_CHANNEL_BULK);
}

/* ---- Batches ---- */

/* Requests the payloads of the batch in @mask from member @id. */
static void ask(struct replica *r, uint64_t id, uint32_t mask)
{
    for (uint32_t i = 0; i < REPAIR_BATCH_MAX; i++) {
        if ((mask >> i & 1) == 0) continue;
        const struct peer_payload request = {.ref = r->payloads.repair.batch.refs[i]};
        size_t size = 0;
        uint8_t *frame = peer_encode_payload(PEER_FRAME_PAYLOAD_REQUEST, &request, &size);
        (void)peer_send(r, id, NET_CHANNEL_BULK, frame, size);
    }
}

/* Keeps @bytes if they are the first intact copy of payload @at. */
static void batch_offer(struct repair_batch *batch, uint32_t at, struct slice bytes)
{
    if (batch->copies[at] != NULL || !payload_ref_matches(&batch->refs[at], bytes)) return;
    batch->copies[at] = memory_alloc(bytes.size);
    memcpy(batch->copies[at], bytes.data, bytes.size);
    batch->missing &= ~(1u << at);
}

static void batch_ask(struct replica *r, struct peer *peer)
{
    struct repair *repair = &r->payloads.repair;
    struct repair_batch *batch = &repair->batch;
    if (peer->guest || !is_connected(r, peer->id)) return;
    if (id_find(&repair->silent, peer->id) < repair->silent.count) {
        ask(r, peer->id, 1); /* A response shows that the member is back. */
        return;
    }
    if (peer->repair.was_late) peer->repair.busy_until_ms = r->now.mono_ms + REPAIR_STALL_MS;
    ask(r, peer->id, batch->missing);
    batch->pending[batch->asked.count] = batch->missing;
    id_add(&batch->asked, peer->id);
}

static void batch_start(struct replica *r)
{
    struct repair *repair = &r->payloads.repair;
    struct repair_batch *batch = &repair->batch;
    struct repair_request *request = repair->first;
    size_t left = request->damaged.count - repair->position;
    uint64_t bytes = 0;
    *batch = (struct repair_batch){.refs = request->damaged.at + repair->position,
                                   .start_ms = r->now.mono_ms,
                                   .deadline_ms = r->now.mono_ms + REPAIR_TIMEOUT_MS};
    for (; batch->count < left && batch->count < REPAIR_BATCH_MAX; batch->count++) {
        const struct payload_ref *ref = &batch->refs[batch->count];
        const uint8_t *own = tail_find(&r->payloads.tail, ref);
        bytes += ref->size;
        if (batch->count > 0 && bytes > KTH_ARGS_MAX) break;
        batch->missing |= 1u << batch->count;
        if (own != NULL) batch_offer(batch, batch->count, slice_of(own, ref->size));
    }
    bool starts_afresh = request->is_patient && repair->position == 0;
    if (starts_afresh || r->now.mono_ms > repair->silent_until_ms) repair->silent.count = 0;
    if (!repair_reaches_all(r)) request->missed_member = true;
    for (uint32_t i = 0; i < r->peer_count && !request->is_hopeless; i++) {
        batch_ask(r, &r->peers[i]);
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
            /* The waiting requests need not download the same payload again. */
            for (struct repair_request *next = repair->first->next; next != NULL;
                 next = next->next) {
                ref_list_remove(&next->damaged, &batch->refs[i]);
            }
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

static void orphan_done(void *context)
{
    repair_request_release(context);
}

void repair_withdraw(struct replica *r, struct repair_request *request)
{
    struct repair *repair = &r->payloads.repair;
    struct repair_request **link = &repair->first;
    bool has_begun = repair->first == request;
    for (size_t i = has_begun ? repair->position : 0; i < request->damaged.count; i++) {
        ref_list_add(&request->lost, &request->damaged.at[i]);
    }
    ref_list_sort(&request->lost);
    while (*link != request) {
        link = &(*link)->next;
    }
    *link = has_begun ? &repair->orphan : request->next;
    if (!has_begun) return;
    repair->orphan = (struct repair_request){.missed_member = request->missed_member,
                                             .done = orphan_done,
                                             .context = &repair->orphan,
                                             .next = request->next};
    ref_list_move(&repair->orphan.damaged, &request->damaged); /* The batch points into the list. */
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
    repair->erased = files.erased;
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
    recheck_add_erased(r, repair->erased);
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

void repair_on_traffic(struct replica *r, uint64_t from)
{
    struct id_list *silent = &r->payloads.repair.silent;
    struct peer *peer = replica_peer(r, from);
    if (peer == NULL) return;
    peer->repair.busy_until_ms = r->now.mono_ms + REPAIR_STALL_MS;
    if (id_find(silent, from) < silent->count) peer->repair.was_late = true;
    id_remove(silent, from);
}

void repair_on_response(struct replica *r, uint64_t from, const struct peer_payload *response)
{
    struct repair *repair = &r->payloads.repair;
    struct repair_batch *batch = &repair->batch;
    uint32_t member = id_find(&batch->asked, from);
    uint32_t at = 0;
    while (at < batch->count && !payload_ref_equal(&response->ref, &batch->refs[at])) {
        at++;
    }
    /* The response is late if its batch has ended or no longer waits. */
    if (at == batch->count || member == batch->asked.count || !batch_waits(batch)) return;
    batch->pending[member] &= ~(1u << at);
    batch_offer(batch, at, response->bytes);
    proceed(r);
}

bool repair_reaches_all(const struct replica *r)
{
    for (uint32_t i = 0; i < r->peer_count; i++) {
        if (!r->peers[i].guest && !is_connected(r, r->peers[i].id)) return false;
    }
    return r->payloads.repair.silent.count == 0;
}

/* Returns the time until which the link to any member that the batch waits for counts as busy. */
static uint64_t busy_until_ms(struct replica *r)
{
    const struct repair_batch *batch = &r->payloads.repair.batch;
    uint64_t until_ms = 0;
    for (uint32_t i = 0; i < batch->asked.count; i++) {
        const struct peer *peer = replica_peer(r, batch->asked.at[i]);
        bool is_awaited = peer != NULL && (batch->pending[i] & batch->missing) != 0;
        if (!is_awaited || !is_connected(r, peer->id)) continue;
        if (until_ms < peer->repair.busy_until_ms) until_ms = peer->repair.busy_until_ms;
    }
    return until_ms;
}

/* Sends the outstanding requests again, because a reconnect or a full send queue drops frames. */
static void batch_repeat(struct replica *r)
{
    struct repair_batch *batch = &r->payloads.repair.batch;
    batch->repeats++;
    batch->deadline_ms = r->now.mono_ms + REPAIR_TIMEOUT_MS;
    for (uint32_t i = 0; i < batch->asked.count; i++) {
        ask(r, batch->asked.at[i], batch->pending[i] & batch->missing);
    }
}

static void batch_time_out(struct replica *r)
{
    struct repair *repair = &r->payloads.repair;
    struct repair_batch *batch = &repair->batch;
    repair->first->missed_member = true;
    for (uint32_t i = 0; i < batch->asked.count; i++) {
        struct peer *peer = replica_peer(r, batch->asked.at[i]);
        if (peer != NULL && (batch->pending[i] & batch->missing) != 0) {
            peer->repair.was_late = false;
            id_add(&repair->silent, peer->id);
        }
        batch->pending[i] = 0;
    }
    proceed(r);
}

void repair_check(struct replica *r)
{
    struct repair *repair = &r->payloads.repair;
    const struct repair_batch *batch = &repair->batch;
    /* A member cannot respond to the requests of a closed connection, so it gets a new chance. */
    for (uint32_t i = repair->silent.count; i-- > 0;) {
        uint64_t id = repair->silent.at[i];
        if (!is_connected(r, id)) id_remove(&repair->silent, id);
    }
    if (!batch_waits(batch) || r->now.mono_ms < batch->deadline_ms) return;
    uint64_t busy_ms = busy_until_ms(r);
    /* The first repeat comes after a short silence, so that one lost frame does not stall all repairs. */
    uint64_t early_ms = batch->repeats == 0 ? REPAIR_STALL_MS - REPAIR_TIMEOUT_MS : 0;
    if (r->now.mono_ms + early_ms < busy_ms) return;
    if (busy_ms > batch->start_ms && batch->repeats < 2) {
        batch_repeat(r);
    } else {
        batch_time_out(r);
    }
}

void repair_release(struct replica *r)
{
    batch_release(&r->payloads.repair.batch);
    repair_request_release(&r->payloads.repair.orphan);
    free(r->payloads.server.frame);
}
