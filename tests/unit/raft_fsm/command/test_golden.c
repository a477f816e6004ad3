/* test_golden.c - Tests that version 1 of each command is still encoded and decoded identically. */
#include <stdio.h>
#include <string.h>

#include "examples.h"
#include "raft_fsm/command/layout.h"
#include "tests/support/golden.h"
#include "tests/support/test.h"

static void check(const struct example *example)
{
    char name[128];
    struct buffer bytes;
    (void)snprintf(name, sizeof name, "command/%s.hex", example->name);
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    example->encode(&bytes);
    assert_true(golden_equal(name, buffer_slice(&bytes)));
    buffer_release(&bytes);
}

TEST(each_command_has_the_bytes_of_its_first_release)
{
    for (unsigned i = 0; i < command_example_count; i++) {
        check(&command_examples[i]);
    }
}

static bool has_example(uint16_t type, uint8_t version)
{
    bool is_found = false;
    struct buffer bytes;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    for (unsigned i = 0; i < command_example_count && !is_found; i++) {
        buffer_clear(&bytes);
        command_examples[i].encode(&bytes);
        is_found = command_type_peek(buffer_slice(&bytes)) == type &&
                   bytes.data[HEADER_VERSION] == version;
    }
    buffer_release(&bytes);
    return is_found;
}

static void require_example(const char *name, uint16_t type, uint8_t version, uint32_t level)
{
    if (level >= 6 && !has_example(type, version)) fail_msg("%s, version %u", name, version);
}

TEST(each_command_version_since_level_6_has_an_example)
{
#define V(type, version, level, ...) require_example(#type, type, version, level);
    VERSION_TABLE(V)
#undef V
}

TEST(each_result_has_the_bytes_of_its_first_release)
{
    for (unsigned i = 0; i < result_example_count; i++) {
        check(&result_examples[i]);
    }
}

static void put_record(struct buffer *to)
{
    struct kth_job job;
    size_t size;
    example_job(&job);
    size = kth_job_encoded_size(&job);
    assert_int_equal(kth_job_encode(&job, buffer_grow(to, size), size, &size), KTH_OK);
}

static void put_entry(struct buffer *to)
{
    struct entry_header header = {.count = 1, .wall_ms = 1700000000123, .lease_ms = 456};
    entry_encode_header(buffer_grow(to, ENTRY_HEADER_BYTES), &header);
    command_encode_tick(to);
}

TEST(a_record_and_an_entry_have_the_bytes_of_their_first_release)
{
    static const struct example record = {"job_record", put_record};
    static const struct example entry = {"entry", put_entry};
    check(&record);
    check(&entry);
}

/* Appends the bytes that a line of a worked example shows: pairs of digits up to a wide gap. */
static void read_worked_line(const char *line, struct buffer *to)
{
    unsigned value;
    int used = 0;
    while (sscanf(line, "%2x%n", &value, &used) == 1 && used == 2) {
        buffer_put_u8(to, (uint8_t)value);
        line += used;
        size_t gap = strspn(line, " ");
        if (gap == 0 || gap > 2) break;
        line += gap;
    }
}

/* A block of the page comes after a line that begins with the name of its golden file. */
TEST(the_worked_bytes_of_the_page_are_those_of_the_golden_files)
{
    char line[512];
    char name[128] = "";
    unsigned blocks = 0;
    bool inside = false;
    struct buffer shown;
    buffer_init(&shown, KTH_COMMAND_BYTES_MAX);
    FILE *page = fopen("raft_fsm/command/README.md", "r");
    assert_non_null(page);
    while (fgets(line, sizeof line, page) != NULL) {
        if (!inside) (void)sscanf(line, "`tests/golden/%127[^`]`: ", name);
        bool fence = strncmp(line, "```", 3) == 0;
        if (fence && inside) {
            assert_true(golden_equal(name, buffer_slice(&shown)));
            buffer_clear(&shown);
            blocks++;
        } else if (inside) {
            read_worked_line(line, &shown);
        }
        if (fence) inside = !inside;
    }
    (void)fclose(page);
    assert_int_equal(blocks, 3);
    buffer_release(&shown);
}
