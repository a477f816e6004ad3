/* cron.c - Creates a recurring job and prints when it is next due. The cluster runs the schedule,
 * so it does not depend on any one node.
 *
 *   cron NAME "30 6 * * mon-fri" WORKER [ZONE]
 *
 * The nodes come from KATHIKON_NODES. Build with make, or with:
 *   cc cron.c $(pkg-config --cflags --libs libkathikon) */
#include <kathikon/kathikon.h>

#include <stdio.h>
#include <time.h>

static void print_next(const struct kth_schedule *schedule)
{
    time_t at = (time_t)(schedule->due_at_ms / 1000);
    char text[32];
    struct tm time;
    if (schedule->due_at_ms == 0 || schedule->due_at_ms == KTH_NEVER) return;
    if (gmtime_r(&at, &time) == NULL) return;
    if (strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &time) > 0) (void)puts(text);
}

int main(int argc, char **argv)
{
    struct kth_client *client = NULL;
    struct kth_new_schedule schedule;
    struct kth_schedule_list *list = NULL;
    const char *why = NULL;

    if (argc < 4 || argc > 5) {
        (void)fprintf(stderr, "usage: cron NAME 'MINUTE HOUR DAY MONTH WEEKDAY' WORKER [ZONE]\n");
        return 2;
    }
    if (kth_client_open(NULL, &client, &why) != KTH_OK) {
        (void)fprintf(stderr, "cron: %s\n", why);
        return 1;
    }
    kth_new_schedule_init(&schedule);
    schedule.name = argv[1];
    schedule.cron = argv[2];
    schedule.job.worker = argv[3];
    if (argc == 5) schedule.zone = argv[4];
    schedule.skip_overlap = true; /* Skip a run while the previous job is unfinished. */
    /* kth_schedule_set() is idempotent, so a program can call it at every startup. */
    enum kth_status status = kth_schedule_set(client, &schedule, NULL);
    if (status == KTH_OK) status = kth_schedule(client, schedule.name, &list);
    if (status == KTH_OK) {
        print_next(&list->schedules[0]);
    } else {
        (void)fprintf(stderr, "cron: %s\n", kth_client_error(client));
    }
    kth_schedule_list_free(list);
    kth_client_close(client, 0);
    return status == KTH_OK ? 0 : 1;
}
