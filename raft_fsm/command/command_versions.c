/* command_versions.c - Command versions: which exist, which feature level each one requires, and
 * how a command is rewritten for a newer or an older cluster. */
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/job_compare.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/layout.h"
#include "raft_fsm/command/queries/operate.h"

#define NO_JOBS SIZE_MAX

/* Returns the feature level of a version after the first, or 0 if @type has no such version. */
static uint8_t version_level(uint16_t type, uint8_t version)
{
    static const struct {
        uint16_t type;
        uint8_t version;
        uint8_t level;
    } rows[] = {
#define X(known, number, since) {known, number, since},
        VERSION_TABLE(X)
#undef X
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (rows[i].type == type && rows[i].version == version) return rows[i].level;
    }
    return 0;
}

/* Returns the highest version, up to @version, of the command that starts with @header. */
static uint8_t version_up_to(const uint8_t *header, uint8_t version)
{
    while (version > COMMAND_VERSION &&
           version_level(get_u16(header + HEADER_TYPE), version) == 0) {
        version--;
    }
    return version;
}

uint8_t command_min_level(struct slice command)
{
    uint16_t type = command_type_peek(command);
    uint8_t since = command_info(type)->since;
    if (since == 0 || command.data[HEADER_VERSION] <= COMMAND_VERSION) return since;
    return version_level(type, command.data[HEADER_VERSION]);
}

enum kth_status command_check_version(const uint8_t *header, const char **why)
{
    uint8_t version = header[HEADER_VERSION];
    if (version > COMMAND_VERSION && version_level(get_u16(header + HEADER_TYPE), version) == 0) {
        *why = "the command version is newer than this node supports";
        return KTH_ERR_VERSION;
    }
    uint8_t flags_max = query_can_hide(header) ? QUERY_ACCEPTS_HIDDEN : 0;
    if (version < COMMAND_VERSION || header[HEADER_FLAGS] > flags_max) {
        *why = "the command header is corrupt";
        return KTH_ERR_FORMAT;
    }
    return KTH_OK;
}

void command_note_version(struct command *command, uint16_t type, uint8_t version)
{
    switch (type) {
    /* A version 2 BATCH_OPEN has no owner and always waits for retries (`patient`). Version 3 has
     * an owner and encodes `patient` as a field. */
    case COMMAND_BATCH_OPEN:
        if (version == 2) command->batch_open.patient = true;
        break;
    case COMMAND_COMPLETE: command->complete.is_late = version == 2; break;
    case COMMAND_QUEUE_PURGE:
        command->queue_purge.may_be_executing = version >= 2;
        command->queue_purge.closes_queue = version == 3;
        break;
    case QUERY_CAUSES: command->query_causes.unknown_tasks = version == 2; break;
    case COMMAND_EXTEND: command->extend.is_visibility = version == 2; break;
    case COMMAND_SNOOZE: command->snooze.resets_attempts = version == 2; break;
    case COMMAND_RETRY: command->retry.is_strict = version == 2; break;
    case COMMAND_CHANGE:
        command->change.resets_attempts = version == 2 || version == 4;
        command->change.is_strict = version == 4;
        command->change.is_postponement = version == 3;
        break;
    case COMMAND_USER_SET: command->user_set.version = version; break;
    case QUERY_QUEUES:
    case QUERY_USERS: command->query_page.version = version; break;
    case QUERY_SCHEDULE: command->schedule_name.is_whole = version == 2; break;
#define X(known, body) \
    case known: command->body.version = version; break;
        TRACED_TABLE(X)
#undef X
    default: break;
    }
}

bool command_set_strict(struct buffer *command, bool is_strict)
{
    uint8_t version = is_strict ? 2 : COMMAND_VERSION;
    if (command->failed || command_type_peek(buffer_slice(command)) != COMMAND_RETRY ||
        command->data[HEADER_VERSION] == version) {
        return false;
    }
    command->data[HEADER_VERSION] = version;
    return true;
}

void command_encode_visibility(struct buffer *to, const struct command_extend *extend)
{
    size_t begin = to->size;
    command_encode_extend(to, extend);
    if (!to->failed) to->data[begin + HEADER_VERSION] = 2;
}

void command_encode_queue_data_2(struct buffer *to, const struct command_queue_attributes *set)
{
    size_t begin = to->size;
    command_encode_queue_attributes(to, set);
    if (!to->failed) to->data[begin + HEADER_VERSION] = 2;
}

