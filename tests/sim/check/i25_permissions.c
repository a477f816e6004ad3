/* i25_permissions.c - I25: a restricted user's command runs only if the user had permission at
 * some point between the request and its log position. A request sent after an administrator's
 * change was acknowledged sees the new permissions. A waiting claim does not outlive its
 * permission: no command appears more than a few log entries after the change that forbids it.
 * This file reimplements the rules of docs/operations/users.md. */
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/assert.h"
#include "tests/sim/sim.h"

#define RIGHTS_BYTES 96u
/* Slack beyond the entries in flight, whose effect the leader knows only after applying them. It
 * covers the entry that is still collecting commands, and entries that this leader did not
 * propose. */
#define ENTRIES_MORE 4u

enum { ENQUEUE = 2, CLAIM = 4, MANAGE = 8 }; /* the letters of a right */

struct rights_version { /* of a user, from entry @index on */
    uint64_t index;
    size_t size; /* 0 if there is none, or the user's token is not accepted. */
    uint8_t bytes[RIGHTS_BYTES];
};

struct user_history {
    struct rights_version *versions;
    uint32_t count;
    uint32_t capacity;
};

struct memory {
    struct user_history users[GUESTS_MAX];
    size_t calls_seen;
    uint32_t *asked; /* calls of guests */
    uint32_t asked_count;
    uint32_t asked_capacity;
};

static void *room(void *list, uint32_t count, uint32_t *capacity, size_t size)
{
    if (count < *capacity) return list;
    *capacity = *capacity == 0 ? 64 : *capacity * 2;
    list = realloc(list, *capacity * size);
    KTH_ASSERT(list != NULL);
    return list;
}

/* ---- What users have ---- */

static void rights_change(struct memory *memory, uint64_t index, struct slice name,
                          struct slice rights)
{
    unsigned guest = 1;
    while (guest < GUESTS_MAX && !slice_equal(name, guest_name(guest))) {
        guest++;
    }
    if (guest == GUESTS_MAX) return; /* a name that nobody comes with */
    struct user_history *user = &memory->users[guest];
    user->versions = room(user->versions, user->count, &user->capacity, sizeof(*user->versions));
    struct rights_version *version = &user->versions[user->count++];
    KTH_ASSERT(rights.size <= RIGHTS_BYTES);
    *version = (struct rights_version){.index = index, .size = rights.size};
    if (rights.size > 0) memcpy(version->bytes, rights.data, rights.size);
}

static void follow_users(struct memory *memory, const struct fact *fact)
{
    const struct command *command = &fact->command;
    if (fact->result.status != KTH_OK) return;
    if (command->type == COMMAND_USER_SET) {
        rights_change(memory, fact->index, command->user_set.name, command->user_set.rights);
    } else if (command->type == COMMAND_USER_DELETE) {
        rights_change(memory, fact->index, command->user_delete.name, slice_of(NULL, 0));
    }
}

/* ---- What they allow ---- */

struct span { /* what @user had after the entries from @begin to before @end */
    const struct user_history *user;
    uint64_t begin;
    uint64_t end;
};

static bool fits(struct slice pattern, struct slice queue)
{
    if (pattern.data[pattern.size - 1] != '*') return slice_equal(pattern, queue);
    return queue.size + 1 >= pattern.size &&
           memcmp(pattern.data, queue.data, pattern.size - 1) == 0;
}

/* @queue NULL: any is enough. */
static bool has(const struct rights_version *version, uint8_t verb, const struct slice *queue)
{
    struct slice rights = slice_of(version->bytes, version->size);
    struct user_right right;
    while (user_right_next(&rights, &right)) {
        bool is_for_it = queue == NULL || fits(right.pattern, *queue);
        if (is_for_it && (right.verbs & verb) != 0) return true;
    }
    return false;
}

static bool had(const struct span *span, uint8_t verb, const struct slice *queue)
{
    for (uint32_t i = 0; i < span->user->count; i++) {
        const struct rights_version *version = &span->user->versions[i];
        uint64_t end = i + 1 < span->user->count ? version[1].index : UINT64_MAX;
        uint64_t begin = version->index > span->begin ? version->index : span->begin;
        if (begin < (end < span->end ? end : span->end) && has(version, verb, queue)) return true;
    }
    return false;
}

static bool may(const struct span *span, uint8_t verb, struct slice queue)
{
    return had(span, verb, &queue);
}

/* Returns the part of @span in which version @i of the job was current. */
static struct span during_version(struct span span, const struct book_job *job, uint32_t i)
{
    const struct job_version *version = &job->versions[i];
    if (version->index > span.begin) span.begin = version->index;
    if (i + 1 < job->version_count && version[1].index < span.end) span.end = version[1].index;
    return span;
}

