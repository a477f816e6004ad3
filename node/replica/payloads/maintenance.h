/* maintenance.h - The background passes over the newest snapshot's manifest.
 *
 * The sweep frees the space of the payloads that the manifest does not list. The scrub verifies the
 * payloads that it does list, and has damaged ones repaired. A recheck (recheck.h) takes the
 * place of the scrub while it has work.
 *
 * The sweep skips small gaps. If the files stay fragmented (file_space.h), a fine sweep frees those
 * too. It can take long, so it gives way to the next sweep.
 *
 * All work in short slices, one slice at a time, so the scrub never mistakes a new hole for damage.
 * A pass remembers only an address, so a newer snapshot takes over where the older one stopped. */
#ifndef KTH_NODE_REPLICA_PAYLOADS_MAINTENANCE_H
#define KTH_NODE_REPLICA_PAYLOADS_MAINTENANCE_H

#include "node/replica/payloads/file_space.h"
#include "node/replica/payloads/repair.h"
#include "node/storage/payloads/manifest.h"
#include "node/storage/payloads/payload_files.h"

#define GAP_BYTES_SHORT 4096u /* The smallest gap for a fine sweep, or on a short disk. */

/* One slice of a pass. A pool thread owns this struct while the slice runs. */
struct pass_slice {
    enum kth_status (*run)(struct pass_slice *slice, struct manifest *manifest);
    struct payload_files files;
    bool is_recheck;
    bool is_fine_sweep;
    bool is_measurement;      /* The slice only sets `bytes` to the disk space of the files. */
    uint64_t index;           /* The snapshot to use. */
    uint64_t address;         /* Where the slice starts. The slice advances this field. */
    bool is_last;             /* Set by the slice if it reached the end of the manifest. */
    uint64_t gap_bytes_min;   /* The sweep leaves smaller gaps alone. */
    bool lacks_holes;         /* Set by the sweep if the file system cannot punch holes. */
    uint64_t bytes;           /* How many bytes the scrub has read. */
    struct ref_list *damaged; /* The scrub adds damaged payloads to this list. */
    enum kth_status status;
    struct error err;
};

struct sweep {
    bool is_running;
    uint64_t address;
    uint64_t index;         /* The newest snapshot when the last pass began, or 0 to sweep again. */
    uint64_t applied_index; /* The last applied entry when the current slice began. */
    uint64_t slice_ms;      /* Earliest time for the next slice. */
};

struct maintenance {
    bool busy;
    struct disk_work work;
    struct pass_slice slice;
    uint64_t retry_ms;     /* Earliest time for a slice after a failed one. */
    uint64_t pinned_index; /* See replica_pin_snapshot(). */
    bool lacks_holes;      /* The node has logged that it cannot punch holes. */
    struct sweep sweep;
    struct sweep fine_sweep;
    /* The last sweep left the files fragmented, and the next was due at once. */
    bool is_fine_overdue;
    struct file_space space;
    struct {
        bool is_running;
        bool is_repairing;
        uint64_t address;
        uint64_t end;        /* The pass ends at this address. */
        uint64_t slice_ms;   /* Earliest time for the next slice. */
        uint64_t pass_ms;    /* Earliest time for the next pass. */
        uint64_t connect_ms; /* The first pass waits for the members until this time. */
        struct repair_request repair;
    } scrub;
};

void maintenance_run(struct replica *r); /* Starts the next slice if one is due. */
void maintenance_sweep_again(struct replica *r);

/* Returns true until the sweep has freed the payloads that the newest snapshot omits. */
bool maintenance_sweep_is_pending(const struct replica *r);
void maintenance_scrub_soon(struct replica *r);
/* If the finished @request got no copy of some payloads, logs that and scrubs again soon. */
void maintenance_report_lost(struct replica *r, const struct repair_request *request);
void maintenance_release(struct replica *r);

/* passes.c: the work of one slice, on a pool thread. */
enum kth_status sweep_slice(struct pass_slice *slice, struct manifest *manifest);
enum kth_status scrub_slice(struct pass_slice *slice, struct manifest *manifest);

#endif
