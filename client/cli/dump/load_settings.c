/* load_settings.c - Loads the queues and schedules of a dump. */
#include "client/cli/dump/load.h"
#include "client/lib/calls/queue_rules.h"
#include "client/lib/core/client.h"
#include "rpc/json/settings_dump.h"

static enum kth_status send_attributes(const struct load *load, const char *name,
                                       const struct queue_attributes *attributes)
{
    /* Unlike an import, an enqueue obeys the limit on waiting jobs, which the dump may exceed. */
    bool omits_limit = load->cannot_import != NULL && attributes->waiting_max != 0;
    uint8_t parts = omits_limit ? ATTRIBUTES_DEAD_LETTER | ATTRIBUTES_DATA : ATTRIBUTES_ALL;
    enum kth_status status = queue_attributes_set(load->cli->client, name, parts, attributes);
    if (status != KTH_OK) return load_failed(load, status);
    if (omits_limit) {
        cli_message("after the load, run `kathikon queues set %s --waiting-max %u`; the load "
                    "omits that limit, because it could reject jobs from the dump",
                    name, attributes->waiting_max);
    }
    return KTH_OK;
}

/* Loads the attributes of the queue @name, if its line @object has any. */
static enum kth_status load_attributes(struct load *load, const char *name, struct slice object)
{
    struct queue_attributes attributes;
    struct field_error error;
    struct buffer texts;
    enum kth_status status = KTH_OK;
    buffer_init(&texts, object.size + 1);
    if (!buffer_reserve(&texts, object.size + 1)) {
        status = load_invalid_line(load, "out of memory while reading the queue");
    } else if (!queue_dump_read_attributes(object, &texts, &attributes, &error)) {
        status = load_invalid_line(load, error.text);
    } else if (!queue_attributes_are_empty(&attributes) && (load->flags & IMPORT_DRY_RUN) == 0) {
        status = send_attributes(load, name, &attributes);
    }
    buffer_release(&texts);
    return status;
}

enum kth_status load_queue(struct load *load, struct dump_line *line)
{
    struct kth_client *client = load->cli->client;
    struct kth_queue_settings settings;
    const char *name = dump_line_text(line, DUMP_NAME);
    const char *reason = dump_line_text(line, DUMP_PAUSE_REASON);
    struct field_error error;
    if (name == NULL) return load_invalid_line(load, "the key 'name' is missing from this queue");
    if (!queue_dump_read(line->job.line.object, &settings, &error)) {
        return load_invalid_line(load, error.text);
    }
    enum kth_status status = load_attributes(load, name, line->job.line.object);
    if (status != KTH_OK) return status;
    load->others++;
    if ((load->flags & IMPORT_DRY_RUN) != 0) return KTH_OK;
    status = kth_queue_set(client, name, KTH_QUEUE_ALL, &settings, NULL);
    if (status == KTH_OK && settings.paused != 0 && reason != NULL) {
        status = kth_queue_pause(client, name, reason, NULL);
    }
    if (status == KTH_OK) return KTH_OK;
    load->others--;
    return load_failed(load, status);
}

static enum kth_status send_command(struct kth_client *client, const struct buffer *command)
{
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    buffer_put(&call.command, command->data, command->size);
    return client_request_and_release(client, &call);
}

static enum kth_status send_schedule(const struct load *load, const struct schedule_import *import)
{
    struct kth_client *client = load->cli->client;
    enum kth_status status = send_command(client, &import->set);
    if (status == KTH_OK && import->pause.size > 0) status = send_command(client, &import->pause);
    return status == KTH_OK ? KTH_OK : load_failed(load, status);
}

enum kth_status load_schedule(struct load *load, struct dump_line *line)
{
    struct schedule_import import;
    struct field_error error;
    enum kth_status status = KTH_OK;
    if (!schedule_import_read(line->job.line.object, &import, &error)) {
        status = load_invalid_line(load, error.text);
    } else if ((load->flags & IMPORT_DRY_RUN) == 0) {
        status = send_schedule(load, &import);
    }
    schedule_import_release(&import);
    load->others += status == KTH_OK;
    return status;
}
