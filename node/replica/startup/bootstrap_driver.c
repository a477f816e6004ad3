/* bootstrap_driver.c - carries out what bootstrap.h asks for: identities, first entries, and the start of raft. */
#include <xxhash.h>

#include "node/replica/replica_internal.h"
#include "node/storage/repair_hints.h"
#include "raft_fsm/base/assert.h"

#define WIPED_SURE_MS 5000u

/* The lower 16 bits of a cluster's id are a hash of its members' ids, so that a node with another list
 * of members in its configuration does not join by mistake; and of the backup with which it begins. */
static uint64_t members_hash(const struct replica *r)
{
    uint64_t ids[REPLICA_MEMBERS_MAX];
    for (uint32_t i = 0; i < r->founding.count; i++) {
        put_u64((uint8_t *)&ids[i], r->founding.members[i].id);
    }
    return XXH3_64bits_withSeed(ids, r->founding.count * sizeof(ids[0]), r->seed_digest) & 0xffff;
}

static uint64_t cluster_id_new(struct replica *r)
{
    uint64_t id = (replica_random(r) & ~(uint64_t)0xffff) | members_hash(r);
    return id < 0x10000 ? id | 0x10000 : id; /* never 0 */
}

enum kth_status bootstrap_driver_store(struct replica *r, bool founding, struct error *err)
{
    struct identity identity = {
        .cluster_id = r->founding.cluster_id,
        .node_id = r->options.id,
        .instance = r->instance,
        .founding = founding,
        .joining = r->joining,
        .rejoin = r->rejoin,
        .left_by = r->behind.by,
    };
    return identity_write(r->options.disk, &identity, err);
}

/* The identity first: it says whose the other files are. */
static enum kth_status join(struct replica *r, uint64_t cluster_id, struct error *err)
{
    r->founding.cluster_id = cluster_id;
    r->instance = 0;
    enum kth_status status = bootstrap_driver_store(r, true, err);
    if (status == KTH_OK) status = recovery_open(r, err);
    if (status == KTH_OK) status = recovery_bootstrap(r, err);
    if (status == KTH_OK && r->bootstrap_op == 0) { /* a snapshot stands for the first entry */
        bootstrap_stored(&r->founding, cluster_id);
        r->hello_changed = true;
    }
    return status; /* else bootstrap_stored() comes once the first entry is durable */
}

static enum kth_status complete(struct replica *r, struct error *err)
{
    enum kth_status status = bootstrap_driver_store(r, false, err);
    if (status != KTH_OK) return status;
    bootstrap_completed(&r->founding);
    r->hello_changed = true;
    r->levels.founds = r->seed_digest == 0 && r->forced_cluster == 0;
    replica_log_event(r, 2, "event=cluster_joined cluster=%016llx members=%u",
                      (unsigned long long)r->founding.cluster_id, r->founding.count);
    return KTH_OK;
}

/* Into a running cluster, whose leader sends the log or a snapshot. */
static enum kth_status enter(struct replica *r, struct error *err)
{
    uint64_t cluster_id = r->founding.invited;
    if (r->seed_digest != 0) {
        return error_set(
            err, KTH_ERR_REFUSED,
            "the data folder holds a restored backup, which begins a new cluster: empty "
            "the folder to have this node join the running one");
    }
    r->founding.cluster_id = cluster_id;
    r->joining = true;
    r->rejoin = false;
    r->members.count = 0; /* those of the settings may be long gone */
    enum kth_status status = bootstrap_driver_store(r, false, err);
    if (status == KTH_OK) status = recovery_open(r, err);
    /* While there is room: a term is written over this one, also when the disk is full by then. */
    if (status == KTH_OK && r->meta.counter == 0) status = meta_write(&r->meta, 0, 0, err);
    if (status != KTH_OK) return status;
    bootstrap_entered(&r->founding, cluster_id);
    r->hello_changed = true;
    replica_log_event(r, 2, "event=cluster_entered cluster=%016llx",
                      (unsigned long long)cluster_id);
    return KTH_OK;
}

