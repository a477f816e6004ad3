/* disk_corruption.c - Silently corrupts one node's files with flipped bits, wrong lengths, and
 * damaged, misplaced or stale pages.
 *
 * A corrupt final log record is indistinguishable from a torn write, so only damage_end()
 * touches the tail of the log. */
#include <stdio.h>
#include <string.h>

#include "node/replica/replica_internal.h"
#include "node/storage/wal/wal_format.h"
#include "node/storage/wal/wal_internal.h"
#include "tests/sim/faults/nemesis.h"
#include "tests/sim/sim.h"
#include "tests/support/lost_log_tail.h"

#define NAMES_MAX 64u

static const char *const kinds[] = {"wal-", "snapshot-", "meta-", "identity", "wal-", "snapshot-"};

#define KINDS 6u
#define META  2u

static bool is_kind(const char *name, unsigned kind)
{
    return strncmp(name, kinds[kind], strlen(kinds[kind])) == 0;
}

/* Of the log the segments before number @active, which is written to. Of term and vote there are two copies: one that is
 * damaged is written anew with the next start, and until then the other one is left alone (@twice: the node
 * has not started since it was damaged). */
static size_t targets(const struct disk_mem *disk, uint64_t active, bool twice, unsigned kind,
                      const char **names)
{
    size_t count = 0;
    uint64_t seq;
    const char *name;
    for (size_t i = 0; (name = disk_mem_name(disk, i)) != NULL && count < NAMES_MAX; i++) {
        if (!is_kind(name, kind) || disk_mem_bytes(disk, name).size == 0) continue;
        if (kind == META && twice) continue;
        if (wal_name_parse(name, &seq) && seq >= active) continue;
        names[count++] = name;
    }
    return count;
}

/* 0: it is not known. */
static uint64_t active_segment(struct sim *sim, uint64_t id)
{
    if (!cluster_is_up(sim->cluster, id)) return 0;
    const struct wal *wal = cluster_replica(sim->cluster, id)->wal;
    return wal == NULL ? 0 : wal->segments[wal->active].header.seq;
}

void damage_remember(struct sim *sim, struct prng *prng, uint64_t id, struct page_past *past_out)
{
    const struct disk_mem *disk = cluster_disk(sim->cluster, id);
    const char *names[NAMES_MAX];
    size_t count = targets(disk, UINT64_MAX, false, (unsigned)prng_below(prng, KINDS), names);
    if (count == 0) return;
    const char *name = names[prng_below(prng, count)];
    struct slice bytes = disk_mem_bytes(disk, name);
    *past_out = (struct page_past){.node = id};
    (void)snprintf(past_out->name, sizeof(past_out->name), "%s", name);
    past_out->offset = prng_below(prng, bytes.size) / PAGE_BYTES * PAGE_BYTES;
    past_out->size = bytes.size - past_out->offset;
    if (past_out->size > PAGE_BYTES) past_out->size = PAGE_BYTES;
    memcpy(past_out->bytes, bytes.data + past_out->offset, past_out->size);
}

/* Overwrites a page with a page from any file, as a misdirected write would. */
static void misdirect(struct disk_mem *disk, struct prng *prng, const char *from, const char *to,
                      uint64_t page)
{
    uint8_t bytes[PAGE_BYTES];
    struct slice source = disk_mem_bytes(disk, from);
    size_t size = disk_mem_bytes(disk, to).size - page;
    if (size > PAGE_BYTES) size = PAGE_BYTES;
    if (size > source.size) size = source.size;
    uint64_t at = prng_below(prng, source.size - size + 1) / PAGE_BYTES * PAGE_BYTES;
    memcpy(bytes, source.data + at, size);
    disk_mem_overwrite(disk, to, page, slice_of(bytes, size));
}

