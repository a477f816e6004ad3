/* queue_rules.h - The part of `kathikon queues set` and `show` that handles a queue's dead-letter rule,
 * its limit on waiting jobs and its SQS attributes. */
#ifndef KTH_CLIENT_CLI_JOBS_QUEUE_RULES_H
#define KTH_CLIENT_CLI_JOBS_QUEUE_RULES_H

#include "client/cli/cli.h"
#include "client/lib/calls/queue_rules.h"
#include "rpc/sqs/format/queue_command.h"

/* The values of RULE_FLAGS. */
struct rule_flags {
    uint32_t waiting_max;
    uint32_t visibility_ms;
    uint16_t dead_letter_after;
    const char *dead_letter_queue;
};
extern struct rule_flags rule_flags;

/* clang-format off */
#define RULE_FLAGS                                                                            \
    {"waiting-max", "N", "reject new jobs while this many are waiting (0: no limit)",         \
     .number = {INTO(rule_flags.waiting_max), 0, UINT32_MAX}},                                \
    {"dead-letter-queue", "QUEUE", "move jobs that keep failing to this queue",               \
     .text = &rule_flags.dead_letter_queue},                                                  \
    {"dead-letter-after", "N", "move a job after this many failed attempts (0: never)",       \
     .number = {INTO(rule_flags.dead_letter_after), 0, UINT16_MAX}},                         \
    {"visibility-timeout", "DURATION", "how long a received SQS message stays hidden",        \
     .ms = {INTO(rule_flags.visibility_ms), 0, SQS_VISIBILITY_S_MAX * 1000ull}}
/* clang-format on */

/* Returns the KTH_RULE_ bits of the flags that were given. */
uint32_t rules_mask(const struct cli *cli);

/* Changes the rules of the queue cli->argv[0], and returns the exit code. */
int rules_set(const struct cli *cli);

/* Prints a usage error if SQS does not allow --visibility-timeout or the queue's name. Returns the
 * exit code. */
int visibility_check(const struct cli *cli);

/* Applies --visibility-timeout as CreateQueue does if the queue is unused, and otherwise as
 * SetQueueAttributes does. Returns the exit code. */
int visibility_set(const struct cli *cli);

/* Prints the visibility timeout, unless SQS clients cannot use the queue @name. */
void visibility_print(const char *name, const struct queue_attributes *rules);

/* Warns if jobs would be discarded before the dead-letter rule applies. */
void rules_warn(const struct queue_attributes *rules, const struct kth_queue_settings *settings);

/* Prints the rules that are set, and the SQS attributes and tags. */
void rules_print(const struct queue_attributes *rules);

#endif
