/* payload.h - LZ4 compression of job arguments.
 *
 * The cluster treats arguments as opaque. Producers compress them into one LZ4 block if that saves
 * space, and readers decompress them. Thread-safe. */
#ifndef KTH_RPC_CLIENT_VALUES_PAYLOAD_H
#define KTH_RPC_CLIENT_VALUES_PAYLOAD_H

#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/command/command.h"

#define PAYLOAD_PACK_MIN 512u /* Arguments up to this size are not compressed. */

/* Compresses @args into @to, which must hold args.size bytes. Returns the size of the block, or 0
 * if compression would save less than an eighth. */
size_t payload_pack(struct slice args, void *to);

/* Compresses the arguments of @spec into @memory if that saves space. For arguments above
 * PAYLOAD_PACK_MIN, @memory must have spare capacity for their size. */
void payload_pack_spec(struct job_spec *spec, struct buffer *memory);

/* Returns the uncompressed size of @args. @raw is the original size that was stored with a
 * compressed block, or 0 if @args is not compressed. */
static inline size_t payload_size(struct slice args, uint32_t raw)
{
    return raw == 0 ? args.size : raw;
}

/* Decompresses or copies @args into @to, which must hold payload_size() bytes. Returns false if the
 * block is damaged or has the wrong size. @raw must not exceed KTH_ARGS_MAX. */
bool payload_unpack(struct slice args, uint32_t raw, void *to);

#endif
