/* relay_pq.h - libpq, PostgreSQL's client library, loaded when it is needed: linked in, it and what it brings would double
 * the time that each start of the tool takes. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_PQ_H
#define KTH_CLIENT_CLI_RELAY_RELAY_PQ_H

#include <postgresql/libpq-fe.h>

#include "rpc/net/error.h"

#define RELAY_PQ_FUNCTIONS(X) \
    X(PQclear)                \
    X(PQconnectdbParams)      \
    X(PQconninfoFree)         \
    X(PQconninfoParse)        \
    X(PQconsumeInput)         \
    X(PQdb)                   \
    X(PQerrorMessage)         \
    X(PQescapeLiteral)        \
    X(PQfinish)               \
    X(PQfreemem)              \
    X(PQgetlength)            \
    X(PQgetResult)            \
    X(PQgetvalue)             \
    X(PQhost)                 \
    X(PQisBusy)               \
    X(PQntuples)              \
    X(PQresultErrorField)     \
    X(PQresultStatus)         \
    X(PQsendQuery)            \
    X(PQsetNoticeProcessor)   \
    X(PQsocket)               \
    X(PQstatus)

/* Each under its own name, with the type that the header gives it. */
struct relay_pq {
#define X(name) __typeof__(name) *name;
    RELAY_PQ_FUNCTIONS(X)
#undef X
};

/* NULL: it is not there, and @err says what to install. */
const struct relay_pq *relay_pq_load(struct error *err);

#endif
