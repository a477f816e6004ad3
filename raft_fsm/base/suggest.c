#include "raft_fsm/base/suggest.h"

#include <string.h>

#define SHORT 4u /* A word shorter than this may differ from a suggested name by only one edit. */

static unsigned least(unsigned a, unsigned b)
{
    return a < b ? a : b;
}

/* Returns the optimal string alignment distance between @a and @b. */
static unsigned edit_distance(struct slice a, struct slice b)
{
    unsigned rows[3][SUGGEST_NAME_MAX + 1]; /* The three most recent rows of the matrix. */
    for (size_t i = 0; i <= a.size; i++) {
        unsigned *row = rows[i % 3];
        const unsigned *last = rows[(i + 2) % 3];
        const unsigned *before = rows[(i + 1) % 3];
        for (size_t k = 0; k <= b.size; k++) {
            if (i == 0 || k == 0) {
                row[k] = (unsigned)(i + k);
                continue;
            }
            bool same = a.data[i - 1] == b.data[k - 1];
            row[k] = least(last[k - 1] + (same ? 0 : 1), least(last[k], row[k - 1]) + 1);
            if (i > 1 && k > 1 && a.data[i - 1] == b.data[k - 2] &&
                a.data[i - 2] == b.data[k - 1]) {
                row[k] = least(row[k], before[k - 2] + 1);
            }
        }
    }
    return rows[a.size % 3][b.size];
}

void suggest_init(struct suggest *suggest, struct slice wanted)
{
    *suggest = (struct suggest){.wanted = wanted, .distance = wanted.size < SHORT ? 2 : 3};
}

void suggest_consider(struct suggest *suggest, const char *name)
{
    struct slice wanted = suggest->wanted;
    struct slice candidate = slice_text(name);
    if (wanted.size == 0 || wanted.size > SUGGEST_NAME_MAX || candidate.size > SUGGEST_NAME_MAX) {
        return;
    }
    bool begins = wanted.size >= 3 && candidate.size > wanted.size &&
                  memcmp(wanted.data, candidate.data, wanted.size) == 0;
    unsigned distance = begins ? 1 : edit_distance(wanted, candidate);
    if (distance >= suggest->distance) return;
    suggest->name = name;
    suggest->distance = distance;
}
