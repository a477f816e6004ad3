/* payload_faults.h - Requests extra snapshots, pins snapshots as a backup does, and flips bits and
 * destroys sectors in the payload files of running nodes. A payload is damaged only while every node
 * has an intact copy, so it can always be repaired in the end. Some seeds also damage every copy of a
 * payload, and undo that after a while. */
#ifndef KTH_TESTS_SIM_FAULTS_PAYLOAD_FAULTS_H
#define KTH_TESTS_SIM_FAULTS_PAYLOAD_FAULTS_H

#include "node/replica/payloads/ref_list.h"
#include "tests/support/cluster_mem.h"
#include "tests/support/prng.h"

struct sim;

struct payload_faults {
    struct prng prng;
    struct ref_list damaged;    /* Every payload that was damaged on some node, sorted. */
    struct ref_list lost;       /* The payloads that are damaged on every node at present. */
    struct ref_list bad_blocks; /* Every block that got a bad sector on some node. */
    /* An injected read error may have kept a leader from sending an unknown payload. */
    bool read_failed;
    /* The newest snapshot by which each node has swept early. A crash can make the node forget it. */
    uint64_t swept_index[CLUSTER_NODES_MAX + 1];
    struct {
        uint64_t node; /* 0 if no backup is running. */
        uint64_t life; /* A restart of the node ends the backup. */
    } backup;
};

void payload_faults_start(struct sim *sim, uint64_t seed);
void payload_faults_release(struct payload_faults *faults);
void payload_faults_on_turn(struct sim *sim, uint64_t id);

/* Runs until every node has finished its sweep and its repairs, or until that takes too long. */
void payload_faults_settle(struct sim *sim);

#endif
