/* relay_watermark.h - from where on the relay looks for rows.
 *
 * A database keeps deleted rows for as long as anybody reads what was there before, and who looks from the beginning walks
 * over all of them. So the relay looks behind what it had seen some seconds ago, and now and then from the beginning, for
 * who committed late: numbers are given at the insert. Pure. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_WATERMARK_H
#define KTH_CLIENT_CLI_RELAY_RELAY_WATERMARK_H

#include <stdbool.h>
#include <stdint.h>

#define RELAY_MARK_MS 5000u /* between two looks from the beginning */

struct relay_mark {
    uint64_t mark;   /* usually only rows behind it are looked for */
    uint64_t before; /* the highest seen in the last period; becomes the mark */
    uint64_t seen;   /* and in this one; 0: none was */
    uint64_t due_ms; /* when the next period begins */
    bool sweeps;     /* from the beginning, until nothing is left before the mark */
};

void relay_mark_init(struct relay_mark *mark, uint64_t now_ms);

/* Rows behind this one are to be looked for. */
uint64_t relay_mark_from(struct relay_mark *mark, uint64_t now_ms);

/* The next look is from the beginning. */
void relay_mark_sweep(struct relay_mark *mark);

/* What that look found: the rows from @first to @last, or none (0, 0). */
void relay_mark_saw(struct relay_mark *mark, uint64_t first, uint64_t last);

#endif
