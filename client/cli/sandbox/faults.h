/* faults.h - The faults that the proxy applies, and the counters of their effects. */
#ifndef KTH_CLIENT_CLI_SANDBOX_FAULTS_H
#define KTH_CLIENT_CLI_SANDBOX_FAULTS_H

#include <stdint.h>

struct faults {
    uint32_t delay_ms; /* Added to each round trip. */
    bool mute;
    bool twice;
    bool freeze; /* A node is frozen. */
};

struct fault_counts {
    uint64_t delayed;      /* Requests. */
    uint64_t lost;         /* Responses. */
    uint64_t repeated;     /* Jobs. */
    uint64_t ran_again;    /* Repeated jobs whose second completion has arrived. */
    uint64_t skipped;      /* Jobs that `twice` left alone, because they could not run again. */
    uint64_t while_frozen; /* Requests and handshakes that began while a node was frozen. */
};

#endif
