#include "client/cli/relay/relay_outbox.h"

#include <stdio.h>

#include "rpc/client/os.h"

static enum kth_status outbox_open(void *context, char words_out[RELAY_WORDS_MAX],
                                   struct error *err)
{
    struct relay_db *db = &((struct relay_outbox *)context)->db;
    bool is_new = false;
    words_out[0] = '\0';
    enum kth_status status = relay_db_open(db, &is_new, err);
    if (is_new) {
        (void)snprintf(words_out, RELAY_WORDS_MAX, "host=%s database=%s",
                       db->pq->PQhost(db->connection), db->pq->PQdb(db->connection));
    }
    return status;
}

/* Rejects the unreadable rows after @from, so that the others can proceed. Returns KTH_ERR_FORMAT
 * and leaves @err unchanged if it finds no such row. */
static enum kth_status sift(struct relay_db *db, uint64_t from, struct relay_turn *turn_out,
                            struct error *err)
{
    struct relay_sifted sifted;
    struct error other;
    bool is_new = false;
    enum kth_status status = relay_db_open(db, &is_new, &other);
    if (status == KTH_OK) status = relay_db_sift(db, from, &sifted, &other);
    if (status != KTH_OK) {
        *err = other;
        return status;
    }
    if (sifted.rows == 0) return KTH_ERR_FORMAT;
    *turn_out = (struct relay_turn){.aside = sifted.rows, .waits = true};
    (void)snprintf(turn_out->aside_words, sizeof(turn_out->aside_words), "seq=%llu id=%s why=%s",
                   (unsigned long long)sifted.seq, sifted.id, sifted.why);
    return KTH_OK;
}

static enum kth_status outbox_take(void *context, bool all, struct relay_turn *turn_out,
                                   struct error *err)
{
    struct relay_outbox *outbox = context;
    struct relay_db *db = &outbox->db;
    uint64_t first = 0;
    if (all) relay_mark_sweep(&outbox->mark);
    uint64_t from = relay_mark_from(&outbox->mark, os_now_ms());
    enum kth_status status = relay_db_look(db, from, &first, err);
    if (status == KTH_OK && first != 0) status = relay_db_take(db, from, err);
    if (status == KTH_ERR_FORMAT) return sift(db, from, turn_out, err);
    if (status != KTH_OK) return status;
    relay_mark_saw(&outbox->mark, first, db->count > 0 ? db->rows[db->count - 1].seq : first);
    *turn_out = (struct relay_turn){
        .rows = db->rows, .count = db->count, .waits = first != 0, .oldest_s = db->oldest_s};
    return KTH_OK;
}

static void outbox_name(void *context, size_t row, char words_out[RELAY_WORDS_MAX])
{
    const struct relay_db *db = &((struct relay_outbox *)context)->db;
    (void)snprintf(words_out, RELAY_WORDS_MAX, "seq=%llu id=%s",
                   (unsigned long long)db->rows[row].seq, db->rows[row].id);
}

static enum kth_status outbox_settle(void *context, const struct relay_outcome *outcomes,
                                     struct error *err)
{
    return relay_db_settle(&((struct relay_outbox *)context)->db, outcomes, err);
}

static enum kth_status outbox_status(void *context, struct relay_status *status_out,
                                     struct error *err)
{
    return relay_db_status(&((struct relay_outbox *)context)->db, status_out, err);
}

struct relay_source relay_outbox_source(struct relay_outbox *outbox)
{
    relay_mark_init(&outbox->mark, os_now_ms());
    return (struct relay_source){outbox,      RELAY_DB_AWAY, outbox_open,  outbox_take,
                                 outbox_name, outbox_settle, outbox_status};
}
