#include "node/service/first_admin.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/service/first_admin_file.h"

#define NAME     "admin"
#define RETRY_MS 200u

void first_admin_init(struct first_admin *first, struct node_service *service, const char *path)
{
    *first = (struct first_admin){.path = path, .service = service};
    service->access.is_closed = path[0] != '\0';
}

void first_admin_release(struct first_admin *first)
{
    free(first->self);
    first->self = NULL;
}

/* Ignores the result, because first_admin_run() checks the replicated state instead. */
static void on_response(struct service_request *request, enum kth_status status,
                        struct slice result)
{
    /* The request is the first field of struct first_user. */
    struct first_user *user = (struct first_user *)(void *)request;
    (void)status;
    (void)result;
    user->first->in_flight--;
}

static void propose(struct first_admin *first, const struct command_user_set *set)
{
    struct first_user *user = &first->users[first->in_flight];
    struct service *service = &first->service->service;
    struct command command;
    struct buffer bytes;
    struct error ignored;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    command_encode_user_set(&bytes, set);
    if (!bytes.failed && command_decode(buffer_slice(&bytes), &command, NULL) == KTH_OK) {
        const struct service_call ask = {.caller = first->self, .command = &command};
        *user = (struct first_user){.request.answer = on_response, .first = first};
        first->in_flight++;
        enum kth_status status = service->ops->submit(service, &ask, &user->request, &ignored);
        if (status != KTH_OK) first->in_flight--;
    }
    buffer_release(&bytes);
}

/* Logs @why the administrator cannot be created, unless that was the last reason logged. */
static void log_obstacle(struct first_admin *first, const struct error *why)
{
    char text[sizeof(why->text) + 48];
    if (first->logged_status == why->status || first->service->on_line == NULL) return;
    first->logged_status = why->status;
    (void)snprintf(text, sizeof(text), "event=no_first_admin why=\"%s\"", why->text);
    first->service->on_line(first->service->context, 0, true, text);
}

/* Proposes the commands that create `anonymous` and `admin`. The command that leaves `anonymous`
 * without permissions comes first, so anonymous clients get no access even if only that command
 * commits. */
static void create_users(struct first_admin *first)
{
    static const uint8_t all[] = {COMMAND_VERB_CLUSTER, 0};
    const struct command_user_set nobody = {.what = USER_SET_RIGHTS,
                                            .name = slice_text(USER_ANONYMOUS)};
    struct command_user_set admin = {
        .what = USER_SET_RIGHTS | USER_ADD_TOKEN,
        .right_count = 1,
        .name = slice_text(NAME),
        .rights = slice_of(all, sizeof(all)),
    };
    struct error err;
    if (first_admin_file_read(first->path, admin.hash, &err) != KTH_OK) {
        log_obstacle(first, &err); /* The node keeps rejecting clients until the file is fixed. */
        return;
    }
    if (first->self == NULL &&
        caller_new_superuser(first->service->node_id, &first->self, &err) != KTH_OK) {
        return;
    }
    (void)snprintf(first->self->client, sizeof(first->self->client), "first_admin");
    first->has_begun = true;
    propose(first, &nobody);
    propose(first, &admin);
}

void first_admin_run(struct first_admin *first, uint64_t now_ms)
{
    const struct replica *replica = first->service->replica;
    struct fsm_user user;
    if (first->path[0] == '\0' || first->in_flight > 0 || now_ms < first->retry_ms) return;
    const struct fsm *fsm = replica == NULL ? NULL : replica_state(replica);
    if (fsm == NULL) return;
    bool has_users = fsm_user_count(fsm) > 0 && !first->has_begun;
    if (has_users || fsm_user_find(fsm, slice_text(NAME), &user)) {
        first->path = "";
        return;
    }
    if (replica_check_leader(replica) != KTH_OK) return;
    first->retry_ms = now_ms + RETRY_MS;
    create_users(first);
}
