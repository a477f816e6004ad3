/* test_wal_crash.c - Tests that the log opens after a crash at any point, with every
 * acknowledged entry. */
#include "tests/support/sanitizers.h"
#include "tests/unit/node/storage/wal_script.h"

#define LOG_TEST(name) RIG_TEST(name, NULL, NULL)

static const enum disk_mem_tear tears[] = {DISK_MEM_KEEP_ALL, DISK_MEM_KEEP_NONE,
                                           DISK_MEM_KEEP_SOME, DISK_MEM_KEEP_SOME};

/* The same work, with the power failing in its 1st, 2nd, 3rd ... call. Sanitizers take every 7th. */
LOG_TEST(a_crash_at_any_call_loses_nothing_that_was_acknowledged)
{
    for (uint64_t n = 1; n <= 400; n += SANITIZED ? 7 : 1) {
        for (size_t t = 0; t < 4; t++) {
            struct script *script = script_new(5);
            if (n > 30) { /* The first calls create the directory. */
                assert_int_equal(rig_open(script->rig), KTH_OK);
                script_work(script, 1);
            }
            disk_mem_power_off_at(script->rig->mem, n);
            bool opened = script->rig->wal != NULL || rig_open(script->rig) == KTH_OK;
            if (opened) script_work(script, 600);
            prng_init(&script->prng, n * 4 + t);
            script_crash(script, tears[t], false);
            script_free(script);
        }
    }
}

/* One data directory survives many crashes, some of them during recovery from the previous one. */
LOG_TEST(crash_after_crash_the_log_is_whole)
{
    for (uint64_t seed = 1; seed <= iterations(60, 10); seed++) {
        struct script *script = script_new(seed * 1000);
        assert_int_equal(rig_open(script->rig), KTH_OK);
        for (unsigned round = 0; round < 12; round++) {
            script_work(script, 50);
            disk_mem_power_off_at(script->rig->mem, 1 + script_random(script, 60));
            script_work(script, 200);
            script_crash(script, tears[script_random(script, 4)], round % 3 == 2);
        }
        script_free(script);
    }
}

/* Case C61: a process that is killed loses nothing that it wrote, and starts every time. */
LOG_TEST(c61_killed_a_thousand_times_it_starts_a_thousand_times)
{
    struct script *script = script_new(61);
    assert_int_equal(rig_open(script->rig), KTH_OK);
    for (unsigned round = 0; round < iterations(1000, 150); round++) {
        if (wal_last_index(script->rig->wal) > 3500 || script->step_count > 18000) {
            script_free(script);
            script = script_new(61 + round);
            assert_int_equal(rig_open(script->rig), KTH_OK);
        }
        disk_mem_power_off_at(script->rig->mem, 1 + script_random(script, 20));
        script_work(script, 60);
        script_crash(script, DISK_MEM_KEEP_ALL, false);
    }
    script_free(script);
}

/* Case C63: all that was not synced is gone, and nothing of it had been acknowledged. */
LOG_TEST(c63_a_power_failure_drops_what_was_not_synced_and_nothing_else)
{
    for (uint64_t seed = 1; seed <= iterations(200, 30); seed++) {
        struct script *script = script_new(seed);
        assert_int_equal(rig_open(script->rig), KTH_OK);
        script_work(script, 30 + (unsigned)script_random(script, 200));
        uint64_t op = script->rig->op_durable;
        size_t acknowledged = op == 0 ? 0 : script->op_steps[op];
        script_crash(script, DISK_MEM_KEEP_NONE, false);
        assert_int_equal(script->step_count, acknowledged);
        script_free(script);
    }
}

LOG_TEST(an_unfinished_write_is_cut_noted_and_written_over)
{
    bool noted = false;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct wal_rig *rig = rig_new();
        assert_int_equal(rig_open(rig), KTH_OK);
        (void)rig_append(rig, 1, 1, 3000);
        (void)disk_mem_poll(rig->mem);
        (void)rig_append(rig, 2, 1, 9000);
        disk_mem_power_off_at(rig->mem, 2); /* in the sync: some of it was written */
        (void)disk_mem_poll(rig->mem);
        assert_int_equal(rig->fatal_count, 1);
        rig_power_cycle(rig, DISK_MEM_KEEP_SOME, seed);
        assert_int_equal(rig_open(rig), KTH_OK);
        assert_true(rig->told_last == 1 || rig_told(rig, 2, 1, 9000));
        if (rig->told_last == 1) {
            assert_true(rig->note_count <= 1); /* nothing of it may have been written */
            noted = noted || rig->note_count == 1;
        }
        (void)rig_append(rig, rig->told_last + 1, 2, 10);
        rig_close(rig);
        assert_int_equal(rig_open(rig), KTH_OK);
        assert_int_equal(rig->note_count, 0);
        assert_true(rig_told(rig, rig->told_last, 2, 10));
        rig_free(rig);
    }
    assert_true(noted);
}

/* After a sync that failed the page cache may show what is not on the disk; recovery must not trust
 * it: what it accepts without a mark it writes again. */
LOG_TEST(what_no_mark_vouches_for_is_written_again)
{
    struct wal_rig *rig = rig_new();
    assert_int_equal(rig_open(rig), KTH_OK);
    (void)disk_mem_poll(rig->mem);
    (void)rig_append(rig, 1, 1, 3000);
    disk_mem_fail_at(rig->mem, 2, KTH_ERR_IO);
    (void)disk_mem_poll(rig->mem);
    assert_int_equal(rig->fatal_count, 1);
    rig_close(rig);
    uint64_t before = disk_mem_calls(rig->mem);
    assert_int_equal(rig_open(rig), KTH_OK);
    assert_int_equal(rig->told_last, 1);
    assert_true(disk_mem_calls(rig->mem) - before >= 2);
    rig_power_cycle(rig, DISK_MEM_KEEP_NONE, 1);
    assert_int_equal(rig_open(rig), KTH_OK);
    assert_true(rig_told(rig, 1, 1, 3000));
    rig_free(rig);
}

/* A process that is killed leaves names that are there but not durable; the next one must not build
 * on them. */
LOG_TEST(a_kill_and_then_a_power_failure_lose_no_segment)
{
    for (uint64_t n = 1; n <= 12; n++) {
        struct wal_rig *rig = rig_new();
        assert_int_equal(rig_open(rig), KTH_OK);
        disk_mem_power_off_at(rig->mem, n); /* while the spare segment is made */
        (void)disk_mem_poll(rig->mem);
        rig_power_cycle(rig, DISK_MEM_KEEP_ALL, 0);
        assert_int_equal(rig_open(rig), KTH_OK);
        for (uint64_t i = 1; i <= 12; i++) {
            while (!wal_idle(rig->wal)) {
                (void)disk_mem_poll_one(rig->mem, DISK_LANE_WRITER);
                if (wal_free_bytes(rig->wal) > 10000) break;
                (void)disk_mem_poll_one(rig->mem, DISK_LANE_POOL);
            }
            (void)rig_append(rig, i, 1, 9000);
        }
        while (disk_mem_poll_one(rig->mem, DISK_LANE_WRITER)) {
        }
        assert_int_equal(rig->op_durable, 12);
        rig_power_cycle(rig, DISK_MEM_KEEP_NONE, 0);
        assert_int_equal(rig_open(rig), KTH_OK);
        assert_int_equal(rig->told_last, 12);
        rig_free(rig);
    }
}
