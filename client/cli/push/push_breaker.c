#include "client/cli/push/push_breaker.h"

#include <sys/param.h>

#define PAUSE_MS_MIN       1000u
#define PAUSE_MS_MAX       5000u
#define RETRY_AFTER_MS_MAX 60000u
#define GROWTH_MS          1000u
#define EXCUSES_MAX        5u
#define EXCUSE_MS_FIRST    1000u
#define UNRECORDED_MS      60000u
#define RECORD_MS_MIN      3600000u

static void trip(struct push_breaker *breaker)
{
    breaker->slots = 0;
    breaker->failures++;
}

static void back_off(struct push_breaker *breaker, uint64_t now_ms, uint32_t random)
{
    breaker->pause_ms = MIN(MAX(2 * breaker->pause_ms, PAUSE_MS_MIN), PAUSE_MS_MAX);
    breaker->ping_due_ms = now_ms + breaker->pause_ms - random % (breaker->pause_ms / 5);
}

void push_breaker_delivered(struct push_breaker *breaker, const struct push_response *response,
                            uint64_t now_ms)
{
    breaker->deliveries--;
    if (response->ending == PUSH_ANSWERED) breaker->answered_at_ms = now_ms;
    if (breaker->slots == 0) return;
    if (response->ending == PUSH_UNSENT) {
        trip(breaker);
        back_off(breaker, now_ms, 0);
    } else if (response->ending == PUSH_ANSWERED && breaker->slots < breaker->slots_max) {
        breaker->slots++;
    }
}

void push_breaker_tick(struct push_breaker *breaker, uint64_t now_ms)
{
    if (breaker->slots == 0 || now_ms < breaker->growth_due_ms) return;
    breaker->slots = MIN(breaker->slots + 1, breaker->slots_max);
    breaker->growth_due_ms = now_ms + GROWTH_MS;
}

uint64_t push_breaker_want_ping(struct push_breaker *breaker)
{
    breaker->ping_wanted = breaker->ping_begun + 1;
    return breaker->ping_wanted;
}

bool push_breaker_begin_ping(struct push_breaker *breaker, uint64_t now_ms)
{
    bool is_needed = breaker->slots == 0 || breaker->ping_passed < breaker->ping_wanted;
    if (!is_needed || now_ms < breaker->ping_due_ms) return false;
    breaker->ping_begun++;
    breaker->ping_begun_at_ms = now_ms;
    return true;
}

bool push_breaker_ping_expired(const struct push_breaker *breaker, uint64_t now_ms)
{
    uint64_t since_ms = MAX(breaker->ping_begun_at_ms, breaker->answered_at_ms);
    return breaker->deliveries == 0 && now_ms >= since_ms + PUSH_PING_MS;
}

void push_breaker_end_ping(struct push_breaker *breaker, const struct push_response *response,
                           uint64_t now_ms, uint32_t random)
{
    if (response->status == 204) {
        if (breaker->slots == 0) breaker->slots = breaker->failures == 0 ? breaker->slots_max : 1;
        breaker->ping_passed = breaker->ping_begun;
        breaker->pause_ms = 0;
        breaker->growth_due_ms = now_ms + GROWTH_MS;
        return;
    }
    bool is_queued = response->ending == PUSH_ABANDONED &&
                     breaker->answered_at_ms > breaker->ping_begun_at_ms &&
                     !push_breaker_ping_expired(breaker, now_ms);
    if (response->status != 429 && !is_queued) trip(breaker);
    back_off(breaker, now_ms, random);
    if (response->retry_after_ms > 0) {
        breaker->ping_due_ms = now_ms + MIN(response->retry_after_ms, RETRY_AFTER_MS_MAX);
    }
}

struct push_excused_job *push_breaker_find_excused(struct push_breaker *breaker,
                                                   const struct kth_id *id)
{
    for (size_t i = 0; i < MIN(breaker->excused_count, PUSH_EXCUSED_JOBS_MAX); i++) {
        if (kth_id_equal(&breaker->excused[i].id, id)) return &breaker->excused[i];
    }
    return NULL;
}

uint32_t push_breaker_excuse(struct push_breaker *breaker, const struct kth_id *id, uint64_t now_ms,
                             uint32_t random)
{
    struct push_excused_job *job = push_breaker_find_excused(breaker, id);
    if (job == NULL) {
        job = &breaker->excused[breaker->excused_count % PUSH_EXCUSED_JOBS_MAX];
        /* If many failing jobs displaced each other's records, none would run out of excuses. */
        if (now_ms < job->kept_until_ms) return UNRECORDED_MS / 2 + random % UNRECORDED_MS;
        breaker->excused_count++;
        *job = (struct push_excused_job){.id = *id, .kept_until_ms = now_ms + RECORD_MS_MIN};
    }
    if (job->excuses == EXCUSES_MAX) return 0;
    uint32_t mean_ms = EXCUSE_MS_FIRST << job->excuses++;
    return mean_ms / 2 + random % mean_ms;
}
