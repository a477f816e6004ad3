/* relay_db.h - Access to the outbox in PostgreSQL. All of the relay's queries are in this module.
 *
 * The relay works in rounds. A round is one transaction, from relay_db_take() to relay_db_settle().
 * The transaction holds an advisory lock, so only one relay works at a time. The lock only avoids
 * duplicate work and preserves the order of jobs. Even without the lock, the job ids would prevent
 * duplicate jobs.
 *
 * A failed call closes the connection, and relay_db_open() reconnects. Not thread-safe. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_DB_H
#define KTH_CLIENT_CLI_RELAY_RELAY_DB_H

#include <signal.h>

#include "client/cli/relay/relay_dsn.h"
#include "client/cli/relay/relay_pq.h"
#include "client/cli/relay/relay_source.h"
#include "client/cli/relay/relay_watermark.h"

#define RELAY_TABLE_MAX 136u /* Fits "SCHEMA"."NAME" with up to 63 bytes each. */

struct relay_db {
    const struct relay_pq *pq;
    char from[RELAY_DSN_MAX];
    /* Points to a flag that is set when the relay must stop, which shortens waits for the database.
     * May be NULL. */
    const volatile sig_atomic_t *stop;
    const struct relay_held *held; /* The queues whose rows are skipped. Set it before a round. */
    char outbox[RELAY_TABLE_MAX];  /* Quoted table names. */
    char refused[RELAY_TABLE_MAX];
    PGconn *connection;   /* NULL if not connected. */
    bool may_watch;       /* The user may call the functions that the watermark needs. */
    bool has_tcp_timeout; /* The server supports tcp_user_timeout on this connection. */
    size_t window;        /* The size limit of the next round. */
    uint64_t read_ms;     /* How long the last attempt to read rows took. */
    uint64_t renew_ms;    /* When the lock may be renewed next. */
    uint64_t evict_ms;    /* When to look for a hung holder of the lock next. */
    bool has_more;        /* The window may have left rows for the next round. */
    PGresult *taken;      /* Owns the strings in `rows`. */
    struct relay_row rows[RELAY_ROWS_MAX];
    size_t count;
    uint64_t oldest_s;       /* Age of the first row. */
    struct buffer statement; /* The statement being built. */
    /* A DELETE to repeat after reconnecting, because its commit may have failed. Empty if there is
     * none. */
    struct buffer again;
};

/* Initializes @db without connecting. relay_dsn.h describes @from. @table is "NAME" or
 * "SCHEMA.NAME". Returns KTH_ERR_INVALID for a bad argument, or the error of relay_pq_load(). */
enum kth_status relay_db_init(struct relay_db *db, const char *from, const char *table,
                              struct error *err);
void relay_db_release(struct relay_db *db);

/* Returns true if db->from contains a password. Other local users can read the password in the
 * process list. */
bool relay_db_shows_password(const struct relay_db *db);

/* Connects if necessary, and repeats any DELETE that a lost connection interrupted. Sets *@new_out
 * if it opened a new connection. */
enum kth_status relay_db_open(struct relay_db *db, bool *new_out, struct error *err);

/* One scan of the outbox. The caller sets `from` and `horizon` (see relay_watermark.h). */
struct relay_scan {
    uint64_t from;    /* The scan starts after this sequence number. */
    uint64_t horizon; /* A transaction id. */
    uint64_t first;   /* The sequence number of the first row, or 0 if there is none. */
    struct relay_transactions open;
    uint64_t next_id;    /* The id that the next transaction will get. */
    uint64_t started_us; /* When the server started. */
};

/* Fills in the rest of @scan, and returns the status. Without db->may_watch, all results except
 * `first` are 0, so the watermark stays at the start of the table. */
enum kth_status relay_db_peek(struct relay_db *db, struct relay_scan *scan, struct error *err);

/* Begins a round and fills db->rows with as many rows as fit into the window. There are no rows if
 * another relay holds the lock, or if rows up to scan->from may have been committed since the peek.
 * Returns KTH_ERR_FORMAT if the database cannot return one of the rows. Call
 * relay_db_reject_unreadable() in that case. */
enum kth_status relay_db_take(struct relay_db *db, const struct relay_scan *scan,
                              struct error *err);

/* Renews the round's lock without blocking. A failure shows when the round ends. */
void relay_db_renew(struct relay_db *db);

/* Ends the round and returns the status. Deletes the delivered rows, and moves rejected rows to
 * kathikon_refused with their reason. */
enum kth_status relay_db_settle(struct relay_db *db, const struct relay_outcome *outcomes,
                                struct error *err);

/* The number of rows that relay_db_reject_unreadable() rejected, and details of the first such
 * row. */
struct relay_unreadable {
    uint64_t rows;
    uint64_t seq;
    char id[37];
    char why[ERROR_TEXT_SIZE];
};

/* Checks the next rows after sequence number @from, and rejects each row that cannot be converted
 * to UTF-8. A database with a legacy encoding can hold arbitrary bytes. */
enum kth_status relay_db_reject_unreadable(struct relay_db *db, uint64_t from,
                                           struct relay_unreadable *sifted_out, struct error *err);

/* Returns how many of the sequence numbers @seqs are in the outbox, or 0 if the query fails. */
size_t relay_db_count(struct relay_db *db, const uint64_t *seqs, size_t count);

enum relay_access { RELAY_ACCESS_ALL, RELAY_ACCESS_SOME, RELAY_ACCESS_NONE };

/* Returns which rows the outbox's row-level security lets the relay read and delete. Returns
 * RELAY_ACCESS_ALL if the server does not tell. */
enum relay_access relay_db_access(struct relay_db *db);

enum kth_status relay_db_status(struct relay_db *db, struct relay_status *status_out,
                                struct error *err);

/* Returns the SQL that creates the tables and the enqueue function. */
struct slice relay_db_schema(void);

#endif
