/* test_stream_tls.c - Tests data transfer and peer authentication on TLS streams. */
#include "stream_rig.h"
#include "tests/support/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char folder[] = "/tmp/kathikon-tls-XXXXXX";
static struct tls *node1;
static struct tls *node2;
static struct tls *anybody;  /* believes the authority and shows nothing */
static struct tls *stranger; /* of another authority */

static void run(const char *command)
{
    char line[512];
    (void)snprintf(line, sizeof line, "%s >/dev/null", command);
    assert_int_equal(system(line), 0); /* NOLINT(cert-env33-c): the script that operators use */
}

static void make(const char *arguments)
{
    char line[400];
    (void)snprintf(line, sizeof line, "deploy/tls/make-certs %s%s", folder, arguments);
    run(line);
}

static struct tls *load(const char *authority, const char *name)
{
    char ca[128];
    char cert[128];
    char key[128];
    struct tls *tls = NULL;
    struct error err;
    (void)snprintf(ca, sizeof ca, "%s%s/ca.crt", folder, authority);
    (void)snprintf(cert, sizeof cert, "%s%s/%s.crt", folder, authority, name);
    (void)snprintf(key, sizeof key, "%s%s/%s.key", folder, authority, name);
    struct tls_files files = {.ca = ca, .cert = *name ? cert : NULL, .key = *name ? key : NULL};
    assert_int_equal(tls_new(&files, &tls, &err), KTH_OK);
    return tls;
}

static int make_all(void **state)
{
    (void)state;
    assert_non_null(mkdtemp(folder));
    make(" ca");
    make(" node 1 localhost 127.0.0.1");
    make(" node 2 localhost");
    make("/other ca");
    make("/other node 1 localhost");
    node1 = load("", "node-1");
    node2 = load("", "node-2");
    anybody = load("", "");
    stranger = load("/other", "node-1");
    return 0;
}

static int remove_all(void **state)
{
    char line[64];
    (void)state;
    tls_free(node1);
    tls_free(node2);
    tls_free(anybody);
    tls_free(stranger);
    (void)snprintf(line, sizeof line, "rm -r %s", folder);
    run(line);
    return 0;
}

static void use(const struct tls *client, const struct tls *server, enum tls_role role)
{
    fixture->client_tls = client;
    fixture->server_tls = server;
    fixture->server_role = role;
}

TEST(bytes_of_any_number_arrive_in_order)
{
    static const size_t sizes[] = {1, 1, 300, 16384, 16385, 700000, 5};
    uint64_t written = 0;
    uint64_t sum = 0;
    use(node2, node1, TLS_SERVER_MUTUAL);
    dial();
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) { /* before it is up */
        uint8_t *bytes = letters(sizes[i]);
        for (size_t at = 0; at < sizes[i]; at++) {
            sum += (written + at) * bytes[at];
        }
        written += sizes[i];
        assert_true(stream_write(&fixture->client.stream, bytes, sizes[i]));
    }
    RUN_UNTIL(fixture->server.read_bytes == written);
    assert_int_equal(fixture->server.read_sum, sum);
    assert_true(fixture->client.connected);
    RUN_UNTIL(stream_queued_bytes(&fixture->client.stream) == 0);
    assert_true(stream_write(&fixture->server.stream, letters(900000), 900000));
    RUN_UNTIL(fixture->client.read_bytes == 900000);
}

TEST(what_crosses_the_wire_is_not_what_was_written)
{
    use(anybody, NULL, TLS_SERVER); /* the server reads what comes as it is */
    dial();
    assert_true(stream_write(&fixture->client.stream, letters(100), 100));
    RUN_UNTIL(fixture->server.read_bytes > 100);
    assert_false(fixture->client.connected);
}

TEST(each_side_knows_the_others_names)
{
    char name[TLS_NODE_NAME_MAX];
    use(node2, node1, TLS_SERVER_MUTUAL);
    tls_node_name(1, name);
    fixture->server_name = name;
    connect_both();
    assert_true(stream_write(&fixture->client.stream, letters(1), 1));
    RUN_UNTIL(fixture->server.read_bytes == 1);
    assert_true(stream_peer_has_name(&fixture->client.stream, "node-1.kathikon"));
    assert_true(stream_peer_has_name(&fixture->client.stream, "127.0.0.1"));
    assert_false(stream_peer_has_name(&fixture->client.stream, "node-2.kathikon"));
    assert_true(stream_peer_has_name(&fixture->server.stream, "node-2.kathikon"));
    assert_false(stream_peer_has_name(&fixture->server.stream, "node-1.kathikon"));
}

