#include "raft_fsm/state/reruns.h"

#include "raft_fsm/state/job/job_move.h"

#define LINKS_MAX 4u

/* The value of JOB_OPTION_RERUNS. */
struct links {
    struct kth_id ids[LINKS_MAX]; /* The newest copy is first, and the unused ids are zero. */
};

static_assert(sizeof(struct links) == 64, "job_options.c checks this size");

/* Copies the job's option @kind to @value_out, which must have its size. Returns false if it is absent. */
static bool read_option(const struct job *job, enum job_option kind, void *value_out)
{
    struct slice value;
    if (!job_may_have_options(job) || !job_option_find(job_payload(job).options, kind, &value)) {
        return false;
    }
    memcpy(value_out, value.data, value.size);
    return true;
}

static void write_option(struct fsm *fsm, uint32_t slot, enum job_option kind, struct slice value)
{
    struct job *job = move_edit_begin(fsm, slot);
    retention_count_bytes(fsm, job, -1);
    move_set_option(fsm, job, kind, value);
    retention_count_bytes(fsm, job, 1);
    move_edit_end(fsm, job);
}

static bool read_original(const struct job *copy, struct kth_id *id_out)
{
    return read_option(copy, JOB_OPTION_ORIGINAL, id_out) ||
           read_option(copy, JOB_OPTION_RERUN_OF, id_out);
}

/* Returns the slot of the first original of @copy, or SLOT_NONE. A newer job has only reused the id. */
static uint32_t find_original(const struct fsm *fsm, const struct job *copy)
{
    struct kth_id id;
    uint32_t slot = read_original(copy, &id) ? job_table_find(&fsm->jobs, &id) : SLOT_NONE;
    if (slot == SLOT_NONE) return SLOT_NONE;
    const struct job *original = job_at(&fsm->jobs, slot);
    return original->state != JOB_GONE && original->seq < copy->seq ? slot : SLOT_NONE;
}

/* Returns the slot of the job @id if it is a copy of the job in slot @original, or else SLOT_NONE. */
static uint32_t find_copy(const struct fsm *fsm, uint32_t original, const struct kth_id *id)
{
    uint32_t slot = job_table_find(&fsm->jobs, id);
    bool is_copy = slot != SLOT_NONE && find_original(fsm, job_at(&fsm->jobs, slot)) == original;
    return is_copy ? slot : SLOT_NONE;
}

/* Returns the number of the job's links. */
static uint32_t read_links(const struct fsm *fsm, uint32_t slot, struct links *links_out)
{
    uint32_t count = 0;
    if (!read_option(job_at(&fsm->jobs, slot), JOB_OPTION_RERUNS, links_out)) return 0;
    while (count < LINKS_MAX && !kth_id_is_zero(&links_out->ids[count])) {
        count++;
    }
    return count;
}

/* Replaces the links of the job in @slot, and releases the copies that it no longer names. */
static void set_links(struct fsm *fsm, uint32_t slot, const struct links *links)
{
    struct links old;
    uint32_t count = read_links(fsm, slot, &old);
    size_t size = kth_id_is_zero(&links->ids[0]) ? 0 : sizeof(*links);
    write_option(fsm, slot, JOB_OPTION_RERUNS, slice_of(links, size));
    for (uint32_t i = 0; i < count; i++) {
        retention_rerun_changed(fsm, &old.ids[i]);
    }
}

void reruns_add(struct fsm *fsm, uint32_t copy, uint32_t of)
{
    struct kth_id first;
    if (read_original(job_at(&fsm->jobs, of), &first)) {
        of = find_original(fsm, job_at(&fsm->jobs, of));
        if (of == SLOT_NONE) return;
        write_option(fsm, copy, JOB_OPTION_ORIGINAL, slice_of(first.bytes, KTH_ID_BYTES));
    }
    struct links old;
    struct links links = {{job_at(&fsm->jobs, copy)->id}};
    uint32_t kept = 1;
    for (uint32_t i = 0, count = read_links(fsm, of, &old); i < count && kept < LINKS_MAX; i++) {
        uint32_t slot = find_copy(fsm, of, &old.ids[i]);
        /* A linked copy that is missing had completed. The new copy may have reused its id, so the
         * original's id, which no copy has, takes its place. */
        bool is_missing = slot == SLOT_NONE || slot == copy;
        uint8_t state = is_missing ? KTH_JOB_COMPLETED : job_at(&fsm->jobs, slot)->state;
        if (state == KTH_JOB_COMPLETED) {
            links.ids[kept++] = is_missing ? job_at(&fsm->jobs, of)->id : old.ids[i];
            /* An older copy counts again only if an operator deletes this one. */
            if (is_missing || !fsm_has(fsm, FEATURE_INTENDED_EFFECTS)) break;
        }
        if (state < KTH_JOB_COMPLETED && kept < LINKS_MAX - 1) links.ids[kept++] = old.ids[i];
    }
    set_links(fsm, of, &links);
}

void reruns_forget_copies(struct fsm *fsm, uint32_t slot)
{
    static const struct links none;
    struct links old;
    if (read_links(fsm, slot, &old) > 0) set_links(fsm, slot, &none);
}

static void unlink_copy(struct fsm *fsm, const struct job *copy)
{
    uint32_t original = reruns_original(fsm, copy);
    if (original == SLOT_NONE) return;
    struct links old;
    struct links links = {0};
    for (uint32_t i = 0, kept = 0, count = read_links(fsm, original, &old); i < count; i++) {
        if (!kth_id_equal(&old.ids[i], &copy->id)) links.ids[kept++] = old.ids[i];
    }
    set_links(fsm, original, &links);
}

void reruns_forget_if_failed(struct fsm *fsm, uint32_t slot)
{
    const struct job *copy = job_at(&fsm->jobs, slot);
    if (copy->state != KTH_JOB_COMPLETED) unlink_copy(fsm, copy);
}

void reruns_forget_deleted(struct fsm *fsm, uint32_t slot)
{
    if (fsm_has(fsm, FEATURE_INTENDED_EFFECTS)) unlink_copy(fsm, job_at(&fsm->jobs, slot));
}

uint32_t reruns_newest(const struct fsm *fsm, uint32_t slot)
{
    struct links links;
    for (uint32_t i = 0, count = read_links(fsm, slot, &links); i < count; i++) {
        uint32_t copy = find_copy(fsm, slot, &links.ids[i]);
        if (copy == SLOT_NONE || !job_is_finished(job_at(&fsm->jobs, copy))) return SLOT_NONE;
        if (job_at(&fsm->jobs, copy)->state == KTH_JOB_COMPLETED) return copy;
    }
    return slot;
}

uint32_t reruns_original(const struct fsm *fsm, const struct job *copy)
{
    struct links links;
    uint32_t slot = find_original(fsm, copy);
    uint32_t count = slot == SLOT_NONE ? 0 : read_links(fsm, slot, &links);
    for (uint32_t i = 0; i < count; i++) {
        if (kth_id_equal(&links.ids[i], &copy->id)) return slot;
    }
    return SLOT_NONE;
}
