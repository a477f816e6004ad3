#include "tests/sim/oracle.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "node/replica/replica_internal.h"
#include "raft_fsm/base/assert.h"
#include "tests/model/compare.h"
#include "tests/sim/sim.h"

void witness_init(struct witness *witness, const struct fsm_options *options)
{
    *witness = (struct witness){.fact_count = 1};
    witness->whole = fsm_new(options);
    KTH_ASSERT(witness->whole != NULL);
    payload_store_mem_init(&witness->payloads);
    fsm_use_store(witness->whole, &witness->payloads.store);
    witness->model = model_new(options);
    buffer_init(&witness->results, SIZE_MAX);
    buffer_init(&witness->expected, SIZE_MAX);
    buffer_init(&witness->entry, SIZE_MAX);
}

void witness_release(struct witness *witness)
{
    fsm_free(witness->whole);
    payload_store_mem_release(&witness->payloads);
    free(witness->entries);
    free(witness->facts);
    model_free(witness->model);
    buffer_release(&witness->results);
    buffer_release(&witness->expected);
    buffer_release(&witness->entry);
}

static void *grow(void *memory, size_t count, size_t size)
{
    void *grown = realloc(memory, count * size);
    KTH_ASSERT(grown != NULL);
    return grown;
}

static struct witness_entry *entry_add(struct witness *witness, uint64_t index)
{
    if (index >= witness->entry_capacity) {
        uint64_t capacity = witness->entry_capacity == 0 ? 4096 : witness->entry_capacity * 2;
        witness->entries = grow(witness->entries, capacity, sizeof(*witness->entries));
        witness->entry_capacity = capacity;
    }
    return &witness->entries[index];
}

static void fact_add(struct witness *witness, const struct fact *fact)
{
    if (witness->fact_count >= witness->fact_capacity) {
        witness->fact_capacity = witness->fact_capacity == 0 ? 4096 : witness->fact_capacity * 2;
        witness->facts = grow(witness->facts, witness->fact_capacity, sizeof(*witness->facts));
    }
    struct witness_fact *to = &witness->facts[witness->fact_count];
    to->command_hash = XXH3_64bits(fact->bytes.data, fact->bytes.size);
    to->result_hash = XXH3_64bits(fact->result_bytes.data, fact->result_bytes.size);
    to->index = fact->index;
    uint32_t *bucket = &witness->buckets[to->command_hash % WITNESS_BUCKETS];
    to->next = *bucket;
    *bucket = witness->fact_count++;
}

uint64_t witness_find(const struct witness *witness, struct slice command, struct slice result,
                      uint64_t after)
{
    uint64_t command_hash = XXH3_64bits(command.data, command.size);
    uint64_t result_hash = XXH3_64bits(result.data, result.size);
    uint64_t found = 0;
    for (uint32_t i = witness->buckets[command_hash % WITNESS_BUCKETS]; i != 0;) {
        const struct witness_fact *fact = &witness->facts[i];
        if (fact->index <= after) break; /* the later ones come first */
        if (fact->command_hash == command_hash && fact->result_hash == result_hash) {
            found = fact->index;
        }
        i = fact->next;
    }
    return found;
}

const struct schedule_row *witness_schedule(const struct witness *witness, struct slice name)
{
    for (unsigned i = 0; i < witness->model->schedule_count; i++) {
        const struct model_schedule *schedule = &witness->model->schedules[i];
        if (!schedule->deleted && slice_equal(schedule->row.name, name)) return &schedule->row;
    }
    return NULL;
}

bool witness_is_held(const struct witness *witness, struct slice queue)
{
    const struct model_queue *found = model_queue_find(witness->model, queue);
    if (found == NULL) return false;
    if (found->throttled_until_ms != 0) return true;
    const struct kth_queue_settings *settings = &found->settings;
    return settings->paused != 0 || settings->executing_max != 0 || settings->rate_count != 0;
}

/* ---- One entry ---- */

uint64_t witness_hash(uint8_t type, struct slice payload)
{
    return XXH3_64bits_withSeed(payload.data, payload.size, type);
}

