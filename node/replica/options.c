/* options.c - Defaults and validation for the replica's options. */
#include "node/replica/replica_internal.h"

#define RAFT_VERSION_TESTED 2201

void replica_options_init(struct replica_options *options)
{
    *options = (struct replica_options){
        .election_timeout_ms = 1000,
        .heartbeat_ms = 100,
        .unapplied_entries_max = 32,
        .inflight_entries_max = 4096,
        .segment_bytes = WAL_SEGMENT_BYTES,
        .snapshot_bytes_min = 64u * 1024 * 1024,
        .state_bytes_max = UINT64_MAX,
        .large_state_bytes = UINT64_MAX,
        .log_keep_bytes = 64u * 1024 * 1024,
        .log_cache_bytes = 32u * 1024 * 1024,
        .pending_bytes_max = 64u * 1024 * 1024,
        .waiters_max = 65536,
        .watchers_max = 1024u * 1024,
        .level_raise_delay_ms = 3600u * 1000,
        .payloads = {.file_bytes = PAYLOAD_FILE_BYTES,
                     .tail_bytes = 32u * 1024 * 1024,
                     .tail_full_factor = TAIL_FULL_FACTOR,
                     .gap_bytes_min = 64u * 1024,
                     .scrub_interval_ms = 24u * 3600 * 1000},
    };
    fsm_options_init(&options->fsm);
}

void replica_options_shrink(struct replica_options *options)
{
    options->log_cache_bytes /= 8;
    options->payloads.tail_bytes /= 4;
    options->payloads.tail_full_factor *= 4; /* A full disk must not stall the node any sooner. */
}

enum kth_status options_check(const struct replica_options *options, struct error *err)
{
    if (raft_version_number() != RAFT_VERSION_TESTED) {
        return error_set(err, KTH_ERR_VERSION,
                         "libraft %d is linked, but only version %d is supported: rebuild "
                         "kathikond with that version",
                         raft_version_number(), RAFT_VERSION_TESTED);
    }
    if (options->id == 0) {
        return error_set(err, KTH_ERR_INVALID,
                         "node id 0 is not allowed: set node_id to 1 or higher");
    }
    if (options->member_count > REPLICA_MEMBERS_MAX) {
        return error_set(err, KTH_ERR_INVALID, "too many members: %u (the limit is %u)",
                         options->member_count, REPLICA_MEMBERS_MAX);
    }
    if (options->address != NULL && strlen(options->address) > KTH_MEMBER_ADDRESS_MAX) {
        return error_set(err, KTH_ERR_INVALID, "the peer address is longer than %u bytes",
                         KTH_MEMBER_ADDRESS_MAX);
    }
    if (options->client_address.size > PEER_ADDRESS_MAX) {
        return error_set(err, KTH_ERR_INVALID, "the client address is longer than %u bytes",
                         PEER_ADDRESS_MAX);
    }
    if (options->heartbeat_ms == 0 || options->heartbeat_ms >= options->election_timeout_ms) {
        return error_set(err, KTH_ERR_INVALID,
                         "the heartbeat interval (%u ms) must be greater than 0 and less than the "
                         "election timeout (%u ms)",
                         options->heartbeat_ms, options->election_timeout_ms);
    }
    if (options->unapplied_entries_max == 0 || options->inflight_entries_max == 0) {
        return error_set(err, KTH_ERR_INVALID,
                         "unapplied_entries_max and inflight_entries_max must be greater than 0");
    }
    return KTH_OK;
}

/* Validates @from and inserts it into @members, which is sorted by id. */
static enum kth_status take_member(struct members *members, const struct replica_member *from,
                                   struct error *err)
{
    size_t length = strlen(from->address);
    unsigned long long id = from->id;
    if (id == 0) {
        return error_set(err, KTH_ERR_INVALID,
                         "member id 0 is not allowed: node ids in the members setting start at 1");
    }
    if (length == 0 || length > KTH_MEMBER_ADDRESS_MAX) {
        return error_set(err, KTH_ERR_INVALID,
                         "the address of member %llu must be 1 to %u bytes long", id,
                         KTH_MEMBER_ADDRESS_MAX);
    }
    if (members_find_const(members, id) != NULL) {
        return error_set(
            err, KTH_ERR_INVALID,
            "member %llu is listed twice in the members setting: give each node its own id", id);
    }
    uint32_t at = members->count++;
    for (; at > 0 && members->at[at - 1].id > id; at--) {
        members->at[at] = members->at[at - 1];
    }
    members->at[at] = (struct member){.id = id, .voter = true};
    memcpy(members->at[at].address, from->address, length + 1);
    return KTH_OK;
}

enum kth_status options_load(struct replica *r, struct error *err)
{
    uint64_t ids[REPLICA_MEMBERS_MAX];
    for (uint32_t i = 0; i < r->options.member_count; i++) {
        enum kth_status status = take_member(&r->members, &r->options.members[i], err);
        if (status != KTH_OK) return status;
    }
    for (uint32_t i = 0; i < r->members.count; i++) {
        ids[i] = r->members.at[i].id;
    }
    const struct member *self = members_find_const(&r->members, r->options.id);
    if (self == NULL && r->members.count > 0) {
        return error_set(err, KTH_ERR_INVALID,
                         "node %llu is not in the list of members: add it to the members setting, "
                         "or correct node_id",
                         (unsigned long long)r->options.id);
    }
    const char *address = r->options.address;
    if (address == NULL) address = self == NULL ? "" : self->address;
    memcpy(r->own_address, address, strlen(address) + 1);
    memcpy(r->configured_address, r->own_address, sizeof(r->configured_address));
    r->has_port = r->options.address == NULL || address[0] != '\0';
    bootstrap_init(&r->bootstrap, r->options.id, ids, r->members.count);
    return KTH_OK;
}
