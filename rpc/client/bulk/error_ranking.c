#include "rpc/client/bulk/error_ranking.h"

#include <stdlib.h>
#include <string.h>

static struct slice copy(uint8_t *to, struct slice bytes)
{
    if (bytes.size > 0) memcpy(to, bytes.data, bytes.size);
    return slice_of(to, bytes.size);
}

/* Finds or creates the sum for the task and error of @row. Returns NULL if the ranking is full. */
static struct ranked_error *sum_of(struct error_ranking *ranking, const struct error_row *row)
{
    size_t at = 0;
    for (; at < ranking->count; at++) {
        const struct error_row *known = &ranking->top[at]->row;
        if (slice_equal(known->error, row->error) && slice_equal(known->worker, row->worker)) {
            return ranking->top[at];
        }
    }
    if (at == ERROR_RANKING_MAX) return NULL;
    /* If the pointer is set, it refers to the storage of a row that sorting has dropped. */
    if (ranking->top[at] == NULL) ranking->top[at] = &ranking->storage[at];
    struct ranked_error *sum = ranking->top[ranking->count++];
    sum->row = (struct error_row){.worker = copy(sum->worker, row->worker),
                                  .error = copy(sum->error, row->error),
                                  .first_ms = row->first_ms};
    return sum;
}

bool error_ranking_add(struct error_ranking *ranking, const struct error_row *row)
{
    bool fits = row->worker.size <= KTH_WORKER_NAME_MAX && row->error.size <= KTH_ERROR_KIND_MAX &&
                row->text.size <= KTH_SEARCH_TEXT_MAX;
    struct ranked_error *sum = fits ? sum_of(ranking, row) : NULL;
    if (sum == NULL) return false;
    sum->row.count += row->count;
    if (row->first_ms < sum->row.first_ms) sum->row.first_ms = row->first_ms;
    if (row->last_ms >= sum->row.last_ms) {
        sum->row.last_ms = row->last_ms;
        sum->row.job = row->job;
        sum->row.text = copy(sum->text, row->text);
    }
    return true;
}

static int compare(const void *a, const void *b)
{
    const struct error_row *left = &(*(const struct ranked_error *const *)a)->row;
    const struct error_row *right = &(*(const struct ranked_error *const *)b)->row;
    if (left->count != right->count) return left->count < right->count ? 1 : -1;
    if (left->last_ms != right->last_ms) return left->last_ms < right->last_ms ? 1 : -1;
    return slice_compare(left->error, right->error);
}

void error_ranking_sort(struct error_ranking *ranking, size_t limit)
{
    qsort(ranking->top, ranking->count, sizeof(struct ranked_error *), compare);
    if (ranking->count > limit) ranking->count = limit;
}