/* Decides by the queue that the job was in. A removed job counts as being in its last queue, which
 * its tombstone records. */
static bool may_job(struct sim *sim, const struct span *span, uint8_t verb, const struct kth_id *id)
{
    const struct book_job *job = book_job_find(&sim->book, id);
    if (job == NULL || may(span, verb, slice_text(""))) return true;
    for (uint32_t i = 0; i < job->version_count; i++) {
        const struct span then = during_version(*span, job, i);
        if (may(&then, verb, book_queue_name(job->versions[i].view.queue))) return true;
    }
    return false;
}

/* Returns true if a late completion may reach a job outside the user's queues. Either a dead-letter
 * rule has moved the job directly from one of them, or the node has fenced the item with the lease
 * token 0, which completes nothing. */
static bool may_follow(struct sim *sim, const struct span *span, const struct finish_item *item)
{
    if (item->token == 0) return true;
    const struct book_job *job = book_job_find(&sim->book, &item->id);
    for (uint32_t i = 0; job != NULL && i < job->version_count; i++) {
        const struct job_view *view = &job->versions[i].view;
        if (view->state == 0 || view->moved_from == BOOK_QUEUES_MAX) continue;
        const struct span then = during_version(*span, job, i);
        if (may(&then, CLAIM, book_queue_name(view->moved_from))) return true;
    }
    return false;
}

static bool may_jobs(struct sim *sim, const struct span *span, struct command_complete items)
{
    struct finish_item item;
    enum kth_status status;
    const char *why;
    while (complete_next(&items, &item, &status, &why)) {
        if (status != KTH_OK || may_job(sim, span, CLAIM, &item.id)) continue;
        if (!items.is_late || !may_follow(sim, span, &item)) return false;
    }
    return true;
}

static bool may_enqueue(const struct span *span, struct command_enqueue jobs)
{
    struct job_spec spec;
    enum kth_status status;
    const char *why;
    while (enqueue_next(&jobs, &spec, NULL, &status, &why)) {
        if (status == KTH_OK && !may(span, ENQUEUE, spec.queue)) return false;
    }
    return true;
}

static bool may_enqueue_in(const struct span *span, struct slice bytes)
{
    struct command_enqueue jobs;
    return command_decode_enqueue(bytes, &jobs, NULL) == KTH_OK && may_enqueue(span, jobs);
}

static bool may_claim(const struct span *span, const struct command_claim *claim)
{
    for (uint32_t i = 0; i < claim->queue_count; i++) {
        if (!may(span, CLAIM, claim->queues[i])) return false;
    }
    return true;
}

static bool may_change(struct sim *sim, const struct span *span,
                       const struct command_change *change)
{
    if (!may_job(sim, span, MANAGE, &change->id)) return false;
    return (change->mask & CHANGE_QUEUE) == 0 || may(span, ENQUEUE, change->queue);
}

static bool may_set_attributes(const struct span *span, const struct command_queue_attributes *set)
{
    const struct slice target = set->attributes.dead_letter_queue;
    return may(span, MANAGE, set->queue) && (target.size == 0 || may(span, ENQUEUE, target));
}

static bool may_act(struct sim *sim, const struct span *span, struct slice commands)
{
    struct command action;
    bool may_all = true;
    while (may_all && actions_next(&commands, &action)) {
        if (action.type == COMMAND_CANCEL) may_all = may_job(sim, span, MANAGE, &action.cancel.id);
        if (action.type == COMMAND_RETRY) may_all = may_job(sim, span, MANAGE, &action.retry.id);
        if (action.type == COMMAND_CHANGE) may_all = may_change(sim, span, &action.change);
    }
    return may_all;
}

