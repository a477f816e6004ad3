/* word_hash.h - A fast hash of fixed-size records, used for the state digest.
 *
 * Every release must compute the same digest. Release 0.1.0 hashed a fixed number of 8-byte
 * words at the start of each record, exactly as laid out in memory, with explicit zeroed
 * padding. Never insert, move or remove a field among those words. Add new fields at the end of
 * the struct, where they are hashed separately and only if they are nonzero. See
 * raft_fsm/snapshot/README.md for the other steps that a new field requires.
 *
 * Each job state transition computes several of these hashes, so speed matters. The hash uses
 * four independent accumulators and costs one addition and one multiplication per word. Changing
 * any single word always changes the hash, and accidental collisions have a probability of
 * 2^-64. The hash is not cryptographic, because an attacker who can forge records can also forge
 * the digest. */
#ifndef KTH_RAFT_FSM_BASE_WORD_HASH_H
#define KTH_RAFT_FSM_BASE_WORD_HASH_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define WORD_HASH_A 0x9e3779b185ebca87u /* The XXH64 primes: odd, with about half their bits set. */
#define WORD_HASH_B 0xc2b2ae3d27d4eb4fu
#define WORD_HASH_C 0x165667b19e3779f9u
#define WORD_HASH_D 0x85ebca77c2b2ae63u

static inline uint64_t word_at(const uint8_t *at)
{
    uint64_t word;
    memcpy(&word, at, sizeof(word));
    return word;
}

/* Returns @hash mixed so that its upper half depends on all of its bits. */
static inline uint64_t word_hash_mix(uint64_t hash)
{
    hash = (hash ^ (hash >> 32)) * WORD_HASH_C;
    return hash ^ (hash >> 29);
}

/* Returns the hash of the @count 8-byte words at @data. */
static inline uint64_t word_hash(const void *data, uint32_t count)
{
    const uint8_t *at = data;
    uint64_t a = count;
    uint64_t b = 0;
    uint64_t c = 0;
    uint64_t d = 0;
#pragma GCC unroll 4
    for (; count >= 4; count -= 4, at += 32) {
        a = (a + word_at(at)) * WORD_HASH_A;
        b = (b + word_at(at + 8)) * WORD_HASH_B;
        c = (c + word_at(at + 16)) * WORD_HASH_C;
        d = (d + word_at(at + 24)) * WORD_HASH_D;
    }
    if (count > 0) a = (a + word_at(at)) * WORD_HASH_A;
    if (count > 1) b = (b + word_at(at + 8)) * WORD_HASH_B;
    if (count > 2) c = (c + word_at(at + 16)) * WORD_HASH_C;
    return word_hash_mix((a ^ (b << 21 | b >> 43)) + (c ^ (d << 42 | d >> 22)));
}

/* The offset of the first byte after @member. In a struct without padding, the next field starts
 * there. */
#define OFFSET_AFTER(type, member) (offsetof(type, member) + sizeof(((type *)0)->member))

/* Mixes the fields that were added to @record after release 0.1.0 into @hash, and returns the new
 * hash. Those fields start at byte @from and end at byte @size. Zero words are skipped, so a state
 * that does not use the new fields keeps its old digest. */
static inline uint64_t word_hash_added(uint64_t hash, const void *record, size_t from, size_t size)
{
    const uint8_t *at = record;
    for (size_t place = from; place < size; place += 8) {
        uint64_t word = word_at(at + place);
        if (word != 0) hash = word_hash_mix((hash ^ word) + (place - from + 1) * WORD_HASH_A);
    }
    return hash;
}

#endif
