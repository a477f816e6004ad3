#include "client/cli/relay/relay_send.h"

#include <string.h>

#include "client/lib/calls/enqueue.h"
#include "raft_fsm/base/assert.h"
#include "rpc/client/values/safe_text.h"

struct sending {
    const struct relay_cluster *cluster;
    struct relay_outcome *outcomes;
    struct kth_new_job jobs[RELAY_ROWS_MAX]; /* of the rows that can be jobs */
    struct job_line lines[RELAY_ROWS_MAX];
    size_t places[RELAY_ROWS_MAX]; /* of these among the rows */
    size_t count;
    enum kth_status status; /* why the first row stays */
};

static enum relay_fate fate_of(enum kth_status status)
{
    /* What no repeat can mend. All else is the cluster's trouble and not the row's. */
    static const enum kth_status refusals[] = {
        KTH_ERR_INVALID,   KTH_ERR_FORMAT, KTH_ERR_TOO_LARGE, KTH_ERR_CONFLICT,
        KTH_ERR_NOT_FOUND, KTH_ERR_STATE,  KTH_ERR_MISUSE,
    };
    if (status == KTH_OK) return RELAY_NEW;
    if (status == KTH_ERR_EXISTS) return RELAY_KNOWN;
    if (status == KTH_ERR_DUPLICATE) return RELAY_DUPLICATE;
    for (size_t i = 0; i < sizeof(refusals) / sizeof(*refusals); i++) {
        if (status == refusals[i]) return RELAY_REFUSED;
    }
    return RELAY_STAYS;
}

static void outcome_set(struct relay_outcome *outcome, enum relay_fate fate, const char *why)
{
    outcome->fate = fate;
    /* It may end within a character, which the database would not store. */
    safe_text_set(outcome->why, sizeof(outcome->why), slice_text(why), "");
}

/* Takes what the cluster said about the jobs from @begin to @end. */
static void answers_take(struct sending *sending, size_t begin, size_t end, enum kth_status status)
{
    for (size_t i = begin; i < end; i++) {
        const struct kth_new_job *job = &sending->jobs[i];
        enum relay_fate fate = fate_of(job->status);
        /* The job that it is to wait for may be one that stays. */
        if (job->status == KTH_ERR_NOT_FOUND && sending->status != KTH_OK) fate = RELAY_STAYS;
        if (fate == RELAY_STAYS && sending->status == KTH_OK) {
            sending->status = status != KTH_OK ? status : job->status;
        }
        const char *why = job->error[0] != '\0' ? job->error : kth_status_text(job->status);
        outcome_set(&sending->outcomes[sending->places[i]], fate, why);
    }
}

/* In requests that follow each other, since a job may wait for one before it. */
static enum kth_status jobs_send(const struct relay_cluster *cluster, struct kth_new_job *jobs,
                                 size_t count)
{
    enum kth_status status = KTH_OK;
    /* A call that fails at once may leave jobs as they are, and KTH_OK is 0. */
    for (size_t i = 0; i < count; i++) {
        jobs[i].status = KTH_ERR_UNKNOWN;
    }
    for (size_t begin = 0, end = 0; status == KTH_OK && begin < count; begin = end) {
        end = begin + enqueue_fits(&jobs[begin], count - begin);
        status = cluster->enqueue(cluster->context, &jobs[begin], end - begin);
    }
    return status;
}

/* A job before @end whose queue this relay may not use, and which is the queue of job @end; else @end. */
static size_t forbidden_find(const struct sending *sending, size_t end)
{
    for (size_t i = 0; i < end; i++) {
        if (sending->jobs[i].status == KTH_ERR_REFUSED &&
            strcmp(sending->jobs[i].queue, sending->jobs[end].queue) == 0) {
            return i;
        }
    }
    return end;
}

/* Jobs from @begin to @end, all of one queue. */
static void queue_send(struct sending *sending, size_t begin, size_t end)
{
    const struct relay_cluster *cluster = sending->cluster;
    struct kth_new_job *jobs = &sending->jobs[begin];
    size_t forbidden = forbidden_find(sending, begin);
    enum kth_status status = KTH_ERR_REFUSED;
    if (forbidden == begin) status = jobs_send(cluster, jobs, end - begin);
    /* Who may do nothing at all has a wrong token, of which the rows are innocent. */
    bool refused =
        status == KTH_ERR_REFUSED && (forbidden < begin || cluster->answers(cluster->context));
    if (!refused) {
        answers_take(sending, begin, end, status);
        return;
    }
    const char *why = sending->jobs[forbidden].error;
    for (size_t i = begin; i < end; i++) {
        outcome_set(&sending->outcomes[sending->places[i]], RELAY_REFUSED, why);
        sending->jobs[i].status = KTH_ERR_REFUSED;
    }
}

/* One queue that this relay may not use has the cluster refuse a request as a whole: so ask queue by queue, and leave the
 * jobs in their order. */
static void queues_send(struct sending *sending)
{
    uint64_t until_ms = sending->cluster->now_ms() + RELAY_SEND_MS;
    size_t end = 0;
    for (size_t begin = 0; begin < sending->count; begin = end) {
        const char *queue = sending->jobs[begin].queue;
        for (end = begin + 1; end < sending->count; end++) {
            if (strcmp(sending->jobs[end].queue, queue) != 0) break;
        }
        if (sending->status == KTH_OK && sending->cluster->now_ms() < until_ms) {
            queue_send(sending, begin, end);
        } else if (sending->status == KTH_OK) {
            sending->status = KTH_ERR_TIMEOUT;
        }
    }
}

static void row_read(struct sending *sending, const struct relay_row *row, size_t place)
{
    struct error err = {.status = KTH_OK, .text = ""};
    size_t at = sending->count;
    enum kth_status status = relay_row_job(row, &sending->lines[at], &sending->jobs[at], &err);
    enum relay_fate fate = status == KTH_OK ? RELAY_STAYS : fate_of(status);
    outcome_set(&sending->outcomes[place], fate, err.text);
    if (status == KTH_OK) sending->places[sending->count++] = place;
    if (fate == RELAY_STAYS && sending->status == KTH_OK) sending->status = status; /* no memory */
}

enum kth_status relay_send(const struct relay_cluster *cluster, const struct relay_row *rows,
                           size_t count, struct relay_outcome *outcomes_out)
{
    static struct sending sending; /* the tool has one thread; too large for the stack */
    KTH_ASSERT(count <= RELAY_ROWS_MAX);
    sending.cluster = cluster;
    sending.outcomes = outcomes_out;
    sending.count = 0;
    sending.status = KTH_OK;
    for (size_t i = 0; i < count; i++) {
        row_read(&sending, &rows[i], i);
    }
    if (sending.count > 0) {
        enum kth_status status = jobs_send(cluster, sending.jobs, sending.count);
        if (status == KTH_ERR_REFUSED) {
            queues_send(&sending);
        } else {
            answers_take(&sending, 0, sending.count, status);
        }
    }
    for (size_t i = 0; i < sending.count; i++) {
        job_line_close(&sending.lines[i]);
    }
    return sending.status;
}
