#include "raft_fsm/base/containers/order_sort.h"

#define DIGIT_BITS 11u
#define DIGITS     (1u << DIGIT_BITS)

/* Runs one counting-sort pass on the digit at @shift, from @from into @to. */
static void pass(const struct ordered *from, struct ordered *to, uint32_t count, uint32_t shift)
{
    uint32_t place[DIGITS] = {0};
    for (uint32_t i = 0; i < count; i++) {
        place[from[i].key >> shift & (DIGITS - 1)]++;
    }
    uint32_t sum = 0;
    for (uint32_t digit = 0; digit < DIGITS; digit++) {
        uint32_t here = place[digit];
        place[digit] = sum;
        sum += here;
    }
    for (uint32_t i = 0; i < count; i++) {
        to[place[from[i].key >> shift & (DIGITS - 1)]++] = from[i];
    }
}

struct ordered *order_sort(struct ordered *items, struct ordered *spare, uint32_t count)
{
    uint64_t used = 0; /* The bitwise OR of all keys. */
    for (uint32_t i = 0; i < count; i++) {
        used |= items[i].key;
    }
    struct ordered *from = items;
    struct ordered *to = spare;
    for (uint32_t shift = 0; shift < 64 && used >> shift != 0; shift += DIGIT_BITS) {
        if ((used >> shift & (DIGITS - 1)) == 0) continue;
        pass(from, to, count, shift);
        struct ordered *swap = from;
        from = to;
        to = swap;
    }
    return from;
}
