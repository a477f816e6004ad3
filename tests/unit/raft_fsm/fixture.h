/* fixture.h - A state machine with helper calls for the tests in this directory.
 *
 * All invariants are checked after each entry, so every test also exercises fsm_check(). */
#ifndef KTH_TESTS_UNIT_RAFT_FSM_FIXTURE_H
#define KTH_TESTS_UNIT_RAFT_FSM_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "raft_fsm/fsm.h"

#define CLAIMED_MAX 56u
#define START_MS    1700000000000u

struct fixture {
    struct fsm *fsm;
    uint64_t index;
    uint64_t wall_ms; /* the next entry is stamped with these */
    uint64_t lease_ms;
    struct buffer entry; /* commands of the next entry */
    uint32_t count;      /* how many they are */
    struct buffer results;
    struct result_header result; /* the first one of the last entry */
    struct buffer query;
    struct buffer answer;
    bool unchecked; /* leave out fsm_check(): for tests with very many entries */
};

struct claimed {
    uint32_t count;
    struct claimed_job job[CLAIMED_MAX]; /* strings are valid until the next entry */
};

/* cmocka setup and teardown: *state is a fixture with default options. */
int fixture_setup(void **state);
int fixture_teardown(void **state);

struct fixture *fixture_new(const struct fsm_options *options);
void fixture_free(struct fixture *fx);

/* Where the next command is to be encoded. */
struct buffer *fx_next(struct fixture *fx);

/* Applies the gathered commands as one entry; returns the status of the first result. */
enum kth_status fx_apply(struct fixture *fx);

/* Result @index of the last entry. */
struct result_header fx_result(struct fixture *fx, uint32_t index);

void fx_pass(struct fixture *fx, uint64_t ms); /* time goes by on both clocks */

/* A tick; returns how many jobs moved. */
uint32_t fx_tick(struct fixture *fx);

/* Ids made from small numbers. */
struct kth_id fx_id(uint64_t n);

/* A job with the id of @n in queue "default". */
struct job_spec fx_spec(uint64_t n);

/* Enqueues; returns the item's status. */
enum kth_status fx_enqueue(struct fixture *fx, uint64_t n);
enum kth_status fx_enqueue_spec(struct fixture *fx, const struct job_spec *spec);
struct item_result fx_item(struct fixture *fx, uint32_t index); /* of the first result */

/* Opens the session of @n; returns its number. */
uint64_t fx_open(struct fixture *fx, uint64_t n);
uint64_t fx_open_ttl(struct fixture *fx, uint64_t n, uint32_t ttl_ms);

/* Claims from "default"; what was given is in @claimed. */
enum kth_status fx_claim(struct fixture *fx, uint64_t session, uint64_t claim_no, uint32_t count,
                         struct claimed *claimed);
enum kth_status fx_claim_with(struct fixture *fx, const struct command_claim *claim,
                              struct claimed *claimed);

/* Claims one job, which must be there, with a claim number never used before; returns its token. */
uint64_t fx_claim_one(struct fixture *fx, uint64_t session, uint64_t n);

/* A request for one job under a token; the status and, if it is KTH_OK, where the job is now. */
enum kth_status fx_complete(struct fixture *fx, uint64_t n, uint64_t token);
enum kth_status fx_fail(struct fixture *fx, uint64_t n, uint64_t token, const char *reason);
enum kth_status fx_fail_with(struct fixture *fx, const struct command_fail *fail);
enum kth_status fx_retry_in(struct fixture *fx, uint64_t n, uint64_t token, uint64_t delay_ms);
enum kth_status fx_snooze(struct fixture *fx, uint64_t n, uint64_t token, uint64_t delay_ms);
enum kth_status fx_release(struct fixture *fx, uint64_t n, uint64_t token);
enum kth_status fx_extend(struct fixture *fx, uint64_t n, uint64_t token, uint32_t lease_ms);
enum kth_status fx_cancel(struct fixture *fx, uint64_t n, uint8_t flags);
enum kth_status fx_heartbeat(struct fixture *fx, uint64_t session);
enum kth_status fx_end(struct fixture *fx, uint64_t session);
struct moved_result fx_moved(struct fixture *fx);

/* Where the next query is to be encoded. */
struct buffer *fx_query(struct fixture *fx);

/* Asks it; *@body_out is valid until the next question. */
enum kth_status fx_ask(struct fixture *fx, struct slice *body_out);

struct fx_cursor {
    uint8_t bytes[256];
    size_t size;
};

/* Reads a page's last field, its cursor. */
void fx_keep_cursor(struct reader *body, struct fx_cursor *cursor);

/* The job as the outside sees it; it must be there. Valid until the next call. */
const struct kth_job *fx_job(struct fixture *fx, uint64_t n);
uint8_t fx_state(struct fixture *fx, uint64_t n); /* 0: no such job */
struct stats_result fx_stats(struct fixture *fx);

/* Asserts that the invariants hold. */
void fx_check(struct fixture *fx);

/* Writes a snapshot of @fsm to @to. */
void fx_snapshot(struct fsm *fsm, struct buffer *to);

/* These functions extract the records from the chunks of @snapshot, and wrap records in valid
 * chunks. */
void fx_unwrap(struct slice snapshot, struct buffer *records);
void fx_wrap(struct slice records, struct buffer *snapshot);

/* Restores a state machine from @bytes, which must be a valid snapshot. */
struct fsm *fx_restore(const struct fsm_options *options, struct slice bytes);

/* What a restore says to @bytes, which may be anything. */
enum kth_status fx_try_restore(const struct fsm_options *options, struct slice bytes);
/* The same of the state as it is now, which may be a lie. */
enum kth_status fx_judge(struct fsm *fsm);

/* Goes on with the state that a snapshot of this one restores, which is the same. */
void fx_reload(struct fixture *fx);

#endif
