/* payload_ref.h - A reference to a payload, which is a job's args stored outside the state.
 *
 * Payloads form one stream of bytes. A payload's address is its offset in that stream. The address
 * is replicated state, so it is the same on every node and never changes. */
#ifndef KTH_RAFT_FSM_BASE_PAYLOAD_REF_H
#define KTH_RAFT_FSM_BASE_PAYLOAD_REF_H

#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/limits.h"

#define PAYLOAD_BYTES_MIN   512u /* Smaller args, counted after compression, stay in the state. */
#define PAYLOAD_REF_BYTES   20u  /* The encoded size: u64 address, u64 hash, u32 size. */
#define PAYLOAD_ADDRESS_MAX ((uint64_t)1 << 60)

struct payload_ref {
    uint64_t address;
    uint64_t hash; /* XXH3-64 of the bytes. */
    uint32_t size;
};

static inline uint64_t payload_ref_end(const struct payload_ref *ref)
{
    return ref->address + ref->size;
}

static inline void payload_ref_encode(const struct payload_ref *ref, uint8_t to[PAYLOAD_REF_BYTES])
{
    put_u64(to, ref->address);
    put_u64(to + 8, ref->hash);
    put_u32(to + 16, ref->size);
}

static inline struct payload_ref payload_ref_decode(const uint8_t from[PAYLOAD_REF_BYTES])
{
    return (struct payload_ref){
        .address = get_u64(from), .hash = get_u64(from + 8), .size = get_u32(from + 16)};
}

/* Returns true if @ref has a possible size and lies in the first @end bytes of the stream. */
static inline bool payload_ref_is_valid(const struct payload_ref *ref, uint64_t end)
{
    return ref->size >= PAYLOAD_BYTES_MIN && ref->size <= KTH_ARGS_MAX && ref->address <= end &&
           ref->size <= end - ref->address;
}

static inline bool payload_ref_equal(const struct payload_ref *a, const struct payload_ref *b)
{
    return a->address == b->address && a->hash == b->hash && a->size == b->size;
}

/* Returns the reference to a payload with these @bytes at @address. */
struct payload_ref payload_ref_of(uint64_t address, struct slice bytes);

/* Returns true if @bytes are the payload that @ref refers to. */
bool payload_ref_matches(const struct payload_ref *ref, struct slice bytes);

/* Returns a hash of all fields. The sum of these hashes identifies a set of references. */
uint64_t payload_ref_fingerprint(const struct payload_ref *ref);

/* Compares two struct payload_ref by address, for qsort() and bsearch(). */
int payload_ref_compare(const void *a, const void *b);

#endif