static bool is_allowed(struct sim *sim, const struct span *span, const struct command *command)
{
    switch (command->type) {
    case COMMAND_ENQUEUE: return may_enqueue(span, command->enqueue);
    case COMMAND_BATCH_ADD: return may_enqueue_in(span, command->batch_add.jobs);
    case COMMAND_CLAIM: return may_claim(span, &command->claim);
    case COMMAND_COMPLETE: return may_jobs(sim, span, command->complete);
    case COMMAND_FAIL: return may_job(sim, span, CLAIM, &command->fail.id);
    case COMMAND_SNOOZE: return may_job(sim, span, CLAIM, &command->snooze.id);
    case COMMAND_RELEASE:
        return may(span, MANAGE, slice_text("*")) ||
               may_job(sim, span, CLAIM, &command->release.id);
    case COMMAND_EXTEND: return may_job(sim, span, CLAIM, &command->extend.id);
    case COMMAND_PROGRESS: return may_job(sim, span, CLAIM, &command->progress.id);
    case COMMAND_CHECKPOINT: return may_job(sim, span, CLAIM, &command->checkpoint.id);
    case COMMAND_SESSION_OPEN:
    case COMMAND_SESSION_TASKS:
    case COMMAND_HEARTBEAT: return had(span, CLAIM, NULL);
    case COMMAND_SESSION_END: return had(span, CLAIM | MANAGE, NULL);
    case COMMAND_RETRY: return may_job(sim, span, MANAGE, &command->retry.id);
    case COMMAND_ACTIONS: return may_act(sim, span, command->actions.commands);
    case COMMAND_DELETE: return may_job(sim, span, MANAGE, &command->delete.id);
    case COMMAND_RERUN: return may_job(sim, span, MANAGE, &command->rerun.of);
    case COMMAND_CHANGE: return may_change(sim, span, &command->change);
    case COMMAND_QUEUE_ATTRIBUTES: return may_set_attributes(span, &command->queue_attributes);
    case COMMAND_QUEUE_SET: return may(span, MANAGE, command->queue_set.queue);
    case COMMAND_GROUP_RESUME: return may(span, MANAGE, command->group_resume.queue);
    case COMMAND_QUEUE_DELETE: return may(span, MANAGE, command->queue_name.queue);
    case COMMAND_QUEUE_PURGE: return may(span, MANAGE, command->queue_purge.queue);
    case COMMAND_DEAD: return may(span, MANAGE, command->dead.filter.queue);
    case COMMAND_SCHEDULE_SET:
        return may(span, MANAGE, command->schedule_set.name) &&
               may_enqueue_in(span, command->schedule_set.job);
    case COMMAND_SCHEDULE_DELETE:
    case COMMAND_SCHEDULE_PAUSE:
    case COMMAND_SCHEDULE_RESUME: return may(span, MANAGE, command->schedule_name.name);
    case COMMAND_SCHEDULE_RUN: return may(span, MANAGE, command->schedule_run.name);
    case COMMAND_BATCH_DELETE: /* their last job is for the first queue: book_schedule_job() */
        return book_batch_find(&sim->book, &command->batch_id.id) == 0 ||
               may(span, MANAGE, book_queue_name(0));
    default: return false; /* for administrators */
    }
}

/* ---- Who asked ---- */

static void follow_calls(struct memory *memory, struct history *history)
{
    for (; memory->calls_seen < history->count; memory->calls_seen++) {
        if (history_call(history, memory->calls_seen)->guest == 0) continue;
        memory->asked = room(memory->asked, memory->asked_count, &memory->asked_capacity,
                             sizeof(*memory->asked));
        memory->asked[memory->asked_count++] = (uint32_t)memory->calls_seen;
    }
}

/* Returns true if an unrestricted client sent the same command. */
static bool is_of_others(struct history *history, struct slice request)
{
    for (size_t i = 0; i < history->count; i++) {
        const struct call *call = history_call(history, i);
        if (call->guest == 0 && slice_equal(call->request, request)) return true;
    }
    return false;
}

/* Returns the call of a restricted user who sent this command without ever having permission.
 * Returns NULL if there is none, or if another sender had permission. */
static const struct call *culprit(struct sim *sim, const struct memory *memory,
                                  const struct fact *fact)
{
    uint64_t on_way = sim->plan.replica.unapplied_entries_max + ENTRIES_MORE;
    const struct call *found = NULL;
    for (uint32_t i = memory->asked_count; i > 0; i--) {
        const struct call *call = history_call(&sim->history, memory->asked[i - 1]);
        if (!slice_equal(call->request, fact->bytes)) continue;
        struct span span = {&memory->users[call->guest], call->begin_index, fact->index};
        if (span.begin + on_way < span.end) span.begin = span.end - on_way;
        if (is_allowed(sim, &span, &fact->command)) return NULL;
        found = call;
    }
    return found == NULL || is_of_others(&sim->history, fact->bytes) ? NULL : found;
}

static void fact_seen(struct sim *sim, void *self, const struct fact *fact)
{
    struct memory *memory = self;
    if (!fact->decoded || sim->plan.guests == 0) return;
    follow_calls(memory, &sim->history);
    const struct call *call = culprit(sim, memory, fact);
    if (call != NULL) {
        struct slice name = guest_name(call->guest);
        sim_fail(sim, "I25", "entry %llu: %s of %.*s, asked after entry %llu, was not allowed",
                 (unsigned long long)fact->index, command_info(call->type)->name, (int)name.size,
                 (const char *)name.data, (unsigned long long)call->begin_index);
    }
    follow_users(memory, fact);
}

static void release(void *self)
{
    struct memory *memory = self;
    for (unsigned i = 0; i < GUESTS_MAX; i++) {
        free(memory->users[i].versions);
    }
    free(memory->asked);
}

const struct checker check_i25_rights = {
    .name = "I25", .bytes = sizeof(struct memory), .fact = fact_seen, .release = release};
