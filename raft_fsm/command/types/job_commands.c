#include "raft_fsm/base/text.h"
#include "raft_fsm/command/decode.h"

static_assert(KTH_NOTE_MAX == 255 && ACTIONS_MAX == 1000, "texts");
static_assert(KTH_CHECKPOINT_MAX == 32768, "texts");
static_assert(KTH_TIME_MS_MAX == 253402300799999, "texts");

enum kth_status validate_progress(const struct command_progress *progress, const char **why)
{
    if (kth_id_is_zero(&progress->id)) return reject(WHY_ID, why);
    if (progress->percent > 100) return reject("percent must be at most 100", why);
    if (progress->note.size > KTH_NOTE_MAX || !text_is_printable_utf8(progress->note)) {
        return reject("note must be at most 255 bytes of printable UTF-8", why);
    }
    return KTH_OK;
}

enum kth_status validate_checkpoint(const struct command_checkpoint *save, const char **why)
{
    if (kth_id_is_zero(&save->id)) return reject(WHY_ID, why);
    if (save->number == 0) return reject("the number of a checkpoint must be at least 1", why);
    if (save->data.size > KTH_CHECKPOINT_MAX) {
        *why = "a checkpoint must be at most 32768 bytes";
        return KTH_ERR_TOO_LARGE;
    }
    return KTH_OK;
}

enum kth_status validate_query_checkpoint(const struct query_checkpoint *query, const char **why)
{
    return kth_id_is_zero(&query->id) ? reject(WHY_ID, why) : KTH_OK;
}

enum kth_status validate_rerun(const struct command_rerun *rerun, const char **why)
{
    if (kth_id_is_zero(&rerun->of) || kth_id_is_zero(&rerun->id)) return reject(WHY_ID, why);
    return KTH_OK;
}

enum kth_status validate_retry(const struct command_retry *retry, const char **why)
{
    if (kth_id_is_zero(&retry->id)) return reject(WHY_ID, why);
    if (retry->flags > (retry->reports ? RETRY_FLAGS_ALL : RETRY_KEEP_ATTEMPTS)) {
        return reject("the flags of a retry command must be 0 or 1, or at most 7 in version 3",
                      why);
    }
    return KTH_OK;
}

enum kth_status validate_delete(const struct command_delete *delete, const char **why)
{
    if (kth_id_is_zero(&delete->id)) return reject(WHY_ID, why);
    return KTH_OK;
}

enum kth_status validate_change(const struct command_change *change, const char **why)
{
    if (kth_id_is_zero(&change->id)) return reject(WHY_ID, why);
    if (change->mask == 0 || change->mask > CHANGE_ALL) {
        return reject("change mask is empty or invalid; it must be 1 to 7", why);
    }
    if ((change->mask & CHANGE_SCHEDULE) != 0 && change->schedule_at_ms > KTH_TIME_MS_MAX) {
        return reject("schedule_at_ms is out of range; it must be at most 253402300799999", why);
    }
    if ((change->mask & CHANGE_QUEUE) != 0 && !text_is_queue_name(change->queue)) {
        return reject(WHY_QUEUE, why);
    }
    return KTH_OK;
}

bool actions_allow(uint16_t type)
{
    return type == COMMAND_CANCEL || type == COMMAND_RETRY || type == COMMAND_CHANGE;
}

bool actions_next(struct slice *commands, struct command *action_out)
{
    struct reader reader;
    struct slice bytes;
    reader_init(&reader, *commands);
    if (command_split(&reader, &bytes) != KTH_OK) return false;
    *commands = read_slice(&reader, reader_left(&reader));
    return command_decode(bytes, action_out, NULL) == KTH_OK;
}

enum kth_status validate_actions(const struct command_actions *actions, const char **why)
{
    struct reader reader;
    struct slice bytes;
    struct command action;
    if (actions->flags > ACTIONS_NO_NEW_QUEUE) {
        return reject("the flags of a list of actions must be 0 or 1 (create no queue)", why);
    }
    reader_init(&reader, actions->commands);
    for (uint32_t count = 0; count < ACTIONS_MAX && reader_left(&reader) > 0; count++) {
        if (command_split(&reader, &bytes) != KTH_OK) return malformed(why);
        if (!actions_allow(command_type_peek(bytes))) {
            return reject("a list of actions can contain only cancel, retry and change", why);
        }
        enum kth_status status = command_decode(bytes, &action, why);
        if (status != KTH_OK || reader_left(&reader) == 0) return status;
    }
    return reject("the number of actions is out of range; it must be 1 to 1000", why);
}
