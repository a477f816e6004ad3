/* test_http_port.c - Tests that a client reports an HTTP port's address as an error instead of
 * retrying. */
#include <stdio.h>
#include <string.h>

#include "tests/support/fake_server.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"
#include "tests/unit/client/lib/handles.h"

#define HOUR_MS 3600000u

static uint8_t text[] = "HTTP/1.1 400 Bad Request\r\n\r\n";
static const struct buffer answer = {.data = text, .size = sizeof text - 1};

static struct fake_server *http_start(void)
{
    struct fake_server *server = fake_server_start(fake_good, NULL);
    server->welcome_raw = &answer;
    return server;
}

/* Asks one of @nodes; returns what came of it, and the words about it in @words. */
static enum kth_status ask(const char *nodes, uint32_t timeout_ms, char words[512])
{
    struct kth_client *client = client_of(nodes, timeout_ms);
    struct kth_stats stats;
    enum kth_status status = kth_stats(client, &stats);
    (void)snprintf(words, 512, "%s", kth_client_error(client));
    kth_client_close(client, 0);
    return status;
}

TEST(http_ports_alone_are_not_waited_for)
{
    struct fake_server *first = http_start();
    struct fake_server *second = http_start();
    char nodes[128];
    char words[512];
    (void)snprintf(nodes, sizeof nodes, "%s,%s", first->address, second->address);
    assert_int_equal(ask(nodes, HOUR_MS, words), KTH_ERR_TIMEOUT);
    assert_non_null(
        strstr(words, "this is an HTTP port; use the node's client port instead (7600"));
    fake_server_free(first);
    fake_server_free(second);
}

/* The node that is away may come back, but it tells less. */
TEST(beside_a_node_that_is_away_it_is_told_at_the_deadline)
{
    struct fake_server *server = http_start();
    char nodes[128];
    char words[512];
    for (int first = 0; first < 2; first++) {
        (void)snprintf(nodes, sizeof nodes, "%s%s%s", first ? "127.0.0.1:1," : "", server->address,
                       first ? "" : ",127.0.0.1:1");
        assert_int_equal(ask(nodes, 300, words), KTH_ERR_TIMEOUT);
        assert_non_null(strstr(words, "no node accepted the request in time"));
        assert_non_null(strstr(words, "this is an HTTP port"));
    }
    fake_server_free(server);
}

TEST(among_nodes_it_breaks_nothing)
{
    struct fake_server *wrong = http_start();
    struct fake_server *good = fake_server_start(fake_good, NULL);
    char nodes[128];
    char words[512];
    (void)snprintf(nodes, sizeof nodes, "%s,%s", wrong->address, good->address);
    /* The first node is chosen at random. */
    for (int i = 0; i < 12 || (i < 100 && wrong->connection_count == 0); i++) {
        assert_int_equal(ask(nodes, HOUR_MS, words), KTH_OK);
    }
    fake_server_stop(wrong);
    assert_int_not_equal(wrong->connection_count, 0);
    fake_server_free(wrong);
    fake_server_free(good);
}

TEST(the_url_of_one_is_refused_in_words)
{
    struct kth_client_options options;
    struct kth_client *client = NULL;
    const char *why = "";
    kth_client_options_init(&options);
    options.nodes = "127.0.0.1:7600,http://127.0.0.1:7680";
    assert_int_equal(kth_client_open(&options, &client, &why), KTH_ERR_INVALID);
    assert_non_null(strstr(why, "node 2 of the list, 'http://127.0.0.1:7680': "));
    assert_non_null(strstr(why, "client port instead (7600"));
}
