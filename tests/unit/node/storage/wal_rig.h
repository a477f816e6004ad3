/* wal_rig.h - A log on the in-memory disk that records recovery results and durable writes. */
#ifndef KTH_TESTS_UNIT_NODE_STORAGE_WAL_RIG_H
#define KTH_TESTS_UNIT_NODE_STORAGE_WAL_RIG_H

#include "node/storage/wal/wal.h"
#include "tests/support/disk_mem.h"
#include "tests/support/test.h"

#define RIG_SEGMENT_BYTES (64u * 1024)
#define RIG_ENTRIES_MAX   4096u
#define RIG_APPEND_MAX    4u

struct rig_entry {
    uint64_t term;
    size_t size;
    uint64_t sum; /* a checksum of the payload, so that the test need not keep it */
};

struct wal_rig {
    struct disk_mem *mem;
    struct wal *wal;
    uint32_t segment_bytes;
    struct error err;
    uint64_t told_first; /* entries that recovery told, 0: none */
    uint64_t told_last;
    struct rig_entry told[RIG_ENTRIES_MAX]; /* by index */
    uint64_t op_durable;
    unsigned fatal_count;
    unsigned note_count;
    char note[256];
    uint64_t now_ms;
};

/* A test for each kind of disk: one that makes the writes to the log itself, and one whose thread does. @setup and @teardown
 * may be NULL. */
#define RIG_TEST(name, setup, teardown)                \
    static void name(void **state);                    \
    TEST(name##_without_a_thread)                      \
    {                                                  \
        rig_test(state, false, setup, name, teardown); \
    }                                                  \
    TEST(name##_by_a_thread)                           \
    {                                                  \
        rig_test(state, true, setup, name, teardown);  \
    }                                                  \
    static void name([[maybe_unused]] void **state)

/* Runs @test between the other two with rigs whose disks are as @has_thread says: see disk_mem_thread(). */
void rig_test(void **state, bool has_thread, CMFixtureFunction setup, CMUnitTestFunction test,
              CMFixtureFunction teardown);

/* Before and after a test of something else on that disk: *@state is a struct disk_mem. */
int disk_setup(void **state);
int disk_teardown(void **state);

struct wal_rig *rig_new(void);
void rig_free(struct wal_rig *rig);

enum kth_status rig_open(struct wal_rig *rig); /* fails no test */
void rig_close(struct wal_rig *rig);           /* polls first */

/* Power goes off (if it is not yet) and on again; the log is closed in between, not opened. */
void rig_power_cycle(struct wal_rig *rig, enum disk_mem_tear tear, uint64_t seed);

/* The payload of entry @index in @term with @size bytes is made from these numbers. */
struct rig_entry rig_entry(uint64_t index, uint64_t term, size_t size);
uint64_t rig_append(struct wal_rig *rig, uint64_t index, uint64_t term, size_t size);
/* The same for @count entries from @index on, in one operation. */
uint64_t rig_append_many(struct wal_rig *rig, uint64_t index, uint64_t term, const size_t *sizes,
                         size_t count);
/* Appends entries 1 to @count of term 1, each of which is durable before the next. */
void rig_fill(struct wal_rig *rig, uint64_t count, size_t size);
bool rig_told(const struct wal_rig *rig, uint64_t index, uint64_t term, size_t size);

/* True if wal_read() gives this entry. */
bool rig_reads(struct wal_rig *rig, uint64_t index, uint64_t term, size_t size);

/* Polls, and lets @ms pass in steps of the upkeep. */
void rig_run(struct wal_rig *rig, uint64_t ms);

#endif
