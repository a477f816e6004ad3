/* budget.h - Limits how much of one kind of work the event loop does per iteration.
 *
 * Work is measured in steps (see fsm_steps()). A single operation may exceed the limit, but the
 * excess is carried over as debt to later iterations. Large operations therefore get no more of the
 * event loop's time than small ones. */
#ifndef KTH_NODE_REPLICA_BUDGET_H
#define KTH_NODE_REPLICA_BUDGET_H

#include <stdint.h>

struct budget {
    uint64_t limit;
    uint64_t taken; /* The current debt: steps of work that later iterations must pay off. */
};

static inline bool budget_is_available(const struct budget *budget)
{
    return budget->taken < budget->limit;
}

static inline void budget_take(struct budget *budget, uint64_t steps)
{
    budget->taken += steps;
}

/* Pays off up to @steps of the debt. Returns the number of steps paid. */
static inline uint64_t budget_pay(struct budget *budget, uint64_t steps)
{
    uint64_t paid = budget->taken < steps ? budget->taken : steps;
    budget->taken -= paid;
    return paid;
}

#endif
