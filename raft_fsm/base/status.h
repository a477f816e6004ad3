/* status.h - The status codes that Kathikon calls return.
 *
 * Installed as <kathikon/status.h>. libkathikon(3) explains each code. */
#ifndef KTH_RAFT_FSM_BASE_STATUS_H
#define KTH_RAFT_FSM_BASE_STATUS_H

/* X(NAME, number, description). The numbers are sent over the network and read by older nodes and
 * clients, so they are never changed or reused.
 *
 * The description of ERR_UNAVAILABLE is also fixed. Released clients compare an error message with
 * it to tell a temporary lack of a leader from a permanent failure. */
#define KTH_STATUS_MAP(X)                                                              \
    X(OK, 0, "success")                                                                \
    X(ERR_NOMEM, 1, "out of memory")                                                   \
    X(ERR_BUSY, 2, "held by another party")                                            \
    X(ERR_LIMIT, 3, "a configured limit is reached")                                   \
    X(ERR_FENCED, 4, "the lease token is no longer current")                           \
    X(ERR_NOT_FOUND, 5, "no such object")                                              \
    X(ERR_IO, 6, "input/output error")                                                 \
    X(ERR_FORMAT, 7, "unknown or damaged format")                                      \
    X(ERR_INVALID, 8, "a field is missing or out of range")                            \
    X(ERR_EXISTS, 9, "it exists already")                                              \
    X(ERR_CONFLICT, 10, "the same id was used for other content")                      \
    X(ERR_STATE, 11, "the job's state does not allow it")                              \
    X(ERR_EXECUTING, 12, "the job is executing")                                       \
    X(ERR_NOSPACE, 13, "no disk space: the cluster takes no new jobs for now")         \
    X(ERR_NOT_LEADER, 14, "this node is not the leader")                               \
    X(ERR_UNAVAILABLE, 15, "no leader is known or no majority can be reached")         \
    X(ERR_TIMEOUT, 16, "the deadline passed before it was done")                       \
    X(ERR_UNKNOWN, 17, "the outcome is unknown: it may or may not have happened")      \
    X(ERR_CLOSED, 18, "the connection was closed")                                     \
    X(ERR_VERSION, 19, "the other side speaks a version that this side does not know") \
    X(ERR_TOO_LARGE, 20, "larger than the limit")                                      \
    X(ERR_OVERLOADED, 21, "too many requests are waiting")                             \
    X(ERR_MISUSE, 22, "wrong use of the library by its caller")                        \
    X(ERR_SHUTDOWN, 23, "the node is shutting down")                                   \
    X(ERR_CORRUPT, 24, "stored data is damaged")                                       \
    X(ERR_SESSION, 25, "the session is unknown or has ended")                          \
    X(ERR_REFUSED, 26, "refused: not of this cluster or not allowed")                  \
    X(ERR_BEHIND, 29, "too slow: the oldest of what was asked for is gone")            \
    X(ERR_SCHEDULES, 30, "there are as many schedules as there may be")                \
    X(ERR_NOT_EMPTY, 33, "the queue still has jobs")                                   \
    X(ERR_DUPLICATE, 34, "another job holds the unique key")                           \
    X(ERR_QUEUES, 40, "there are as many queues as there may be")                      \
    X(ERR_SESSIONS, 41, "there are as many sessions as there may be")                  \
    X(ERR_LEASES, 42, "the session holds as many jobs as it may")                      \
    X(ERR_MEMORY, 43, "the state is as large as it may be: no new jobs for now")       \
    X(ERR_BATCHES, 50, "there are as many batches as there may be")                    \
    X(ERR_SPOOLED, 60, "stored on this machine alone until a relay hands it over")

/* The result of a call: KTH_OK or an error code. */
enum kth_status {
#define X(name, number, text) KTH_##name = number,
    KTH_STATUS_MAP(X)
#undef X
};

/* Returns an English description of @status. The string is static and never NULL. This function is
 * thread-safe. */
const char *kth_status_text(enum kth_status status);

/* Returns the name of @status without the KTH_ prefix, for example "ERR_FENCED". The string is
 * static and never NULL. This function is thread-safe. */
const char *kth_status_name(enum kth_status status);

/* Returns 1 if @number is a status code that this release defines, and 0 otherwise. */
int kth_status_known(unsigned number);

#endif
