#include "tests/sim/linear/linear.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/status.h"

#define WORDS (LINEAR_OPS_MAX / 64)

struct step { /* one op that was placed, and where the search goes on if that leads nowhere */
    struct linear_state before;
    size_t op;
    size_t next; /* candidate, see candidate_next() */
};

struct search {
    const struct linear_op *ops;
    size_t count;
    size_t answered_left;
    uint64_t placed[WORDS];
    struct linear_state state;
    struct step *steps; /* one for each op */
    size_t depth;
    uint64_t *seen; /* hashes of where it has been; 0: free */
    size_t seen_size;
    size_t deepest; /* answered ops that were placed at best */
    size_t stuck;
};

static bool is_placed(const struct search *s, size_t op)
{
    return (s->placed[op / 64] >> (op % 64) & 1) != 0;
}

static bool is_answered(const struct search *s, size_t op)
{
    return s->ops[op].end != UINT64_MAX;
}

/* The answer that came first of those that are not placed: whatever began after it must wait. */
static size_t first_end(const struct search *s)
{
    size_t first = s->count;
    for (size_t i = 0; i < s->count; i++) {
        if (first < s->count && s->ops[i].begin > s->ops[first].end) break;
        if (is_placed(s, i) || !is_answered(s, i)) continue;
        if (first == s->count || s->ops[i].end < s->ops[first].end) first = i;
    }
    return first;
}

/* The next op that may come now, from candidate @from on. Candidates are numbered twice: 0 to count - 1 for ops with an
 * answer, which are tried first, and from there on for those without. Returns count * 2 if none is left. */
static size_t candidate_next(const struct search *s, size_t from, uint64_t end)
{
    size_t i = from;
    for (; i < s->count * 2; i++) {
        size_t op = i % s->count;
        if (is_placed(s, op) || is_answered(s, op) != (i < s->count)) continue;
        if (s->ops[op].begin < end) break;
    }
    return i;
}

/* True if the search was here before. */
static bool visit(struct search *s)
{
    uint64_t hash = XXH3_64bits(&s->state, sizeof(s->state));
    hash = XXH3_64bits_withSeed(s->placed, sizeof(s->placed), hash) | 1;
    size_t at = hash % s->seen_size;
    while (s->seen[at] != 0) {
        if (s->seen[at] == hash) return true;
        at = (at + 1) % s->seen_size;
    }
    s->seen[at] = hash;
    return false;
}

/* Places @op if its answer fits and it leads somewhere new. */
static bool place(struct search *s, size_t op, size_t candidate)
{
    struct step *step = &s->steps[s->depth];
    memcpy(&step->before, &s->state, sizeof(s->state));
    bool fits = linear_apply(&s->state, &s->ops[op]);
    /* What changes nothing and nobody heard of need not have happened. */
    if (fits && !is_answered(s, op)) {
        fits = memcmp(&s->state, &step->before, sizeof(s->state)) != 0;
    }
    s->placed[op / 64] |= 1ull << (op % 64);
    if (!fits || visit(s)) {
        s->placed[op / 64] &= ~(1ull << (op % 64));
        memcpy(&s->state, &step->before, sizeof(s->state));
        return false;
    }
    step->op = op;
    step->next = candidate + 1;
    s->depth++;
    if (is_answered(s, op)) s->answered_left--;
    return true;
}

static size_t take_back(struct search *s)
{
    const struct step *step = &s->steps[--s->depth];
    memcpy(&s->state, &step->before, sizeof(s->state));
    s->placed[step->op / 64] &= ~(1ull << (step->op % 64));
    if (is_answered(s, step->op)) s->answered_left++;
    return step->next;
}

static enum linear_verdict search_run(struct search *s, size_t steps_max)
{
    size_t from = 0;
    size_t answered = s->answered_left;
    for (size_t steps = 0; steps < steps_max; steps++) {
        if (s->answered_left == 0) return LINEAR_YES;
        size_t first = first_end(s);
        size_t candidate = candidate_next(s, from, s->ops[first].end);
        if (answered - s->answered_left >= s->deepest) {
            s->deepest = answered - s->answered_left;
            s->stuck = first;
        }
        if (candidate < s->count * 2) {
            from = place(s, candidate % s->count, candidate) ? 0 : candidate + 1;
        } else if (s->depth > 0) {
            from = take_back(s);
        } else {
            return LINEAR_NO;
        }
    }
    return LINEAR_UNDECIDED;
}

enum linear_verdict linear_check(const struct linear_op *ops, size_t count, size_t steps_max,
                                 size_t *stuck_out)
{
    KTH_ASSERT(count <= LINEAR_OPS_MAX);
    struct search *s = calloc(1, sizeof(*s));
    KTH_ASSERT(s != NULL);
    s->ops = ops;
    s->count = count;
    s->steps = calloc(count + 1, sizeof(*s->steps));
    s->seen_size = steps_max * 2 + 1;
    s->seen = calloc(s->seen_size, sizeof(*s->seen));
    KTH_ASSERT(s->steps != NULL);
    KTH_ASSERT(s->seen != NULL);
    for (size_t i = 0; i < count; i++) {
        if (is_answered(s, i)) s->answered_left++;
    }
    enum linear_verdict verdict = search_run(s, steps_max);
    *stuck_out = s->stuck;
    free(s->seen);
    free(s->steps);
    free(s);
    return verdict;
}
