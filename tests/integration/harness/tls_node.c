#include "tests/integration/harness/tls_node.h"

#include <stdio.h>
#include <stdlib.h>

#include "tests/integration/harness/process.h"

static void run(const char *const *argv)
{
    char text[4096];
    PROCESS_CHECK(command_run(argv, NULL, text, sizeof text, NULL, 0, 20000) == 0);
}

void tls_node_start(struct tls_node *node)
{
    struct kth_testing_options options;
    char program[PROCESS_PATH_MAX];
    char settings[512];
    const char *why = "";
    (void)snprintf(node->folder, sizeof node->folder, "/tmp/kathikon-tls-XXXXXX");
    PROCESS_CHECK(mkdtemp(node->folder) != NULL);
    run((const char *const[]){"deploy/tls/make-certs", node->folder, "ca", NULL});
    run((const char *const[]){"deploy/tls/make-certs", node->folder, "node", "1", NULL});
    (void)snprintf(node->ca, sizeof node->ca, "%s/ca.crt", node->folder);
    (void)snprintf(settings, sizeof settings,
                   "tls_ca = %s\ntls_cert = %s/node-1.crt\ntls_key = %s/node-1.key\n", node->ca,
                   node->folder, node->folder);
    program_path("kathikond", program);
    kth_testing_options_init(&options);
    options.program = program;
    options.settings = settings;
    options.timeout_ms = (uint32_t)scaled_ms(20000);
    if (kth_testing_node_start(&options, &node->node, &why) != KTH_OK) process_fail("%s", why);
}

void tls_node_stop(struct tls_node *node)
{
    kth_testing_node_stop(node->node);
    run((const char *const[]){"rm", "-r", node->folder, NULL});
}

struct kth_client *tls_node_client(const struct tls_node *node)
{
    struct kth_client_options options;
    struct kth_client *client = NULL;
    const char *why = "";
    kth_client_options_init(&options);
    options.nodes = kth_testing_node_address(node->node);
    options.tls_ca = node->ca;
    if (kth_client_open(&options, &client, &why) != KTH_OK) process_fail("%s", why);
    return client;
}
