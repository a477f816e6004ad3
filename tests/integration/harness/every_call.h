/* every_call.h - A table of every library call that contacts the cluster, with its
 * postconditions, so that tests can run each call during a fault. */
#ifndef KTH_TESTS_INTEGRATION_HARNESS_EVERY_CALL_H
#define KTH_TESTS_INTEGRATION_HARNESS_EVERY_CALL_H

#include <kathikon/kathikon.h>

enum need { /* what is there before the call */
            NOTHING,
            WAITING, /* a job that waits */
            CLAIMED,
            COMPLETED,
            DISCARDED,
            QUEUE, /* an empty one */
            SCHEDULE,
            BATCH, /* an open one */
            ENDED_BATCH,
};

struct one {
    const struct subject *subject;
    struct kth_client *client;
    char queue[40]; /* also the name of its schedule */
    struct kth_id id;
    uint64_t token;
    struct kth_id copy; /* of a job that was run again */
};

struct subject {
    const char *name; /* of the function, without kth_ */
    enum need need;
    enum kth_status (*call)(struct one *one);
    uint8_t state; /* of the job after it; 0: there is none */
};

extern const struct subject subjects[];
extern const size_t subject_count;

/* Makes what the call needs, in the queue of its own. Requires: subject, client, queue and id are set. */
void one_prepare(struct one *one);

#endif
