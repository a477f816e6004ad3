/* term_vote.h - Durable storage for Raft's current term and vote.
 *
 * Both values must be durable before the node sends a message that depends on them. They are
 * written and synced to two files in turn, meta-a and meta-b. If a crash tears one file or the disk
 * damages it, the other file still has the last values that the node acted on. Any other
 * inconsistency is an error, because a node that forgets its vote could vote twice. All functions
 * block, and only one thread may use a struct at a time. */
#ifndef KTH_NODE_STORAGE_TERM_VOTE_H
#define KTH_NODE_STORAGE_TERM_VOTE_H

#include "node/interfaces/disk.h"

struct term_vote {
    struct disk *disk;
    uint64_t counter; /* Number of writes so far; 0 if the files do not exist yet. */
    uint64_t term;
    uint64_t voted_for; /* Node id, or 0 if this node has not voted in this term. */
};

/* Reads both files and repairs a damaged, missing or outdated copy. A directory with neither file
 * yields term 0. Returns KTH_ERR_CORRUPT if neither file is valid or the files contradict each
 * other, and KTH_ERR_VERSION for a newer format. Fills @term_vote only on success. */
enum kth_status term_vote_open(struct term_vote *term_vote, struct disk *disk, struct error *err);

/* Writes and syncs the term and vote, and updates @term_vote on success. @term must be at least
 * term_vote->term. Any error is fatal for the node. */
enum kth_status term_vote_write(struct term_vote *term_vote, uint64_t term, uint64_t voted_for,
                                struct error *err);

#endif
