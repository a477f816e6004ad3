/* dashboard.c - Serves the dashboard. The static files in client/dashboard are embedded in the
 * binary. The dashboard fetches all its data from the HTTP API on the same port. */
#include <stdio.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "rpc/api/routes.h"

#define HTML   "text/html; charset=utf-8"
#define CSS    "text/css; charset=utf-8"
#define SCRIPT "text/javascript; charset=utf-8"
#define SVG    "image/svg+xml"

/* Every dashboard file must be listed here. */
#define PART_TABLE(PART)                            \
    PART(index, "index.html", HTML)                 \
    PART(style, "style.css", CSS)                   \
    PART(icon, "icon.svg", SVG)                     \
    PART(api, "api.js", SCRIPT)                     \
    PART(app, "app.js", SCRIPT)                     \
    PART(batches, "batches.js", SCRIPT)             \
    PART(chart, "chart.js", SCRIPT)                 \
    PART(cluster, "cluster.js", SCRIPT)             \
    PART(dependents, "dependents.js", SCRIPT)       \
    PART(dialog, "dialog.js", SCRIPT)               \
    PART(dom, "dom.js", SCRIPT)                     \
    PART(tasks, "tasks.js", SCRIPT)                 \
    PART(enqueue, "enqueue.js", SCRIPT)             \
    PART(errors, "errors.js", SCRIPT)               \
    PART(events, "events.js", SCRIPT)               \
    PART(job, "job.js", SCRIPT)                     \
    PART(jobs, "jobs.js", SCRIPT)                   \
    PART(json, "json.js", SCRIPT)                   \
    PART(keys, "keys.js", SCRIPT)                   \
    PART(kit, "kit.js", SCRIPT)                     \
    PART(now, "now.js", SCRIPT)                     \
    PART(order, "order.js", SCRIPT)                 \
    PART(place, "place.js", SCRIPT)                 \
    PART(poll, "poll.js", SCRIPT)                   \
    PART(preview, "preview.js", SCRIPT)             \
    PART(problems, "problems.js", SCRIPT)           \
    PART(groups, "groups.js", SCRIPT)               \
    PART(queue, "queue.js", SCRIPT)                 \
    PART(queues, "queues.js", SCRIPT)               \
    PART(retention, "retention.js", SCRIPT)         \
    PART(run, "run.js", SCRIPT)                     \
    PART(schedule_form, "schedule_form.js", SCRIPT) \
    PART(schedules, "schedules.js", SCRIPT)         \
    PART(serving, "serving.js", SCRIPT)             \
    PART(site, "site.js", SCRIPT)                   \
    PART(table, "table.js", SCRIPT)                 \
    PART(time, "time.js", SCRIPT)                   \
    PART(upstream, "upstream.js", SCRIPT)           \
    PART(users, "users.js", SCRIPT)                 \
    PART(message, "words.js", SCRIPT)               \
    PART(workers, "workers.js", SCRIPT)

/* The Content-Security-Policy, which allows only resources from this origin. Its last two
 * directives stop scripts from creating HTML from strings. */
#define POLICY                                                                          \
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "         \
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " \
    "require-trusted-types-for 'script'; trusted-types 'none'"

/* Embeds each dashboard file twice, once plain and once compressed. The Makefile writes the
 * compressed version to the build directory. */
#define BYTES(id, path)                                                                 \
    __asm__(".section .rodata\n"                                                        \
            ".balign 8\n"                                                               \
            "dashboard_" #id "_size: .quad dashboard_" #id "_end - dashboard_" #id "\n" \
            "dashboard_" #id ": .incbin \"client/dashboard/" path "\"\n"                \
            "dashboard_" #id "_end:\n"                                                  \
            ".previous\n");                                                             \
    extern const uint64_t dashboard_##id##_size __attribute__((visibility("hidden")));  \
    extern const uint8_t dashboard_##id[] __attribute__((visibility("hidden")));
#define PART(id, name, type) BYTES(id, name) BYTES(id##_gz, name ".gz")
PART_TABLE(PART)
#undef PART

struct bytes {
    const uint8_t *data;
    const uint64_t *size;
};

static const struct {
    const char *name;
    const char *type;
    struct bytes plain;
    struct bytes zipped;
} files[] = {
#define PART(id, name, type)                   \
    {name,                                     \
     type,                                     \
     {dashboard_##id, &dashboard_##id##_size}, \
     {dashboard_##id##_gz, &dashboard_##id##_gz_size}},
    PART_TABLE(PART)
#undef PART
};

/* Serves a file with an ETag, so that browsers cache the file and revalidate it on each use. */
static void serve_file(struct api_request *request, size_t file)
{
    char tag[20];
    struct buffer body;
    struct exchange *exchange = request->exchange;
    const char *known = exchange_header(exchange, "If-None-Match");
    const char *reads = exchange_header(exchange, "Accept-Encoding");
    bool is_zipped = reads != NULL && strstr(reads, "gzip") != NULL;
    const struct bytes *bytes = is_zipped ? &files[file].zipped : &files[file].plain;
    (void)snprintf(tag, sizeof tag, "\"%016llx\"",
                   (unsigned long long)XXH3_64bits(bytes->data, *bytes->size));
    exchange_add_header(exchange, "ETag", tag);
    exchange_add_header(exchange, "Vary", "Accept-Encoding");
    if (is_zipped) exchange_add_header(exchange, "Content-Encoding", "gzip");
    exchange_add_header(exchange, "Cache-Control", "no-cache");
    exchange_add_header(exchange, "Content-Security-Policy", POLICY);
    /* Pass the file even for a 304, or Content-Length would be 0. The body itself is not sent. */
    buffer_init(&body, REQUEST_RESPONSE_MAX);
    buffer_put(&body, bytes->data, *bytes->size);
    bool is_known = known != NULL && (strcmp(known, "*") == 0 || strstr(known, tag) != NULL);
    exchange_respond(exchange, is_known ? 304 : 200, is_known ? NULL : files[file].type, &body);
}

void dashboard_show(struct api_request *request)
{
    serve_file(request, 0);
}

void dashboard_file(struct api_request *request)
{
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        if (!slice_equal(request->names[0], slice_text(files[i].name))) continue;
        serve_file(request, i);
        return;
    }
    api_reject(request, KTH_ERR_NOT_FOUND, NULL, "the dashboard has no such file");
}
