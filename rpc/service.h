/* service.h - what the RPC server needs of a node: a vtable, so that a fake one serves its tests.
 *
 * Whoever asks for something says for whom: the service alone decides if that caller may. Loop thread only. Requests
 * are answered exactly once, never from inside submit() or query(). */
#ifndef KTH_RPC_SERVICE_H
#define KTH_RPC_SERVICE_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/status.h"
#include "rpc/net/error.h"
#include "rpc/wire/message.h"

struct command;
struct service;

#define SERVICE_USER_MAX 64u /* bytes of a name that user() gives */

/* Who is at the other end of a connection: the service's own, made by login(). */
struct caller;

/* What a connection shows of itself. */
struct service_login {
    struct slice token;       /* as in its hello; empty: none */
    struct slice certificate; /* the one common name of its certificate; empty: none */
    const char *client;       /* its address, for the log */
};

/* One command or query, and who sends it. */
struct service_ask {
    const struct caller *caller;
    const struct command *command; /* decoded; it and its bytes may go after the return */
    bool stale;                    /* the client accepts this node's own state, however old */
};

/* One request; embedded in the caller's and untouched between submit and answer or cancel. */
struct service_request {
    /* KTH_OK: @result is one encoded result, valid during the call. Anything else: see
     * node/replica/replica.h, struct proposal. */
    void (*answer)(struct service_request *request, enum kth_status status, struct slice result);
    uint64_t own[14]; /* the service's */
};

struct service_leader {
    uint64_t id; /* 0: not known */
    bool is_self;
    struct slice address; /* its client address; empty: not known; valid until the loop turns */
    struct slice nodes;   /* those of all members that are known, as wire_welcome has them */
};

struct service_ops {
    /* What a node knows and the state machine does not (cron text, time zones): looked at where the
     * client is connected. @command was decoded. KTH_OK, or the status to refuse it with, and words.
     * May be NULL: there is nothing to look at. */
    enum kth_status (*check)(struct service *service, const struct caller *caller,
                             const struct command *command, struct error *err);
    /* KTH_OK: *@caller_out lasts until logout(). KTH_ERR_REFUSED: nobody is let in with that, or may do nothing.
     * KTH_ERR_UNAVAILABLE: this node does not know yet. */
    enum kth_status (*login)(struct service *service, const struct service_login *login,
                             struct caller **caller_out, struct error *err);
    void (*logout)(struct service *service, struct caller *caller); /* NULL is fine */
    /* Another number than last time: callers may have lost their rights, so ask is_welcome() for each. */
    uint64_t (*rights_index)(const struct service *service);
    /* False: the token has ended, or the rights are others now. */
    bool (*is_welcome)(struct service *service, const struct caller *caller);
    /* The user that a link to the leader has to speak for; empty: nobody, as for a client without a token. And what
     * such a link says in its hello. */
    struct slice (*user)(const struct caller *caller);
    void (*vouch)(const struct service *service, struct slice user,
                  char token_out[WIRE_TOKEN_MAX + 1]);
    /* What @caller asks from now on is for a client at @address, as the log is to have it. Nothing happens unless he comes
     * from @inside of this process, or is a node that speaks for a user. May be NULL, like the next one. */
    void (*speak_for)(struct caller *caller, bool inside, struct slice address);
    /* That address, or his own. NULL: the leader need not hear it with a command of @type. */
    const char *(*client)(const struct service *service, const struct caller *caller,
                          uint16_t type);
    /* False: what this node does not know yet may be why a caller was refused. */
    bool (*is_current)(const struct service *service);

    /* One command, checked by the server. KTH_OK: answer() will come. KTH_ERR_VERSION: it is of a
     * later feature level than the cluster. KTH_ERR_REFUSED: the caller may not, @err says what. KTH_ERR_UNAVAILABLE: this
     * node may serve it soon; but if @err has that status, too, it never will, and @err says why. Of no other
     * status does it have words. */
    enum kth_status (*submit)(struct service *service, const struct service_ask *ask,
                              struct service_request *request, struct error *err);
    /* A linearizable query. */
    enum kth_status (*query)(struct service *service, const struct service_ask *ask,
                             struct service_request *request, struct error *err);
    /* Answered from this node's state at once, into @result, or KTH_ERR_REFUSED. Also QUERY_CLUSTER and QUERY_NODE. */
    enum kth_status (*query_stale)(struct service *service, const struct service_ask *ask,
                                   struct buffer *result, struct error *err);
    /* False: such queries have had their share of the loop for now. */
    bool (*may_query_stale)(const struct service *service);
    void (*cancel)(struct service *service, struct service_request *request);
    void (*leader)(const struct service *service, struct service_leader *leader_out);
    uint64_t (*node_id)(const struct service *service);
    uint64_t (*cluster_id)(const struct service *service);
};

struct service { /* first member of every maker's struct */
    const struct service_ops *ops;
};

#endif
