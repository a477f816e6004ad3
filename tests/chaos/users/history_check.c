#include "tests/chaos/users/history_check.h"

#include <stdlib.h>
#include <uv.h>

#include "node/storage/disk/data_dir.h"
#include "node/storage/disk/disk_uv.h"
#include "node/storage/wal/wal.h"
#include "raft_fsm/base/assert.h"
#include "tests/chaos/users/world.h"

struct reading {
    struct sim *sim;
    const struct judge_options *options;
};

/* ---- The log, from its first entry ---- */

static void on_entry(void *context, const struct wal_entry *entry)
{
    struct reading *reading = context;
    struct sim *sim = reading->sim;
    if (entry->index > reading->options->index || cluster_fault(sim->cluster) != NULL) return;
    if (entry->index != sim->witness.applied + 1) {
        sim_fail(sim, "I22", "entry %llu follows entry %llu", (unsigned long long)entry->index,
                 (unsigned long long)sim->witness.applied);
        return;
    }
    struct entry_header header;
    struct reader commands;
    bool right = reading->options->clocks_were_right;
    if (entry->type == 1 && entry_decode(entry->payload, &header, &commands) == KTH_OK) {
        world_set_time(sim->cluster, right ? header.wall_ms : UINT64_MAX);
    }
    witness_apply(sim, entry);
}

static void on_durable(void *context, uint64_t op)
{
    (void)context;
    (void)op;
}

static void on_fatal(void *context, const struct error *err)
{
    struct reading *reading = context;
    sim_fail(reading->sim, "I22", "the log cannot be read: %s", err->text);
}

static void on_note(void *context, const char *text)
{
    (void)context;
    (void)text;
}

static void log_read(struct reading *reading)
{
    struct error err;
    struct data_dir dir;
    struct disk_uv *disk = NULL;
    struct wal *wal = NULL;
    uv_loop_t loop;
    KTH_ASSERT(uv_loop_init(&loop) == 0);
    enum kth_status status = data_dir_open(reading->options->data, &dir, &err);
    if (status == KTH_OK) status = disk_uv_open(&loop, &dir, &disk, &err);
    if (status == KTH_OK) {
        const struct wal_options options = {.disk = disk_uv_disk(disk),
                                            .segment_bytes = 8u * 1024 * 1024,
                                            .seed = 1,
                                            .context = reading,
                                            .on_durable = on_durable,
                                            .on_fatal = on_fatal,
                                            .on_note = on_note};
        status = wal_open(&options, on_entry, &wal, &err);
    }
    if (status != KTH_OK) on_fatal(reading, &err);
    /* The process ends soon: nothing is closed but what writes. */
    wal_close(wal);
}

/* ---- The history, in the order of what clients could know ---- */

struct moment {
    uint64_t ms;
    bool end;
    size_t call;
};

static int moment_order(const void *a, const void *b)
{
    const struct moment *left = a;
    const struct moment *right = b;
    if (left->ms != right->ms) return left->ms < right->ms ? -1 : 1;
    if (left->end != right->end)
        return left->end ? 1 : -1; /* in one ms nobody knows: less is asked */
    return left->call < right->call ? -1 : 1;
}

static void history_judge(struct sim *sim)
{
    struct history *history = &sim->history;
    struct moment *moments = calloc(history->count * 2 + 1, sizeof(*moments));
    KTH_ASSERT(moments != NULL);
    size_t count = 0;
    for (size_t i = 0; i < history->count; i++) {
        const struct call *call = history_call(history, i);
        moments[count++] = (struct moment){.ms = call->begin_ms, .call = i};
        if (call->outcome == CALL_OPEN) continue;
        moments[count++] = (struct moment){.ms = call->end_ms, .end = true, .call = i};
    }
    qsort(moments, count, sizeof(*moments), moment_order);
    for (size_t i = 0; i < count && cluster_fault(sim->cluster) == NULL; i++) {
        struct call *call = history_call(history, moments[i].call);
        if (moments[i].end) {
            checks_call(sim, call);
        } else {
            call->begin_index = history->known_index;
        }
    }
    free(moments);
}

void judge(struct sim *sim, const struct judge_options *options)
{
    struct reading reading = {.sim = sim, .options = options};
    log_read(&reading);
    if (cluster_fault(sim->cluster) != NULL) return;
    if (sim->witness.applied != options->index) {
        sim_fail(sim, "I1", "entry %llu was applied, and the log ends with %llu",
                 (unsigned long long)options->index, (unsigned long long)sim->witness.applied);
    }
    if (fsm_digest(sim->witness.whole) != options->digest) {
        sim_fail(sim, "I18", "the nodes came to another state than their log");
    }
    history_judge(sim);
    if (cluster_fault(sim->cluster) == NULL) checks_end(sim);
}
