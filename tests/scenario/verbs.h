/* verbs.h - The commands of the scenario language. */
#ifndef KTH_TESTS_SCENARIO_VERBS_H
#define KTH_TESTS_SCENARIO_VERBS_H

#include "world.h"

/* Appends the command in @words to the open log entry. Returns false if @verb is unknown. */
bool verb_encode(struct world *world, const char *verb, struct words *words);

/* Takes by=JOB, a member of a batch that is worked on; without it: nobody. */
struct batch_member_lease take_insider(struct world *world, struct words *words);

/* Takes batch=BATCH and appends the option that makes a job its member; NULL: it was not given. */
const struct named *take_member(struct world *world, struct words *words, struct buffer *options);

/* Takes args=TEXT, or args_size=N [packed=N]: with the latter as one LZ4 block that begins with so many literals, so
 * that the same args can be packed in several ways. */
void take_args(struct words *words, struct job_spec *spec);

/* Takes group=KEY [limit=N] [ordered] [rate=N/5s] and [expires_at=TIME] [expires_in=5s], and appends
 * their options. */
void take_rules(struct world *world, struct words *words, struct buffer *options);

/* verbs_schedule.c: schedule, delete_schedule, fire. */
void put_schedule(struct world *world, struct words *words);
void put_delete_schedule(struct world *world, struct words *words);
void put_fire(struct world *world, struct words *words);

/* verbs_batch.c: batch, close, delete_batch, cancel_batch. */
void put_batch(struct world *world, struct words *words);
void put_close(struct world *world, struct words *words);
void put_delete_batch(struct world *world, struct words *words);
void put_cancel_batch(struct world *world, struct words *words);

/* Reads the words tag=TEXT meta=TEXT key=TEXT [until=start|done|5s] [replace] into @block. */
void take_options(struct words *words, struct buffer *block);

#endif
