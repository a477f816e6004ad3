#include "tests/sim/faults/payload_faults.h"

#include "node/replica/replica_internal.h"
#include "tests/sim/payload_disk.h"
#include "tests/sim/sim.h"

#define BACKUP_MS_MAX 2000u
#define GAP_MS_MAX    400u
#define LOSS_COUNT    16u
#define LOSS_MS_MAX   3000u
#define SETTLE_MS     30000u
#define STEP_MS       250u

static bool is_intact_everywhere(struct sim *sim, const struct payload_ref *ref)
{
    for (uint64_t id = 1; id <= sim->plan.node_count; id++) {
        if (!cluster_is_up(sim->cluster, id)) return false;
        if (cluster_replica(sim->cluster, id)->payloads.tail.durable < payload_ref_end(ref)) {
            return false;
        }
        if (!payload_disk_has(sim, id, ref)) return false;
    }
    return true;
}

static void flip(struct sim *sim, uint64_t id, const struct payload_ref *ref)
{
    struct payload_faults *faults = &sim->payload_faults;
    uint64_t file_bytes = sim->plan.replica.payloads.file_bytes;
    uint64_t address = ref->address + prng_below(&faults->prng, ref->size);
    char name[DISK_NAME_MAX];
    payload_file_name(address / file_bytes, name);
    disk_mem_flip(cluster_disk(sim->cluster, id), name, address % file_bytes, address % 8);
    ref_list_add(&faults->damaged, ref);
    ref_list_sort(&faults->damaged);
    cluster_say(sim->cluster, "n%llu: the payload at %llu was damaged", (unsigned long long)id,
                (unsigned long long)ref->address);
}

/* Makes the block at @address unreadable, unless a payload in it is newer than the manifest @refs or
 * lacks a copy on some node. */
static void destroy_block(struct sim *sim, uint64_t id, const struct ref_list *refs,
                          uint64_t address)
{
    uint64_t file_bytes = sim->plan.replica.payloads.file_bytes;
    uint64_t begin = address - address % DISK_BLOCK_BYTES;
    uint64_t end = begin + DISK_BLOCK_BYTES;
    char name[DISK_NAME_MAX];
    if (end > cluster_replica(sim->cluster, id)->snapshot.payloads.end) return;
    for (size_t i = 0; i < refs->count && refs->at[i].address < end; i++) {
        if (payload_ref_end(&refs->at[i]) <= begin) continue;
        if (!is_intact_everywhere(sim, &refs->at[i])) return;
    }
    payload_file_name(address / file_bytes, name);
    if (!disk_mem_bad_sector(cluster_disk(sim->cluster, id), name, address % file_bytes)) return;
    ref_list_add(&sim->payload_faults.bad_blocks,
                 &(struct payload_ref){.address = begin, .size = DISK_BLOCK_BYTES});
    cluster_say(sim->cluster, "n%llu: the block at %llu has a bad sector", (unsigned long long)id,
                (unsigned long long)begin);
}

/* Returns a running node, which is mostly the leader, or 0. */
static uint64_t pick_node(struct sim *sim)
{
    struct prng *prng = &sim->payload_faults.prng;
    uint64_t id = prng_percent(prng, 60) ? cluster_leader(sim->cluster)
                                         : prng_between(prng, 1, sim->plan.node_count);
    return id != 0 && cluster_is_up(sim->cluster, id) ? id : 0;
}

/* Damages a few neighboring payloads of one node. */
static void strike(void *context)
{
    struct sim *sim = context;
    struct prng *prng = &sim->payload_faults.prng;
    struct ref_list refs = {.count = 0};
    if (sim->peace) return;
    cluster_at(sim->cluster, sim_now_ms(sim) + prng_between(prng, 1, GAP_MS_MAX), strike, sim);
    uint64_t id = pick_node(sim);
    if (id == 0) return;
    /* The scrub finds only what a snapshot lists. */
    (void)payload_disk_manifest(sim, id, &refs);
    size_t first = refs.count == 0 ? 0 : (size_t)prng_below(prng, refs.count);
    if (first % 4 == 1) destroy_block(sim, id, &refs, refs.at[first].address);
    for (size_t i = first; i < refs.count && i < first + 4; i++) {
        if (is_intact_everywhere(sim, &refs.at[i])) flip(sim, id, &refs.at[i]);
    }
    ref_list_release(&refs);
}

/* Damages the first byte of @ref on every node, or undoes that damage where it still exists. The wrong
 * byte is never 0, so that a hole cannot be mistaken for it. */
static void set_lost(struct sim *sim, const struct payload_ref *ref, bool is_lost)
{
    uint64_t file_bytes = sim->plan.replica.payloads.file_bytes;
    uint64_t offset = ref->address % file_bytes;
    uint8_t right = sim->witness.payloads.stream.data[ref->address];
    uint8_t wrong = right == 1 ? 2 : 1;
    char name[DISK_NAME_MAX];
    payload_file_name(ref->address / file_bytes, name);
    for (uint64_t id = 1; id <= sim->plan.node_count; id++) {
        struct disk_mem *disk = cluster_disk(sim->cluster, id);
        if (!disk_mem_exists(disk, name)) continue;
        struct slice file = disk_mem_bytes(disk, name);
        if (offset >= file.size || file.data[offset] != (is_lost ? right : wrong)) continue;
        disk_mem_overwrite(disk, name, offset, slice_of(is_lost ? &wrong : &right, 1));
    }
    cluster_say(sim->cluster, "the payload at %llu is %s", (unsigned long long)ref->address,
                is_lost ? "lost" : "back");
}

