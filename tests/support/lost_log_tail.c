#include "tests/support/lost_log_tail.h"

#include "node/replica/replica_internal.h"
#include "node/storage/wal/wal_format.h"
#include "node/storage/wal/wal_internal.h"
#include "raft_fsm/base/assert.h"

uint64_t lost_end_first(struct cluster *cluster, uint64_t id)
{
    const struct wal *wal = cluster_replica(cluster, id)->wal;
    if (wal == NULL) return 0;
    uint64_t first = 0;
    for (uint64_t at = wal_index_last(&wal->index); at >= wal->index.first; at--) {
        const struct wal_item *item = wal_index_find(&wal->index, at);
        if (item == NULL || item->pos < wal->marked) break;
        if (item->pos < wal->durable) first = at;
    }
    return first;
}

void lost_end_crash(struct cluster *cluster, uint64_t id, uint64_t first)
{
    char name[WAL_NAME_SIZE];
    const struct wal *wal = cluster_replica(cluster, id)->wal;
    const struct wal_item *item = wal_index_find(&wal->index, first);
    KTH_ASSERT(item != NULL);
    uint64_t place = item->pos;
    cluster_crash(cluster, id, DISK_MEM_KEEP_ALL);
    wal_name(wal_pos_seq(place), name);
    disk_mem_flip(cluster_disk(cluster, id), name, wal_pos_offset(place), 0);
    cluster_say(cluster, "n%llu: its log is damaged from entry %llu on", (unsigned long long)id,
                (unsigned long long)first);
}
