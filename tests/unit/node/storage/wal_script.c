#include "tests/unit/node/storage/wal_script.h"

#include <stdlib.h>

struct script *script_new(uint64_t seed)
{
    struct script *script = calloc(1, sizeof(*script));
    assert_non_null(script);
    script->rig = rig_new();
    prng_init(&script->prng, seed);
    script->term = 1;
    return script;
}

void script_free(struct script *script)
{
    rig_free(script->rig);
    free(script);
}

uint64_t script_random(struct script *script, uint64_t below)
{
    return prng_below(&script->prng, below);
}

static struct script_step *step_add(struct script *script)
{
    assert_in_range(script->step_count, 0, SCRIPT_STEPS_MAX - 1);
    return &script->steps[script->step_count++];
}

static void append_some(struct script *script)
{
    struct wal *wal = script->rig->wal;
    uint64_t index = wal_last_index(wal) + 1;
    uint64_t first = wal_first_index(wal);
    if (script_random(script, 12) == 0 && index > first) {
        /* Not below what was compacted: those entries were committed. */
        uint64_t low = script->keep_index > first ? script->keep_index : first;
        if (low < index) index = low + script_random(script, index - low);
        script->term++;
    }
    size_t count = 1 + (size_t)script_random(script, RIG_APPEND_MAX);
    size_t sizes[RIG_APPEND_MAX];
    size_t total = 0;
    for (size_t i = 0; i < count; i++) {
        sizes[i] = (size_t)script_random(script, script_random(script, 6) == 0 ? 12000 : 900);
        total += sizes[i] + WAL_RECORD_OVERHEAD;
    }
    if (wal_free_bytes(wal) < total || index + count >= RIG_ENTRIES_MAX) return;
    for (size_t i = 0; i < count; i++) {
        *step_add(script) =
            (struct script_step){.index = index + i, .term = script->term, .size = sizes[i]};
    }
    uint64_t op = rig_append_many(script->rig, index, script->term, sizes, count);
    script->op_steps[op] = script->step_count;
}

static void reset(struct script *script)
{
    struct wal *wal = script->rig->wal;
    uint64_t index = wal_last_index(wal) + 1 + script_random(script, 5);
    if (index >= RIG_ENTRIES_MAX) return;
    *step_add(script) = (struct script_step){.index = index, .size = SCRIPT_RESET};
    uint64_t op = wal_reset(wal, index);
    script->op_steps[op] = script->step_count;
    script->keep_index = index;
}

static void compact(struct script *script)
{
    struct wal *wal = script->rig->wal;
    uint64_t last = wal_last_index(wal);
    if (last == 0) return;
    uint64_t index = last - script_random(script, last < 20 ? last : 20) + 1;
    if (index <= script->keep_index) return;
    script->keep_index = index;
    wal_compact(wal, index);
}

void script_work(struct script *script, unsigned count)
{
    struct wal_rig *rig = script->rig;
    for (unsigned i = 0; i < count && !disk_mem_is_off(rig->mem); i++) {
        uint64_t choice = script_random(script, 100);
        if (choice < 55) {
            append_some(script);
        } else if (choice < 75) {
            (void)disk_mem_poll_one(rig->mem, DISK_LANE_WRITER);
        } else if (choice < 85) {
            (void)disk_mem_poll_one(rig->mem, DISK_LANE_POOL);
        } else if (choice < 90) {
            (void)disk_mem_poll(rig->mem);
        } else if (choice < 96) {
            compact(script);
        } else if (choice < 99) {
            rig->now_ms += 80;
            wal_upkeep(rig->wal, rig->now_ms);
        } else if (script_random(script, 4) == 0) {
            reset(script);
        }
    }
}

bool script_matches(const struct script *script, size_t count)
{
    const struct wal_rig *rig = script->rig;
    static const struct script_step *at[RIG_ENTRIES_MAX]; /* the step that wrote each entry */
    uint64_t first = 1;
    uint64_t last = 0;
    for (size_t i = 0; i < count; i++) {
        const struct script_step *step = &script->steps[i];
        if (step->size == SCRIPT_RESET) {
            first = step->index;
            last = step->index - 1;
        } else {
            last = step->index;
            at[last] = step;
        }
    }
    if (wal_last_index(rig->wal) != last) return false;
    uint64_t found = wal_first_index(rig->wal);
    uint64_t needed = script->keep_index > first ? script->keep_index : first;
    if (needed > last + 1) needed = last + 1;
    if (found > needed) return false;
    if (found < first) return false;
    for (uint64_t index = found; index <= last; index++) {
        if (!rig_told(rig, index, at[index]->term, at[index]->size)) return false;
    }
    return true;
}

void script_crash(struct script *script, enum disk_mem_tear tear, bool nasty)
{
    struct wal_rig *rig = script->rig;
    size_t acknowledged =
        rig->op_durable == 0 ? script->step_base : script->op_steps[rig->op_durable];
    bool alive = !disk_mem_is_off(rig->mem) && rig->wal != NULL;
    if (alive) assert_int_equal(rig->fatal_count, 0);
    rig_power_cycle(rig, tear, prng_u64(&script->prng));
    for (unsigned i = 0; nasty && i < 3; i++) {
        /* The power fails again while the log is being recovered. */
        disk_mem_power_off_at(rig->mem, 1 + script_random(script, 6));
        enum kth_status status = rig_open(rig);
        if (status != KTH_OK) assert_true(disk_mem_is_off(rig->mem));
        rig_power_cycle(rig, DISK_MEM_KEEP_SOME, prng_u64(&script->prng));
    }
    enum kth_status status = rig_open(rig);
    if (status != KTH_OK) print_error("cannot open: %s\n", rig->err.text);
    assert_int_equal(status, KTH_OK);
    size_t count = script->step_count;
    while (!script_matches(script, count)) {
        if (count == acknowledged) {
            print_error("found %llu to %llu, matches no state since step %zu of %zu\n",
                        (unsigned long long)wal_first_index(rig->wal),
                        (unsigned long long)wal_last_index(rig->wal), acknowledged,
                        script->step_count);
        }
        assert_true(count > acknowledged);
        count--;
    }
    script->step_count = count;
    script->step_base = count;
}
