#include "raft_fsm/base/hashed_id.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

struct kth_id hashed_id(struct slice of, uint64_t seed)
{
    struct kth_id id;
    XXH128_hash_t hash = XXH3_128bits_withSeed(of.data, of.size, seed);
    put_u64(id.bytes, hash.low64);
    put_u64(id.bytes + 8, hash.high64);
    id.bytes[6] = (uint8_t)((id.bytes[6] & 0x0f) | 0x80);
    id.bytes[8] = (uint8_t)((id.bytes[8] & 0x3f) | 0x80);
    return id;
}

bool hashed_id_is_v8(const struct kth_id *id)
{
    return (id->bytes[6] & 0xf0) == 0x80 && (id->bytes[8] & 0xc0) == 0x80;
}
