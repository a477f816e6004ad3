#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/fields.h"

static_assert(IMPORT_COUNT_MAX == 1000 && KTH_TIME_MS_MAX == 253402300799999, "texts");

/* The offset of the u32 size of the items in an IMPORT, which follows the other fields. */
#define ITEMS_SIZE_AT (COMMAND_HEADER_BYTES + 1u + 8u + 8u)

enum kth_status validate_query_export(const struct query_export *query, const char **why)
{
    return kth_id_is_zero(&query->id) ? reject(WHY_ID, why) : KTH_OK;
}

enum kth_status validate_split(const struct command_split_point *split, const char **why)
{
    if (split->cluster_id == 0) return reject("cluster_id must not be 0", why);
    if (split->wall_ms > KTH_TIME_MS_MAX) {
        return reject("wall_ms is out of range; it must be at most 253402300799999", why);
    }
    return KTH_OK;
}

bool import_next(struct reader *items, struct import_item *item_out)
{
    if (reader_left(items) == 0) return false;
    struct import_item item = {.source = read_u64(items)};
    item.record = read_slice32(items);
    if (!items->failed) *item_out = item;
    return !items->failed;
}

/* Skips all items in @items and returns their number. */
static uint32_t skip_items(struct reader *items)
{
    struct import_item item;
    uint32_t count = 0;
    while (import_next(items, &item)) {
        count++;
    }
    return count;
}

uint32_t import_count(const struct command_import *import)
{
    struct reader items;
    reader_init(&items, import->items);
    return skip_items(&items);
}

enum kth_status validate_import(const struct command_import *import, const char **why)
{
    struct reader items;
    reader_init(&items, import->items);
    uint32_t count = skip_items(&items);
    if (items.failed) return malformed(why);
    if (count > IMPORT_COUNT_MAX) {
        return reject("job count is out of range; it must be at most 1000", why);
    }
    if (import->flags > (IMPORT_DRY_RUN | IMPORT_RUN | IMPORT_HOLD_ORPHANS)) {
        return reject("the flags of an import command must be a combination of 1, 2 and 4", why);
    }
    if (import->split_at_ms > KTH_TIME_MS_MAX) {
        return reject("split_at_ms is out of range; it must be at most 253402300799999", why);
    }
    return KTH_OK;
}

void import_add(struct buffer *command, uint64_t source, const struct job_export *export)
{
    buffer_put_u64(command, source);
    size_t size_at = command->size;
    buffer_put_u32(command, 0);
    job_export_encode(command, export);
    if (command->failed) return;
    put_u32(command->data + size_at, (uint32_t)(command->size - size_at - 4));
    put_u32(command->data + ITEMS_SIZE_AT, (uint32_t)(command->size - ITEMS_SIZE_AT - 4));
    command_end(command, 0);
}

ROW_CODEC(import_row, it->outcome < IMPORT_OUTCOME_COUNT && kth_status_known(it->status) &&
                          (it->outcome == IMPORT_REJECTED) == (it->status != KTH_OK))
