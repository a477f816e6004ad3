/* relay_db.h - the outbox in a PostgreSQL database: the only file that knows SQL.
 *
 * A turn is relay_db_take(), then relay_db_settle(): one transaction, which holds a lock so that only one relay at a time
 * is at it. What makes that right are the ids of the jobs; the lock saves work and keeps their order. A call that fails
 * lets go of the connection, and the next one makes another. One owner, one thread. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_DB_H
#define KTH_CLIENT_CLI_RELAY_RELAY_DB_H

#include <signal.h>

#include "client/cli/relay/relay_dsn.h"
#include "client/cli/relay/relay_pq.h"
#include "client/cli/relay/relay_source.h"

#define RELAY_TABLE_MAX 136u /* "SCHEMA"."NAME", each of at most 63 bytes */

struct relay_db {
    const struct relay_pq *pq;
    char from[RELAY_FROM_MAX];
    const volatile sig_atomic_t
        *stop;                    /* not 0: the database may not take long any more; NULL: never */
    char outbox[RELAY_TABLE_MAX]; /* as SQL has them */
    char refused[RELAY_TABLE_MAX];
    PGconn *connection; /* NULL: none */
    PGresult *taken;    /* holds the texts of the rows */
    struct relay_row rows[RELAY_ROWS_MAX];
    size_t count;
    uint64_t oldest_s;       /* how old the first of them is */
    struct buffer statement; /* that is being made */
    struct buffer again;     /* a delete whose commit failed, or may have; empty: none */
};

/* @from: see relay_dsn.h. @table: "NAME" or "SCHEMA.NAME". KTH_ERR_INVALID, or what
 * relay_pq_load() says. */
enum kth_status relay_db_init(struct relay_db *db, const char *from, const char *table,
                              struct error *err);
void relay_db_release(struct relay_db *db);

/* True if everybody on this machine can read a password in @db->from. */
bool relay_db_shows_password(const struct relay_db *db);

/* Connects unless that is done, and first of all deletes what a lost connection left. *@new_out: it did. */
enum kth_status relay_db_open(struct relay_db *db, bool *new_out, struct error *err);

/* The number of the first row behind @from; 0: there is none. */
enum kth_status relay_db_look(struct relay_db *db, uint64_t from, uint64_t *first_out,
                              struct error *err);

/* Begins a turn: @db->rows are the next ones, as many as make one request; none if another relay is at it.
 * KTH_ERR_FORMAT: the database cannot give one of them; relay_db_sift() puts that aside. */
enum kth_status relay_db_take(struct relay_db *db, uint64_t from, struct error *err);

/* Ends it: rows that do not stay are deleted, and kept with their reason if they were refused. */
enum kth_status relay_db_settle(struct relay_db *db, const struct relay_outcome *outcomes,
                                struct error *err);

/* Rows that were put aside, and the first of them. */
struct relay_sifted {
    uint64_t rows;
    uint64_t seq;
    char id[37];
    char why[ERROR_TEXT_SIZE];
};

/* Puts aside those of the next rows whose text is no UTF-8 and cannot become it: an old database holds any bytes. */
enum kth_status relay_db_sift(struct relay_db *db, uint64_t from, struct relay_sifted *sifted_out,
                              struct error *err);

enum kth_status relay_db_status(struct relay_db *db, struct relay_status *status_out,
                                struct error *err);

/* The tables and the function, as SQL for psql. */
struct slice relay_db_schema(void);

#endif
