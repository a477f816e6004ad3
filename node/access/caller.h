/* caller.h - who is at the other end of a connection: a name, and what he may do.
 *
 * He keeps a copy of his rights, so that neither a request nor a held query looks them up. Once the state has other
 * ones his connection ends (caller_is_same()). Loop thread. */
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
    struct fsm_visibility visible; /* what his queries see */
    struct ring link;              /* in struct access */
    struct rights rights;
    bool is_node;    /* a node's pass: no user, and may do everything */
    bool is_vouched; /* a node speaks for him, and says for whom: access_speak_for() */
    uint8_t name_size;
    uint32_t token;      /* its id; 0: he is known by his name */
    uint64_t expires_ms; /* 0: the token never does */
    char name[KTH_USER_NAME_MAX + 1];
    char certificate[KTH_USER_NAME_MAX + 1]; /* what he showed, but nobody is called so; else "" */
    char client[ADDRESS_SHOW_MAX];           /* his address, for the log */
    uint8_t list[];                          /* of his rights */
};

/* The user who has @token. KTH_ERR_REFUSED with words: nobody has, or it has ended, or the user has no rights.
 * KTH_ERR_NOMEM. */
enum kth_status caller_by_token(const struct fsm *fsm, struct slice token, uint64_t now_ms,
                                struct caller **caller_out, struct error *err);

/* The user @name; KTH_ERR_NOT_FOUND: nobody is called so. */
enum kth_status caller_by_name(const struct fsm *fsm, struct slice name, struct caller **caller_out,
                               struct error *err);

/* Who shows the pass of node @id, or, with @id 0, no token where there is no state that says what he may. */
enum kth_status caller_with_all(uint64_t id, struct caller **caller_out, struct error *err);

/* False: his token has ended, his rights are others now, or his certificate has become a user's. */
bool caller_is_same(const struct caller *caller, const struct fsm *fsm, uint64_t now_ms);

/* Most may do everything, and are looked at no further. */
static inline bool caller_may_all(const struct caller *caller)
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
