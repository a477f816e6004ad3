/* payload.h - arguments as they travel and rest: one LZ4 block where that makes them smaller.
 *
 * The cluster never looks into them: who enqueues packs, who reads a job unpacks. No I/O, any thread. */
#ifndef KTH_RPC_CLIENT_VALUES_PAYLOAD_H
#define KTH_RPC_CLIENT_VALUES_PAYLOAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"

#define PAYLOAD_PACK_MIN 512u /* smaller ones are left alone */

/* Packs @args into @to, which has room for args.size bytes. Returns the size of the block; 0: it would
 * save less than an eighth, and is not worth it. */
size_t payload_pack(struct slice args, void *to);

/* Bytes that @args are when unpacked: @raw, as it came with them, or their own size if that is 0. */
static inline size_t payload_size(struct slice args, uint32_t raw)
{
    return raw == 0 ? args.size : raw;
}

/* Writes them to @to, which has room for payload_size(). False: the block is damaged, or is not one of
 * that size. Requires: the decoder has bounded @raw. */
bool payload_unpack(struct slice args, uint32_t raw, void *to);

#endif
