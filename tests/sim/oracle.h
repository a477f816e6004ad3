/* oracle.h - Records the committed log, taking each entry when the first node applies it.
 *
 * The oracle (struct witness) applies the log to a separate state machine that is never restored
 * from a snapshot, and the nodes' digests are compared with its digests. It also applies each
 * command to the model in tests/model, which must produce the same results and state (I26). The
 * model gives the checkers each job's state before and after every command. */
#ifndef KTH_TESTS_SIM_ORACLE_H
#define KTH_TESTS_SIM_ORACLE_H

#include <stdint.h>

#include "raft_fsm/command/result.h"
#include "raft_fsm/fsm.h"
#include "tests/model/model.h"
#include "tests/support/payload_store_mem.h"

struct sim;
struct wal_entry;

struct fact { /* one command of the log, and what it came to */
    uint64_t index;
    uint64_t wall_ms; /* the replicated clocks then */
    uint64_t lease_ms;
    struct slice bytes;
    struct command command;
    bool decoded; /* false: no valid command */
    struct slice result_bytes;
    struct result_header result;
};

struct witness_entry {
    uint64_t term;
    uint64_t hash;
    uint64_t digest; /* of the state after it; 0: not seen */
    uint64_t events; /* that had happened by then */
};

struct witness_fact { /* for finding the entry that answers a call */
    uint64_t command_hash;
    uint64_t result_hash;
    uint64_t index;
    uint32_t next; /* with a hash in the same bucket, earlier; 0: none */
};

#define WITNESS_BUCKETS 8192u

struct witness {
    struct fsm *whole;
    struct payload_store_mem payloads;
    struct model *model; /* the rules once more, as naive as can be */
    uint64_t applied;    /* index of the last entry */
    struct witness_entry *entries;
    uint64_t entry_capacity;
    struct witness_fact *facts;
    uint32_t fact_count;
    uint32_t fact_capacity;
    uint32_t buckets[WITNESS_BUCKETS];
    struct buffer results;
    struct buffer expected;
    struct buffer entry;
};

void witness_init(struct witness *witness, const struct fsm_options *options);
void witness_release(struct witness *witness);

/* As in witness_entry.hash. */
uint64_t witness_hash(uint8_t type, struct slice payload);

/* Applies the entry after the last one, and shows it to the checkers. */
void witness_apply(struct sim *sim, const struct wal_entry *entry);

/* After a turn of node @id. */
void witness_look(struct sim *sim, uint64_t id);

/* The first entry after @after in which a command with these bytes had this result; 0: none. */
uint64_t witness_find(const struct witness *witness, struct slice command, struct slice result,
                      uint64_t after);

/* The schedule as the log has it; NULL: there is none. */
const struct schedule_row *witness_schedule(const struct witness *witness, struct slice name);

/* True if a setting or a throttle of the queue may hold its jobs back. */
bool witness_is_held(const struct witness *witness, struct slice queue);

#endif
