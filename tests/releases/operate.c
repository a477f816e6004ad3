/* operate.c - Stores and reads back operator data: users, a control request for a worker, and a
 * cancelled batch. */
#include "fill.h"

#include <kathikon/users.h>
#include <string.h>
#include <unistd.h>

static void user(const char *name, const char *rights, uint64_t expires_at_ms)
{
    struct kth_user_change change;
    char token[KTH_TOKEN_SIZE];
    kth_user_change_init(&change);
    must(kth_token_new(token), "token_new");
    change.rights = rights;
    change.token = token;
    change.expires_at_ms = expires_at_ms;
    must(kth_user_set(client, named(name), &change, NULL), "user_set");
}

static void users(void)
{
    user("sender", "enqueue,claim:mail.* inspect:*", NEVER_MS);
    user("sender", "enqueue,claim:mail.* inspect:*", 0); /* a second token */
    user("nobody", "none", 0);
    user("gone", "cluster", 0);
    must(kth_user_delete(client, named("gone")), "user_delete");
}

/* This worker is to take no more jobs. */
static void wish(void)
{
    struct kth_session_list *list = NULL;
    enum kth_status status = KTH_ERR_NOT_FOUND;
    must(kth_sessions(client, 1000, NULL, &list), "sessions");
    for (size_t i = 0; i < list->count; i++) {
        const struct kth_session *session = &list->sessions[i];
        if (session->pid != (uint32_t)getpid()) continue;
        status = kth_session_steer(client, &session->id, KTH_WISH_QUIET, NULL);
    }
    kth_session_list_free(list);
    must(status, "session_steer");
}

static void given_up(void)
{
    struct kth_new_batch new;
    struct kth_new_job job;
    struct kth_job_list *jobs = NULL;
    kth_new_batch_init(&new);
    new.note = "given up";
    must(kth_batch_open(client, &new), "batch_open");
    kth_new_job_init(&job);
    job.queue = named("given-up");
    job.worker = "work";
    job.batch = new.id;
    must(kth_enqueue(client, &job), "enqueue");
    must(kth_batch_cancel(client, &new.id), "batch_cancel");
    must(kth_batch_jobs(client, &new.id, 10, NULL, &jobs), "batch_jobs");
    expect(jobs->count == 1 && jobs->jobs[0].state == KTH_JOB_CANCELLED,
           "a job goes on without its batch");
    kth_job_list_free(jobs);
}

void operate(void)
{
    users();
    wish();
    given_up();
}

void look_at_users(void)
{
    struct kth_user_list *list = NULL;
    unsigned found = 0;
    must(kth_users(client, 1000, NULL, &list), "users");
    for (size_t i = 0; i < list->count; i++) {
        const struct kth_user *one = &list->users[i];
        expect(strcmp(one->name, named("gone")) != 0, "a user is back");
        if (strcmp(one->name, named("sender")) != 0) continue;
        expect(one->token_count == 2 && strcmp(one->rights, "none") != 0,
               "a user has lost tokens or rights");
        found++;
    }
    kth_user_list_free(list);
    expect(found == 1, "a user is missing");
}
