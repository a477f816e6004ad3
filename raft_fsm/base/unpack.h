/* unpack.h - A deterministic LZ4 block decoder for untrusted input.
 *
 * The decoder in liblz4 is not deterministic for corrupt input. The library version and the
 * previous contents of memory affect which blocks liblz4 rejects, and what it outputs for a match
 * offset of 0. Replicas must get identical results, so they use this decoder instead. */
#ifndef KTH_RAFT_FSM_BASE_UNPACK_H
#define KTH_RAFT_FSM_BASE_UNPACK_H

#include "raft_fsm/base/bytes.h"

/* Decompresses @block into @to. Returns false unless @block is valid and expands to exactly @size
 * bytes. After a failure, the contents of @to are undefined. Thread-safe. */
bool unpack(struct slice block, uint8_t *to, size_t size);

#endif
