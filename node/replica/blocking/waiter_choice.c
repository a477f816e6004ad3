#include "node/replica/blocking/waiter_choice.h"

#define SKIPPED_WAITERS_MAX 256u
#define SEARCHED_LISTS_MAX  64u /* Bounds the work for each job of a bulk request. */

static struct slice name_of(const struct waiter_queue *queue)
{
    return slice_of(queue->name, queue->name_size);
}

/* Returns true if the first waiter of @list goes before that of @other, which may be NULL. */
static bool goes_before(const struct wait_list *list, const struct wait_list *other)
{
    if (other == NULL) return true;
    if ((list->jobs > 0) != (other->jobs > 0)) return list->jobs > 0;
    if (list->fit != other->fit) return list->fit > other->fit;
    return waiters_list_first(list)->deadline.number < waiters_list_first(other)->deadline.number;
}

struct waiter *waiter_for_task(const struct fsm *fsm, struct waiter_queue *queue, struct slice task)
{
    const struct wait_list *best = NULL;
    struct wait_list *list = queue == NULL ? NULL : LIST_FIRST(&queue->lists);
    for (uint32_t i = 0; list != NULL && i < SEARCHED_LISTS_MAX; i++) {
        list->jobs = 1;
        list->fit = (uint8_t)(task.size == 0 ? fsm_next_fit(fsm, name_of(queue), list->tasks)
                                             : fsm_task_fit(fsm, task, list->tasks));
        if (list->fit >= FSM_FIT_POSSIBLE && goes_before(list, best)) best = list;
        list = LIST_NEXT(list, in_queue);
    }
    return best == NULL ? NULL : waiters_list_first(best);
}

int64_t waiter_round_begin(const struct fsm *fsm, struct waiter_queue *queue)
{
    int64_t jobs = 0;
    uint32_t lists = 0;
    struct wait_list *list = LIST_FIRST(&queue->lists);
    for (; list != NULL; list = LIST_NEXT(list, in_queue)) {
        list->jobs = fsm_claimable_estimate(fsm, name_of(queue), list->tasks);
        list->fit = FSM_FIT_NO_JOB;
        if (list->jobs == 0) continue;
        list->fit = (uint8_t)fsm_next_fit(fsm, name_of(queue), list->tasks);
        jobs = list->jobs;
        lists++;
    }
    /* The estimates of several lists can count the same jobs. */
    return lists > 1 ? fsm_claimable_estimate(fsm, name_of(queue), 0) : jobs;
}

/* Returns the first waiter that can take its next job, or else the first waiter. Otherwise one worker
 * could keep postponing a job that another worker could run. */
static struct waiter *first_taker(const struct fsm *fsm, const struct wait_list *list)
{
    const struct waiter_link *link = TAILQ_FIRST(&list->links);
    for (uint32_t i = 0; link != NULL && i < SKIPPED_WAITERS_MAX; i++) {
        if (!fsm_would_postpone(fsm, &link->waiter->claim.session, name_of(list->queue))) {
            return link->waiter;
        }
        link = TAILQ_NEXT(link, place);
    }
    return waiters_list_first(list);
}

struct waiter *waiter_round_next(const struct fsm *fsm, const struct waiter_queue *queue,
                                 bool exceeds_estimate)
{
    struct wait_list *best = NULL;
    struct wait_list *list = LIST_FIRST(&queue->lists);
    for (; list != NULL; list = LIST_NEXT(list, in_queue)) {
        bool competes = list->jobs > 0 || (exceeds_estimate && list->fit != FSM_FIT_NO_JOB);
        if (competes && goes_before(list, best)) best = list;
    }
    if (best == NULL) return NULL;
    struct waiter *waiter = first_taker(fsm, best);
    best->jobs -= waiter->claim.count_max;
    return waiter;
}
