/* load_settings.c - Loads the queues and schedules of a dump. */
#include "client/cli/cluster/load.h"

enum kth_status load_queue(struct load *load, struct dump_line *line)
{
    struct kth_client *client = load->cli->client;
    struct kth_queue_settings settings;
    const char *name = dump_line_text(line, DUMP_NAME);
    const char *reason = dump_line_text(line, DUMP_PAUSE_REASON);
    const char *why = name == NULL ? "the key 'name' is missing from this queue"
                                   : dump_line_queue(line, &settings);
    if (why != NULL) return load_invalid_line(load, why);
    load->others++;
    if ((load->flags & IMPORT_DRY_RUN) != 0) return KTH_OK;
    enum kth_status status = kth_queue_set(client, name, KTH_QUEUE_ALL, &settings, NULL);
    if (status == KTH_OK && settings.paused != 0 && reason != NULL) {
        status = kth_queue_pause(client, name, reason, NULL);
    }
    if (status == KTH_OK) return KTH_OK;
    load->others--;
    return load_failed(load, status);
}

enum kth_status load_schedule(struct load *load, struct dump_line *line)
{
    struct kth_client *client = load->cli->client;
    struct kth_new_schedule schedule;
    struct error err;
    uint64_t missed = 0;
    kth_new_schedule_init(&schedule);
    if (job_line_read(&line->job, JOB_FORMAT_DUMP, &schedule.job, &err) != KTH_OK) {
        return load_invalid_line(load, err.text);
    }
    schedule.name = dump_line_text(line, DUMP_NAME);
    schedule.cron = dump_line_text(line, DUMP_CRON);
    schedule.zone = dump_line_text(line, DUMP_ZONE);
    schedule.skip_overlap = dump_line_is_true(line, DUMP_SKIP_OVERLAP);
    if (schedule.name == NULL || schedule.cron == NULL ||
        !line_number(line->values[DUMP_MISSED], KTH_MISSED_ALL, &missed)) {
        return load_invalid_line(load, "a schedule needs the keys name, cron and missed");
    }
    schedule.missed = (uint8_t)missed;
    load->others++;
    if ((load->flags & IMPORT_DRY_RUN) != 0) return KTH_OK;
    enum kth_status status = kth_schedule_set(client, &schedule, NULL);
    if (status == KTH_OK && dump_line_is_true(line, DUMP_PAUSED)) {
        status = kth_schedule_pause(client, schedule.name, true);
    }
    if (status == KTH_OK) return KTH_OK;
    load->others--;
    return load_failed(load, status);
}