static void refused(const char *words)
{
    dial();
    assert_true(stream_write(&fixture->client.stream, letters(10), 10));
    RUN_UNTIL(fixture->client.closed_count == 1 && fixture->server.closed_count == 1);
    assert_int_equal(fixture->server.read_bytes, 0);
    if (strstr(fixture->client.why.text, words) == NULL) {
        assert_non_null(strstr(fixture->server.why.text, words));
    }
}

TEST(a_node_of_another_name_is_refused)
{
    use(node1, node2, TLS_SERVER_MUTUAL);
    fixture->server_name = "node-3.kathikon";
    refused("name");
}

TEST(a_client_without_a_certificate_is_refused_where_one_is_wanted)
{
    use(anybody, node1, TLS_SERVER_MUTUAL);
    refused("ertificate");
}

TEST(a_client_without_a_certificate_is_let_in_where_none_is_wanted)
{
    use(anybody, node1, TLS_SERVER);
    connect_both();
    assert_true(stream_write(&fixture->client.stream, letters(7), 7));
    RUN_UNTIL(fixture->server.read_bytes == 7);
    assert_false(stream_peer_has_name(&fixture->server.stream, "node-2.kathikon"));
}

TEST(certificates_of_another_authority_are_refused_on_either_side)
{
    use(node2, stranger, TLS_SERVER);
    refused("ertificate");
    memset(&fixture->client, 0, sizeof fixture->client);
    memset(&fixture->server, 0, sizeof fixture->server);
    use(stranger, node2, TLS_SERVER);
    refused("ertificate");
}

TEST(a_plain_client_is_refused_with_words)
{
    use(NULL, node1, TLS_SERVER);
    dial();
    assert_true(stream_write(&fixture->client.stream, letters(100), 100));
    RUN_UNTIL(fixture->server.closed_count == 1);
    assert_int_equal(fixture->server.why.status, KTH_ERR_REFUSED);
    assert_non_null(strstr(fixture->server.why.text, "TLS"));
    assert_int_equal(fixture->server.read_bytes, 0);
}

TEST(a_paused_end_stalls_the_other_and_loses_nothing)
{
    uint64_t written = 0;
    use(node2, node1, TLS_SERVER_MUTUAL);
    connect_both();
    assert_true(stream_write(&fixture->client.stream, letters(1), 1));
    RUN_UNTIL(fixture->server.read_bytes == 1);
    stream_pause(&fixture->server.stream);
    for (uint32_t turn = 0; turn < 2000; turn++) {
        if (!stream_write(&fixture->client.stream, letters(65536), 65536)) break;
        written += 65536;
        (void)uv_run(&fixture->loop, UV_RUN_NOWAIT);
    }
    assert_int_equal(fixture->server.read_bytes, 1);
    stream_resume(&fixture->server.stream);
    RUN_UNTIL(fixture->server.read_bytes == written + 1);
    assert_true(fixture->client.drained_count > 0);
}

TEST(ending_sends_what_is_queued_and_both_sides_close)
{
    use(node2, node1, TLS_SERVER_MUTUAL);
    connect_both();
    fixture->server.end_on_read = true;
    assert_true(stream_write(&fixture->client.stream, letters(200000), 200000));
    RUN_UNTIL(!fixture->client.open && !fixture->server.open);
    assert_int_equal(fixture->client.read_bytes, 5);
    assert_int_equal(fixture->client.why.status, KTH_ERR_CLOSED);
    assert_int_equal(fixture->server.why.status, KTH_OK);
}

static void in_folder(const char *command)
{
    char line[400];
    (void)snprintf(line, sizeof line, "(cd %s && %s)", folder, command);
    run(line);
}

