#include "node/service/audit_hooks.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/access/audit_event.h"
#include "raft_fsm/command/result.h"

static bool is_open(const struct node_service *service, const struct caller *caller,
                    const struct command *command)
{
    return caller_may_all(caller) && !access_has_users(&service->access) &&
           command->type != COMMAND_USER_SET;
}

bool audit_hook_can_skip(const struct node_service *service, const struct service_ask *ask)
{
    return is_open(service, ask->caller, ask->command) && service->audit == NULL;
}

/* The logs that record a command. */
struct places {
    bool log;
    bool audit;
};

static struct places places_of(const struct node_service *service, const struct caller *caller,
                               const struct command *command)
{
    bool counts = audit_event_has_outcome(command);
    return (struct places){
        .log = counts && !is_open(service, caller, command),
        .audit = service->audit != NULL && (counts || command_is_write(command->type)),
    };
}

static void say(const struct node_service *service, int level, const struct audit_event *deed,
                const char *event, const char *outcome)
{
    char text[AUDIT_EVENT_TEXT_SIZE + sizeof(struct error) + 64];
    if (service->on_line == NULL) return;
    (void)snprintf(text, sizeof(text), "%s %s %s", event, deed->text, outcome);
    service->on_line(service->context, level, deed->weighs, text);
}

static const char *outcome_of(enum kth_status status)
{
    return status == KTH_OK ? "ok" : kth_status_name(status);
}

static void log_done(const struct node_service *service, const struct audit_event *deed,
                     enum kth_status status)
{
    char outcome[48];
    (void)snprintf(outcome, sizeof(outcome), "status=%s", outcome_of(status));
    say(service, 2, deed, "event=did", outcome);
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

static void audit_at_once(const struct node_service *service, const struct service_ask *ask,
                          const char *status, const char *why)
{
    struct audit_line line;
    audit_begin(&line, node_time().wall_ms, ask->caller, ask->command);
    audit(service, &line, status, why);
}

/* ---- Proposals in flight ---- */

struct act {
    const struct node_service *service;
    struct service_request *request;
    struct places places;
    struct audit_event deed;
    struct audit_line line;
};

static void end(struct act *act, enum kth_status status)
{
    if (act->places.log) log_done(act->service, &act->deed, status);
    if (act->places.audit) audit(act->service, &act->line, outcome_of(status), NULL);
    free(act);
}

static void on_done(struct proposal *proposal, enum kth_status status, struct slice result)
{
    struct act *act = proposal->context;
    struct service_request *request = act->request;
    struct result_header header = {.status = status};
    if (status == KTH_OK && result_decode(result, &header) != KTH_OK) header.status = KTH_OK;
    end(act, header.status);
    request->answer(request, status, result);
}

void audit_hook_watch(const struct node_service *service, const struct authorization *admission,
                      struct proposal *proposal)
{
    struct places places = places_of(service, admission->caller, admission->command);
    if (!places.log && !places.audit) return;
    struct act *act = malloc(sizeof(*act));
    if (act == NULL) {
        if (places.audit) service->audit->lost++;
        return;
    }
    act->service = service;
    act->request = proposal->context;
    act->places = places;
    if (places.log) audit_event_describe(&act->deed, admission->caller, admission->command);
    if (places.audit) {
        audit_begin(&act->line, node_time().wall_ms, admission->caller, admission->command);
    }
    proposal->context = act;
    proposal->done = on_done;
}

void audit_hook_forget(struct proposal *proposal, enum kth_status status)
{
    struct act *act = proposal->context;
    if (proposal->done != on_done) return;
    if (status != KTH_ERR_UNKNOWN) act->places.log = false;
    end(act, status);
}

/* ---- Requests without a proposal ---- */

void audit_hook_done(const struct node_service *service, const struct service_ask *ask,
                     enum kth_status status)
{
    struct audit_event deed;
    struct places places = places_of(service, ask->caller, ask->command);
    if (places.log) {
        audit_event_describe(&deed, ask->caller, ask->command);
        log_done(service, &deed, status);
    }
    if (places.audit) audit_at_once(service, ask, outcome_of(status), NULL);
}

void audit_hook_denied(const struct node_service *service, const struct service_ask *ask,
                       const struct error *err)
{
    struct audit_event deed;
    char why[sizeof(err->text) + 8];
    audit_event_describe(&deed, ask->caller, ask->command);
    deed.weighs = false;
    (void)snprintf(why, sizeof(why), "why=\"%s\"", err->text);
    say(service, 1, &deed, "event=refused", why);
    if (service->audit != NULL) audit_at_once(service, ask, "refused", err->text);
}

void audit_hook_invalid(const struct node_service *service, const struct service_ask *ask,
                        enum kth_status status, const struct error *err)
{
    if (places_of(service, ask->caller, ask->command).audit) {
        audit_at_once(service, ask, outcome_of(status), err->text);
    }
}

void audit_hook_forwarded(const struct node_service *service, const struct service_ask *ask)
{
    struct audit_event deed;
    if (!caller_is_anonymous(ask->caller)) return;
    struct places places = places_of(service, ask->caller, ask->command);
    if (places.log) {
        audit_event_describe(&deed, ask->caller, ask->command);
        say(service, 2, &deed, "event=passed_on", "to=leader");
    }
    if (places.audit) audit_at_once(service, ask, "passed_on", NULL);
}
