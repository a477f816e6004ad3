#include "client/cli/jobs/timed_keys.h"

#include "client/cli/commands.h"
#include "client/cli/ids/id_pages.h"
#include "client/cli/output.h"
#include "client/lib/core/client.h"
#include "raft_fsm/command/job_options.h"
#include "rpc/client/os.h"

#define PAGES_MAX 200u /* An operator who frees a full cluster must not wait for a long scan. */

/* The jobs that a command removes. */
struct removal {
    job_pages_fn *page;
    const void *filter;
    uint64_t before_ms; /* Unless 0, only the jobs that finished before this time. */
};

/* Returns when the period of the job's unique key ends, or 0 if the job has no timed key. */
static uint64_t key_end_ms(const struct kth_job *job)
{
    struct job_unique unique;
    bool has_key = job_unique_find(slice_of(job->options.data, job->options.size), &unique);
    return has_key && unique.until == KTH_UNIQUE_SPAN ? job->inserted_at_ms + unique.span_ms : 0;
}

bool timed_key_is_active(const struct kth_job *job)
{
    return key_end_ms(job) > os_wall_ms();
}

bool timed_key_has_ended(const struct kth_job *job)
{
    return key_end_ms(job) != 0 && !timed_key_is_active(job);
}

bool timed_key_warn(const struct kth_job *job)
{
    char id[KTH_ID_TEXT_SIZE];
    char end[TIME_TEXT_SIZE];
    if (!timed_key_is_active(job)) return false;
    kth_id_format(&job->id, id);
    cli_message("warning: deleting jobs frees their timed unique keys, so duplicates can run; to "
                "prevent that, keep each job until its key expires, such as job %s until %s",
                id, time_text(key_end_ms(job), end));
    return true;
}

/* Warns, and returns true, if @removal can free the key of @job early. */
static bool warn_if_affected(const struct removal *removal, const struct kth_job *job)
{
    uint64_t finished_ms = job->completed_at_ms + job->cancelled_at_ms + job->discarded_at_ms;
    return (removal->before_ms == 0 || finished_ms < removal->before_ms) && timed_key_warn(job);
}

static int fail_if_unreachable(const struct cli *cli, enum kth_status status)
{
    if (cli_exit_of(status) != CLI_UNREACHABLE) return CLI_OK;
    return cli_failed(cli, cli->argc > 0 ? cli->argv[0] : cli->command->name, status);
}

static int check(const struct cli *cli, const struct removal *removal)
{
    struct kth_job_list *list = NULL;
    bool is_done = false;
    for (unsigned pages = 0; pages < PAGES_MAX && !is_done; pages++) {
        struct kth_job_list *previous = list;
        enum kth_status status = removal->page(cli->client, removal->filter, KTH_PAGE_MAX,
                                               previous == NULL ? NULL : previous->cursor, &list);
        kth_job_list_free(previous);
        if (status != KTH_OK) return fail_if_unreachable(cli, status);
        for (size_t i = 0; i < list->count && !is_done; i++) {
            is_done = warn_if_affected(removal, &list->jobs[i]);
        }
        if (list->cursor == NULL) is_done = true;
    }
    kth_job_list_free(list);
    if (!is_done) {
        cli_message("warning: there are too many jobs to check for timed unique keys; removing a "
                    "job frees its key, so keep such jobs until their keys expire");
    }
    return CLI_OK;
}

/* A delete stops at an unknown id, so the check ends there too. */
static void check_page(struct id_page *page)
{
    if (!id_page_look_up(page)) return;
    for (size_t i = 0; i < page->count && !page->is_over; i++) {
        page->is_over = page->rows[i]->job == NULL || timed_key_warn(page->rows[i]->job);
    }
}

int timed_keys_check_ids(struct cli *cli)
{
    return id_pages_run(cli, &(struct id_command){.run = check_page, .stops = true});
}

int timed_keys_check_pages(const struct cli *cli, job_pages_fn *page, const void *filter)
{
    return check(cli, &(struct removal){.page = page, .filter = filter});
}

static enum kth_status queue_page(struct kth_client *client, const void *filter, uint32_t limit,
                                  const char *cursor, struct kth_job_list **list_out)
{
    return kth_find(client, filter, limit, cursor, list_out);
}

int timed_keys_check_purge(const struct cli *cli, const char *queue, const struct kth_purge *purge)
{
    const struct kth_job_filter filter = {.queue = queue, .state = purge->state};
    return check(cli, &(struct removal){queue_page, &filter, .before_ms = purge->before_ms});
}
