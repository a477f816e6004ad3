#include "node/replica/startup/verify.h"

#include <stdlib.h>

#include "node/replica/payloads/offline_payloads.h"
#include "node/replica/replica_internal.h"
#include "node/storage/disk/disk_view.h"
#include "raft_fsm/command/types/user_commands.h"

static enum kth_status check_invariants(const struct fsm *fsm, struct error *err)
{
    const char *why = NULL;
    if (fsm_check(fsm, &why)) return KTH_OK;
    return error_set(err, KTH_ERR_CORRUPT,
                     "verification failed, because the stored state is inconsistent: %s", why);
}

static enum kth_status reject_damage(const struct damaged_jobs *damaged, const char *advice,
                                     struct error *err)
{
    if (damaged->count == 0) return KTH_OK;
    return error_set(err, KTH_ERR_CORRUPT, "the args of %llu %s are damaged, including %s: %s",
                     (unsigned long long)damaged->count, damaged->count == 1 ? "job" : "jobs",
                     damaged->ids, advice);
}

static enum kth_status check_payload_files(const struct replica *r, struct error *err)
{
    struct damaged_jobs damaged = {.count = 0};
    enum kth_status status = offline_payloads_check(r->fsm, r->snapshot.payloads.end,
                                                    replica_payload_dir(r), &damaged, err);
    const char *advice = "start the node to repair them from the other nodes";
    if (early_sweep_affects(r, wal_last_index(r->wal))) {
        advice = "the node freed them while catching up. Start it, so that it can finish";
    }
    return status != KTH_OK ? status : reject_damage(&damaged, advice, err);
}

static enum kth_status check_backup_payloads(struct snapshot_reader *reader, const struct fsm *fsm,
                                             struct error *err)
{
    struct damaged_jobs damaged = {.count = 0};
    const struct payload_dir nowhere = {.disk = NULL};
    enum kth_status status = offline_payloads_copy(reader, fsm, nowhere, &damaged, err);
    return status != KTH_OK ? status
                            : reject_damage(&damaged, "take the backup from another node", err);
}

static enum kth_status entries_apply(struct replica *r, struct error *err)
{
    fsm_use_store(r->fsm, NULL); /* The log has the payloads of these entries. */
    uint64_t from = wal_first_index(r->wal);
    if (from <= r->applied_index) from = r->applied_index + 1;
    for (uint64_t index = from; index <= wal_last_index(r->wal); index++) {
        struct wal_entry entry;
        uint8_t *payload = NULL;
        enum kth_status status = wal_read(r->wal, index, &entry, &payload, err);
        if (status != KTH_OK) return status;
        /* A malformed entry changes nothing, on this node or any other. */
        if (entry.type == RAFT_COMMAND) (void)fsm_apply(r->fsm, index, entry.payload, NULL);
        free(payload);
    }
    return KTH_OK;
}

static bool admits_anonymous(const struct fsm *fsm)
{
    struct fsm_user anonymous;
    return fsm_user_find(fsm, slice_text(USER_ANONYMOUS), &anonymous) && !anonymous.is_default &&
           anonymous.right_count > 0;
}

static void fill(const struct replica *r, struct verified *verified)
{
    verified->term = r->term_vote.term;
    verified->voted_for = r->term_vote.voted_for;
    verified->snapshot_index = r->snapshot.index;
    verified->snapshot_digest = r->snapshot.digest;
    verified->first_index = wal_first_index(r->wal);
    verified->last_index = wal_last_index(r->wal);
    verified->digest = fsm_digest(r->fsm);
    verified->wall_ms = fsm_wall_ms(r->fsm);
    verified->state_bytes = fsm_state_bytes(r->fsm);
    verified->members = r->members;
    verified->admits_anonymous = admits_anonymous(r->fsm);
}

enum kth_status verify_directory(const struct replica_options *options, struct disk *disk,
                                 struct verified *verified_out, struct error *err)
{
    struct identity identity;
    struct replica *r = NULL;
    enum kth_status status = identity_read(disk, &identity, err);
    if (status != KTH_OK) return status;
    struct disk_view *view = disk_view_new(disk);
    if (view == NULL) {
        return error_set(err, KTH_ERR_NOMEM, "out of memory while opening the data directory");
    }

    /* Verification does not read the settings, so use a placeholder member list. */
    const struct replica_member self = {.id = identity.node_id, .address = "self"};
    struct replica_options own = *options;
    own.id = identity.node_id;
    own.members = &self;
    own.member_count = 1;
    own.disk = disk_view_disk(view);
    struct verified verified = {.cluster_id = identity.cluster_id, .node_id = identity.node_id};
    status = replica_new(&own, &r, err);
    if (status == KTH_OK) {
        r->bootstrap.cluster_id = identity.cluster_id;
        status = recovery_open(r, err);
    }
    if (status == KTH_OK && wal_last_index(r->wal) == 0 && r->snapshot.index == 0 &&
        !identity.founding) {
        status = error_set(err, KTH_ERR_CORRUPT, "the log is missing");
    }
    if (status == KTH_OK) status = entries_apply(r, err);
    if (status == KTH_OK) status = check_invariants(r->fsm, err);
    if (status == KTH_OK) status = check_payload_files(r, err);
    if (status == KTH_OK) {
        fill(r, &verified);
        *verified_out = verified;
    }
    replica_free(r);
    disk_view_poll(view);
    disk_view_free(view);
    return status;
}

enum kth_status verify_backup(const struct fsm_options *options, struct disk *disk,
                              const char *name, struct verified *verified_out, struct error *err)
{
    struct snapshot_reader *reader = NULL;
    struct snapshot_meta meta;
    struct fsm *fsm = NULL;
    enum kth_status status = snapshot_backup_open(disk, name, &reader, &meta, err);
    if (status != KTH_OK) return status;
    const struct restore_source from = {reader, meta.digest, NULL};
    status = recovery_restore(options, from, &fsm, err);
    if (status == KTH_OK) status = check_invariants(fsm, err);
    if (status == KTH_OK) status = check_backup_payloads(reader, fsm, err);
    snapshot_reader_close(reader);
    if (status == KTH_OK) {
        *verified_out = (struct verified){
            .snapshot_index = meta.index,
            .snapshot_digest = meta.digest,
            .digest = meta.digest,
            .wall_ms = fsm_wall_ms(fsm),
            .state_bytes = fsm_state_bytes(fsm),
            .admits_anonymous = admits_anonymous(fsm),
        };
    }
    fsm_free(fsm);
    return status;
}
