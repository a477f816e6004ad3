/* caller.h - The authenticated identity and permissions of a connection.
 *
 * A caller holds a copy of its permissions, so requests and blocked queries need no lookup. The
 * connection is closed when the user's permissions change (see caller_is_still_valid()). Loop
 * thread only. */
#ifndef KTH_NODE_ACCESS_CALLER_H
#define KTH_NODE_ACCESS_CALLER_H

#include "node/access/rights.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/fsm.h"
#include "rpc/net/address.h"
#include "rpc/net/error.h"
#include "rpc/net/ring.h"

struct caller {
    struct fsm_visibility visible; /* Filters the caller's query results. */
    struct ring link;              /* Links the callers in struct access. */
    struct rights rights;
    bool is_node; /* Used a local admin token, and has all permissions. */
    /* A node acts for this user and supplies the client address. See access_speak_for(). */
    bool is_vouched;
    uint8_t name_size;
    uint32_t token;      /* Access token id, or 0 if authenticated by name. */
    uint64_t expires_ms; /* When the access token expires, or 0 for never. */
    char name[KTH_USER_NAME_MAX + 1];
    /* The name in the client's certificate if no user has that name, otherwise "". */
    char certificate[KTH_USER_NAME_MAX + 1];
    char client[ADDRESS_SHOW_MAX]; /* The client's address, for logging. */
    uint8_t list[];                /* The encoded permissions. */
};

/* Creates a caller for the user who owns the access token @token. Returns KTH_ERR_REFUSED if the
 * token is unknown or expired, or if the user has no permissions. May return KTH_ERR_NOMEM. */
enum kth_status caller_by_token(const struct fsm *fsm, struct slice token, uint64_t now_ms,
                                struct caller **caller_out, struct error *err);

/* Creates a caller for the user @name. Returns KTH_ERR_NOT_FOUND if there is no such user. */
enum kth_status caller_by_name(const struct fsm *fsm, struct slice name, struct caller **caller_out,
                               struct error *err);

/* Creates a caller with all permissions, for the local admin token of node @id. If @id is 0, the
 * caller is an anonymous client of a node that has no state yet. */
enum kth_status caller_new_superuser(uint64_t id, struct caller **caller_out, struct error *err);

/* Returns false if @caller must authenticate again. That happens if its access token expired or was
 * revoked, its permissions changed, or its certificate now names a user. */
bool caller_is_still_valid(const struct caller *caller, const struct fsm *fsm, uint64_t now_ms);

/* Returns true if @caller has the `cluster` permission, which makes further checks unnecessary. */
static inline bool caller_is_superuser(const struct caller *caller)
{
    return (caller->rights.everywhere & COMMAND_VERB_CLUSTER) != 0;
}

static inline struct slice caller_name(const struct caller *caller)
{
    return slice_of(caller->name, caller->name_size);
}

static inline bool caller_is_anonymous(const struct caller *caller)
{
    return slice_equal(caller_name(caller), slice_text(USER_ANONYMOUS));
}

#endif
