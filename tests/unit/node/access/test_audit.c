/* test_audit.c - Tests that the audit log contains only complete lines after disk errors, and is
 * recreated after rotation. */
#include "node/access/audit.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/access/audit_event.h"
#include "tests/support/decoded.h"
#include "tests/support/test.h"
#include "tests/unit/node/access/world.h"

#define TIME "{\"time\":\"2023-11-14T22:13:20.000Z\","
#define WHO  "\"user\":\"ada\",\"token\":\"0000abcd\",\"client\":\"10.0.0.9:51514\","

static char path[64];
static char old_path[72];
static struct audit audit;
static struct caller *ada;
static char text[8192];

static int setup(void **state)
{
    struct error err;
    char folder[] = "/tmp/kathikon-audit-XXXXXX";
    if (world_setup(state) != 0 || mkdtemp(folder) == NULL) return -1;
    (void)snprintf(path, sizeof(path), "%s/log", folder);
    (void)snprintf(old_path, sizeof(old_path), "%s.1", path);
    world_user("ada", "cluster", 0);
    ada = world_caller("ada");
    ada->token = 0xabcd;
    (void)snprintf(ada->client, sizeof(ada->client), "10.0.0.9:51514");
    return audit_open(&audit, path, &err) == KTH_OK ? 0 : -1;
}

static int teardown(void **state)
{
    audit_close(&audit);
    free(ada);
    (void)unlink(path);
    (void)unlink(old_path);
    *strrchr(path, '/') = '\0';
    (void)rmdir(path);
    return world_teardown(state);
}

static const char *read_all(const char *from)
{
    FILE *file = fopen(from, "re");
    assert_non_null(file);
    text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
    (void)fclose(file);
    return text;
}

static enum kth_status delete_queue(const char *queue, const char *status, const char *why)
{
    struct audit_line line;
    struct error err;
    struct buffer bytes;
    buffer_init(&bytes, 4096);
    command_encode_queue_name(&bytes, COMMAND_QUEUE_DELETE,
                              &(struct command_queue_name){.queue = slice_text(queue)});
    audit_begin(&line, WORLD_MS, ada, decoded(buffer_slice(&bytes)));
    buffer_release(&bytes);
    return audit_end(&audit, &line, status, why, &err);
}

TEST(a_line_is_json_and_for_the_owner_of_the_node_alone)
{
    struct stat file;
    assert_int_equal(delete_queue("mail", "ok", NULL), KTH_OK);
    assert_int_equal(delete_queue("mail", "refused", "he said \"no\"\n"), KTH_OK);
    assert_string_equal(
        read_all(path),
        TIME WHO "\"command\":\"queue_delete\",\"queue\":\"mail\",\"status\":\"ok\"}\n" TIME WHO
                 "\"command\":\"queue_delete\",\"queue\":\"mail\",\"status\":\"refused\","
                 "\"why\":\"he said \\\"no\\\"\\n\"}\n");
    assert_int_equal(stat(path, &file), 0);
    assert_int_equal(file.st_mode & 0777, 0600);
}

TEST(each_job_of_a_list_is_named_and_each_queue_once)
{
    struct buffer bytes;
    struct buffer json;
    struct json_out out;
    struct job_spec specs[3] = {
        {.id = {{1}}, .queue = slice_text("mail"), .worker = slice_text("w")},
        {.id = {{2}}, .queue = slice_text("mail"), .worker = slice_text("w")},
        {.id = {{3}}, .queue = slice_text("pay"), .worker = slice_text("w")}};
    buffer_init(&bytes, 4096);
    buffer_init(&json, 4096);
    command_encode_enqueue(&bytes, specs, 3);
    json_out_init(&out, &json);
    audit_event_put_json(&out, ada, decoded(buffer_slice(&bytes)));
    buffer_put_u8(&json, 0);
    assert_false(json.failed);
    for (unsigned i = 0; i < 3; i++) {
        char id[KTH_ID_TEXT_SIZE];
        kth_id_format(&specs[i].id, id);
        assert_non_null(strstr((const char *)json.data, id));
    }
    assert_non_null(strstr((const char *)json.data, "\"queues\":[\"mail\",\"pay\"]"));
    buffer_release(&bytes);
    buffer_release(&json);
}

TEST(a_full_disk_tears_no_line_and_what_is_missing_is_told)
{
    struct rlimit room;
    struct rlimit all;
    (void)signal(SIGXFSZ, SIG_IGN); /* then write() fails, as on a full disk */
    assert_int_equal(delete_queue("a", "ok", NULL), KTH_OK);
    size_t whole = strlen(read_all(path));
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &all), 0);
    room = (struct rlimit){.rlim_cur = whole + 20, .rlim_max = all.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &room), 0);
    assert_int_equal(delete_queue("b", "ok", NULL), KTH_ERR_IO);
    assert_int_equal(delete_queue("c", "ok", NULL), KTH_OK); /* The problem was already logged. */
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &all), 0);
    assert_int_equal(strlen(read_all(path)), whole);
    assert_int_equal(delete_queue("d", "ok", NULL), KTH_OK);
    const char *added = read_all(path) + whole;
    assert_non_null(strstr(added, "\"missing\":2}\n" TIME));
    assert_non_null(strstr(added, "\"queue\":\"d\""));
    assert_null(strstr(text, "\"queue\":\"b\""));
}

TEST(a_file_that_was_renamed_gets_a_successor)
{
    struct error err;
    assert_int_equal(delete_queue("a", "ok", NULL), KTH_OK);
    assert_int_equal(rename(path, old_path), 0);
    assert_int_equal(delete_queue("b", "ok", NULL), KTH_OK);
    assert_int_equal(audit_reopen(&audit, &err), KTH_OK);
    assert_int_equal(delete_queue("c", "ok", NULL), KTH_OK);
    assert_non_null(strstr(read_all(old_path), "\"queue\":\"b\""));
    assert_null(strstr(text, "\"queue\":\"c\""));
    assert_non_null(strstr(read_all(path), "\"queue\":\"c\""));
    assert_null(strstr(text, "\"queue\":\"b\""));
}

TEST(what_is_no_file_is_refused)
{
    struct error err;
    struct audit other;
    assert_int_equal(audit_open(&other, "/dev/null", &err), KTH_ERR_IO);
    assert_non_null(strstr(err.text, "not a regular file"));
    assert_int_equal(audit_open(&other, "/nowhere/log", &err), KTH_ERR_IO);
    assert_non_null(strstr(err.text, "/nowhere/log"));
}

EACH_TEST_WITH(setup, teardown)
