#include "node/access/user_metrics.h"

#include <string.h>

#include "raft_fsm/command/result.h"

/* Returns the index of @name in the sorted @rows, or the index at which to insert it. */
static uint32_t index_of(const struct metric_user *rows, uint32_t count, const char *name)
{
    uint32_t low = 0;
    while (low < count) {
        uint32_t middle = low + (count - low) / 2;
        if (strcmp(rows[middle].name, name) < 0) {
            low = middle + 1;
        } else {
            count = middle;
        }
    }
    return low;
}

uint32_t user_metrics_collect(const struct access *access, struct metric_user *rows_out,
                              uint32_t count_max)
{
    uint32_t count = 0;
    for (struct ring *at = access->callers.next; at != &access->callers; at = at->next) {
        const char *name = RING_OWNER(at, struct caller, link)->name;
        uint32_t place = index_of(rows_out, count, name);
        if (place < count && strcmp(rows_out[place].name, name) == 0) {
            rows_out[place].connections++;
            continue;
        }
        if (place == count_max) continue;
        /* If the array is full, the insertion drops the last row. The dropped name sorts after all
         * remaining names, so it is never added again with an incomplete count. */
        if (count < count_max) count++;
        memmove(&rows_out[place + 1], &rows_out[place], (count - 1 - place) * sizeof(*rows_out));
        rows_out[place] = (struct metric_user){.name = name, .connections = 1};
    }
    return count;
}

/* Reads one page of the user list, and lowers *@first_ms to the earliest future token expiry on
 * that page. Returns false after the last page. */
static bool scan_page(const struct fsm *fsm, struct buffer *cursor, uint64_t now_ms,
                      uint64_t *first_ms)
{
    struct query_page page = {.limit = KTH_PAGE_MAX, .cursor = buffer_slice(cursor)};
    struct buffer query;
    struct buffer result;
    struct result_header header;
    struct user_row row;
    struct reader body;
    buffer_init(&query, 4096);
    buffer_init(&result, KTH_RESULT_BYTES_MAX);
    command_encode_query_page(&query, QUERY_USERS, &page);
    fsm_query(fsm, buffer_slice(&query), NULL, &result);
    bool good = !result.failed && result_decode(buffer_slice(&result), &header) == KTH_OK &&
                header.status == KTH_OK;
    reader_init(&body, good ? header.body : slice_of(NULL, 0));
    uint16_t count = read_u16(&body);
    for (uint16_t i = 0; i < count && user_row_next(&body, &row); i++) {
        for (uint8_t k = 0; k < row.token_count; k++) {
            uint64_t end_ms = row.tokens[k].expires_ms;
            if (end_ms > now_ms && (*first_ms == 0 || end_ms < *first_ms)) *first_ms = end_ms;
        }
    }
    struct slice next = read_slice16(&body);
    buffer_clear(cursor);
    buffer_put(cursor, next.data, next.size);
    buffer_release(&query);
    buffer_release(&result);
    return cursor->size > 0 && !cursor->failed;
}

uint64_t user_metrics_first_expiry_ms(struct token_expiry_cache *cache, const struct fsm *fsm,
                                      uint64_t now_ms)
{
    uint64_t index = fsm_users_index(fsm);
    struct buffer cursor;
    bool is_over = cache->first_ms != 0 && cache->first_ms <= now_ms;
    if (index == cache->users_index && !is_over) return cache->first_ms;
    *cache = (struct token_expiry_cache){.users_index = index};
    buffer_init(&cursor, 4096);
    while (scan_page(fsm, &cursor, now_ms, &cache->first_ms)) {
    }
    buffer_release(&cursor);
    return cache->first_ms;
}
