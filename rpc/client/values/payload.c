#include "rpc/client/values/payload.h"

#include <lz4.h>
#include <string.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/limits.h"

size_t payload_pack(struct slice args, void *to)
{
    if (args.size <= PAYLOAD_PACK_MIN || args.size > KTH_ARGS_MAX) return 0;
    int room = (int)(args.size - args.size / 8);
    int size = LZ4_compress_default((const char *)args.data, to, (int)args.size, room);
    return size > 0 ? (size_t)size : 0;
}

void payload_pack_spec(struct job_spec *spec, struct buffer *memory)
{
    if (spec->args.size <= PAYLOAD_PACK_MIN || memory->failed) return;
    size_t packed = payload_pack(spec->args, memory->data + memory->size);
    if (packed == 0) return;
    spec->args_raw = (uint32_t)spec->args.size;
    spec->args = slice_of(buffer_grow(memory, packed), packed);
}

bool payload_unpack(struct slice args, uint32_t raw, void *to)
{
    KTH_ASSERT(raw <= KTH_ARGS_MAX);
    KTH_ASSERT(args.size <= KTH_ARGS_MAX);
    if (raw == 0) {
        if (args.size > 0) memcpy(to, args.data, args.size);
        return true;
    }
    int size = LZ4_decompress_safe((const char *)args.data, to, (int)args.size, (int)raw);
    return size >= 0 && (uint32_t)size == raw;
}
