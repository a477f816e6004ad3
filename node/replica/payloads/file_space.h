/* file_space.h - Measures the disk space that the payload files take, and detects fragmentation.
 *
 * The files also hold the args of removed jobs, in small gaps and in blocks that live payloads
 * share. A measurement runs as a slice of the maintenance, so it never overlaps a sweep's slice. */
#ifndef KTH_NODE_REPLICA_PAYLOADS_FILE_SPACE_H
#define KTH_NODE_REPLICA_PAYLOADS_FILE_SPACE_H

#include <stdint.h>

struct pass_slice;
struct replica;

struct file_space {
    uint64_t bytes;     /* The result of the last measurement. */
    uint64_t durable;   /* The end of the written payloads when that measurement began. */
    uint64_t next_ms;   /* Earliest time for the next measurement, or 0 after a sweep. */
    bool follows_sweep; /* The end of a sweep caused the last measurement. */
    bool has_warned;
};

/* Turns @slice into a measurement and returns true, if one is due. */
bool file_space_prepare(struct replica *r, struct pass_slice *slice);

/* Returns true if the files take more than twice the size of their payloads, or more than this
 * node's payload_max. */
bool file_space_is_fragmented(const struct replica *r);

/* Logs a warning if removed args take more space than the disk has left. Call this after a
 * measurement, if the sweeps have freed all that they can. */
void file_space_warn(struct replica *r);

#endif