void command_encode_strict_change(struct buffer *to, const struct command_change *change)
{
    size_t begin = to->size;
    command_encode_change(to, change);
    if (!to->failed) to->data[begin + HEADER_VERSION] = 4;
}

/* A timeout of 0 fails the attempt, because releasing the job would not count the receive. */
static void put_older_visibility(struct buffer *to, const struct command_extend *extend)
{
    const struct command_fail fail = {.id = extend->id,
                                      .token = extend->token,
                                      .flags = FAIL_RETRY_IN,
                                      .reason = slice_text("the visibility timeout was set to 0")};
    if (extend->lease_ms > 0) {
        command_encode_extend(to, extend);
    } else {
        command_encode_fail(to, &fail);
    }
}

void command_match_labels(struct buffer *search)
{
    if (search->failed) return;
    if (search->data[HEADER_VERSION] < COMMAND_VERSION_GROUP_FILTER) {
        size_t size = search->size - COMMAND_HEADER_BYTES;
        buffer_put_u16(search, 0);
        if (search->failed) return;
        uint8_t *body = search->data + COMMAND_HEADER_BYTES;
        memmove(body + 2, body, size);
        put_u16(body, 0); /* The empty group filter. */
        command_end(search, 0);
    }
    search->data[HEADER_VERSION] = COMMAND_VERSION_LABEL_FILTER;
}

/* Undoes command_match_labels(). */
static void ignore_labels(struct buffer *search)
{
    uint8_t *body = search->data + COMMAND_HEADER_BYTES;
    search->data[HEADER_VERSION] = COMMAND_VERSION_GROUP_FILTER;
    if (get_u16(body) > 0) return;
    search->size -= 2;
    memmove(body, body + 2, search->size - COMMAND_HEADER_BYTES);
    command_end(search, 0);
    search->data[HEADER_VERSION] = version_up_to(search->data, COMMAND_VERSION_LEVEL_4);
}

void command_allow_all_verbs(struct buffer *command)
{
    if (!command->failed) command->data[HEADER_VERSION] = USER_VERSION_OPERATE;
}

void command_encode_inspectable_queues(struct buffer *to, const struct query_page *page)
{
    size_t begin = to->size;
    command_encode_query_page(to, QUERY_QUEUES, page);
    if (!to->failed) to->data[begin + HEADER_VERSION] = 2;
}

void command_encode_unknown_tasks(struct buffer *to, const struct query_causes *query)
{
    size_t begin = to->size;
    command_encode_query_causes(to, query);
    if (!to->failed) to->data[begin + HEADER_VERSION] = 2;
}

uint8_t query_page_verbs(uint16_t type, const struct query_page *page)
{
    if (type == QUERY_QUEUES && page->version == 2) return VERBS_SHOWING_JOBS;
    return (uint8_t)command_info(type)->verb;
}

/* Returns true if the previous version with the same body can replace @command. */
static bool falls_back_one_version(const struct command *command)
{
    switch (command->type) {
    case COMMAND_SNOOZE: return command->snooze.resets_attempts;
    case COMMAND_USER_SET:
        return command->user_set.version > user_rights_version(command->user_set.rights);
    case QUERY_QUEUES:
    case QUERY_USERS: return command->query_page.version > COMMAND_VERSION;
    default: return false;
    }
}

bool command_lower_to_level_4(struct buffer *command)
{
    struct command old;
    if (command_decode(buffer_slice(command), &old, NULL) != KTH_OK) return false;
    if (old.type == COMMAND_EXTEND && old.extend.is_visibility) {
        buffer_clear(command);
        put_older_visibility(command, &old.extend);
    } else if (old.type == COMMAND_SESSION_OPEN && old.session_open.process != 0) {
        command->size -= OPEN_PROCESS_BYTES;
        command_end(command, 0);
        command->data[HEADER_VERSION] = old.session_open.version;
    } else if (falls_back_one_version(&old)) {
        command->data[HEADER_VERSION]--;
    } else if ((old.type == COMMAND_CHANGE && old.change.is_strict) ||
               (old.type == COMMAND_QUEUE_PURGE && old.queue_purge.closes_queue)) {
        command->data[HEADER_VERSION] = 2;
    } else if (command->data[HEADER_VERSION] == COMMAND_VERSION_LABEL_FILTER) {
        ignore_labels(command);
    } else {
        return command_set_strict(command, false);
    }
    return !command->failed;
}

