/* control.h - Data shared by the chaos test and the shim in each node: a control page, and an
 * undo log (the "diary") of unsynced writes.
 *
 * Both processes map the page, and the shim rereads its fields on every call. The test reads the
 * undo log after the node has died (power_loss.h). */
#ifndef KTH_TESTS_CHAOS_SHIM_CONTROL_H
#define KTH_TESTS_CHAOS_SHIM_CONTROL_H

#include <stdatomic.h>
#include <stdint.h>

/* Holds the path of the control page. The undo log is at that path plus ".diary", and removed
 * files are kept in the directory at that path plus ".graves". */
#define SHIM_VARIABLE "KTH_CHAOS_SHIM"
#define SHIM_DIARY    ".diary"
#define SHIM_GRAVES   ".graves"

struct shim_control {
    _Atomic int64_t wall_step_ms;   /* added to the wall clock */
    _Atomic uint32_t mono_step_ms;  /* Added to the monotonic clock, so it may only grow. */
    _Atomic uint32_t sync_us;       /* each sync takes so much longer */
    _Atomic uint32_t write_us;      /* and each write */
    _Atomic uint32_t write_failure; /* errno of writes; 0: they succeed */
    _Atomic uint32_t sync_failure;  /* errno of syncs */
    _Atomic uint32_t failures_left; /* so many calls fail; UINT32_MAX: all from now on */
    _Atomic uint32_t diary;     /* not 0: what is not synced can be lost (set before the start) */
    _Atomic uint32_t loaded;    /* not 0: a node has the library */
    _Atomic uint32_t sync_lies; /* not 0: a sync does nothing and says that it did */
    _Atomic uint32_t holes;     /* The number of holes that the node has punched. */
    _Atomic uint32_t disk_mb_per_s; /* If not 0, the bandwidth of each node's disk (bandwidth.h). */
};

enum diary_kind {
    DIARY_WRITE = 1, /* the bytes that were there before follow */
    DIARY_CUT,       /* a file was made shorter or longer; what was cut off follows */
    DIARY_SYNC,      /* all of the file up to `until` is durable */
    DIARY_CREATE,    /* `name` is new */
    DIARY_REMOVE,    /* `name` is gone; its grave is called by its number */
    DIARY_RENAME, /* `name` became `to`, which had been there if `file` is not 0: the grave's number */
    /* A hole was punched, and the old bytes follow. Like a name, a hole is durable after a sync of the
     * directory, which commits the file system's journal. */
    DIARY_HOLE,
    DIARY_FOLDER, /* all names up to `until` are durable */
};

#define DIARY_NAME_MAX 64u

struct diary_entry {
    uint32_t kind;
    uint32_t bytes; /* that follow */
    uint64_t number;
    uint64_t file; /* inode; graves: number */
    uint64_t offset;
    uint64_t size; /* of the file before it */
    uint64_t until;
    uint64_t written; /* length of the write */
    char name[DIARY_NAME_MAX];
    char to[DIARY_NAME_MAX];
};

#endif
