#include "raft_fsm/base/text.h"
#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/fields.h"
#include "raft_fsm/command/job.h"
#include "raft_fsm/command/job_rules.h"

static_assert(KTH_PURGE_MAX == 1000, "texts");

void queue_settings_encode(struct buffer *to, const struct kth_queue_settings *settings)
{
#define X(width, name, mask) buffer_put_##width(to, settings->name);
    KTH_QUEUE_FIELDS(X)
#undef X
}

void queue_settings_decode(struct reader *from, struct kth_queue_settings *settings_out)
{
#define X(width, name, mask) settings_out->name = read_##width(from);
    KTH_QUEUE_FIELDS(X)
#undef X
}

enum kth_status validate_queue_set(const struct command_queue_set *set, const char **why)
{
    if (!text_is_queue_name(set->queue)) return reject(WHY_QUEUE, why);
    if (set->mask == 0 || (set->mask & ~KTH_QUEUE_ALL) != 0) {
        return reject("settings mask is empty or invalid; it must be 1 to 1023", why);
    }
    struct kth_queue_settings meant = {.paused = 0};
    queue_settings_copy(&meant, &set->settings, set->mask);
    const char *fault = queue_settings_error(&meant);
    return fault == NULL ? KTH_OK : reject(fault, why);
}

enum kth_status validate_queue_name(const struct command_queue_name *name, const char **why)
{
    return text_is_queue_name(name->queue) ? KTH_OK : reject(WHY_QUEUE, why);
}

static_assert(KTH_PAUSE_REASON_MAX == 200 && KTH_USER_NAME_MAX == 64, "texts");

enum kth_status validate_queue_pause(const struct command_queue_pause *pause, const char **why)
{
    if (!text_is_queue_name(pause->queue)) return reject(WHY_QUEUE, why);
    const struct slice reason = pause->reason;
    if (reason.size > KTH_PAUSE_REASON_MAX) return reject("reason is longer than 200 bytes", why);
    if (!text_is_printable_utf8(reason)) {
        return reject("reason must be UTF-8 without control characters", why);
    }
    if (pause->by.size > KTH_USER_NAME_MAX || !text_is_printable_utf8(pause->by)) {
        return reject("the user name in 'by' must be at most 64 bytes of printable UTF-8", why);
    }
    return KTH_OK;
}

enum kth_status validate_group_resume(const struct command_group_resume *resume, const char **why)
{
    if (!text_is_queue_name(resume->queue)) return reject(WHY_QUEUE, why);
    const char *reason = job_group_key_error(resume->group);
    return reason == NULL ? KTH_OK : reject(reason, why);
}

static bool is_valid(const struct pause_result *pause)
{
    return pause->reason.size <= KTH_PAUSE_REASON_MAX && pause->by.size <= KTH_USER_NAME_MAX &&
           text_is_printable_utf8(pause->reason) && text_is_printable_utf8(pause->by);
}

RESULT_CODEC(pause_result, is_valid(it))

enum kth_status validate_queue_purge(const struct command_queue_purge *purge, const char **why)
{
    if (!text_is_queue_name(purge->queue)) return reject(WHY_QUEUE, why);
    if (purge->state < KTH_JOB_SCHEDULED || purge->state > KTH_JOB_DISCARDED) {
        return reject("the value of 'state' is unknown; it must be 1 to 7", why);
    }
    if (purge->limit < 1 || purge->limit > KTH_PURGE_MAX) {
        return reject("limit is out of range; it must be 1 to 1000", why);
    }
    if (purge->before_ms != 0 && purge->state < KTH_JOB_COMPLETED) {
        return reject("before_ms applies only to finished jobs; it must be 0 for other states",
                      why);
    }
    return KTH_OK;
}
