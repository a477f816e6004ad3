#include "raft_fsm/state/reruns.h"

#include "raft_fsm/state/job/job_move.h"

/* The value of JOB_OPTION_RERUNS. */
struct links {
    struct kth_id newest;
    struct kth_id earlier;
};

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

/* Replaces the links of the job in @slot, and releases the copies that it no longer names. */
static void set_links(struct fsm *fsm, uint32_t slot, const struct links *old, struct links links)
{
    size_t size = kth_id_is_zero(&links.newest) ? 0 : sizeof(links);
    write_option(fsm, slot, JOB_OPTION_RERUNS, slice_of(&links, size));
    retention_rerun_changed(fsm, &old->newest);
    retention_rerun_changed(fsm, &old->earlier);
}

void reruns_add(struct fsm *fsm, uint32_t copy, uint32_t of)
{
    struct kth_id first;
    struct links old = {.newest = {{0}}};
    if (read_original(job_at(&fsm->jobs, of), &first)) {
        of = find_original(fsm, job_at(&fsm->jobs, of));
        if (of == SLOT_NONE) return;
        write_option(fsm, copy, JOB_OPTION_ORIGINAL, slice_of(first.bytes, KTH_ID_BYTES));
    }
    (void)read_option(job_at(&fsm->jobs, of), JOB_OPTION_RERUNS, &old);
    uint32_t last = find_copy(fsm, of, &old.newest);
    /* A copy that is linked but missing had completed. The new copy may have reused its id. */
    bool has_completed =
        last == SLOT_NONE || last == copy || job_at(&fsm->jobs, last)->state == KTH_JOB_COMPLETED;
    set_links(
        fsm, of, &old,
        (struct links){job_at(&fsm->jobs, copy)->id, has_completed ? old.newest : old.earlier});
}

void reruns_forget_copies(struct fsm *fsm, uint32_t slot)
{
    struct links old;
    if (!read_option(job_at(&fsm->jobs, slot), JOB_OPTION_RERUNS, &old)) return;
    set_links(fsm, slot, &old, (struct links){.newest = {{0}}});
}

void reruns_forget_if_failed(struct fsm *fsm, uint32_t slot)
{
    struct links old;
    const struct job *copy = job_at(&fsm->jobs, slot);
    uint32_t original = copy->state == KTH_JOB_COMPLETED ? SLOT_NONE : find_original(fsm, copy);
    if (original != SLOT_NONE &&
        read_option(job_at(&fsm->jobs, original), JOB_OPTION_RERUNS, &old) &&
        kth_id_equal(&old.newest, &copy->id)) {
        set_links(fsm, original, &old, (struct links){.newest = old.earlier});
    }
}

uint32_t reruns_newest(const struct fsm *fsm, uint32_t slot)
{
    struct links links;
    if (!read_option(job_at(&fsm->jobs, slot), JOB_OPTION_RERUNS, &links)) return slot;
    uint32_t copy = find_copy(fsm, slot, &links.newest);
    if (copy != SLOT_NONE && job_at(&fsm->jobs, copy)->state > KTH_JOB_COMPLETED) {
        if (kth_id_is_zero(&links.earlier)) return slot;
        copy = find_copy(fsm, slot, &links.earlier);
    }
    bool has_result = copy != SLOT_NONE && job_at(&fsm->jobs, copy)->state == KTH_JOB_COMPLETED;
    return has_result ? copy : SLOT_NONE;
}

uint32_t reruns_original(const struct fsm *fsm, const struct job *copy)
{
    struct links links;
    uint32_t slot = find_original(fsm, copy);
    if (slot == SLOT_NONE || !read_option(job_at(&fsm->jobs, slot), JOB_OPTION_RERUNS, &links)) {
        return SLOT_NONE;
    }
    bool is_linked =
        kth_id_equal(&links.newest, &copy->id) || kth_id_equal(&links.earlier, &copy->id);
    return is_linked ? slot : SLOT_NONE;
}
