#include "client/cli/cluster/ready.h"

#include <inttypes.h>
#include <stdio.h>

#include "client/cli/cluster/members.h"

enum ready ready_evaluate(const struct kth_member_list *list, uint64_t id, uint64_t entry,
                          const char *own_reason, char why_out[WHY_SIZE])
{
    const struct kth_member *self = member_self(list);
    const struct kth_member *leader = member_leader(list);
    const char *why = "";
    enum ready ready = READY_NO;
    if (self == NULL) {
        why = "it is not in a cluster yet, because the node or its data directory is new";
    } else if (id != 0 && self->id != id) {
        (void)snprintf(why_out, WHY_SIZE,
                       "node %" PRIu64 " responds at its address instead; check the node addresses",
                       self->id);
        return READY_NO;
    } else if (own_reason[0] != '\0') {
        why = own_reason;
    } else if (leader == NULL || !leader->connected) {
        why = "it has no connection to a leader";
    } else if (!self->voter && !self->standby) {
        why = "it is still joining the cluster and is not a voter yet";
    } else if (self->applied_index < entry || self->last_index < entry) {
        why = "it has not caught up with the leader yet";
        ready = READY_BEHIND;
    } else {
        ready = READY_YES;
    }
    (void)snprintf(why_out, WHY_SIZE, "%s", why);
    return ready;
}

enum ready ready_probe(const struct node_probe *probe, uint64_t id, uint64_t entry,
                       char why_out[WHY_SIZE])
{
    struct kth_member_list *list = NULL;
    char reason[WHY_SIZE];
    if (members_fetch(probe, &list, reason, why_out) != KTH_OK) return READY_NO;
    enum ready ready = ready_evaluate(list, id, entry, reason, why_out);
    kth_member_list_free(list);
    return ready;
}
