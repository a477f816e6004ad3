#include "node/replica/cluster/removal.h"

#include "node/replica/replica_internal.h"
#include "node/storage/marker_file.h"

#define RETRY_MS 1000u

bool replica_is_outside(const struct replica *r)
{
    return r->fence.is_set || r->removed || (r->removal.has_marker && !replica_is_current(r));
}

enum kth_status removal_load(struct replica *r, struct error *err)
{
    return marker_exists(r->options.disk, MARKER_REMOVED, &r->removal.has_marker, err);
}

void removal_run(struct replica *r)
{
    struct removal *removal = &r->removal;
    struct error err;
    bool is_due = removal->has_marker ? replica_is_current(r) : r->removed;
    if (!is_due || r->failed || r->now.mono_ms < removal->retry_ms) return;
    enum kth_status status = removal->has_marker
                                 ? marker_remove(r->options.disk, MARKER_REMOVED, &err)
                                 : marker_create(r->options.disk, MARKER_REMOVED, &err);
    if (status == KTH_OK) {
        removal->has_marker = !removal->has_marker;
    } else if (status == KTH_ERR_NOSPACE) {
        removal->retry_ms = r->now.mono_ms + RETRY_MS;
    } else {
        replica_fail(r, &err);
    }
}