/* Brings the lost payloads back, and loses the newest ones of a snapshot unless the faults have ended.
 * The jobs of those payloads are the most likely to be claimed. */
static void next_loss(void *context)
{
    struct sim *sim = context;
    struct payload_faults *faults = &sim->payload_faults;
    struct ref_list refs = {.count = 0};
    for (size_t i = 0; i < faults->lost.count; i++) {
        set_lost(sim, &faults->lost.at[i], false);
    }
    faults->lost.count = 0;
    if (sim->peace) return;
    uint64_t duration_ms = prng_between(&faults->prng, 1, LOSS_MS_MAX);
    cluster_at(sim->cluster, sim_now_ms(sim) + duration_ms, next_loss, sim);
    uint64_t id = pick_node(sim);
    if (id == 0) return;
    (void)payload_disk_manifest(sim, id, &refs);
    for (size_t i = refs.count > LOSS_COUNT ? refs.count - LOSS_COUNT : 0; i < refs.count; i++) {
        if (!is_intact_everywhere(sim, &refs.at[i])) continue;
        set_lost(sim, &refs.at[i], true);
        ref_list_add(&faults->lost, &refs.at[i]);
        ref_list_add(&faults->damaged, &refs.at[i]);
    }
    ref_list_sort(&faults->damaged);
    ref_list_release(&refs);
}

static void request_snapshot(void *context)
{
    struct sim *sim = context;
    struct prng *prng = &sim->payload_faults.prng;
    if (sim->peace) return;
    uint64_t gap_ms = prng_between(prng, 1, sim->plan.snapshot_gap_ms);
    cluster_at(sim->cluster, sim_now_ms(sim) + gap_ms, request_snapshot, sim);
    uint64_t id = pick_node(sim);
    if (id == 0 || cluster_paused_until(sim->cluster, id) > sim_now_ms(sim)) return;
    struct replica *r = cluster_replica(sim->cluster, id);
    if (!r->raft_started) return;
    replica_want_snapshot(r, r->applied_index);
    cluster_touch(sim->cluster, id);
}

/* Ends the running backup, and starts the next one unless the faults have ended. */
static void next_backup(void *context)
{
    struct sim *sim = context;
    struct payload_faults *faults = &sim->payload_faults;
    uint64_t id = faults->backup.node;
    if (id != 0 && cluster_is_up(sim->cluster, id) &&
        faults->backup.life == cluster_life(sim->cluster, id)) {
        replica_pin_snapshot(cluster_replica(sim->cluster, id), 0);
    }
    faults->backup.node = 0;
    if (sim->peace) return;
    uint64_t duration_ms = prng_between(&faults->prng, 1, BACKUP_MS_MAX);
    cluster_at(sim->cluster, sim_now_ms(sim) + duration_ms, next_backup, sim);
    id = pick_node(sim);
    if (id == 0) return;
    struct replica *r = cluster_replica(sim->cluster, id);
    faults->backup.node = id;
    faults->backup.life = cluster_life(sim->cluster, id);
    replica_pin_snapshot(r, r->snapshot.index);
}

void payload_faults_start(struct sim *sim, uint64_t seed)
{
    prng_init(&sim->payload_faults.prng, seed);
    if (sim->plan.payload_damage) cluster_at(sim->cluster, GAP_MS_MAX, strike, sim);
    if (sim->plan.snapshot_gap_ms > 0) cluster_at(sim->cluster, GAP_MS_MAX, request_snapshot, sim);
    if (sim->plan.payload_loss) cluster_at(sim->cluster, GAP_MS_MAX, next_loss, sim);
    if (sim->plan.backups) cluster_at(sim->cluster, GAP_MS_MAX, next_backup, sim);
}

void payload_faults_release(struct payload_faults *faults)
{
    ref_list_release(&faults->damaged);
    ref_list_release(&faults->lost);
    ref_list_release(&faults->bad_blocks);
}

void payload_faults_on_turn(struct sim *sim, uint64_t id)
{
    const struct replica *r = cluster_replica(sim->cluster, id);
    bool has_damage = !address_range_is_empty(r->incoming.progress.damaged);
    if (has_damage && sim->plan.allowed[SIM_EIO]) sim->payload_faults.read_failed = true;
    uint64_t *swept_index = &sim->payload_faults.swept_index[id];
    if (r->payloads.early_sweep.index > *swept_index) *swept_index = r->payloads.early_sweep.index;
}

static bool is_settled(struct sim *sim, uint64_t id, struct ref_list *refs)
{
    const struct replica *r = cluster_replica(sim->cluster, id);
    const struct maintenance *maintenance = &r->payloads.maintenance;
    if (r->snapshot.payloads.end == 0) return true;
    if (maintenance->sweep.is_running || maintenance->sweep.index != r->snapshot.index) {
        return false;
    }
    payload_disk_state_refs(sim, id, refs);
    return payload_disk_first_missing(sim, id, refs, false) == NULL;
}

void payload_faults_settle(struct sim *sim)
{
    struct ref_list refs = {.count = 0};
    for (uint64_t id = 1, ms = 0; id <= sim->plan.node_count && ms < SETTLE_MS; id++) {
        if (!cluster_is_up(sim->cluster, id) || is_settled(sim, id, &refs)) continue;
        cluster_run(sim->cluster, STEP_MS);
        ms += STEP_MS;
        id = 0; /* The other nodes may have taken a snapshot in the meantime. */
    }
    ref_list_release(&refs);
}