/* Returns the offset of the header whose version selects the job options of @command, or NO_JOBS if
 * the command carries no jobs. */
static size_t jobs_header_at(struct slice command)
{
    size_t inner = COMMAND_HEADER_BYTES + MEMBER_LEASE_BYTES;
    switch (command_type_peek(command)) {
    case COMMAND_BATCH_ADD: return command.size >= inner + COMMAND_HEADER_BYTES ? inner : NO_JOBS;
#define X(known, body) case known:
        TRACED_TABLE(X)
#undef X
        return 0;
    default: return NO_JOBS;
    }
}

uint8_t command_jobs_version(struct slice command)
{
    size_t at = jobs_header_at(command);
    return at == NO_JOBS ? COMMAND_VERSION : command.data[at + HEADER_VERSION];
}

void command_raise_version(struct buffer *command, uint8_t version)
{
    size_t at = jobs_header_at(buffer_slice(command));
    if (at == NO_JOBS) return;
    uint8_t *header = command->data + at;
    version = version_up_to(header, version);
    if (header[HEADER_VERSION] < version) header[HEADER_VERSION] = version;
}

/* Returns true if a job in @jobs has an option that requires version 3. */
static bool needs_level_4(struct command_enqueue jobs)
{
    struct job_spec spec;
    enum kth_status status;
    while (enqueue_next(&jobs, &spec, NULL, &status, NULL)) {
        if (job_options_version(spec.options) > COMMAND_VERSION_TRACED) return true;
    }
    return false;
}

/* Removes the traces from @jobs, the enqueue that runs from offset @at to the end of @command.
 * Returns false if allocation fails. */
static bool drop_traces(struct buffer *command, size_t at, struct command_enqueue jobs)
{
    struct job_spec spec;
    struct slice content;
    struct buffer bare;
    enum kth_status status;
    buffer_init(&bare, command->size);
    buffer_put(&bare, command->data, at + COMMAND_HEADER_BYTES + ITEMS_AT);
    while (enqueue_next(&jobs, &spec, &content, &status, NULL)) {
        buffer_put(&bare, spec.id.bytes, KTH_ID_BYTES);
        if (status == KTH_OK) {
            job_compare_put_content(&bare, content);
        } else {
            buffer_put(&bare, content.data, content.size);
        }
    }
    bool is_whole = !bare.failed;
    if (is_whole) {
        put_u32(bare.data, (uint32_t)(bare.size - COMMAND_HEADER_BYTES));
        put_u32(bare.data + at, (uint32_t)(bare.size - at - COMMAND_HEADER_BYTES));
        buffer_clear(command);
        buffer_put(command, bare.data, bare.size); /* Cannot fail: the command did not grow. */
    }
    buffer_release(&bare);
    return is_whole;
}

static bool prefetches(struct slice command)
{
    return command_type_peek(command) == COMMAND_CLAIM &&
           command.size >= COMMAND_HEADER_BYTES + CLAIM_BYTES &&
           get_u16(command.data + COMMAND_HEADER_BYTES + CLAIM_PREFETCH) > 0;
}

static bool can_filter_by_group(uint16_t type)
{
#define X(known, field) type == (known) ||
    return GROUP_FILTER_TABLE(X) false;
#undef X
}

bool command_lower_version(struct buffer *command, uint8_t version)
{
    uint8_t current = command_jobs_version(buffer_slice(command));
    if (version < COMMAND_VERSION || current <= version ||
        (current >= COMMAND_VERSION_GROUP_FILTER &&
         can_filter_by_group(command_type_peek(buffer_slice(command))))) {
        return false;
    }
    size_t at = jobs_header_at(buffer_slice(command));
    struct slice inner = slice_of(command->data + at, command->size - at);
    if (prefetches(inner)) return false;
    if (command_type_peek(inner) == COMMAND_ENQUEUE) {
        struct command_enqueue jobs;
        const char *why = NULL;
        if (command_decode_enqueue(inner, &jobs, &why) != KTH_OK || needs_level_4(jobs)) {
            return false;
        }
        if (version == COMMAND_VERSION && !drop_traces(command, at, jobs)) return false;
    }
    command->data[at + HEADER_VERSION] = version_up_to(command->data + at, version);
    return true;
}
