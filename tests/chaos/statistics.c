#include "tests/chaos/statistics.h"

#include <stdlib.h>

static int order(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a;
    uint64_t right = *(const uint64_t *)b;
    return left < right ? -1 : left > right ? 1 : 0;
}

/* The smallest value that @percent of them do not pass; sorted. */
static uint64_t part(const uint64_t *values, size_t count, size_t percent)
{
    return values[(count * percent + 99) / 100 - 1];
}

struct figures figures_of(uint64_t *values, size_t count)
{
    if (count == 0) return (struct figures){.count = 0};
    qsort(values, count, sizeof(*values), order);
    return (struct figures){
        .count = count,
        .p10 = part(values, count, 10),
        .p50 = part(values, count, 50),
        .p90 = part(values, count, 90),
        .p99 = part(values, count, 99),
        .max = values[count - 1],
    };
}

struct service service_of(struct ledger *ledger)
{
    struct service service = {.ms = 0};
    ledger_look(ledger);
    size_t acked = ledger->acked.count;
    const uint64_t *ends_ms = ledger->acked.ends_ms;
    if (acked < 2) return service;
    uint64_t *gaps = calloc(acked, sizeof(*gaps));
    PROCESS_CHECK(gaps != NULL);
    size_t count = 0;
    service.ms = ends_ms[acked - 1] - ends_ms[0];
    service.served_ms = service.ms;
    for (size_t i = 1; i < acked; i++) {
        uint64_t gap = ends_ms[i] - ends_ms[i - 1];
        if (gap < SERVICE_GAP_MS) continue;
        service.served_ms -= gap;
        gaps[count++] = gap;
    }
    service.outages = figures_of(gaps, count);
    service.per_s = service.ms == 0 ? 0 : acked * 1000 / service.ms;
    free(gaps);
    return service;
}
