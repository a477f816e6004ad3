/* examples.h - One example of each command, query and result, with a distinct value in every
 * field. */
#ifndef KTH_TESTS_UNIT_RAFT_FSM_COMMAND_EXAMPLES_H
#define KTH_TESTS_UNIT_RAFT_FSM_COMMAND_EXAMPLES_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job.h"
#include "raft_fsm/command/result.h"

struct example {
    const char *name; /* of its file in tests/golden/command */
    void (*encode)(struct buffer *to);
};

extern const struct example command_examples[];
extern const unsigned command_example_count;

/* Whole results, header included. */
extern const struct example result_examples[];
extern const unsigned result_example_count;

/* 16 bytes: @first, then rising. */
struct kth_id example_id(uint8_t first);

/* Jobs of the enqueue example and items of the complete example. */
extern const struct job_spec *example_specs(void);
extern const struct finish_item *example_items(void);
#define EXAMPLE_SPEC_COUNT 2u
#define EXAMPLE_ITEM_COUNT 2u

/* A job with every field set; points to constants. */
void example_job(struct kth_job *job_out);

/* Encodes what was decoded; items of an enqueue and a complete are taken and encoded again. */
void encode_decoded(struct buffer *to, const struct command *command);

#endif