TEST_ALONE(changed_files_are_loaded_only_once_they_are_valid)
{
    in_folder("mkdir renewed && cp ca.crt node-1.crt node-1.key renewed");
    struct tls *tls = load("/renewed", "node-1");
    assert_int_equal(tls_refresh(tls), TLS_UNCHANGED);
    in_folder("head -c 200 node-2.crt >renewed/node-1.crt");
    assert_int_equal(tls_refresh(tls), TLS_REJECTED);
    assert_int_equal(tls_refresh(tls), TLS_UNCHANGED);
    in_folder("cp node-2.crt renewed/node-1.crt"); /* The key does not match yet. */
    assert_int_equal(tls_refresh(tls), TLS_REJECTED);
    assert_non_null(strstr(tls_rejection(tls), "renewed/node-1.key"));
    assert_true(tls_has_name(tls, "node-1.kathikon"));
    in_folder("ln -sf ../node-2.key renewed/node-1.key");
    assert_int_equal(tls_refresh(tls), TLS_RELOADED);
    assert_true(tls_has_name(tls, "node-2.kathikon"));
    assert_int_equal(tls_refresh(tls), TLS_UNCHANGED);
    tls_free(tls);
}

TEST_ALONE(a_renewed_node_certificate_must_also_be_valid_for_outgoing_connections)
{
    char paths[3][128];
    struct tls *tls = NULL;
    struct error err;
    in_folder("mkdir usage && cp ca.crt node-1.crt node-1.key usage");
    (void)snprintf(paths[0], sizeof paths[0], "%s/usage/ca.crt", folder);
    (void)snprintf(paths[1], sizeof paths[1], "%s/usage/node-1.crt", folder);
    (void)snprintf(paths[2], sizeof paths[2], "%s/usage/node-1.key", folder);
    const struct tls_files files = {paths[0], paths[1], paths[2], "node-1.kathikon"};
    assert_int_equal(tls_new(&files, &tls, &err), KTH_OK);
    in_folder("openssl req -x509 -CA ca.crt -CAkey ca.key -key node-1.key -out usage/node-1.crt "
              "-subj /CN=node-1.kathikon -addext subjectAltName=DNS:node-1.kathikon "
              "-addext extendedKeyUsage=serverAuth");
    assert_int_equal(tls_refresh(tls), TLS_REJECTED);
    assert_non_null(strstr(tls_rejection(tls), "clientAuth"));
    struct tls *lone = NULL; /* A node without peers has always had such a certificate. */
    assert_int_equal(tls_new(&files, &lone, &err), KTH_OK);
    assert_int_equal(tls_reload(lone, &err), KTH_OK);
    tls_require_client_auth(lone);
    assert_int_equal(tls_reload(lone, &err), KTH_ERR_INVALID);
    tls_free(lone);
    in_folder("cp node-1.crt usage");
    assert_int_equal(tls_refresh(tls), TLS_RELOADED);
    tls_free(tls);
}

TEST_ALONE(a_client_session_uses_the_current_files_or_says_why_not)
{
    struct error stale;
    in_folder("mkdir client && cp ca.crt node-1.crt node-1.key client");
    struct tls *tls = load("/client", "node-1");
    in_folder("rm client/node-1.*");
    tls_session_free(tls_client_session_new(tls, "localhost", &stale));
    assert_non_null(strstr(stale.text, "client/node-1.crt"));
    in_folder("cp node-2.crt client/node-1.crt && cp node-2.key client/node-1.key");
    tls_session_free(tls_client_session_new(tls, "localhost", &stale));
    assert_int_equal(stale.status, KTH_OK);
    assert_true(tls_has_name(tls, "node-2.kathikon"));
    tls_free(tls);
}

TEST_ALONE(files_that_cannot_be_used_are_named)
{
    struct tls *tls = NULL;
    struct error err;
    struct tls_files files = {.ca = "/nowhere/ca.crt"};
    assert_int_equal(tls_new(&files, &tls, &err), KTH_ERR_INVALID);
    assert_non_null(strstr(err.text, "/nowhere/ca.crt"));
    files = (struct tls_files){.ca = "/dev/null"};
    assert_int_equal(tls_new(&files, &tls, &err), KTH_ERR_INVALID);
    assert_null(tls);
}

EACH_TEST_WITH(rig_set_up, rig_tear_down)
ALL_TESTS_WITH(make_all, remove_all)
