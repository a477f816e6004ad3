/* test_pem_check.c - Tests that commonly confused certificate and key files are recognized. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/config/config_internal.h"
#include "tests/support/test.h"

#define PEM(name, text) "-----BEGIN " name "-----\n" text "\n-----END " name "-----\n"
#define CA              PEM("CERTIFICATE", "MIIBca")
#define NODE            PEM("CERTIFICATE", "MIIBnode")
#define KEY             PEM("PRIVATE KEY", "MIIBkey")

static void write_file(char path[CONFIG_PATH_MAX], const char *text)
{
    (void)snprintf(path, CONFIG_PATH_MAX, "/tmp/kathikon-pem-XXXXXX");
    int fd = mkstemp(path);
    assert_int_equal(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    (void)close(fd);
}

TEST(each_mistake_is_named_with_its_cure)
{
    static const struct {
        const char *cert;
        const char *key;
        const char *words; /* NULL: taken */
    } cases[] = {
        {NODE, KEY, NULL},
        {NODE CA, KEY, NULL},
        {NODE KEY, NODE KEY, NULL},
        {CA, KEY, NULL},
        {CA KEY, CA KEY, NULL}, /* a node that is its own authority */
        {"", "", NULL},         /* the library says it */
        {CA NODE, KEY, "put this node's certificate first"},
        {KEY, NODE, "tls_cert: '/tmp/kathikon-pem-"},
        {NODE, NODE, "contains a certificate but no key"},
        {NODE, PEM("ENCRYPTED PRIVATE KEY", "MIIBkey"), "protected by a password"},
        {NODE, PEM("RSA PRIVATE KEY", "Proc-Type: 4,ENCRYPTED\n\nMIIBkey"),
         "protected by a password"},
        {NODE, "\x30\x82\x01", "is in DER"},
    };
    static struct config config;
    write_file(config.tls_ca, CA);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct error err = {.text = ""};
        write_file(config.tls_cert, cases[i].cert);
        write_file(config.tls_key, cases[i].key);
        enum kth_status status = pem_check(&config, &err);
        (void)unlink(config.tls_cert);
        (void)unlink(config.tls_key);
        assert_int_equal(status, cases[i].words == NULL ? KTH_OK : KTH_ERR_INVALID);
        if (cases[i].words != NULL && strstr(err.text, cases[i].words) == NULL) {
            fail_msg("%zu: %s", i, err.text);
        }
    }
    (void)unlink(config.tls_ca);
}

TEST(what_cannot_be_read_here_is_not_judged)
{
    static struct config config = {.tls_ca = "/nowhere", .tls_cert = "/tmp", .tls_key = "/nowhere"};
    struct error err;
    assert_int_equal(pem_check(&config, &err), KTH_OK);
}
