#include "node/service/audit_hooks.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/access/audit_event.h"
#include "node/access/audit_outcome.h"
#include "node/service/node_time.h"
#include "raft_fsm/command/result.h"

static bool is_open(const struct node_service *service, const struct caller *caller,
                    const struct command *command)
{
    return caller_is_superuser(caller) && !access_has_users(&service->access) &&
           command->type != COMMAND_USER_SET;
}

bool audit_hook_can_skip(const struct node_service *service, const struct service_call *ask)
{
    return is_open(service, ask->caller, ask->command) && service->audit == NULL;
}

/* Which logs should record a command: the process log, the audit log, or both. */
struct targets {
    bool log;
    bool audit;
};

static struct targets targets_of(const struct node_service *service, const struct caller *caller,
                                 const struct command *command)
{
    bool counts = audit_event_has_outcome(command);
    return (struct targets){
        .log = counts && !is_open(service, caller, command),
        .audit = service->audit != NULL && (counts || command_is_write(command->type)),
    };
}

static void log_event(const struct node_service *service, int level,
                      const struct audit_event *event, const char *name, const char *outcome)
{
    char text[AUDIT_EVENT_TEXT_SIZE + sizeof(struct error) + 64];
    if (service->on_line == NULL) return;
    (void)snprintf(text, sizeof(text), "%s %s %s", name, event->text, outcome);
    service->on_line(service->context, level, event->important, text);
}

static void log_done(const struct node_service *service, const struct audit_event *event,
                     enum kth_status status)
{
    char outcome[48];
    (void)snprintf(outcome, sizeof(outcome), "status=%s", audit_outcome_name(status));
    log_event(service, 2, event, "event=did", outcome);
}

static void audit(const struct node_service *service, struct audit_line *line, const char *status,
                  const char *why)
{
    struct error err;
    char text[sizeof(err.text) + 64];
    if (audit_end(service->audit, line, status, why, &err) == KTH_OK) return;
    if (service->on_line == NULL) return;
    (void)snprintf(text, sizeof(text), "event=audit_log_failed why=\"%s\"", err.text);
    service->on_line(service->context, 0, true, text);
}

static void audit_at_once(const struct node_service *service, const struct service_call *ask,
                          const char *status, const char *why)
{
    struct audit_line line;
    audit_begin(&line, node_time().wall_ms, ask->caller, ask->command);
    audit(service, &line, status, why);
}

/* ---- Proposals in flight ---- */

struct pending_record {
    struct audit_event event;
    struct audit_line line;
};

/* A list of actions has a record for each action, as if each had been sent alone. */
struct pending_audit {
    const struct node_service *service;
    struct service_request *request;
    struct targets targets;
    size_t count;
    struct pending_record records[];
};

static size_t count_records(const struct command *command)
{
    struct command action;
    size_t count = 0;
    if (command->type != COMMAND_ACTIONS) return 1;
    for (struct slice rest = command->actions.commands; actions_next(&rest, &action);) {
        count++;
    }
    return count;
}

static void add_record(struct pending_audit *pending, const struct caller *caller,
                       const struct command *command)
{
    struct pending_record *record = &pending->records[pending->count++];
    if (pending->targets.log) audit_event_describe(&record->event, caller, command);
    if (pending->targets.audit) audit_begin(&record->line, node_time().wall_ms, caller, command);
}

static void end(struct pending_audit *pending, const struct result_header *whole)
{
    struct reader results;
    bool is_list = whole->type == COMMAND_ACTIONS && whole->status == KTH_OK;
    reader_init(&results, whole->body);
    for (size_t i = 0; i < pending->count; i++) {
        struct pending_record *record = &pending->records[i];
        const struct result_header result = is_list ? action_result_next(&results) : *whole;
        if (pending->targets.log) log_done(pending->service, &record->event, result.status);
        if (pending->targets.audit) {
            const char *outcome = audit_outcome_put(&record->line.out, &result);
            audit(pending->service, &record->line, outcome, NULL);
        }
    }
    free(pending);
}

