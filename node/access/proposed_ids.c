#include "node/access/proposed_ids.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/containers/key_hash.h"

#define BUCKETS (1u << 16)

/* The first proposal for an id has a record that is found by the id. A later proposal that differs
 * from the first is a variant, whose record is found by all its fields. Equal proposals share a
 * record, so that a client cannot lengthen a bucket by sending one id many times. */
struct proposed_record {
    struct proposed_record *next; /* In the same bucket. */
    struct proposed_id proposed;
    bool is_variant;
    uint32_t uses;
    uint32_t contests; /* The uses that name another queue than this record. */
    uint8_t queue[];
};

/* One proposal of an id. */
struct proposed_use {
    struct proposed_use *next;
    struct proposed_record *first;
    struct proposed_record *variant; /* NULL if the proposal equals the first. */
    uint64_t entry;
};

static bool matches(const struct proposed_id *a, const struct proposed_id *b, bool in_all_fields)
{
    return a->is_batch == b->is_batch && kth_id_equal(&a->id, &b->id) &&
           (!in_all_fields ||
            (a->content_hash == b->content_hash && slice_equal(a->queue, b->queue)));
}

/* Returns the pointer that leads to the record of @key, or the NULL at the end of its bucket. */
static struct proposed_record **link_to(const struct proposed_ids *table,
                                        const struct proposed_id *key, bool is_variant)
{
    uint64_t hash = key_hash_id(&key->id);
    if (is_variant) {
        uint8_t content[8];
        put_u64(content, key->content_hash);
        hash += key_hash_text(key->queue) + key_hash_text(slice_of(content, sizeof(content)));
    }
    struct proposed_record **link = &table->buckets[hash % BUCKETS];
    while (*link != NULL &&
           ((*link)->is_variant != is_variant || !matches(&(*link)->proposed, key, is_variant))) {
        link = &(*link)->next;
    }
    return link;
}

/* Adds a use to the record of @key, which is created if necessary. Returns the record, or NULL if
 * allocation fails. */
static struct proposed_record *record_use(struct proposed_ids *table, const struct proposed_id *key,
                                          bool is_variant)
{
    struct proposed_record **link = link_to(table, key, is_variant);
    if (*link == NULL) {
        struct proposed_record *record = calloc(1, sizeof(*record) + key->queue.size);
        if (record == NULL) return NULL;
        if (key->queue.size > 0) memcpy(record->queue, key->queue.data, key->queue.size);
        record->proposed = *key;
        record->proposed.queue.data = record->queue;
        record->is_variant = is_variant;
        *link = record;
    }
    (*link)->uses++;
    return *link;
}

/* Removes a use from @record, which may be NULL. */
static void record_drop(struct proposed_ids *table, struct proposed_record *record)
{
    if (record == NULL || --record->uses > 0) return;
    *link_to(table, &record->proposed, record->is_variant) = record->next;
    free(record);
}

static bool contests(const struct proposed_use *use)
{
    return use->variant != NULL &&
           !slice_equal(use->variant->proposed.queue, use->first->proposed.queue);
}

/* Links @use to the records of @proposed. Returns false if allocation fails. */
static bool use_init(struct proposed_ids *table, const struct proposed_id *proposed,
                     struct proposed_use *use)
{
    if (table->buckets == NULL) table->buckets = calloc(BUCKETS, sizeof(struct proposed_record *));
    if (table->buckets == NULL) return false;
    *use = (struct proposed_use){.first = record_use(table, proposed, false)};
    if (use->first == NULL) return false;
    if (matches(&use->first->proposed, proposed, true)) return true;
    use->variant = record_use(table, proposed, true);
    if (use->variant == NULL) record_drop(table, use->first);
    return use->variant != NULL;
}

enum kth_status proposed_ids_add(struct proposed_ids *table, const struct proposed_id *proposed,
                                 struct error *err)
{
    if (table->count == PROPOSED_IDS_MAX) {
        return error_set(err, KTH_ERR_OVERLOADED,
                         "%u new jobs and batches are waiting to be replicated, which is the "
                         "limit: send the request again later",
                         PROPOSED_IDS_MAX);
    }
    struct proposed_use *use = malloc(sizeof(*use));
    if (use == NULL || !use_init(table, proposed, use)) {
        free(use);
        return error_set(err, KTH_ERR_NOMEM, "out of memory while authorizing the command");
    }
    if (contests(use)) use->first->contests++;
    use->next = table->uncommitted;
    table->uncommitted = use;
    table->count++;
    return KTH_OK;
}

const struct proposed_id *proposed_ids_find(const struct proposed_ids *table, bool is_batch,
                                            const struct kth_id *id, bool *is_contested_out)
{
    const struct proposed_id key = {.id = *id, .is_batch = is_batch};
    const struct proposed_record *record = table->count == 0 ? NULL : *link_to(table, &key, false);
    if (record == NULL) return NULL;
    *is_contested_out = record->contests > 0;
    return &record->proposed;
}

bool proposed_ids_has(const struct proposed_ids *table, const struct proposed_id *proposed)
{
    const struct proposed_record *first =
        table->count == 0 ? NULL : *link_to(table, proposed, false);
    return first != NULL &&
           (matches(&first->proposed, proposed, true) || *link_to(table, proposed, true) != NULL);
}

/* Removes the first use from @list. */
static void drop_first(struct proposed_ids *table, struct proposed_use **list)
{
    struct proposed_use *use = *list;
    *list = use->next;
    table->count--;
    if (contests(use)) use->first->contests--;
    record_drop(table, use->variant);
    record_drop(table, use->first);
    free(use);
}

void proposed_ids_commit(struct proposed_ids *table, uint64_t entry)
{
    while (table->uncommitted != NULL) {
        struct proposed_use *use = table->uncommitted;
        table->uncommitted = use->next;
        use->next = NULL;
        use->entry = entry;
        *(table->oldest == NULL ? &table->oldest : &table->newest->next) = use;
        table->newest = use;
    }
}

void proposed_ids_rollback(struct proposed_ids *table)
{
    while (table->uncommitted != NULL) {
        drop_first(table, &table->uncommitted);
    }
}

void proposed_ids_expire(struct proposed_ids *table, uint64_t finished)
{
    while (table->oldest != NULL && table->oldest->entry <= finished) {
        drop_first(table, &table->oldest);
    }
}

void proposed_ids_release(struct proposed_ids *table)
{
    proposed_ids_rollback(table);
    proposed_ids_expire(table, UINT64_MAX);
    free((void *)table->buckets);
    *table = (struct proposed_ids){.count = 0};
}
