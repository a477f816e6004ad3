/* samples.h - One valid frame of each kind, for the peer tests and the fuzzer's corpus. */
#ifndef KTH_TESTS_UNIT_NODE_PEERS_SAMPLES_H
#define KTH_TESTS_UNIT_NODE_PEERS_SAMPLES_H

#include <stddef.h>
#include <stdint.h>

#define SAMPLE_FROM 7u /* the node that sends them */
#define SAMPLE_TO   9u
#define SAMPLES_MAX 16u

struct sample {
    const char *name;
    uint8_t *frame; /* malloc()ed */
    size_t size;
};

/* Fills in the samples and returns their number; free each frame. */
size_t samples_make(struct sample samples[SAMPLES_MAX]);
void samples_free(struct sample samples[SAMPLES_MAX], size_t count);

/* Computes size and checksum of the header anew, after a change of the payload. Requires: size is
 * at least PEER_HEADER_BYTES. */
void sample_seal(uint8_t *frame, size_t size);

#endif