static void on_done(struct proposal *proposal, enum kth_status status, struct slice result)
{
    struct pending_audit *pending = proposal->context;
    struct service_request *request = pending->request;
    struct result_header header = {.status = status};
    if (status == KTH_OK && result_decode(result, &header) != KTH_OK) header.status = KTH_OK;
    end(pending, &header);
    request->answer(request, status, result);
}

void audit_hook_watch(const struct node_service *service, const struct authorization *auth,
                      struct proposal *proposal)
{
    struct targets targets = targets_of(service, auth->caller, auth->command);
    if (!targets.log && !targets.audit) return;
    size_t count = count_records(auth->command);
    struct pending_audit *pending = malloc(sizeof(*pending) + count * sizeof(pending->records[0]));
    if (pending == NULL) {
        if (targets.audit) service->audit->lost += count;
        return;
    }
    pending->service = service;
    pending->request = proposal->context;
    pending->targets = targets;
    pending->count = 0;
    struct buffer memory;
    struct command command;
    audit_event_command(auth, &memory, &command);
    if (command.type == COMMAND_ACTIONS) {
        for (struct slice rest = command.actions.commands; actions_next(&rest, &command);) {
            add_record(pending, auth->caller, &command);
        }
    } else {
        add_record(pending, auth->caller, &command);
    }
    buffer_release(&memory);
    proposal->context = pending;
    proposal->done = on_done;
}

void audit_hook_abort(struct proposal *proposal, enum kth_status status)
{
    struct pending_audit *pending = proposal->context;
    if (proposal->done != on_done) return;
    if (status != KTH_ERR_UNKNOWN) pending->targets.log = false;
    end(pending, &(struct result_header){.status = status});
}

/* ---- Requests without a proposal ---- */

void audit_hook_done(const struct node_service *service, const struct service_call *ask,
                     enum kth_status status)
{
    struct audit_event event;
    struct targets targets = targets_of(service, ask->caller, ask->command);
    if (targets.log) {
        audit_event_describe(&event, ask->caller, ask->command);
        log_done(service, &event, status);
    }
    if (targets.audit) audit_at_once(service, ask, audit_outcome_name(status), NULL);
}

void audit_hook_denied(const struct node_service *service, const struct service_call *ask,
                       const struct error *err)
{
    struct audit_event event;
    char why[sizeof(err->text) + 8];
    audit_event_describe(&event, ask->caller, ask->command);
    event.important = false;
    (void)snprintf(why, sizeof(why), "why=\"%s\"", err->text);
    log_event(service, 1, &event, "event=refused", why);
    if (service->audit != NULL) audit_at_once(service, ask, "refused", err->text);
}

void audit_hook_invalid(const struct node_service *service, const struct service_call *ask,
                        enum kth_status status, const struct error *err)
{
    if (targets_of(service, ask->caller, ask->command).audit) {
        audit_at_once(service, ask, audit_outcome_name(status), err->text);
    }
}

static void log_forwarded(const struct node_service *service, const struct service_call *ask)
{
    struct audit_event event;
    struct targets targets = targets_of(service, ask->caller, ask->command);
    if (targets.log) {
        audit_event_describe(&event, ask->caller, ask->command);
        log_event(service, 2, &event, "event=passed_on", "to=leader");
    }
    if (targets.audit) audit_at_once(service, ask, "passed_on", NULL);
}

void audit_hook_forwarded(const struct node_service *service, const struct service_call *ask)
{
    struct command action;
    if (!caller_is_anonymous(ask->caller)) return;
    if (ask->command->type != COMMAND_ACTIONS) {
        log_forwarded(service, ask);
        return;
    }
    for (struct slice rest = ask->command->actions.commands; actions_next(&rest, &action);) {
        log_forwarded(service, &(struct service_call){.caller = ask->caller, .command = &action});
    }
}
