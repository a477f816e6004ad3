#include "client/cli/output.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "raft_fsm/base/text.h"
#include "raft_fsm/command/queries/operate.h"
#include "rpc/json/frameworks/envelope.h"
#include "rpc/json/json_write.h"

#define EXACT_MAX ((uint64_t)1 << 53)

/* Exiting is safe, because the CLI holds no state that could be lost. */
void *output_check_alloc(void *memory)
{
    if (memory == NULL) {
        (void)fputs("kathikon: out of memory\n", stderr);
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): the CLI is single-threaded */
        exit(1);
    }
    return memory;
}

static struct buffer line; /* The CLI is single-threaded and has one stdout. */
static struct json_out out;

void output_open(void)
{
    if (line.size_max == 0) buffer_init(&line, SIZE_MAX);
    buffer_clear(&line);
    json_out_init(&out, &line);
    out.plain = true;
    json_open_object(&out);
}

struct json_out *output_writer(void)
{
    return &out;
}

bool output_close(void)
{
    json_close_object(&out);
    buffer_put_u8(&line, '\n');
    return !line.failed && fwrite(line.data, 1, line.size, stdout) == line.size;
}

static void key_put(const char *key)
{
    if (key != NULL) json_put_key(&out, key);
}

void output_object(const char *key)
{
    key_put(key);
    json_open_object(&out);
}

void output_object_end(void)
{
    json_close_object(&out);
}

void output_array(const char *key)
{
    key_put(key);
    json_open_array(&out);
}

void output_array_end(void)
{
    json_close_array(&out);
}

void output_number(const char *key, uint64_t number)
{
    if (number > EXACT_MAX) {
        char text[24];
        (void)snprintf(text, sizeof(text), "%llu", (unsigned long long)number);
        output_text(key, text);
        return;
    }
    key_put(key);
    json_put_u64(&out, number);
}

void output_real(const char *key, double number)
{
    char text[64];
    (void)snprintf(text, sizeof(text), "%.3f", number);
    key_put(key);
    json_put_raw(&out, slice_text(text));
}

void output_bool(const char *key, bool value)
{
    key_put(key);
    json_put_bool(&out, value);
}

void output_text(const char *key, const char *text)
{
    key_put(key);
    if (text == NULL) {
        json_put_null(&out);
    } else {
        json_put_text(&out, slice_text(text));
    }
}

void output_id(const char *key, const struct kth_id *id)
{
    char text[KTH_ID_TEXT_SIZE];
    kth_id_format(id, text);
    output_text(key, kth_id_is_zero(id) ? NULL : text);
}

void output_known(const char *key, bool known, uint64_t number)
{
    if (known) {
        output_number(key, number);
    } else {
        output_text(key, NULL);
    }
}

void output_counts(const char *key, const uint64_t counts[KTH_JOB_STATE_COUNT])
{
    output_object(key);
    for (int state = 1; state < KTH_JOB_STATE_COUNT; state++) {
        output_number(kth_job_state_text(state), counts[state]);
    }
    output_object_end();
}

void output_bytes(const char *key, const struct kth_bytes *bytes)
{
    struct slice slice = slice_of(bytes->data, bytes->size);
    if (text_is_utf8(slice)) {
        key_put(key);
        json_put_text(&out, slice);
        return;
    }
    output_object(key);
    json_put_key(&out, "base64");
    json_put_base64(&out, slice);
    output_object_end();
}

int output_done(const struct cli *cli, const char *key, enum kth_status status, const char *done)
{
    const char *name = cli->argv[0];
    if (status != KTH_OK) return cli_failed(cli, name, status);
    if (!cli->json) return printf("%s: %s\n", name, done) < 0 ? CLI_REFUSED : CLI_OK;
    output_open();
    output_text(key, name);
    output_text("outcome", done);
    return output_close() ? CLI_OK : CLI_REFUSED;
}

void output_task(const struct kth_job *job)
{
    output_bytes("worker", &job->worker);
    if (job_is_hidden(job)) output_bool("contents_hidden", true);
    envelope_json(output_writer(), slice_of(job->options.data, job->options.size),
                  slice_of(job->args.data, job->args.size));
}

void output_tags(const struct kth_job *job)
{
    struct kth_bytes tags[KTH_JOB_TAGS_MAX];
    struct kth_bytes meta = kth_job_meta(job);
    uint32_t count = kth_job_tags(job, tags);
    output_array("tags");
    for (uint32_t i = 0; i < count; i++) {
        output_bytes(NULL, &tags[i]);
    }
    output_array_end();
    if (meta.size > 0) output_bytes("meta", &meta);
}

void output_ids(const char *key, const struct kth_id *ids, size_t count)
{
    if (count == 0) return;
    output_array(key);
    for (size_t i = 0; i < count; i++) {
        output_id(NULL, &ids[i]);
    }
    output_array_end();
}

const char *counts_text(const uint64_t counts[KTH_JOB_STATE_COUNT], char text[COUNTS_TEXT_SIZE])
{
    size_t size = 0;
    for (int state = 1; state < KTH_JOB_STATE_COUNT; state++) {
        if (counts[state] == 0) continue;
        size += (size_t)snprintf(text + size, COUNTS_TEXT_SIZE - size, "%s%llu %s",
                                 size == 0 ? "" : ", ", (unsigned long long)counts[state],
                                 kth_job_state_text(state));
    }
    return size == 0 ? "none" : text;
}

const char *time_text(uint64_t ms, char text[TIME_TEXT_SIZE])
{
    struct tm parts;
    time_t seconds = (time_t)(ms / 1000);
    if (ms == 0 || gmtime_r(&seconds, &parts) == NULL) return "-";
    size_t used = strftime(text, TIME_TEXT_SIZE, "%Y-%m-%dT%H:%M:%S", &parts);
    (void)snprintf(text + used, TIME_TEXT_SIZE - used, ".%03uZ", (unsigned)(ms % 1000));
    return text;
}

const char *relative_text(uint64_t ms, uint64_t now_ms, char text[RELATIVE_TEXT_SIZE])
{
    static const struct {
        uint64_t ms;
        char name;
    } units[] = {{86400000, 'd'}, {3600000, 'h'}, {60000, 'm'}, {1000, 's'}};
    uint64_t span_ms = ms > now_ms ? ms - now_ms : now_ms - ms;
    size_t unit = 0;
    while (units[unit].name != 's' && span_ms < 2 * units[unit].ms) {
        unit++;
    }
    unsigned long long count = (span_ms / (units[unit].ms / 2) + 1) / 2; /* Rounds to nearest. */
    if (count == 0) {
        (void)snprintf(text, RELATIVE_TEXT_SIZE, "now");
    } else {
        (void)snprintf(text, RELATIVE_TEXT_SIZE, ms > now_ms ? "in %llu%c" : "%llu%c ago", count,
                       units[unit].name);
    }
    return text;
}

const char *size_text(uint64_t bytes, char text[SIZE_TEXT_SIZE])
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    size_t unit = 0;
    for (uint64_t left = bytes; left >= 1024; left /= 1024) {
        unit++;
    }
    double amount = (double)bytes / (double)((uint64_t)1 << (10 * unit));
    (void)snprintf(text, SIZE_TEXT_SIZE, "%.*f %s", unit == 0 ? 0 : 1, amount, units[unit]);
    return text;
}

bool output_check_close(int fd)
{
    int copy = dup(fd);
    return copy >= 0 && close(copy) == 0;
}
