/* coalesce.h - commands that come together are stored together.
 *
 * A sync costs each node as much as dozens of commands, so there should be few entries with many in them:
 *
 * - A turn of the loop that brought requests is followed by one that does not wait, until one brings none or COALESCE_TURNS have
 *   gone by. So is one in which clients got their answers: these leave first, and who waited for them comes again.
 * - While an entry is on its way, the next one leaves when that is applied, or COALESCE_PACE_NS after it: where a commit takes
 *   longer, several are on their way at once. Fewer than COALESCE_MANY commands do not wait for each other.
 *
 * A lone command pays a microsecond for it. Loop thread only. */
#ifndef KTH_NODE_COALESCE_H
#define KTH_NODE_COALESCE_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#define COALESCE_TURNS   8u
#define COALESCE_PACE_NS 1000000u /* libuv's timers know no less */
#define COALESCE_MANY    8u

struct coalesce {
    uv_idle_t idle;  /* while it is active, the loop does not wait */
    uv_timer_t pace; /* ends the wait for an entry that is on its way */
    uint64_t seen;
    uint64_t left_ns; /* when the last entry left; 0: long ago */
    uint32_t turns;
};

/* How things are at the end of a turn. */
struct coalesce_turn {
    uint64_t news;     /* requests that came and entries that were answered, so far */
    uint64_t commands; /* that are not answered yet */
    bool is_ready;     /* some of them wait to become an entry, and may ... */
    bool on_its_way;   /* ... while another one is not applied yet */
    uint64_t now_ns;
};

void coalesce_init(struct coalesce *gather, uv_loop_t *loop);
void coalesce_close(struct coalesce *gather, void (*closed)(uv_handle_t *handle));

/* True: nothing leaves yet, for there may be more in a moment; the loop will turn again by itself. */
bool coalesce_more(struct coalesce *gather, const struct coalesce_turn *turn);

#endif
