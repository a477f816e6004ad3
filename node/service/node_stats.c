#include "node/service/node_stats.h"

#include "node/system/process.h"
#include "node/version.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"

#define BROADCAST_MS 5000u
/* These notices travel in the same frame, but do not decode as statistics. */
#define STOP_NOTICE  "stopping"
#define STALL_NOTICE "cannot_commit"

#define STALL_REPEAT_MS 500u  /* A leader that cannot commit repeats its notice this often. */
#define STALL_VALID_MS  2000u /* A follower believes that notice for this long. */

uint32_t vitals_p99_us(const struct disk_times *before, const struct disk_times *now)
{
    uint64_t total = 0;
    for (uint32_t i = 0; i <= DISK_TIMES; i++) {
        total += now->counts[i] - before->counts[i];
    }
    if (total == 0) return 0;
    uint64_t left = (total * 99 + 99) / 100;
    for (uint32_t i = 0; i < DISK_TIMES; i++) {
        uint64_t count = now->counts[i] - before->counts[i];
        if (left <= count) return disk_times_us[i];
        left -= count;
    }
    return disk_times_us[DISK_TIMES - 1]; /* The real value is higher. */
}

/* Returns the slot of node @id, or else the slot with the oldest report. */
static struct vitals_report *slot_of(struct node_vitals *vitals, uint64_t id)
{
    struct vitals_report *oldest = &vitals->reports[0];
    for (uint32_t i = 0; i < REPLICA_MEMBERS_MAX; i++) {
        struct vitals_report *report = &vitals->reports[i];
        if (report->id == id) return report;
        if (report->at_ms < oldest->at_ms) oldest = report;
    }
    return oldest;
}

void vitals_store(struct node_vitals *vitals, uint64_t from, struct slice bytes)
{
    struct vitals ignored;
    if (slice_equal(bytes, slice_text(STALL_NOTICE))) {
        vitals->stall.leader_id = from;
        vitals->stall.until_ms = vitals->now_ms + STALL_VALID_MS;
        return;
    }
    bool is_notice = slice_equal(bytes, slice_text(STOP_NOTICE));
    if (!is_notice && (bytes.size > VITALS_BYTES_MAX || !vitals_decode(bytes, &ignored))) return;
    struct vitals_report *report = slot_of(vitals, from);
    if (report->id != from) *report = (struct vitals_report){.id = from, .at_ms = vitals->now_ms};
    report->is_stopping = is_notice;
    if (is_notice) return;
    report->at_ms = vitals->now_ms;
    report->size = (uint16_t)bytes.size;
    memcpy(report->bytes, bytes.data, bytes.size);
}

void vitals_announce_stop(struct node_vitals *vitals)
{
    vitals->is_stopping = true;
    vitals->next_ms = 0;
}

void vitals_forget_stop(struct node_vitals *vitals, uint64_t id)
{
    struct vitals_report *report = slot_of(vitals, id);
    if (report->id == id) report->is_stopping = false;
}

void vitals_exclude_stopping(const struct node_vitals *vitals, struct replica_status *status)
{
    for (uint32_t i = 0; i < REPLICA_MEMBERS_MAX; i++) {
        const struct vitals_report *report = &vitals->reports[i];
        for (uint32_t k = 0; report->is_stopping && k < status->member_count; k++) {
            if (status->members[k].id == report->id) status->members[k].connected = false;
        }
    }
}

bool vitals_leader_is_stalled(const struct node_vitals *vitals, uint64_t leader_id)
{
    return vitals->stall.leader_id == leader_id && vitals->now_ms < vitals->stall.until_ms;
}

static void announce_stall(struct node_vitals *vitals, struct replica *replica)
{
    struct replica_status status;
    if (vitals->now_ms < vitals->stall.check_ms) return;
    vitals->stall.check_ms = vitals->now_ms + STALL_REPEAT_MS;
    replica_status(replica, &status);
    if (status.commit_stalled && status.leader_id == status.id) {
        replica_broadcast_vitals(replica, slice_text(STALL_NOTICE));
    }
}

static_assert(VITALS_LAGS_MAX == REPLICA_MEMBERS_MAX - 1, "one lag value per follower");

static void collect_lags(const struct replica_status *status, struct vitals *now)
{
    if (status->leader_id != status->id) return;
    for (uint32_t i = 0; i < status->member_count; i++) {
        const struct replica_member_status *member = &status->members[i];
        if (member->id == status->id) continue;
        uint32_t ms = member->lag_ms < UINT32_MAX ? (uint32_t)member->lag_ms : UINT32_MAX;
        now->lags[now->lag_count++] = (struct vitals_lag){.id = member->id, .ms = ms};
    }
}

static struct vitals collect(struct node_vitals *vitals, struct replica *replica,
                             struct disk_uv *disk)
{
    struct replica_status status;
    struct disk_times log;
    struct error ignored;
    struct disk *files = disk_uv_disk(disk);
    struct process_usage usage = process_usage();
    struct vitals now = {.version = slice_text(NODE_VERSION),
                         .start_ms = vitals->start_ms,
                         .memory_bytes = usage.memory_bytes};
    replica_status(replica, &status);
    now.applied_index = status.applied_index;
    now.state_bytes = status.state_bytes;
    collect_lags(&status, &now);
    (void)files->ops->free_bytes(files, &now.disk_free_bytes, &ignored);
    now.disk_bytes = disk_uv_bytes(disk);
    disk_uv_times(disk, &log);
    now.log_write_p99_us = vitals_p99_us(&vitals->log, &log);
    uint64_t passed_ms = vitals->now_ms - vitals->sent_ms;
    if (vitals->sent_ms > 0 && passed_ms > 0) {
        now.cpu_permille = (uint32_t)((usage.cpu_ms - vitals->cpu_ms) * 1000 / passed_ms);
    }
    vitals->sent_ms = vitals->now_ms;
    vitals->cpu_ms = usage.cpu_ms;
    vitals->log = log;
    return now;
}

void vitals_run(struct node_vitals *vitals, struct replica *replica, struct disk_uv *disk,
                uint64_t mono_ms)
{
    struct buffer bytes;
    vitals->now_ms = mono_ms;
    announce_stall(vitals, replica);
    if (mono_ms < vitals->next_ms) return;
    vitals->next_ms = mono_ms + BROADCAST_MS;
    if (vitals->is_stopping) {
        replica_broadcast_vitals(replica, slice_text(STOP_NOTICE));
        return;
    }
    const struct vitals now = collect(vitals, replica, disk);
    buffer_init(&bytes, VITALS_BYTES_MAX);
    vitals_encode(&bytes, &now);
    if (!bytes.failed) {
        vitals_store(vitals, vitals->id, buffer_slice(&bytes));
        replica_broadcast_vitals(replica, buffer_slice(&bytes));
    }
    buffer_release(&bytes);
}

void vitals_respond(const struct node_vitals *vitals, struct buffer *result)
{
    uint16_t count = 0;
    size_t begin = result_begin(result, QUERY_VITALS);
    size_t count_at = result->size;
    buffer_put_u16(result, 0);
    for (uint32_t i = 0; i < REPLICA_MEMBERS_MAX; i++) {
        const struct vitals_report *report = &vitals->reports[i];
        if (report->size == 0) continue;
        vitals_row_encode(result, report->id, vitals->now_ms - report->at_ms,
                          slice_of(report->bytes, report->size));
        count++;
    }
    if (!result->failed) put_u16(result->data + count_at, count);
    result_end(result, begin);
}
