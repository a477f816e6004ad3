#include "node/replica/payloads/early_sweep.h"

#include "node/replica/replica_internal.h"
#include "node/storage/small_file.h"

#define NAME PAYLOAD_FILE_PREFIX "swept" /* With this prefix, --rejoin sets the file aside too. */

#define OFFSET_CLUSTER_ID (SMALL_FILE_FIELDS + 0u)
#define OFFSET_INDEX      (SMALL_FILE_FIELDS + 8u)

static const struct small_format format = {.magic = "KTHSWEP1", .version = 1};

void early_sweep_begin(struct replica *r, uint64_t index)
{
    struct early_sweep *sweep = &r->payloads.early_sweep;
    sweep->cluster_id = r->bootstrap.cluster_id;
    if (index > sweep->index) sweep->index = index;
    replica_log_event(r, 2,
                      "event=payload_early_sweep index=%llu text=\"the leader's snapshot did not "
                      "fit on this node's disk, so this node first frees the args of removed "
                      "jobs\"",
                      (unsigned long long)index);
}

bool early_sweep_affects(const struct replica *r, uint64_t index)
{
    uint64_t swept_index = r->payloads.early_sweep.index;
    /* A ready leader has applied all committed entries, unless a majority has lost some of them. The
     * removed jobs are back in that case, so their missing payloads must be reported. */
    if (r->ready && r->applied_index < swept_index) return false;
    return index < swept_index;
}

enum kth_status early_sweep_save(struct disk *disk, struct early_sweep sweep, struct error *err)
{
    struct small_file file;
    small_file_init(&file, &format);
    put_u64(file.bytes + OFFSET_CLUSTER_ID, sweep.cluster_id);
    put_u64(file.bytes + OFFSET_INDEX, sweep.index);
    small_file_seal(&file);
    return small_file_replace(disk, NAME, &file, err);
}

enum kth_status early_sweep_recover(struct replica *r, struct error *err)
{
    struct small_file file;
    enum kth_status status = small_file_read(r->options.disk, NAME, &format, &file, err);
    /* The file only prevents false reports of damage, so the node can start without it. */
    if (status == KTH_ERR_NOT_FOUND || status == KTH_ERR_CORRUPT) return KTH_OK;
    if (status != KTH_OK) return status;
    const struct early_sweep sweep = {.cluster_id = get_u64(file.bytes + OFFSET_CLUSTER_ID),
                                      .index = get_u64(file.bytes + OFFSET_INDEX)};
    /* A forced recovery changes the cluster id, and brings the removed jobs back. */
    if (sweep.cluster_id == r->bootstrap.cluster_id) r->payloads.early_sweep = sweep;
    return KTH_OK;
}