void bootstrap_driver_joined(struct replica *r)
{
    struct error err;
    if (!r->joining || members_find_const(&r->committed, r->options.id) == NULL) return;
    if (replica_is_replacing(r, &r->committed)) return;
    /* What is committed is applied before it is on this disk, and a member without a log has lost it. */
    if (r->raft.last_stored == 0) return;
    r->joining = false;
    enum kth_status status = bootstrap_driver_store(r, false, &err);
    if (status == KTH_ERR_NOSPACE) {
        r->joining = true; /* it is tried again in each turn */
    } else if (status != KTH_OK) {
        replica_fail(r, &err);
    }
}

/* This node is new, and there is a cluster. */
static void note_wiped(struct replica *r)
{
    /* Not at once: while a cluster is being founded others may be a moment ahead. */
    if (r->wiped_note_ms == 0) r->wiped_note_ms = r->now.mono_ms + WIPED_SURE_MS;
    if (r->now.mono_ms < r->wiped_note_ms || r->rejoin) return;
    r->wiped_note_ms = r->now.mono_ms + NOTE_AGAIN_MS;
    if (!r->founding.emptied) {
        replica_log_event(
            r, 1,
            "event=cluster_without_us text=\"another of the members has a cluster already, "
            "which does not have this node: it ran alone before. Run kathikon cluster add "
            "there, or empty that one's data folder to found a cluster of all\"");
        return;
    }
    replica_log_event(
        r, 1,
        "event=folder_empty text=\"this node's data folder is empty while the cluster has "
        "data; it will not vote and takes no part: bring its own folder back, or have it "
        "rebuilt from the others: kathikon cluster replace %llu\"",
        (unsigned long long)r->options.id);
}

static enum kth_status founding_step(struct replica *r, enum bootstrap_action action,
                                     struct error *err)
{
    uint64_t cluster_id = bootstrap_cluster_id(&r->founding);
    switch (action) {
    case BOOTSTRAP_CREATE: return join(r, cluster_id_new(r), err);
    case BOOTSTRAP_JOIN:
        if ((cluster_id & 0xffff) == members_hash(r)) return join(r, cluster_id, err);
        return error_set(err, KTH_ERR_REFUSED,
                         "node %llu founds the cluster with another list of members than this "
                         "node's configuration has, or did not restore the same backup",
                         (unsigned long long)r->founding.members[0].id);
    case BOOTSTRAP_COMPLETE: return complete(r, err);
    case BOOTSTRAP_ENTER: return enter(r, err);
    case BOOTSTRAP_WIPED: note_wiped(r); return KTH_OK;
    case BOOTSTRAP_NOTHING: return KTH_OK;
    }
    return KTH_OK;
}

/* Says once why the node does not begin, if it is for want of room: the log's first segment takes
 * its time, too. */
static void wait_for_room(struct replica *r)
{
    if (r->space.is_awaited || capacity_to_enter(r)) return;
    r->space.is_awaited = true;
    replica_log_event(
        r, 1,
        "event=space_awaited needs=%llu text=\"the disk has no room for this node's log; "
        "the node begins as soon as it has\"",
        (unsigned long long)capacity_to_begin_bytes(r));
}

void bootstrap_driver_run(struct replica *r)
{
    while (r->phase == PHASE_FOUNDING && r->bootstrap_op == 0) {
        if (r->founding.state == BOOTSTRAP_DONE) {
            if (!capacity_to_lead(r)) { /* a cluster of one leads at once */
                wait_for_room(r);
                return;
            }
            (void)driver_start(r); /* a failure is reported by itself */
            return;
        }
        enum bootstrap_action action = bootstrap_next(&r->founding);
        struct error err;
        if (action == BOOTSTRAP_ENTER && !capacity_to_enter(r)) {
            wait_for_room(r);
            return;
        }
        if (founding_step(r, action, &err) != KTH_OK) {
            replica_fail(r, &err);
            return;
        }
        if (action == BOOTSTRAP_NOTHING || action == BOOTSTRAP_WIPED) return;
    }
}

/* The settings name others, as they do when a node that was tried alone is to become one of three. */
static void note_alone(struct replica *r)
{
    replica_log_event(
        r, 1,
        "event=members_ignored text=\"this data folder holds a cluster of this node alone, "
        "and members are read only when a cluster is founded. Run kathikon cluster add for "
        "each of the others, or empty the folder, with its jobs, to found a new one\"");
}

