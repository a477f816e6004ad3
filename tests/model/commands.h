/* commands.h - Generates log entries of random commands that favor boundary conditions.
 *
 * Ids, sessions and queues come from small pools, so that commands collide. Lease tokens are
 * usually valid, and otherwise stale, foreign or invented. Clocks usually step to the next
 * deadline, or one unit before or after it. Not thread-safe. */
#ifndef KTH_TESTS_MODEL_COMMANDS_H
#define KTH_TESTS_MODEL_COMMANDS_H

#include "tests/model/model.h"
#include "tests/support/prng.h"

struct commands {
    struct prng prng;
    uint64_t ids;     /* jobs made so far: ids are numbered */
    uint64_t wall_ms; /* Time of the next log entry; it may go backward. */
    uint64_t lease_ms;
    uint32_t level;           /* to which the cluster is to rise now */
    unsigned grouped_percent; /* The share of new jobs that have a group. */
    bool crashes_often;       /* Half of the commands are claims and crashes. */
    bool redrives_often;      /* Holders of ordered groups are soon redriven. */
    bool mixes_tasks;         /* Jobs have several tasks, which sessions declare or lack. */
    bool contests_keys;  /* Half of the commands concern a few unique keys and their holders. */
    bool runs_workflows; /* Most commands build, break and repair small workflows. */
    struct buffer last;  /* a command that may be sent once more */
};

void commands_init(struct commands *commands, uint64_t seed);
void commands_release(struct commands *commands);

/* Generates the next log entry into @entry. */
void commands_entry(struct commands *commands, const struct model *model, struct buffer *entry);

/* Appends a command about a schedule. */
void commands_put_schedule(struct commands *commands, const struct model *model, struct buffer *to);

/* Appends a command that contests a unique key, or ends a holder. New jobs get @id and @queue. */
void commands_put_key(struct commands *commands, const struct model *model, struct kth_id id,
                      struct slice queue, struct buffer *to);

/* Appends a command that builds, breaks or repairs a workflow. A new job or batch gets @id. */
void commands_put_workflow(struct commands *commands, const struct model *model, struct kth_id id,
                           struct buffer *to);

/* Appends a command about a user. */
void commands_put_user(struct commands *commands, struct buffer *to);

/* The same about a batch. */
void commands_put_batch(struct commands *commands, const struct model *model, struct buffer *to);

/* Appends a command that adds @spec to a batch on behalf of an executing member. */
void commands_put_add(struct commands *commands, const struct model *model,
                      const struct job_spec *spec, struct buffer *to);

/* The id of a job that the cluster is to make, for a batch or a schedule. */
struct kth_id commands_some_own_id(struct commands *commands, const struct model *model);

/* Options of a job that name a batch; valid until seven more were made. */
struct slice commands_some_member(struct commands *commands, const struct model *model);

struct slice commands_some_group(struct commands *commands);

/* May append a group and an expiry to the options of @spec. The options stay valid for 32 calls. */
void commands_add_rules(struct commands *commands, const struct model *model,
                        struct job_spec *spec);

#endif
