/* term_writer.h - Writes the Raft term and vote in the background.
 *
 * A disk that hangs must not block the event loop, so the writer thread stores both values. Until
 * they are durable, the node sends no Raft message and writes no log entry, because either could
 * depend on them. It also starts no election, and takes no snapshot of an entry of the new term. */
#ifndef KTH_NODE_REPLICA_LOG_TERM_WRITER_H
#define KTH_NODE_REPLICA_LOG_TERM_WRITER_H

#include "node/storage/term_vote.h"

struct replica;

struct term_writer {
    bool busy;
    struct disk_work work;
    /* While `busy` is set, these fields belong to the writer thread. */
    struct term_vote stored;
    uint64_t term;
    uint64_t voted_for;
    enum kth_status status;
    struct error err;
};

/* Starts to store libraft's current term and vote. r->term_vote has them once they are durable. */
void term_writer_update(struct replica *r);

#endif
