#include "client/cli/jobs/job_cause.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/cli/output.h"
#include "raft_fsm/command/job_rules.h"
#include "rpc/client/os.h"
#include "rpc/client/values/cause_text.h"
#include "rpc/json/group_json.h"

void job_cause_ask(const struct id_page *page, struct id_row *row)
{
    const struct kth_job *job = row->job;
    const struct slice options = slice_of(job->options.data, job->options.size);
    struct job_link link;
    struct job_group group;
    bool is_due = job->state == KTH_JOB_AVAILABLE ||
                  (job->state == KTH_JOB_RETRYABLE && job->available_at_ms <= os_wall_ms());
    if (job->state < KTH_JOB_COMPLETED || (!page->cli->json && job_link_find(options, &link))) {
        command_encode_query_cause(id_row_begin(page, row, ID_CAUSE),
                                   &(struct query_cause){.id = job->id});
    }
    if (page->cli->json && is_due && job_group_find(options, &group)) {
        const struct query_groups query = {
            .queue = slice_of(job->queue.data, job->queue.size), .group = group.key, .limit = 1};
        command_encode_query_groups(id_row_begin(page, row, ID_GROUP), &query);
    }
}

static void show_cause(const struct id_row *row,
                       void (*show)(const struct kth_job *job, const struct cause_row *cause,
                                    const char *message))
{
    struct reader reader;
    struct cause_row cause;
    char text[CAUSE_TEXT_SIZE];
    reader_init(&reader, row->calls[ID_CAUSE].body);
    if (cause_row_next(&reader, &cause) && cause.cause != CAUSE_NONE) {
        show(row->job, &cause, cause_text(&cause, text));
    }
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

void job_cause_print(const struct id_row *row)
{
    show_cause(row, print);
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
static void put_group_block(const struct id_row *row)
{
    struct reader reader;
    struct group_totals totals;
    struct group_row group;
    reader_init(&reader, row->calls[ID_GROUP].body);
    if (group_totals_next(&reader, &totals) && read_u16(&reader) == 1 &&
        group_row_next(&reader, &group)) {
        output_text("blocked_by", group_block_name(group.block));
    }
}

void job_cause_put(const struct id_row *row)
{
    put_group_block(row);
    show_cause(row, put);
}
