/* test_relay_spool.c - Tests the order in which the relay reads a spool's files. */
#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/relay/relay_spool.h"
#include "client/lib/spool/spool.h"
#include "client/lib/spool/spool_order.h"
#include "tests/support/test.h"

struct dirent *real_readdir(DIR *stream) __asm__("__real_readdir");
struct dirent *fake_readdir(DIR *stream) __asm__("__wrap_readdir");

static const char *missed_name;

/* Omits one file once, as POSIX allows if the file was created after the scan began. */
struct dirent *fake_readdir(DIR *stream)
{
    struct dirent *entry = real_readdir(stream);
    if (entry == NULL || missed_name == NULL) return entry;
    if (strcmp(entry->d_name, missed_name) != 0) return entry;
    missed_name = NULL;
    return real_readdir(stream);
}

static const char *const names[] = {"1.jobs", "2.jobs", "3.jobs"};
#define FILES (sizeof(names) / sizeof(*names))

/* Creates the files, each with its own name as its only line. */
static void files_create(const char *path)
{
    int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_true(directory >= 0);
    for (size_t i = 0; i < FILES; i++) {
        struct error err;
        assert_int_equal(spool_write(directory, names[i], slice_text(names[i]), &err), KTH_OK);
    }
    assert_int_equal(close(directory), 0);
}

static void expect_delivery_in_order(const struct relay_source *source, size_t rounds_max)
{
    static const struct relay_held held;
    static const struct relay_outcome outcomes[FILES] = {
        {.fate = RELAY_NEW}, {.fate = RELAY_NEW}, {.fate = RELAY_NEW}};
    size_t delivered = 0;
    for (size_t rounds = 0; rounds < rounds_max && delivered < FILES; rounds++) {
        char fields[RELAY_FIELDS_MAX];
        struct relay_round round;
        struct error err;
        assert_int_equal(source->open(source->context, fields, &err), KTH_OK);
        assert_int_equal(source->take(source->context, false, &held, &round, &err), KTH_OK);
        assert_true(round.has_rows);
        for (size_t i = 0; i < round.count && delivered < FILES; i++, delivered++) {
            assert_true(slice_equal(round.rows[i].line, slice_text(names[delivered])));
        }
        assert_int_equal(source->settle(source->context, outcomes, &err), KTH_OK);
    }
    assert_int_equal(delivered, FILES);
}

TEST(a_file_that_a_scan_misses_is_not_overtaken_and_delays_no_other_file)
{
    static struct relay_spool spool;
    char path[] = "/tmp/kathikon-spool-XXXXXX";
    struct error err;
    assert_non_null(mkdtemp(path));
    assert_int_equal(relay_spool_init(&spool, path, NULL, &err), KTH_OK);
    const struct relay_source source = relay_spool_source(&spool);
    for (size_t i = 0; i < FILES; i++) {
        files_create(path);
        missed_name = names[i];
        expect_delivery_in_order(&source, i == FILES - 1 ? 2 : 1);
        assert_null(missed_name);
    }
    relay_spool_release(&spool);
    assert_int_equal(rmdir(path), 0);
}

#define ORDERED(digit, queue)                                                                  \
    "{\"id\":\"0000000000000000000000000000000" digit "\",\"worker\":\"w\",\"queue\":\"" queue \
    "\",\"group\":\"g\",\"group_ordered\":true}\n"

TEST(a_marker_stays_only_while_its_file_has_an_ordered_job_of_the_queue)
{
    static struct relay_spool spool;
    static const struct relay_held held;
    static const struct relay_outcome rounds[][3] = {
        {{.fate = RELAY_NEW}, {.fate = RELAY_NEW}, {.fate = RELAY_RETRY}}, {{.fate = RELAY_NEW}}};
    char path[] = "/tmp/kathikon-spool-XXXXXX";
    struct error err;
    int folder = -1;
    assert_non_null(mkdtemp(path));
    assert_int_equal(spool_open(path, &folder, &err), KTH_OK);
    const struct slice text =
        slice_text(ORDERED("1", "full") ORDERED("2", "") ORDERED("3", "full"));
    assert_int_equal(spool_write(folder, "1.jobs", text, &err), KTH_OK);
    assert_int_equal(spool_mark(folder, &(struct spool_markers){"full.ordered"}, "1.jobs"), 0);
    assert_int_equal(spool_mark(folder, &(struct spool_markers){"default.ordered"}, "1.jobs"), 0);
    assert_int_equal(relay_spool_init(&spool, path, NULL, &err), KTH_OK);
    const struct relay_source source = relay_spool_source(&spool);
    for (size_t i = 0; i < 2; i++) {
        char fields[RELAY_FIELDS_MAX];
        struct relay_round round;
        assert_int_equal(source.open(source.context, fields, &err), KTH_OK);
        assert_int_equal(source.take(source.context, false, &held, &round, &err), KTH_OK);
        assert_int_equal(source.settle(source.context, rounds[i], &err), KTH_OK);
        assert_int_equal(faccessat(folder, "default.ordered", F_OK, 0), -1);
        assert_int_equal(faccessat(folder, "full.ordered/1.jobs", F_OK, 0), i == 0 ? 0 : -1);
    }
    relay_spool_release(&spool);
    assert_int_equal(close(folder), 0);
    assert_int_equal(rmdir(path), 0);
}
