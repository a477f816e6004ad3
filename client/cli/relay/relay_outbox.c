#include "client/cli/relay/relay_outbox.h"

#include <stdio.h>
#include <string.h>

#include "rpc/client/os.h"

#define ADD_POLICY "; give the relay's role a policy with USING (true) on the outbox"
#define HIDES_ALL  "row-level security hides all rows from the relay" ADD_POLICY
#define HIDES_SOME "row-level security may keep the relay from reading or deleting rows" ADD_POLICY
#define KEEPS_ROWS "row-level security keeps the relay from deleting rows that it sent" ADD_POLICY

static enum kth_status outbox_open(void *context, char fields_out[RELAY_FIELDS_MAX],
                                   struct error *err)
{
    struct relay_db *db = &((struct relay_outbox *)context)->db;
    bool is_new = false;
    fields_out[0] = '\0';
    enum kth_status status = relay_db_open(db, &is_new, err);
    if (is_new) {
        (void)snprintf(fields_out, RELAY_FIELDS_MAX, "host=%s database=%s",
                       db->pq->PQhost(db->connection), db->pq->PQdb(db->connection));
    }
    return status;
}

/* Rejects the unreadable rows after sequence number @from, so that they do not block the remaining
 * rows. If it finds no unreadable row, returns KTH_ERR_FORMAT and leaves @err unchanged. */
static enum kth_status reject_unreadable(struct relay_db *db, uint64_t from,
                                         struct relay_round *round_out, struct error *err)
{
    struct relay_unreadable sifted;
    struct error other;
    bool is_new = false;
    enum kth_status status = relay_db_open(db, &is_new, &other);
    if (status == KTH_OK) status = relay_db_reject_unreadable(db, from, &sifted, &other);
    if (status != KTH_OK) {
        *err = other;
        return status;
    }
    if (sifted.rows == 0) return KTH_ERR_FORMAT;
    *round_out = (struct relay_round){.rejected_count = sifted.rows, .has_rows = true};
    (void)snprintf(round_out->rejected_fields, sizeof(round_out->rejected_fields),
                   "seq=%llu id=%s why=%s", (unsigned long long)sifted.seq, sifted.id, sifted.why);
    return KTH_OK;
}

/* Chooses where @scan starts, finds its first row, and returns the status. */
static enum kth_status scan_begin(struct relay_outbox *outbox, struct relay_scan *scan,
                                  struct error *err)
{
    struct relay_watermark *mark = &outbox->mark;
    scan->from = relay_watermark_scan_start(mark, os_now_ms());
    scan->horizon = mark->horizon;
    enum kth_status status = relay_db_peek(&outbox->db, scan, err);
    if (status != KTH_OK) return status;
    relay_watermark_observe_transactions(mark, scan->next_id, &scan->open);
    /* After a failover, which a pooler can hide, the new primary may reuse sequence numbers. */
    if (scan->started_us != outbox->started_us) relay_watermark_init(mark, os_now_ms());
    outbox->started_us = scan->started_us;
    if (scan->from == mark->from) return KTH_OK;
    scan->from = mark->from;
    status = relay_db_peek(&outbox->db, scan, err);
    /* If an older transaction has just ended too, the round must take no rows. */
    scan->open = mark->open;
    return status;
}

/* Checks the row-level security every few seconds. A policy with a condition may be intended, so
 * the relay logs it only once. */
static void access_check(struct relay_outbox *outbox)
{
    if (os_now_ms() < outbox->check_ms) return;
    outbox->check_ms = os_now_ms() + RELAY_FULL_SCAN_MS;
    enum relay_access access = relay_db_access(&outbox->db);
    bool is_new = access != outbox->access;
    outbox->access = access;
    if (is_new) relay_log_resolved(RELAY_ROWS_HIDDEN);
    if (access == RELAY_ACCESS_NONE) relay_log_throttled(RELAY_ROWS_HIDDEN, "why=" HIDES_ALL);
    if (access == RELAY_ACCESS_SOME && is_new) relay_log(RELAY_ROWS_HIDDEN, "why=" HIDES_SOME);
}

/* Marks the rows that the last round has delivered. Sending such a row again would repeat its job
 * once the cluster has forgotten the id. */
