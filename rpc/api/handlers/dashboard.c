/* dashboard.c - Serves the dashboard. The static files in client/dashboard are embedded in the
 * binary. The dashboard fetches all its data from the HTTP API on the same port. */
#include <stdio.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "rpc/api/routes.h"

#define CONTENT_TYPE_html "text/html; charset=utf-8"
#define CONTENT_TYPE_css  "text/css; charset=utf-8"
#define CONTENT_TYPE_js   "text/javascript; charset=utf-8"
#define CONTENT_TYPE_svg  "image/svg+xml"

/* The Content-Security-Policy, which allows only resources from this origin. Its last two
 * directives stop scripts from creating HTML from strings. */
#define POLICY                                                                          \
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "         \
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " \
    "require-trusted-types-for 'script'; trusted-types 'none'"

/* The Makefile generates the rows, which use #embed. */
static const struct dashboard_file {
    const char *name;
    const char *type;
    struct slice plain;
    struct slice zipped;
} files[] = {
#include <dashboard/files.inc>
};

/* Serves a file with an ETag, so that browsers cache the file and revalidate it on each use. */
static void serve_file(struct api_request *request, const struct dashboard_file *file)
{
    char tag[20];
    struct buffer body;
    struct exchange *exchange = request->exchange;
    const char *known = exchange_header(exchange, "If-None-Match");
    const char *reads = exchange_header(exchange, "Accept-Encoding");
    bool is_zipped = reads != NULL && strstr(reads, "gzip") != NULL;
    struct slice bytes = is_zipped ? file->zipped : file->plain;
    (void)snprintf(tag, sizeof tag, "\"%016llx\"",
                   (unsigned long long)XXH3_64bits(bytes.data, bytes.size));
    exchange_add_header(exchange, "ETag", tag);
    exchange_add_header(exchange, "Vary", "Accept-Encoding");
    if (is_zipped) exchange_add_header(exchange, "Content-Encoding", "gzip");
    exchange_add_header(exchange, "Cache-Control", "no-cache");
    exchange_add_header(exchange, "Content-Security-Policy", POLICY);
    /* Pass the file even for a 304, or Content-Length would be 0. The body itself is not sent. */
    buffer_init(&body, REQUEST_RESPONSE_MAX);
    buffer_put(&body, bytes.data, bytes.size);
    bool is_known = known != NULL && (strcmp(known, "*") == 0 || strstr(known, tag) != NULL);
    exchange_respond(exchange, is_known ? 304 : 200, is_known ? NULL : file->type, &body);
}

static void serve_named_file(struct api_request *request, struct slice name)
{
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        if (!slice_equal(name, slice_text(files[i].name))) continue;
        serve_file(request, &files[i]);
        return;
    }
    api_reject(request, KTH_ERR_NOT_FOUND, NULL, "the dashboard has no such file");
}

void dashboard_show(struct api_request *request)
{
    serve_named_file(request, slice_text("index.html"));
}

void dashboard_file(struct api_request *request)
{
    serve_named_file(request, request->names[0]);
}
