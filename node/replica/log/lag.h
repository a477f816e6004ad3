/* lag.h - for how long the others have been behind, as the leader knows it: how old the first entry is that a member lacks.
 *
 * About once a second the leader notes the end of its log. What a member lacks came before the first note that goes further than the
 * member does; so a lag is right to a second. Pure. */
#ifndef KTH_NODE_REPLICA_LOG_LAG_H
#define KTH_NODE_REPLICA_LOG_LAG_H

#include <stdint.h>

#define LAG_NOTES   64u
#define LAG_STEP_MS 1000u

struct lag_note {
    uint64_t at_ms;
    uint64_t last_index;
};

/* All zero: this node has just begun to lead. */
struct lag {
    uint64_t count; /* of all notes that were made; the last LAG_NOTES are there */
    struct lag_note notes[LAG_NOTES];
};

/* The log ends with @last_index now. */
void lag_look(struct lag *lag, uint64_t now_ms, uint64_t last_index);

/* Since when the log has had an entry after @match_index; 0: there was none yet at the last note. @before_ms is what was said of the
 * same member last: it holds for a member that has been behind for longer than the notes go back. */
uint64_t lag_since_ms(const struct lag *lag, uint64_t match_index, uint64_t before_ms);

#endif
