/* status.h - The status codes that Kathikon calls return.
 *
 * Installed as <kathikon/status.h>. libkathikon(3) explains each code. */
#ifndef KTH_RAFT_FSM_BASE_STATUS_H
#define KTH_RAFT_FSM_BASE_STATUS_H

/* Each row gives a status code's name, number and description. The numbers are sent over the
 * network and read by older nodes and clients, so they are never changed or reused.
 *
 * The description of ERR_UNAVAILABLE must not change either. Released clients compare error
 * messages with that text, to distinguish a temporary lack of a leader from a permanent failure. */
#define KTH_STATUS_MAP(X)                                                                         \
    X(OK, 0, "success")                                                                           \
    X(ERR_NOMEM, 1, "out of memory")                                                              \
    X(ERR_BUSY, 2, "the resource is busy")                                                        \
    X(ERR_LIMIT, 3, "a configured limit has been reached")                                        \
    X(ERR_FENCED, 4, "the lease token is no longer current")                                      \
    X(ERR_NOT_FOUND, 5, "no such object")                                                         \
    X(ERR_IO, 6, "input/output error")                                                            \
    X(ERR_FORMAT, 7, "unknown or corrupt format")                                                 \
    X(ERR_INVALID, 8, "a field is missing or out of range")                                       \
    X(ERR_EXISTS, 9, "the object already exists")                                                 \
    X(ERR_CONFLICT, 10, "the id is already in use with different content")                        \
    X(ERR_STATE, 11, "the current state does not allow this operation")                           \
    X(ERR_EXECUTING, 12, "the job is executing")                                                  \
    X(ERR_NOSPACE, 13, "not enough disk space: the cluster is rejecting new jobs")                \
    X(ERR_NOT_LEADER, 14, "this node is not the leader")                                          \
    X(ERR_UNAVAILABLE, 15, "no leader is known or no majority can be reached")                    \
    X(ERR_TIMEOUT, 16, "the operation timed out")                                                 \
    X(ERR_UNKNOWN, 17, "the outcome is unknown: the operation may or may not have taken effect")  \
    X(ERR_CLOSED, 18, "the connection was closed")                                                \
    X(ERR_VERSION, 19, "unsupported version")                                                     \
    X(ERR_TOO_LARGE, 20, "the size limit was exceeded")                                           \
    X(ERR_OVERLOADED, 21, "too many requests are waiting")                                        \
    X(ERR_MISUSE, 22, "the caller used the library incorrectly")                                  \
    X(ERR_SHUTDOWN, 23, "the node is shutting down")                                              \
    X(ERR_CORRUPT, 24, "stored data is corrupt")                                                  \
    X(ERR_SESSION, 25, "the session is unknown or has ended")                                     \
    X(ERR_REFUSED, 26, "rejected: permission denied or wrong cluster")                            \
    X(ERR_BEHIND, 29, "the cursor is too old: some events have been dropped")                     \
    X(ERR_SCHEDULES, 30, "the limit on the number of schedules has been reached")                 \
    X(ERR_NOT_EMPTY, 33, "the queue still has jobs")                                              \
    X(ERR_DUPLICATE, 34, "another job holds the unique key")                                      \
    X(ERR_QUEUES, 40, "the limit on the number of queues has been reached")                       \
    X(ERR_SESSIONS, 41, "the limit on the number of sessions has been reached")                   \
    X(ERR_LEASES, 42, "the session already holds the maximum number of jobs")                     \
    X(ERR_MEMORY, 43, "the state size limit has been reached: the cluster is rejecting new jobs") \
    X(ERR_BATCHES, 50, "the limit on the number of batches has been reached")                     \
    X(ERR_SPOOLED, 60, "stored only in the local spool until a relay forwards it")

#ifdef KTH_OWN_BUILD /* A user's program may be C11, and may ignore a status. */
#define KTH_NODISCARD [[nodiscard]]
#else
#define KTH_NODISCARD
#endif

/* The result of a call: KTH_OK or an error code. */
enum KTH_NODISCARD kth_status {
#define KTH_ENUMERATOR(name, number, text) KTH_##name = number,
    KTH_STATUS_MAP(KTH_ENUMERATOR)
#undef KTH_ENUMERATOR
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
