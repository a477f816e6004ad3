/* fetch.h - Completes the claims and queries whose responses need payloads from disk.
 *
 * A fetch encodes the response and notes the payloads that are missing. A pool thread reads them,
 * and the fetch encodes the response again with those bytes in memory. Damaged payloads are repaired
 * first. If a payload is lost or its repair is slow, a claim snoozes its job and responds with the
 * other jobs. */
#ifndef KTH_NODE_REPLICA_PAYLOADS_FETCH_H
#define KTH_NODE_REPLICA_PAYLOADS_FETCH_H

#include "node/replica/failover/disk_health.h"
#include "node/replica/log/proposal_list.h"
#include "node/replica/payloads/repair.h"

#define FETCHES_MAX       16u /* Most of them wait for a repair, and hold no payloads. */
#define FETCH_READS_MAX   4u  /* Concurrent reads. Each holds the payloads of one response. */
#define FETCH_SNOOZES_MAX 64u /* Jobs that a claim snoozes at once. */

enum fetch_state { FETCH_UNUSED, FETCH_READY, FETCH_READING, FETCH_REPAIRING, FETCH_SNOOZING };

struct payload_fetch {
    struct replica *r;
    enum fetch_state state;
    struct proposal_list client; /* One proposal, or none if the client has cancelled it. */
    bool is_claim;
    uint32_t attempts; /* How often the response was encoded. */
    uint32_t repairs;
    uint64_t start_ms;
    uint32_t wait_ms; /* How long after start_ms a claim stops waiting for a repair. */
    bool is_overdue;  /* The claim has stopped waiting, so repair.lost includes slow repairs. */
    /* The payloads that were read. bytes[i] belongs to refs.at[i], and is NULL if that payload is
     * damaged. A pool thread owns these fields in FETCH_READING. */
    struct ref_list refs;
    const uint8_t **bytes;
    uint8_t *memory;
    bool lacks_resources; /* A read has failed for lack of memory or file descriptors. */
    struct disk_work work;
    struct awaited_work awaited;
    struct repair_request repair; /* Its list of lost payloads lasts as long as the fetch. */
    struct proposal snooze;
};

struct fetches {
    struct proposal_list claims; /* Proposals that wait for a fetch. own.copy holds the request. */
    struct proposal_list queries;
    struct payload_fetch at[FETCHES_MAX];
    uint32_t used;
    uint32_t reading;
    /* The fetch whose response is being encoded, or NULL, and what that response has looked up. */
    struct payload_fetch *current;
    struct ref_list wanted;
    struct ref_list damaged;
    struct fsm_stored_job lost[FETCH_SNOOZES_MAX];
    uint32_t lost_count;
};

/* Returns true if @result must not be delivered, because it needs payloads from disk. */
bool fetch_is_needed(const struct replica *r, struct slice result);

/* Takes over a claim that was applied as @command but whose result needs payloads. */
void fetch_claim(struct replica *r, struct proposal *proposal, struct slice command);

/* Takes over a query, which proposal->own.copy holds. */
void fetch_query(struct replica *r, struct proposal *proposal);

/* Looks for a payload that is not in the tail. See get() in struct fsm_store. */
enum fsm_found fetch_find(struct replica *r, const struct fsm_stored_job *job,
                          const uint8_t **bytes_out);

bool fetch_has_work(
    const struct replica *r); /* Returns true if fetch_run_all() would do anything. */
void fetch_run_all(struct replica *r);
void fetch_check(struct replica *r);    /* Ends overdue waits for repairs. Call periodically. */
void fetch_fail_all(struct replica *r); /* Fails all proposals, because the replica is stopping. */
void fetch_release(struct replica *r);  /* Drops all proposals without calling done(). */

#endif
