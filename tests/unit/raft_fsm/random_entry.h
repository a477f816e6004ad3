/* random_entry.h - Generates log entries of random commands, to compare state machines.
 *
 * Most commands have an effect, because ids, sessions and queues come from small pools and lease
 * tokens come from earlier claims. Some tokens are stale, and some commands are deliberately
 * corrupt. */
#ifndef KTH_TESTS_UNIT_RAFT_FSM_RANDOM_ENTRY_H
#define KTH_TESTS_UNIT_RAFT_FSM_RANDOM_ENTRY_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/fsm.h"
#include "tests/support/prng.h"

#define RANDOM_HELD 64u

struct random_entry {
    struct prng prng;
    uint64_t wall_ms;
    uint64_t lease_ms;
    uint32_t jobs;     /* how many different ids are used */
    uint32_t sessions; /* likewise */
    uint64_t claim_no[16];
    struct kth_id held_id[RANDOM_HELD]; /* from earlier claims */
    uint64_t held_token[RANDOM_HELD];
    uint32_t held_count;
    struct buffer bytes; /* the entry */
};

void random_entry_init(struct random_entry *entry, uint64_t seed);
void random_entry_release(struct random_entry *entry);

/* Makes entry->bytes anew, of up to @count_max commands. */
void random_entry_make(struct random_entry *entry, uint32_t count_max);

/* Learns tokens from the @results of the entry. */
void random_entry_learn(struct random_entry *entry, struct slice results);

/* The options that fit these entries: small, so that limits, retention and forgetting happen. */
void random_entry_options(struct fsm_options *options);

#endif
