/* corpus_peer_main.c - Writes the seed corpus of fuzz_peer into a directory: each kind of valid
 * frame (alone, without its header, and in a stream), and malformed inputs that have broken
 * other decoders. The output is deterministic and is stored in tests/fuzz/corpus/peer. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/peers/peer_codec.h"
#include "tests/unit/node/peers/samples.h"

#define BYTES_MAX 8192u

struct draft {
    uint8_t bytes[BYTES_MAX];
    size_t size;
};

static void add(struct draft *draft, const void *bytes, size_t size)
{
    if (size > BYTES_MAX - draft->size) abort();
    memcpy(draft->bytes + draft->size, bytes, size);
    draft->size += size;
}

static void add_byte(struct draft *draft, unsigned byte)
{
    uint8_t one = (uint8_t)byte;
    add(draft, &one, 1);
}

static bool save(const char *folder, const char *name, const char *kind, const struct draft *draft)
{
    char path[4096];
    int used = snprintf(path, sizeof(path), "%s/%s_%s", folder, name, kind);
    FILE *file = used > 0 && (size_t)used < sizeof(path) ? fopen(path, "wb") : NULL;
    if (file == NULL) return false;
    bool written = fwrite(draft->bytes, 1, draft->size, file) == draft->size;
    return fclose(file) == 0 && written;
}

static bool save_samples(const char *folder, const struct sample *samples, size_t count)
{
    struct draft stream = {.size = 0};
    bool saved = true;
    add_byte(&stream, 2);
    add_byte(&stream, 29); /* pieces of 30 bytes */
    for (size_t i = 0; i < count; i++) {
        const struct sample *sample = &samples[i];
        struct draft whole = {.size = 0};
        struct draft payload = {.size = 0};
        add_byte(&whole, 0);
        add(&whole, sample->frame, sample->size);
        add_byte(&payload, 1);
        add_byte(&payload, sample->frame[8] - 1u); /* its type */
        add(&payload, sample->frame + PEER_HEADER_BYTES, sample->size - PEER_HEADER_BYTES);
        add(&stream, sample->frame, sample->size);
        saved = saved && save(folder, sample->name, "frame", &whole) &&
                save(folder, sample->name, "payload", &payload);
    }
    return saved && save(folder, "all", "stream", &stream);
}

static bool save_malformed(const char *folder, const struct sample *samples)
{
    struct draft draft = {.size = 0};
    uint8_t number[8];
    put_u64(number, (uint64_t)1 << 63);
    add_byte(&draft, 2); /* a header with a length of 2^63 */
    add_byte(&draft, 254);
    add(&draft, samples[0].frame, 4);
    add(&draft, number, 8);
    add(&draft, samples[0].frame, 24);
    if (!save(folder, "length_2_63", "stream", &draft)) return false;

    draft.size = 0;
    add_byte(&draft, 1); /* a vote of 8 bytes */
    add_byte(&draft, PEER_FRAME_RAFT - 1);
    add(&draft, "\x03\0\0\0\0\0\0\0", 8);
    if (!save(folder, "vote_8_bytes", "payload", &draft)) return false;

    draft.size = 0;
    add_byte(&draft, 3); /* a configuration of 1000 servers, with one */
    add_byte(&draft, 1);
    put_u64(number, 1000);
    add(&draft, number, 8);
    put_u64(number, 1);
    add(&draft, number, 8);
    add(&draft, "a:1\0\x01\0\0\0", 7);
    return save(folder, "servers_1000", "configuration", &draft);
}

int main(int argc, char **argv)
{
    struct sample samples[SAMPLES_MAX];
    if (argc != 2) {
        (void)fprintf(stderr, "usage: %s FOLDER\n", argv[0]);
        return 2;
    }
    size_t count = samples_make(samples);
    bool saved = save_samples(argv[1], samples, count) && save_malformed(argv[1], samples);
    samples_free(samples, count);
    if (!saved) (void)fprintf(stderr, "cannot write to '%s'\n", argv[1]);
    return saved ? 0 : 1;
}