/* The folder was made from a backup and belongs to no cluster yet. */
static enum kth_status seed_open(struct replica *r, struct error *err)
{
    struct raft_buffer members;
    enum kth_status status = snapshot_newest(r->options.disk, &r->snapshot, err);
    if (status == KTH_OK) status = recovery_members(r, &members, err);
    if (status != KTH_OK) return status;
    bool same = members.len == r->snapshot.configuration_size &&
                memcmp(members.base, r->snapshot.configuration, members.len) == 0;
    raft_free(members.base);
    r->seed_digest = r->snapshot.digest;
    while (r->instance ==
           0) { /* so that no founder's place in another cluster seems to be its own */
        r->instance = replica_random(r);
    }
    if (same) return KTH_OK;
    return error_set(err, KTH_ERR_REFUSED,
                     "the backup was restored for other members than the configuration names: "
                     "empty the folder and restore it again");
}

/* A folder that belongs to no cluster yet: it has an instance from now on. */
static enum kth_status open_new(struct replica *r, const struct identity *identity,
                                struct error *err)
{
    r->instance = identity->instance;
    r->rejoin = identity->rejoin;
    if (r->rejoin) { /* others that were emptied must not make it found a new cluster */
        r->members.count = 0;
        bootstrap_init(&r->founding, r->options.id, NULL, 0);
    }
    if (r->instance != 0 && identity->node_id == r->options.id) return KTH_OK;
    while (r->instance == 0) {
        r->instance = replica_random(r);
    }
    return bootstrap_driver_store(r, false, err);
}

/* Most members are gone for good: this node goes on alone with the log that it has. Its entry says so and
 * is appended; once it is durable this goes on as a founding of one, which stores that it is done. */
static enum kth_status open_forced(struct replica *r, struct error *err)
{
    struct member self = {.id = r->options.id, .voter = true, .instance = r->instance};
    const struct member *known = members_find_const(&r->members, self.id);
    const char *address = r->own_address[0] != '\0' ? r->own_address : "127.0.0.1:7700";
    memcpy(self.address, address, strlen(address) + 1);
    if (known != NULL && r->own_address[0] == '\0') {
        memcpy(self.address, known->address, sizeof(self.address));
    }
    r->members.count = 0;
    members_add(&r->members, &self);
    bootstrap_init(&r->founding, self.id, &self.id, 1);
    r->founding.cluster_id = r->forced_cluster;
    r->joining = false;
    replica_log_event(r, 1, "event=cluster_forced cluster=%016llx text=\"this node goes on alone\"",
                      (unsigned long long)r->forced_cluster);
    return recovery_append_members(r, err);
}

enum kth_status bootstrap_driver_open(struct replica *r, struct error *err)
{
    struct identity identity = {.cluster_id = 0};
    enum kth_status status = identity_read(r->options.disk, &identity, err);
    if (status != KTH_OK && status != KTH_ERR_NOT_FOUND) return status;
    bool restored = identity.cluster_id == 0 && identity.founding;
    if (identity.cluster_id == 0 && !restored) return open_new(r, &identity, err);
    if (identity.node_id != r->options.id) {
        return error_set(err, KTH_ERR_REFUSED,
                         "the data folder belongs to node %llu, and this is node %llu",
                         (unsigned long long)identity.node_id, (unsigned long long)r->options.id);
    }
    if (restored) return seed_open(r, err);
    r->instance = identity.instance;
    r->joining = identity.joining;
    node_fence_load(r, identity.left_by);
    uint32_t wanted = r->members.count;
    if (!identity.founding) r->members.count = 0; /* those of the settings have had their time */
    r->founding.cluster_id = identity.cluster_id;
    status = recovery_open(r, err);
    if (status != KTH_OK) return status;
    if (wanted > 1 && r->members.count == 1) note_alone(r);
    bool has_log = r->recovered.count > 0 || r->snapshot.index > 0;
    if (identity.forced && has_log) {
        r->forced_cluster = identity.cluster_id;
        return open_forced(r, err);
    }
    if (identity.joining) {
        bootstrap_entered(&r->founding, identity.cluster_id);
        return KTH_OK;
    }
    if (!has_log && !identity.founding) {
        return error_set(err, KTH_ERR_CORRUPT, "the log is missing: " STORAGE_ADVICE);
    }
    if (!has_log) return recovery_bootstrap(r, err);
    bootstrap_stored(&r->founding, identity.cluster_id);
    if (!identity.founding) bootstrap_completed(&r->founding);
    return KTH_OK;
}
