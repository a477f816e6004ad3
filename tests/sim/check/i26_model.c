/* i26_model.c - I26: the state machine follows the job model, so the model in tests/model
 * reaches the same state from the same log. oracle.c compares the results of each command. */
#include "tests/model/compare.h"
#include "tests/sim/sim.h"

#define TURNS_BETWEEN 4u

struct turns {
    unsigned count;
};

static void end(struct sim *sim, void *self)
{
    (void)self;
    const struct witness *witness = &sim->witness;
    if (compare_signals(witness->whole, witness->model) &&
        compare_views(witness->whole, witness->model)) {
        return;
    }
    sim_fail(sim, "I26",
             "after entry %llu the state is not what the rules of the job model make it",
             (unsigned long long)witness->applied);
}

static void watch(struct sim *sim, void *self)
{
    struct turns *turns = self;
    if (++turns->count % TURNS_BETWEEN == 0) end(sim, self);
}

const struct checker check_i26_rules = {
    .name = "I26", .bytes = sizeof(struct turns), .watch = watch, .end = end};
