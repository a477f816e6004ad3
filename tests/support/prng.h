/* prng.h - A seeded random number generator that is identical on every machine and compiler.
 *
 * It uses xoshiro256**, seeded with splitmix64, and is for tests only. Every randomized test
 * prints its seed and accepts it as an argument. Not thread-safe. */
#ifndef KTH_TESTS_SUPPORT_PRNG_H
#define KTH_TESTS_SUPPORT_PRNG_H

#include <stddef.h>
#include <stdint.h>

struct prng {
    uint64_t s[4];
};

void prng_init(struct prng *prng, uint64_t seed);

uint64_t prng_u64(struct prng *prng);

/* 0 to @bound - 1, without visible bias. Requires: @bound > 0. */
uint64_t prng_below(struct prng *prng, uint64_t bound);

/* @low to @high, both included. */
uint64_t prng_between(struct prng *prng, uint64_t low, uint64_t high);

/* True in @percent of 100 cases. */
bool prng_percent(struct prng *prng, unsigned percent);

/* A value where limits are: mostly one of @low, @high and their neighbours inside or outside the
 * range (clamped to 0 to UINT64_MAX), else anything between them. */
uint64_t prng_edge(struct prng *prng, uint64_t low, uint64_t high);

void prng_fill(struct prng *prng, void *to, size_t size);

/* The seed that @text gives, or @fallback if it is NULL. Decimal, or hex after 0x; a text that is
 * neither ends the program with a sentence. */
uint64_t prng_seed_parse(const char *text, uint64_t fallback);

#endif
