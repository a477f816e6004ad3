#include "rpc/client/bulk/lookahead.h"

#include "raft_fsm/command/command.h"

/* A scan that ends early wastes the rest of its window, so the window grows with the misses. */
#define MISSES_PER_PROBE 8u
#define WIDTH_MIN        2u

/* Returns true if @query has reached the end of its queue without a match. */
static bool has_found_nothing(const struct call *query)
{
    struct reader page;
    if (query->status != KTH_OK) return false;
    reader_init(&page, query->body);
    if (read_u16(&page) > 0) return false;
    if (command_type_peek(buffer_slice(&query->command)) == QUERY_FIND) (void)read_u32(&page);
    const struct slice cursor = read_slice16(&page);
    return cursor.size == 0 && reader_done(&page);
}

void lookahead_count(struct lookahead *lookahead, const struct call *query)
{
    lookahead->misses += has_found_nothing(query);
}

uint32_t lookahead_open(struct lookahead *lookahead)
{
    uint64_t width = lookahead->misses / MISSES_PER_PROBE;
    if (lookahead->next < lookahead->width || width < WIDTH_MIN) return 0;
    lookahead_close(lookahead);
    lookahead->width = width < LOOKAHEAD_QUEUES_MAX ? (uint32_t)width : LOOKAHEAD_QUEUES_MAX;
    return lookahead->width;
}

void lookahead_record(struct lookahead *lookahead, uint32_t index, const struct call *probe)
{
    if (has_found_nothing(probe)) lookahead->empty |= (uint64_t)1 << index;
}

bool lookahead_skips(struct lookahead *lookahead)
{
    if (lookahead->next == lookahead->width) return false;
    bool is_empty = (lookahead->empty >> lookahead->next++ & 1) != 0;
    lookahead->misses += is_empty;
    return is_empty;
}

void lookahead_close(struct lookahead *lookahead)
{
    *lookahead = (struct lookahead){.misses = lookahead->misses};
}