static void delivered_mark(struct relay_outbox *outbox)
{
    const struct relay_row_name *name = outbox->delivered;
    const struct relay_row_name *end = name + outbox->delivered_count;
    for (size_t i = 0; i < outbox->db.count; i++) {
        struct relay_row *row = &outbox->db.rows[i];
        while (name < end && name->seq < row->seq) {
            name++;
        }
        row->is_delivered = name < end && name->seq == row->seq && strcmp(name->id, row->id) == 0;
    }
}

static enum kth_status outbox_take(void *context, bool all, const struct relay_held *held,
                                   struct relay_round *round_out, struct error *err)
{
    struct relay_outbox *outbox = context;
    struct relay_db *db = &outbox->db;
    struct relay_scan scan = {.first = 0};
    db->held = held;
    access_check(outbox);
    if (all) relay_watermark_force_full_scan(&outbox->mark);
    enum kth_status status = scan_begin(outbox, &scan, err);
    uint64_t first = scan.first;
    if (status == KTH_OK && first != 0) status = relay_db_take(db, &scan, err);
    if (status == KTH_ERR_FORMAT) return reject_unreadable(db, scan.from, round_out, err);
    if (status != KTH_OK) return status;
    delivered_mark(outbox);
    relay_watermark_observe(&outbox->mark, first,
                            db->count > 0 ? db->rows[db->count - 1].seq : first);
    *round_out = (struct relay_round){.rows = db->rows,
                                      .count = db->count,
                                      .has_rows = first != 0,
                                      .has_more = db->has_more,
                                      .oldest_s = db->oldest_s};
    return KTH_OK;
}

static void outbox_name(void *context, size_t row, char fields_out[RELAY_FIELDS_MAX])
{
    const struct relay_db *db = &((struct relay_outbox *)context)->db;
    (void)snprintf(fields_out, RELAY_FIELDS_MAX, "seq=%llu id=%s",
                   (unsigned long long)db->rows[row].seq, db->rows[row].id);
}

static enum kth_status outbox_settle(void *context, const struct relay_outcome *outcomes,
                                     struct error *err)
{
    struct relay_outbox *outbox = context;
    struct relay_db *db = &outbox->db;
    uint64_t seqs[RELAY_ROWS_MAX];
    size_t count = 0;
    size_t delivered = 0;
    if (db->count > 0) outbox->delivered_count = 0;
    for (size_t i = 0; outbox->access != RELAY_ACCESS_ALL && i < db->count; i++) {
        if (outcomes[i].fate == RELAY_RETRY) continue;
        seqs[count++] = db->rows[i].seq;
        if (outcomes[i].fate == RELAY_REJECTED) continue;
        struct relay_row_name *name = &outbox->delivered[delivered++];
        name->seq = db->rows[i].seq;
        (void)snprintf(name->id, sizeof(name->id), "%s", db->rows[i].id);
    }
    enum kth_status status = relay_db_settle(db, outcomes, err);
    if (status != KTH_OK || count == 0) return status;
    /* The DELETE's row count cannot tell a protected row from one that another session deleted. */
    size_t kept = relay_db_count(db, seqs, count);
    if (kept == 0) return KTH_OK;
    outbox->delivered_count = delivered;
    relay_log_throttled(RELAY_ROWS_HIDDEN, "rows=%zu why=" KEEPS_ROWS, kept);
    return kept < count ? KTH_OK : error_set(err, KTH_ERR_REFUSED, KEEPS_ROWS);
}

static enum kth_status outbox_status(void *context, struct relay_status *status_out,
                                     struct error *err)
{
    struct relay_db *db = &((struct relay_outbox *)context)->db;
    enum relay_access access = relay_db_access(db);
    if (access == RELAY_ACCESS_NONE) return error_set(err, KTH_ERR_REFUSED, HIDES_ALL);
    enum kth_status status = relay_db_status(db, status_out, err);
    if (status == KTH_OK && access == RELAY_ACCESS_SOME) status_out->warning = HIDES_SOME;
    return status;
}

static void outbox_renew(void *context)
{
    relay_db_renew(&((struct relay_outbox *)context)->db);
}

struct relay_source relay_outbox_source(struct relay_outbox *outbox)
{
    relay_watermark_init(&outbox->mark, os_now_ms());
    return (struct relay_source){outbox,      RELAY_DB_DOWN, outbox_open,   outbox_take,
                                 outbox_name, outbox_settle, outbox_status, outbox_renew};
}