/* Puts back what was there before, as a write that never came to the disk leaves it. False: it has gone. */
static bool put_back(struct disk_mem *disk, uint64_t id, const struct page_past *past,
                     const char *const *names, size_t count)
{
    if (past->node != id) return false;
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], past->name) != 0) continue;
        if (disk_mem_bytes(disk, names[i]).size < past->offset + past->size) return false;
        disk_mem_overwrite(disk, names[i], past->offset, slice_of(past->bytes, past->size));
        return true;
    }
    return false;
}

bool damage_node(struct sim *sim, struct prng *prng, uint64_t id, const enum disk_mem_tear *tear,
                 const struct page_past *past)
{
    static const uint8_t zeros[PAGE_BYTES];
    uint64_t active = active_segment(sim, id);
    unsigned kind = sim->nemesis.damage_kind % KINDS;
    bool twice = !cluster_is_up(sim->cluster, id);
    struct disk_mem *disk = cluster_disk(sim->cluster, id);
    const char *names[NAMES_MAX];
    if (targets(disk, active, twice, kind, names) == 0) return false;
    if (tear != NULL) cluster_crash(sim->cluster, id, *tear);
    size_t count = targets(disk, active, twice, kind, names);
    if (count == 0) return false;
    if (put_back(disk, id, past, names, count)) {
        cluster_say(sim->cluster, "n%llu: '%s' has an old page at %llu", (unsigned long long)id,
                    past->name, (unsigned long long)past->offset);
        return true;
    }
    const char *name = names[prng_below(prng, count)];
    const char *other = names[prng_below(prng, count)];
    uint64_t size = disk_mem_bytes(disk, name).size;
    uint64_t offset = prng_below(prng, size);
    uint64_t page = offset / PAGE_BYTES * PAGE_BYTES;
    size_t length = size - page < PAGE_BYTES ? size - page : PAGE_BYTES;
    switch (prng_below(prng, 4)) {
    case 0: disk_mem_flip(disk, name, offset, (unsigned)prng_below(prng, 8)); break;
    case 1: disk_mem_overwrite(disk, name, page, slice_of(zeros, length)); break;
    case 2: misdirect(disk, prng, other, name, page); break;
    default: disk_mem_cut(disk, name, offset); break;
    }
    cluster_say(sim->cluster, "n%llu: '%s' was damaged at %llu of %llu", (unsigned long long)id,
                name, (unsigned long long)offset, (unsigned long long)size);
    return true;
}

/* True if the node's disk has entry @index of @term, and so all before it, too. */
static bool has_entry(struct sim *sim, uint64_t id, uint64_t index, uint64_t term)
{
    if (!cluster_is_up(sim->cluster, id) || (sim->nemesis.damaged >> id & 1) != 0) return false;
    const struct replica *r = cluster_replica(sim->cluster, id);
    if (!r->raft_started || r->raft.last_stored < index) return false;
    const struct wal_item *item = wal_index_find(&r->wal->index, index);
    return item != NULL && item->term == term;
}

bool damage_end(struct sim *sim, uint64_t id)
{
    struct cluster *cluster = sim->cluster;
    uint32_t others = 0;
    if (!cluster_is_up(cluster, id) || (sim->nemesis.damaged >> id & 1) != 0) return false;
    const struct replica *r = cluster_replica(cluster, id);
    uint64_t first = lost_end_first(cluster, id);
    if (!r->raft_started || first == 0) return false;
    /* A node that has lost all it had does not start: it says that it has to be rebuilt from the others. */
    if (first == wal_first_index(r->wal) && r->snapshot.index == 0) return false;
    uint64_t last = r->raft.last_stored;
    const struct wal_item *item = wal_index_find(&r->wal->index, last);
    for (uint64_t other = 1; item != NULL && other <= sim->plan.node_count; other++) {
        if (other != id && has_entry(sim, other, last, item->term)) others++;
    }
    if (others * 2 <= sim->plan.node_count) return false;
    lost_end_crash(cluster, id, first);
    return true;
}
