#include "raft_fsm/base/containers/key_hash.h"

#include "raft_fsm/base/word_hash.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

static uint64_t secrets[2] = {WORD_HASH_A, WORD_HASH_D};

void key_hash_set_secret(const uint64_t secret[2])
{
    secrets[0] = secret[0];
    secrets[1] = secret[1];
}

/* Multiplies the two halves of the id after mixing each with the secret. Collisions cannot be
 * predicted without the secret. */
uint64_t key_hash_id(const struct kth_id *id)
{
    __extension__ typedef unsigned __int128 wide;
    wide product = (wide)(word_at(id->bytes) ^ secrets[0]) * (word_at(id->bytes + 8) ^ secrets[1]);
    return word_hash_mix((uint64_t)product ^ (uint64_t)(product >> 64));
}

uint64_t key_hash_text(struct slice text)
{
    return XXH3_64bits_withSeed(text.data, text.size, secrets[0]);
}
