#include "node/service/node_time.h"

#include <time.h>

static uint64_t clock_ms(clockid_t clock)
{
    struct timespec now = {0};
    (void)clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

struct replica_time node_time(void)
{
    return (struct replica_time){
        .mono_ms = clock_ms(CLOCK_MONOTONIC),
        .wall_ms = clock_ms(CLOCK_REALTIME),
    };
}