/* Applies the command alone to the model, with the clocks of its log entry. */
static void ask_the_rules(struct sim *sim, const struct entry_header *header,
                          const struct fact *fact)
{
    struct witness *witness = &sim->witness;
    struct entry_header alone = *header;
    uint8_t bytes[ENTRY_HEADER_BYTES];
    alone.count = 1;
    entry_encode_header(bytes, &alone);
    buffer_clear(&witness->entry);
    buffer_put(&witness->entry, bytes, sizeof(bytes));
    buffer_put(&witness->entry, fact->bytes.data, fact->bytes.size);
    buffer_clear(&witness->expected);
    (void)model_apply(witness->model, buffer_slice(&witness->entry), &witness->expected);
    if (compare_results(fact->result_bytes, buffer_slice(&witness->expected))) return;
    sim_fail(sim, "I26", "entry %llu: a result is not what the rules of the job model make it",
             (unsigned long long)fact->index);
}

static void apply_commands(struct sim *sim, uint64_t index, struct slice payload)
{
    struct witness *witness = &sim->witness;
    buffer_clear(&witness->results);
    enum kth_status status = fsm_apply(witness->whole, index, payload, &witness->results);
    struct entry_header header;
    struct reader commands;
    struct reader results;
    if (status != KTH_OK || entry_decode(payload, &header, &commands) != KTH_OK) {
        sim_fail(sim, "I23", "entry %llu is malformed", (unsigned long long)index);
        return;
    }
    checks_clock(sim, index, &header);
    if (header.count == 0) (void)model_apply(witness->model, payload, &witness->expected);
    reader_init(&results, buffer_slice(&witness->results));
    for (uint32_t i = 0; i < header.count; i++) {
        struct fact fact = {.index = index,
                            .wall_ms = fsm_wall_ms(witness->whole),
                            .lease_ms = fsm_lease_ms(witness->whole)};
        if (command_split(&commands, &fact.bytes) != KTH_OK ||
            result_split(&results, &fact.result_bytes) != KTH_OK ||
            result_decode(fact.result_bytes, &fact.result) != KTH_OK) {
            sim_fail(sim, "I23", "entry %llu: a command or result cannot be split off",
                     (unsigned long long)index);
            break;
        }
        fact.decoded = command_decode(fact.bytes, &fact.command, NULL) == KTH_OK;
        fact_add(witness, &fact);
        checks_fact(sim, &fact);
        ask_the_rules(sim, &header, &fact);
        book_follow(sim, &fact);
    }
}

void witness_apply(struct sim *sim, const struct wal_entry *found)
{
    struct witness *witness = &sim->witness;
    KTH_ASSERT(found->index == witness->applied + 1);
    struct witness_entry *entry = entry_add(witness, found->index);
    entry->term = found->term;
    entry->hash = witness_hash(found->type, found->payload);
    if (found->type == RAFT_COMMAND) apply_commands(sim, found->index, found->payload);
    entry = &witness->entries[found->index];
    entry->digest = fsm_digest(witness->whole);
    entry->events = witness->model->event_count;
    witness->applied = found->index;
    cluster_mix(sim->cluster, entry->digest);
}

/* ---- One node ---- */

static bool entry_read(struct replica *r, uint64_t index, struct wal_entry *entry_out,
                       uint8_t **owned_out)
{
    const struct log_entry *cached = log_cache_find(&r->log, index);
    struct error err;
    *owned_out = NULL;
    if (cached == NULL) {
        enum kth_status status = wal_read(r->wal, index, entry_out, owned_out, &err);
        /* This read can hit an injected error that is meant for the node, and occurs only once. */
        if (status == KTH_ERR_IO) status = wal_read(r->wal, index, entry_out, owned_out, &err);
        return status == KTH_OK;
    }
    *entry_out = (struct wal_entry){
        .index = index, .term = cached->term, .type = cached->type, .payload = cached->payload};
    return true;
}

void witness_look(struct sim *sim, uint64_t id)
{
    struct replica *r = cluster_replica(sim->cluster, id);
    struct witness *witness = &sim->witness;
    if (r->fsm == NULL || replica_is_loading(r)) return;
    while (witness->applied < r->applied_index && cluster_fault(sim->cluster) == NULL) {
        struct wal_entry entry;
        uint8_t *owned;
        if (!entry_read(r, witness->applied + 1, &entry, &owned)) return;
        witness_apply(sim, &entry);
        free(owned);
    }
    if (r->applied_index > 0 && r->applied_index <= witness->applied) checks_node(sim, id, r);
}
