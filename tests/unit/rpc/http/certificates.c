#include "tests/unit/rpc/http/certificates.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static void run(const char *command, const char *folder, const char *arguments)
{
    char line[512];
    (void)snprintf(line, sizeof line, "%s %s %s >/dev/null", command, folder, arguments);
    /* NOLINTNEXTLINE(cert-env33-c,concurrency-mt-unsafe): the words are the test's own */
    assert_int_equal(system(line), 0);
}

static struct tls *load(const char *folder, const char *name)
{
    char ca[128];
    char cert[128];
    char key[128];
    struct tls *tls = NULL;
    struct error err;
    (void)snprintf(ca, sizeof ca, "%s/ca.crt", folder);
    (void)snprintf(cert, sizeof cert, "%s/%s.crt", folder, name);
    (void)snprintf(key, sizeof key, "%s/%s.key", folder, name);
    struct tls_files files = {.ca = ca, .cert = *name ? cert : NULL, .key = *name ? key : NULL};
    if (tls_new(&files, &tls, &err) != KTH_OK) fail_msg("%s", err.text);
    return tls;
}

void papers_make(struct papers *papers)
{
    static const char script[] = "deploy/tls/make-certs";
    char *folder = papers->folder;
    (void)snprintf(folder, sizeof papers->folder, "/tmp/kathikon-http-XXXXXX");
    assert_non_null(mkdtemp(folder));
    run(script, folder, "ca");
    run(script, folder, "node 1 queue.example.org other.example.org 127.0.0.1 192.0.2.9");
    run(script, folder, "client mailer");
    run("DAYS=9000 deploy/tls/make-certs", folder, "client lasting");
    papers->lasting = load(folder, "lasting");
    papers->node = load(folder, "node-1");
    papers->client = load(folder, "mailer");
    papers->anybody = load(folder, "");
}

void papers_replace_ca(struct papers *papers)
{
    struct error err;
    run("cd", papers->folder, "&& rm ca.crt ca.key");
    run("deploy/tls/make-certs", papers->folder, "ca");
    assert_int_equal(tls_reload(papers->node, &err), KTH_OK);
}

void papers_free(struct papers *papers)
{
    run("rm -r", papers->folder, "");
    tls_free(papers->node);
    tls_free(papers->client);
    tls_free(papers->lasting);
    tls_free(papers->anybody);
}
