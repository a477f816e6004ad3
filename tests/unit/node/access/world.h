/* world.h - A fixture with one job, schedule and batch in each of the queues a and b, and
 * callers with arbitrary permissions. */
#ifndef KTH_TESTS_UNIT_NODE_ACCESS_WORLD_H
#define KTH_TESTS_UNIT_NODE_ACCESS_WORLD_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/access/caller.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "raft_fsm/fsm.h"
#include "tests/support/test.h"

#define WORLD_MS 1700000000000u

extern struct fsm *world;

/* Creates an empty state machine at feature level @level. world_teardown() frees it. */
void world_start(uint32_t level);

int world_setup(void **state);
int world_teardown(void **state);

/* Applies @command, which is released, and returns its result, valid until the next call. */
struct slice world_apply(struct buffer *command);

/* The ids of what is in queue @queue ('a' or 'b'); nothing has that of 'x'. */
struct kth_id world_job(char queue);
struct kth_id world_batch(char queue);

/* Encoded rights, as "claim,manage:mail.* inspect:*"; or "cluster", or "". */
void world_rights(const char *text, struct buffer *rights_out, uint8_t *count_out);

/* Makes or changes a user; @token 0: none, else one byte of its hash. */
void world_user(const char *name, const char *rights, uint8_t token);

/* A caller of that name, who is to be freed. */
struct caller *world_caller(const char *name);

#endif
