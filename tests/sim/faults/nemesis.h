/* nemesis.h - Starts and ends the plan's faults at times drawn from the seed. */
#ifndef KTH_TESTS_SIM_FAULTS_NEMESIS_H
#define KTH_TESTS_SIM_FAULTS_NEMESIS_H

#include <stdint.h>

#include "tests/sim/plan.h"
#include "tests/support/cluster_mem.h"
#include "tests/support/membership_churn.h"
#include "tests/support/prng.h"

struct sim;

#define PAGE_BYTES 4096u

struct page_past { /* a page as it was some time ago */
    uint64_t node; /* 0: none */
    char name[DISK_NAME_MAX];
    uint64_t offset;
    size_t size;
    uint8_t bytes[PAGE_BYTES];
};

struct clock_hours { /* the clock of a leader that is hours off */
    uint64_t node;
    uint64_t life; /* of that node, when it began */
    int64_t ms;    /* how far; 0: it is right */
    bool excused;  /* a node that starts with a wrong clock may have nobody to ask */
};

struct nemesis {
    struct sim *sim;
    struct prng prng;
    bool over;
    uint64_t damaged; /* a bit for each node whose files were damaged, or whose disk failed */
    uint64_t outside; /* those that the peace does not reach yet */
    uint64_t counts[SIM_FAULT_COUNT];
    unsigned damage_kind; /* of files: one a seed, for some are there sooner than others */
    struct page_past past;
    struct keeper keeper;
    bool end_waits;   /* a log is to lose its end as soon as it can */
    uint32_t clogs;   /* links that are still to be stopped */
    uint32_t strobes; /* jumps that a clock still makes */
    uint64_t strobe_node;
    int64_t strobe_ms;
    struct clock_hours hours;
    uint64_t hung_until_ms; /* When the last disk that hangs resumes. */
    uint64_t duplicate;     /* The running duplicate (see cluster_duplicate()), or 0. */
};

/* Faults begin after a moment in which the cluster is founded. */
void nemesis_start(struct nemesis *nemesis, struct sim *sim, uint64_t seed);

/* Heals a majority, which must then do all the work. Nodes whose files were damaged stay as they are or are rebuilt,
 * some others stay cut off, deaf, mute or slow, and those that stand still go on when their time comes. */
void nemesis_end(struct nemesis *nemesis);

/* Heals the others too. */
void nemesis_reunite(struct nemesis *nemesis);

/* Call repeatedly after the faults end. Starts healthy nodes that are down, such as one that was
 * still stopping. Also advances the clocks to the log's time, which a newly applied entry may
 * have moved. */
void nemesis_keep_peace(struct nemesis *nemesis);

uint64_t nemesis_any_node(struct nemesis *nemesis);

/* The leader as often as any other, for what happens to it matters most. */
uint64_t nemesis_victim(struct nemesis *nemesis);

/* disk_hangs.c */
void disks_hang(struct nemesis *nemesis);

/* empty_nodes.c. One duplicate runs at a time, and it keeps running when the other faults end. */
void duplicate_start(struct nemesis *nemesis);
void duplicate_stop(struct nemesis *nemesis);
/* Makes the first nodes standbys, wipes them, and starts them with settings that name only those
 * nodes, as if the others had been added later. All nodes must be healthy voters. */
void reinstall_initial_members(struct nemesis *nemesis);

/* clocks.c */
void clocks_jump(struct nemesis *nemesis);
void clocks_jump_hours(struct nemesis *nemesis);
void clocks_drift(struct nemesis *nemesis);
void clocks_set(struct nemesis *nemesis); /* to the log's, once there is peace */

/* disk_corruption.c: does something to one of the files of node @id, whose power fails first, if it has it and @tear is not
 * NULL. False: there was nothing to do it to. */
bool damage_node(struct sim *sim, struct prng *prng, uint64_t id, const enum disk_mem_tear *tear,
                 const struct page_past *past);

/* The same file: kills node @id, whose disk loses the end of what it had synced of the log. To the others it looks like
 * one that did not get that far yet, so it does so only while a majority without it has all of that. False: not now. */
bool damage_end(struct sim *sim, uint64_t id);

/* Notes some page of the node as it is now. */
void damage_remember(struct sim *sim, struct prng *prng, uint64_t id, struct page_past *past_out);

#endif
