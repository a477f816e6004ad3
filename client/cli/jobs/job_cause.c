#include "client/cli/jobs/job_cause.h"

#include <kathikon/groups.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/cli/output.h"
#include "client/lib/core/client.h"
#include "rpc/client/os.h"
#include "rpc/client/values/cause_text.h"
#include "rpc/json/group_json.h"

static void fetch(struct kth_client *client, const struct kth_job *job,
                  void (*show)(const struct kth_job *job, const struct cause_row *row,
                               const char *message))
{
    struct call call;
    struct job_link link;
    bool has_link = job_link_find(slice_of(job->options.data, job->options.size), &link);
    if (job->state >= KTH_JOB_COMPLETED && !has_link) return;
    client_query(client, &call);
    command_encode_query_cause(&call.command, &(struct query_cause){.id = job->id});
    if (client_request(client, &call) == KTH_OK) {
        struct reader reader;
        struct cause_row row;
        reader_init(&reader, call.body);
        if (cause_row_next(&reader, &row) && row.cause != CAUSE_NONE) {
            char text[CAUSE_TEXT_SIZE];
            show(job, &row, cause_text(&row, text));
        }
    }
    call_release(&call);
}

/* Returns the label for the job or batch that @row names. */
static const char *label_of(const struct cause_row *row)
{
    if (row->cause == CAUSE_STOPPED || row->cause == CAUSE_GIVEN_UP) return "stopped by";
    bool is_replaced = row->cause == CAUSE_REPLACED ||
                       (row->cause == CAUSE_UNIQUE_KEY && row->count == LINK_REPLACED);
    return is_replaced ? "replaced by" : "waits for";
}

static void print(const struct kth_job *job, const struct cause_row *row, const char *message)
{
    char *text = sanitize_copy(message);
    (void)printf("%-14s%s\n", job->state == KTH_JOB_CANCELLED ? "reason" : "waiting", text);
    free(text);
    if (!kth_id_is_zero(&row->job)) {
        char id[KTH_ID_TEXT_SIZE];
        kth_id_format(&row->job, id);
        (void)printf("%-14s%s %s\n", label_of(row), cause_names_batch(row) ? "batch" : "job", id);
    }
    if (row->until_ms != 0) {
        char at[TIME_TEXT_SIZE];
        const char *label = row->cause == CAUSE_LOST_WORKER ? "lease expires" : "not before";
        (void)printf("%-14s%s\n", label, time_text(row->until_ms, at));
    }
    if (row->cause == CAUSE_LOST_WORKER) {
        char id[KTH_ID_TEXT_SIZE];
        kth_id_format(&job->session, id);
        (void)printf("%-14sIf the worker is gone, DELETE /v1/sessions/%s requeues its jobs.\n", "",
                     id);
    }
}

void job_cause_print(struct kth_client *client, const struct kth_job *job)
{
    fetch(client, job, print);
}

static void put(const struct kth_job *job, const struct cause_row *row, const char *message)
{
    output_object("waiting");
    output_text("cause", cause_name(row->cause));
    output_text("message", message);
    if (row->until_ms != 0) output_number("until_at_ms", row->until_ms);
    if (!kth_id_is_zero(&row->job)) output_id("job", &row->job);
    if (row->cause == CAUSE_LOST_WORKER) output_id("session", &job->session);
    output_object_end();
}

/* Adds `blocked_by`, which describes the group of a due job, whatever else holds the job. */
static void put_group_block(struct kth_client *client, const struct kth_job *job)
{
    struct kth_job_rules rules;
    struct kth_group_list *found = NULL;
    char group[KTH_GROUP_SIZE];
    char queue[KTH_QUEUE_NAME_MAX + 1];
    bool is_due = job->state == KTH_JOB_AVAILABLE ||
                  (job->state == KTH_JOB_RETRYABLE && job->available_at_ms <= os_wall_ms());
    kth_job_rules(job, &rules, group);
    if (!is_due || rules.group == NULL) return;
    (void)snprintf(queue, sizeof queue, "%.*s", (int)job->queue.size,
                   (const char *)job->queue.data);
    if (kth_group(client, queue, group, &found) == KTH_OK && found->count == 1) {
        output_text("blocked_by", group_block_name(found->groups->blocked_by));
    }
    kth_group_list_free(found);
}

void job_cause_put(struct kth_client *client, const struct kth_job *job)
{
    put_group_block(client, job);
    if (job->state < KTH_JOB_COMPLETED) fetch(client, job, put);
}
