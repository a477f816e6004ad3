/* word_hash.h - the hash of a record, for the digest of the state.
 *
 * A record begins with words of 8 bytes that are written down: release 0.1.0 hashed them as they lie there,
 * padding named and zero, and every release must come to the same digest. So nothing is put between them,
 * moved or taken away. What a later release adds stands at the end of the struct, and is hashed by itself as
 * soon as it is not zero: snapshot/README.md says what else a new field needs.
 *
 * Each move of a job pays for several of these, so it is as cheap as a hash can be: four sums side by
 * side, each word added and multiplied once. Any change of one word changes the hash; two records
 * that were not made for it have the same one with a chance of 2^-64. It is no guard against somebody
 * who forges records: he could forge the digest as well. */
#ifndef KTH_RAFT_FSM_BASE_WORD_HASH_H
#define KTH_RAFT_FSM_BASE_WORD_HASH_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define WORD_HASH_A 0x9e3779b185ebca87u /* odd, half of the bits set: those of XXH64 */
#define WORD_HASH_B 0xc2b2ae3d27d4eb4fu
#define WORD_HASH_C 0x165667b19e3779f9u
#define WORD_HASH_D 0x85ebca77c2b2ae63u

static inline uint64_t word_at(const uint8_t *at)
{
    uint64_t word;
    memcpy(&word, at, sizeof(word));
    return word;
}

/* Stirs @hash, so that its upper half depends on all of it. */
static inline uint64_t word_hash_mix(uint64_t hash)
{
    hash = (hash ^ (hash >> 32)) * WORD_HASH_C;
    return hash ^ (hash >> 29);
}

/* The hash of the @count words of 8 bytes at @data. */
static inline uint64_t word_hash(const void *data, uint32_t count)
{
    const uint8_t *at = data;
    uint64_t a = count;
    uint64_t b = 0;
    uint64_t c = 0;
    uint64_t d = 0;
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

/* Where the field behind @member begins, in a struct without padding. */
#define OFFSET_AFTER(type, member) (offsetof(type, member) + sizeof(((type *)0)->member))

/* @hash with the fields that later releases put into @record, from byte @from to its end at @size. Those that
 * are zero leave no mark: a state that none of them was used in has the digest that it always had. */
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
