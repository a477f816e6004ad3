/* check.h - The invariant checkers, one per file. Each calls sim_fail() on a violation, and none
 * trusts the state machine. I26 alone checks the rules of the job model; the other checkers may
 * take job states from the oracle. */
#ifndef KTH_TESTS_SIM_CHECK_CHECK_H
#define KTH_TESTS_SIM_CHECK_CHECK_H

#include <stddef.h>
#include <stdint.h>

#include "tests/sim/history.h"
#include "tests/sim/job_registry.h"
#include "tests/sim/oracle.h"

struct replica;
struct sim;

/* Every function may be NULL. */
struct checker {
    const char *name; /* of the invariant */
    size_t bytes;     /* of its memory, zero at first */
    /* Called at the start of a log entry with these clocks. */
    void (*clock)(struct sim *sim, void *self, uint64_t index, const struct entry_header *header);
    /* One command; the book and the model stand before it. */
    void (*fact)(struct sim *sim, void *self, const struct fact *fact);
    /* A client has the answer to a call, or gave it up. */
    void (*call)(struct sim *sim, void *self, const struct call *call);
    /* After a turn of node @id, which has applied no more than the witness. */
    void (*node)(struct sim *sim, void *self, uint64_t id, const struct replica *r);
    /* Every second or so. */
    void (*watch)(struct sim *sim, void *self);
    /* All faults are over, all work is done, all nodes have caught up. */
    void (*end)(struct sim *sim, void *self);
    void (*release)(void *self);
};

#define CHECKERS_MAX 32u

struct checks {
    void *selves[CHECKERS_MAX];
};

void checks_init(struct checks *checks);
void checks_release(struct checks *checks);
void checks_clock(struct sim *sim, uint64_t index, const struct entry_header *header);
void checks_fact(struct sim *sim, const struct fact *fact);
void checks_call(struct sim *sim, const struct call *call);
void checks_node(struct sim *sim, uint64_t id, const struct replica *r);
void checks_watch(struct sim *sim);
void checks_end(struct sim *sim);

/* i23_no_crash.c: checks the waitpid() status of a seed's process. @reported is true if the
 * process reported a result. On a violation, describes it in @fault and returns false. */
bool check_i23_no_crash(int wait_status, bool reported, char *fault, size_t fault_size);

extern const struct checker check_i01_no_lost_job;
extern const struct checker check_i02_no_phantom;
extern const struct checker check_i08_expiry;
extern const struct checker check_i09_no_early_expiry;
extern const struct checker check_i11_clocks;
extern const struct checker check_i12_schedules;
extern const struct checker check_i16_linear;
extern const struct checker check_i16_log_order;
extern const struct checker check_i17_events;
extern const struct checker check_i17_reads;
extern const struct checker check_i18_same_state;
extern const struct checker check_i19_snapshot;
extern const struct checker check_i20_counters;
extern const struct checker check_i21_liveness;
extern const struct checker check_i22_committed;
extern const struct checker check_i24_bounded;
extern const struct checker check_i25_rights;
extern const struct checker check_i26_rules;
extern const struct checker check_i35_groups;
extern const struct checker check_i32_checkpoints;
extern const struct checker check_i28_payloads_stored;
extern const struct checker check_i29_payloads_served;
extern const struct checker check_i30_payloads_kept;
extern const struct checker check_i31_payloads_repaired;
extern const struct checker check_i34_payloads_bounded;
extern const struct checker check_i33_payloads_off_loop;
extern const struct checker check_i36_one_cluster;
extern const struct checker check_i37_members;
extern const struct checker check_i38_level;
extern const struct checker check_i39_resumes;

#endif
