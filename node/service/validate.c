/* validate.c - Checks commands against information that only the node has, before they reach the
 * state machine. */
#include "node/cron/cron.h"
#include "node/service/node_time.h"
#include "node/service/service.h"
#include "node/system/process.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/fsm.h"
#include "rpc/net/address.h"

/* Checks that @given is a usable address for a member, so that the other nodes could connect to
 * it. */
static enum kth_status check_address(const struct node_service *service, struct slice given,
                                     struct error *err)
{
    char text[KTH_MEMBER_ADDRESS_MAX + 1];
    struct address address;
    struct sockaddr_storage to;
    if (given.size == 0) return KTH_OK;
    memcpy(text, given.data, given.size); /* The decoder enforces the size limit. */
    text[given.size] = '\0';
    if (address_parse(text, &address, err) != KTH_OK) return KTH_ERR_INVALID;
    bool is_number = address_numeric(&address, &to);
    if (address.port == 0 || (is_number && address_is_any((const struct sockaddr *)&to))) {
        return error_set(err, KTH_ERR_INVALID,
                         "%.64s is a wildcard address or has port 0; specify the host and port at "
                         "which the other nodes can reach the node",
                         text);
    }
    if (service->remote || !is_number || address_is_loopback((const struct sockaddr *)&to)) {
        return KTH_OK;
    }
    return error_set(err, KTH_ERR_REFUSED,
                     "address %.64s is on another machine, and traffic between nodes would not be "
                     "encrypted: set up TLS, or set insecure = yes",
                     text);
}

/* Returns true if the cluster may move to feature level @level. A node exits if it does not support
 * the cluster's level, so the leader checks all members. Followers lack that information, so they
 * return true and forward the command. */
static bool may_raise_level(const struct node_service *service, uint32_t level)
{
    struct replica_status status;
    if (service->replica == NULL) return true;
    replica_status(service->replica, &status);
    return !status.ready || level <= status.level_possible || level <= status.level;
}

static enum kth_status check_level(const struct node_service *service, uint32_t level,
                                   struct error *err)
{
    if (level > process_level()) {
        return error_set(err, KTH_ERR_INVALID,
                         "feature level %u is not supported: this node's release supports feature "
                         "levels up to %u",
                         level, process_level());
    }
    if (may_raise_level(service, level)) return KTH_OK;
    return error_set(err, KTH_ERR_VERSION,
                     "the leader cannot confirm that all nodes support feature level %u: check "
                     "that every node is running and upgraded",
                     level);
}

/* Rejects a command below the level of @feature, before the node logs or forwards the command.
 * The client then sends an older form. */
static enum kth_status check_feature(const struct node_service *service, enum feature feature,
                                     struct error *err)
{
    const struct fsm *fsm = service->replica == NULL ? NULL : replica_state(service->replica);
    if (fsm == NULL || feature_at(fsm_level(fsm), feature)) return KTH_OK;
    return error_set(err, KTH_ERR_VERSION, WHY_LEVEL);
}

/* Prevents a lockout: only an authenticated user may remove the `cluster` permission from
 * `anonymous`. */
static enum kth_status check_user(const struct node_service *service, const struct caller *caller,
                                  const struct command_user_set *set, struct error *err)
{
    if (set->version > user_rights_version(set->rights)) {
        enum feature feature =
            set->version == USER_VERSION_MONITOR ? FEATURE_MONITOR : FEATURE_OPERATE;
        enum kth_status status = check_feature(service, feature, err);
        if (status != KTH_OK) return status;
    }
    bool closes = (set->what & USER_SET_RIGHTS) != 0 &&
                  slice_equal(set->name, slice_text(USER_ANONYMOUS)) &&
                  (rights_of(set->rights).everywhere & COMMAND_VERB_CLUSTER) == 0;
    if (!closes || !caller_is_anonymous(caller)) return KTH_OK;
    return error_set(
        err, KTH_ERR_REFUSED,
        "restricting the user 'anonymous' without an access token would lock you out. First run "
        "'kathikon user set NAME cluster', then set KATHIKON_TOKEN to the token that it prints");
}

static enum kth_status check_schedule(const struct node_service *service,
                                      const struct command_schedule_set *set, struct error *err)
{
    struct schedule_planner *calendar = service->calendar;
    uint64_t unused = 0;
    if (calendar == NULL) return KTH_OK;
    enum kth_status status =
        calendar->next(calendar->context, set->cron, set->zone, node_time().wall_ms, &unused, err);
    return status == KTH_OK ? KTH_OK : KTH_ERR_INVALID;
}

/* Rejects a batch cancel whose cursor points at jobs that have already finished. Below feature level
 * 4, the state machine would cancel those jobs, and the batch would count them twice. */
static enum kth_status check_batch_cancel(const struct batch_members *cancel, struct error *err)
{
    if (!member_cursor_is_at_finished(cancel->cursor)) return KTH_OK;
    return error_set(err, KTH_ERR_INVALID,
                     "invalid cursor: send an empty cursor to start cancelling the batch, or the "
                     "cursor from the previous response to continue");
}

enum kth_status node_validate(struct service *base, const struct caller *caller,
                              const struct command *command, struct error *err)
{
    const struct node_service *service = (const struct node_service *)(const void *)base;
    if ((command->type == QUERY_KEY) != caller->is_key_lookup) {
        return error_set(err, KTH_ERR_REFUSED,
                         "only the node's own HTTP port can look up an access key, on a connection "
                         "that does nothing else");
    }
    struct command previewed;
    if (command->type == QUERY_PREVIEW) {
        preview_decode(&command->query_preview, &previewed);
        command = &previewed;
    }
    switch (command->type) {
    case COMMAND_LEVEL: return check_level(service, command->level.level, err);
    case COMMAND_ACTIONS: return check_feature(service, FEATURE_ACTION_LISTS, err);
    case COMMAND_USER_SET: return check_user(service, caller, &command->user_set, err);
    case COMMAND_SCHEDULE_SET: return check_schedule(service, &command->schedule_set, err);
    case COMMAND_BATCH_CANCEL: return check_batch_cancel(&command->batch_members, err);
    case QUERY_CHANGE: return check_address(service, command->query_change.address, err);
    default: return KTH_OK;
    }
}

enum kth_status node_validate_cron_level(const struct node_service *service, struct slice cron,
                                         struct error *err)
{
    const struct replica *replica = service->replica;
    if (replica == NULL || !replica_is_current(replica)) return KTH_OK;
    /* Only a new cluster raises its own level, and it chooses the highest. */
    uint64_t level =
        replica_is_raising_level(replica) ? process_level() : fsm_level(replica_state(replica));
    if (feature_at(level, FEATURE_INTERVALS) || !cron_needs_intervals(cron)) return KTH_OK;
    /* Older nodes return this status too. Released clients would blame KTH_ERR_VERSION on the job's options. */
    return error_set(err, KTH_ERR_INVALID,
                     "cron: @every and L need feature level %d; upgrade all nodes, then run "
                     "'kathikon cluster upgrade'",
                     FEATURE_INTERVALS);
}

enum kth_status node_validate_on_leader(const struct node_service *service,
                                        const struct command *command, struct error *err)
{
    struct command previewed;
    if (command->type == QUERY_PREVIEW) {
        preview_decode(&command->query_preview, &previewed);
        command = &previewed;
    }
    if (command->type != COMMAND_SCHEDULE_SET || replica_check_leader(service->replica) != KTH_OK) {
        return KTH_OK;
    }
    return node_validate_cron_level(service, command->schedule_set.cron, err);
}
