/* test_teams.c - A seeded property test of ids and keys that collide between teams.
 *
 * Users with overlapping permissions enqueue, chain, open batches, cancel, delete and repeat their
 * requests. Each request passes through authorize() and then waits in the leader's log for a while.
 * The leader changes at random, and the cluster moves from feature level 3 to 4 during the run. A
 * ledger of the stored jobs and batches checks each result against docs/operations/users.md.
 *
 *   test_teams        runs the fixed seeds
 *   test_teams SEED   runs one seed */
#include <inttypes.h>

#include "node/access/authorize.h"
#include "node/access/scoped_ids.h"
#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/job_options.h"
#include "tests/support/decoded.h"
#include "tests/support/prng.h"
#include "tests/unit/node/access/world.h"

#define STEPS        1000u
#define STEPS_PER_ID 16u /* How fast the window of ids in use moves on. */
#define ID_WINDOW    3u
#define IDS          (STEPS / STEPS_PER_ID + ID_WINDOW + 1)
#define FIXED_SEEDS  60u
#define ALL          "enqueue,claim,manage:"
#define COUNT_OF(a)  (sizeof(a) / sizeof(*(a)))

static const char *const users[] = {
    ALL "shop.*",
    ALL "mail.*",
    ALL "site.* " ALL "mail.*",    /* Shares the mail queues, but has another first pattern. */
    "enqueue:mail.* manage:ads.*", /* Shares mail's scoped ids, but may not manage its jobs. */
    ALL "ads.* inspect:shop.*",
    "enqueue:*",
    "cluster",
};
static const char *const queues[] = {"shop.a", "shop.b", "mail.a", "mail.b", "site.a", "ads.a"};

enum action { ENQUEUE, OPEN, CANCEL, DELETE, CLOSE };

/* What a client asks for. Ids are numbers from 1, and 0 means none. */
struct request {
    enum action action;
    unsigned serial; /* Makes the content unique. A repeat has the same serial. */
    unsigned user;
    unsigned id;
    unsigned after;
    unsigned batch;
    const char *queue; /* NULL for a batch without a callback job. */
    const char *key;
};

/* The ids of a request after authorization. */
struct resolved {
    struct kth_id id;
    struct kth_id after;
    struct kth_id batch;
};

struct proposal {
    struct request request;
    struct buffer bytes;
    struct kth_id used;       /* The id after authorization. Set when the entry finishes. */
    uint64_t first_unapplied; /* The oldest entry that was in flight at admission. */
};

/* A job or batch that the state machine created. */
struct stored {
    struct request request;
    struct resolved ids;
    char queue[16];
    bool is_finished;
    uint64_t removed_at_level;
};

/* The proposals for one id. If one is rejected, the leader has misjudged who gets the id, and the
 * manual allows errors for the requests that were admitted meanwhile. */
struct contention {
    unsigned in_flight;
    bool has_rejection;
    uint64_t unsure_until; /* The last entry that was applied while has_rejection was set. */
};

static struct run {
    struct prng prng;
    bool has_table;
    struct proposed_ids table;
    struct caller *callers[COUNT_OF(users)];
    struct request requests[STEPS];
    unsigned request_count;
    struct proposal log[STEPS + 1]; /* Entries are numbered from 1. */
    uint64_t proposed;
    uint64_t finished;
    struct stored ledger[STEPS];
    unsigned stored_count;
    struct contention contention[2][IDS]; /* For jobs and for batches. */
    unsigned scoped_count;
    unsigned repeat_count;
    char violation[256];
} run;

static unsigned below(size_t bound)
{
    return (unsigned)prng_below(&run.prng, bound);
}

static struct kth_id id_of(unsigned number)
{
    return number == 0 ? (struct kth_id){{0}} : (struct kth_id){{'i', 'd', (uint8_t)number}};
}

static bool is_batch(const struct request *request)
{
    return request->action == OPEN || request->action == CLOSE;
}

static bool may(unsigned user, uint8_t verbs, const char *queue)
{
    return queue[0] == '\0' || rights_allow(&run.callers[user]->rights, verbs, slice_text(queue));
}

/* ---- Properties ---- */

static void expect(bool holds, const struct request *request, const char *violation)
{
    if (holds || run.violation[0] != '\0') return;
    (void)snprintf(run.violation, sizeof(run.violation),
                   "%s (entry %" PRIu64 ", level %" PRIu64 ", request %u, action %u, user '%s')",
                   violation, run.finished, fsm_level(world), request->serial,
                   (unsigned)request->action, users[request->user]);
}

static struct stored *find(bool batch, const struct kth_id *id)
{
    for (unsigned i = 0; i < run.stored_count; i++) {
        struct stored *stored = &run.ledger[i];
        if (is_batch(&stored->request) == batch && kth_id_equal(&stored->ids.id, id)) return stored;
    }
    return NULL;
}

/* Returns true if @stored has the requested id, or a scoped id from one of the user's patterns. */
static bool can_name(unsigned user, const struct stored *stored)
{
    const struct kth_id given = id_of(stored->request.id);
    struct scoped_ids scoped;
    struct error err;
    assert_int_equal(scoped_ids_of(run.callers[user], &given, &scoped, &err), KTH_OK);
    bool found = kth_id_equal(&stored->ids.id, &given);
    for (size_t i = 0; i < scoped.count; i++) {
        found = found || kth_id_equal(&stored->ids.id, &scoped.ids[i]);
    }
    return found;
}

static bool was_unsure(const struct proposal *proposal, bool batch, unsigned id)
{
    return run.contention[batch][id].unsure_until >= proposal->first_unapplied;
}

/* Checks an id that refers to a job or batch: it names nothing that belongs to another team, and it
 * names the user's own object if there is one. */
static void check_reference(const struct proposal *proposal, bool batch, unsigned given,
                            const struct kth_id *used, uint8_t verbs)
{
    const struct request *request = &proposal->request;
    const struct stored *named = find(batch, used);
    if (given == 0) return;
    /* Below level 4, a tombstone does not say whose job it was. */
    if (named != NULL && named->removed_at_level != 3) {
        expect(may(request->user, verbs, named->queue), request, "another team's object is used");
    }
    for (unsigned i = 0; i < run.stored_count && named == NULL; i++) {
        const struct stored *own = &run.ledger[i];
        bool is_own = is_batch(&own->request) == batch && own->request.id == given &&
                      own->removed_at_level == 0 && may(request->user, verbs, own->queue) &&
                      can_name(request->user, own);
        expect(!is_own || was_unsure(proposal, batch, given), request,
               "the user's own object is not found");
    }
}

static void check_references(const struct proposal *proposal, const struct resolved *ids)
{
    const struct request *request = &proposal->request;
    check_reference(proposal, false, request->after, &ids->after, COMMAND_VERB_SOME);
    check_reference(proposal, true, request->batch, &ids->batch, COMMAND_VERB_ENQUEUE);
    if (request->action == ENQUEUE || request->action == OPEN) return;
    uint8_t verbs = request->action == CLOSE ? COMMAND_VERB_ENQUEUE : COMMAND_VERB_MANAGE;
    check_reference(proposal, is_batch(request), request->id, &ids->id, verbs);
}

/* Returns true if the request got the scoped id of an earlier attempt that was in flight and was
 * then rejected. A user with another first pattern cannot have known about that attempt, and may
 * have stored the same job under another id in the meantime. */
static bool follows_rejected_attempt(const struct proposal *proposal)
{
    if (!scoped_id_is_marked(&proposal->used)) return false;
    for (const struct proposal *at = &run.log[proposal->first_unapplied]; at < proposal; at++) {
        bool is_attempt = at->request.serial == proposal->request.serial;
        if (is_attempt && kth_id_equal(&at->used, &proposal->used)) return true;
    }
    return false;
}

/* Checks that the new job or batch @made should not have been recognized as @earlier. */
static void check_new(const struct proposal *proposal, const struct stored *made,
                      const struct stored *earlier)
{
    const struct request *request = &made->request;
    bool is_same_queue = strcmp(made->queue, earlier->queue) == 0;
    if (is_batch(request) != is_batch(&earlier->request)) return;
    /* If its dependency or batch now resolves to another id, a repeat is a different job. */
    if (request->serial == earlier->request.serial && can_name(request->user, earlier)) {
        bool is_same = kth_id_equal(&made->ids.after, &earlier->ids.after) &&
                       kth_id_equal(&made->ids.batch, &earlier->ids.batch);
        expect(!is_same || follows_rejected_attempt(proposal), request,
               "a repeat created a second object");
    }
    const struct kth_id given = id_of(request->id);
    if (is_same_queue && kth_id_equal(&earlier->ids.id, &given) && earlier->removed_at_level != 3) {
        expect(was_unsure(proposal, is_batch(request), request->id), request,
               "an id of the same queue was reused instead of causing a conflict");
    }
    if (is_same_queue && request->key != NULL && request->key == earlier->request.key) {
        expect(earlier->is_finished || fsm_level(world) < 4, request,
               "two jobs of one queue hold the same unique key");
    }
}

/* Checks that a conflict is with an object that the user or a teammate could know about. */
static void check_conflict(const struct proposal *proposal, const struct kth_id *id)
{
    const struct request *request = &proposal->request;
    const struct stored *holder = find(is_batch(request), id);
    assert_non_null(holder);
    expect(scoped_id_is_marked(id) || may(request->user, COMMAND_VERB_SOME, holder->queue) ||
               was_unsure(proposal, is_batch(request), request->id),
           request, "another team's id caused a conflict");
}

static void record(const struct proposal *proposal, const struct resolved *ids)
{
    struct stored made = {.request = proposal->request, .ids = *ids};
    struct slice queue;
    assert_true(is_batch(&made.request) ? fsm_batch_queue(world, &ids->id, &queue)
                                        : fsm_job_queue(world, &ids->id, &queue));
    if (queue.size > 0) memcpy(made.queue, queue.data, queue.size);
    for (unsigned i = 0; i < run.stored_count; i++) {
        check_new(proposal, &made, &run.ledger[i]);
    }
    run.ledger[run.stored_count++] = made;
    run.scoped_count += scoped_id_is_marked(&ids->id);
}

static void on_notification(void *context, const struct fsm_notification *news)
{
    struct stored *job = news->queue.size == 0 ? NULL : find(false, &news->id);
    (void)context;
    if (job != NULL && news->state >= KTH_JOB_COMPLETED) job->is_finished = true;
}

/* ---- The log ---- */

static struct resolved ids_in(const struct command *command)
{
    struct resolved ids = {.id = {{0}}};
    struct command_enqueue jobs = command->enqueue;
    struct job_spec spec;
    struct job_after after;
    enum kth_status status;
    memcpy(ids.id.bytes, command->bytes.data + COMMAND_HEADER_BYTES, KTH_ID_BYTES);
    if (command->type == COMMAND_BATCH_OPEN) {
        ids.id = command->batch_open.id;
        ids.batch = command->batch_open.outer;
    } else if (command->type == COMMAND_ENQUEUE) {
        assert_true(enqueue_next(&jobs, &spec, NULL, &status, NULL));
        ids.id = spec.id;
        (void)job_batch_find(spec.options, &ids.batch);
        if (job_after_find(spec.options, &after)) ids.after = job_after_at(&after, 0);
    }
    return ids;
}

/* Returns the status of the command, or of its only job. */
static enum kth_status execute(struct proposal *proposal, const struct resolved *ids)
{
    struct result_header header;
    struct item_results results;
    struct item_result item;
    bool has_ids = command_jobs_version(buffer_slice(&proposal->bytes)) == COMMAND_VERSION_LEVEL_4;
    bool was_known = find(true, &ids->id) != NULL;
    assert_int_equal(result_decode(world_apply(&proposal->bytes), &header), KTH_OK);
    if (header.status != KTH_OK) return header.status;
    if (header.type == COMMAND_BATCH_OPEN) return was_known ? KTH_ERR_EXISTS : KTH_OK;
    if (header.type != COMMAND_ENQUEUE) return KTH_OK;
    assert_true(item_results_begin(header.body, 1, &results) && item_results_next(&results, &item));
    expect(!has_ids || kth_id_equal(&item.id, &ids->id), &proposal->request,
           "the result lacks the stored id");
    return item.status;
}

/* Applies the oldest entry in flight, or drops it if @is_lost. */
static void finish_entry(bool is_lost)
{
    struct proposal *proposal = &run.log[++run.finished];
    const struct request *request = &proposal->request;
    const struct resolved ids = ids_in(decoded(buffer_slice(&proposal->bytes)));
    proposal->used = ids.id;
    if (!is_lost) check_references(proposal, &ids);
    enum kth_status status = is_lost ? KTH_ERR_NOT_LEADER : execute(proposal, &ids);
    buffer_release(&proposal->bytes);
    proposed_ids_expire(&run.table, run.finished);
    if (request->action == DELETE && status == KTH_OK) {
        struct stored *removed = find(false, &ids.id);
        KTH_ASSERT(removed != NULL);
        removed->removed_at_level = fsm_level(world);
    }
    if (request->action != ENQUEUE && request->action != OPEN) return;
    if (status == KTH_OK) record(proposal, &ids);
    if (status == KTH_ERR_CONFLICT) check_conflict(proposal, &ids.id);
    run.repeat_count += status == KTH_ERR_EXISTS;

    struct contention *contention = &run.contention[is_batch(request)][request->id];
    bool is_occupied = status == KTH_OK || find(is_batch(request), &ids.id) != NULL;
    if (!is_occupied || status == KTH_ERR_CONFLICT) contention->has_rejection = true;
    if (contention->has_rejection) contention->unsure_until = run.finished;
    if (--contention->in_flight == 0) contention->has_rejection = false;
}

static enum kth_status restore_piece(void *restore, struct slice piece)
{
    return fsm_restore_piece(restore, piece);
}

/* Commits a random part of the entries in flight and loses the rest. The new leader has an empty
 * table, and has restored its state from a snapshot. */
static void change_leader(void)
{
    uint64_t committed = prng_between(&run.prng, run.finished, run.proposed);
    while (run.finished < run.proposed) {
        finish_entry(run.finished >= committed);
    }
    assert_int_equal(run.table.count, 0);
    struct fsm *old = world;
    struct fsm_restore *restore = fsm_restore_begin(NULL);
    struct fsm_snapshot *snapshot = fsm_snapshot_begin(old);
    assert_int_equal(fsm_snapshot_write(snapshot, restore_piece, restore), KTH_OK);
    fsm_snapshot_end(old, snapshot);
    assert_int_equal(fsm_restore_end(restore, &world), KTH_OK);
    fsm_free(old);
    fsm_listen(world, on_notification, NULL);
}

/* ---- Clients ---- */

static void encode_creation(const struct request *request, struct buffer *to)
{
    const struct kth_id after = id_of(request->after);
    const struct kth_id batch = id_of(request->batch);
    char serial[16];
    struct buffer options;
    struct buffer callback;
    (void)snprintf(serial, sizeof(serial), "%u", request->serial);
    buffer_init(&options, 256);
    buffer_init(&callback, 1024);
    if (request->key != NULL) {
        job_unique_put(&options, &(struct job_unique){.key = slice_text(request->key),
                                                      .until = KTH_UNIQUE_DONE});
    }
    if (request->batch != 0) {
        job_option_put(&options, JOB_OPTION_BATCH, slice_of(batch.bytes, KTH_ID_BYTES));
    }
    if (request->after != 0) job_after_put(&options, JOB_AFTER_RUN, &after, 1);
    const struct job_spec spec = {.id = id_of(request->id),
                                  .queue = slice_text(request->queue == NULL ? "" : request->queue),
                                  .worker = slice_text("w"),
                                  .args = slice_text(serial),
                                  .options = buffer_slice(&options)};
    if (request->action == ENQUEUE) {
        command_encode_enqueue(to, &spec, 1);
        if (fsm_level(world) >= 4) command_raise_version(to, COMMAND_VERSION_LEVEL_4);
    } else {
        if (request->queue != NULL) schedule_job_encode(&callback, &spec);
        const struct command_batch_open open = {
            .id = spec.id, .outer = batch, .note = spec.args, .job = buffer_slice(&callback)};
        command_encode_batch_open(to, &open);
    }
    buffer_release(&options);
    buffer_release(&callback);
}

static void send_request(const struct request *request)
{
    const struct kth_id id = id_of(request->id);
    struct buffer bytes;
    struct command command;
    struct error err;
    buffer_init(&bytes, 4096);
    switch (request->action) {
    case ENQUEUE:
    case OPEN: encode_creation(request, &bytes); break;
    case CANCEL: command_encode_cancel(&bytes, &(struct command_cancel){.id = id}); break;
    case DELETE: command_encode_delete(&bytes, &(struct command_delete){.id = id}); break;
    case CLOSE: command_encode_batch_id(&bytes, COMMAND_BATCH_CLOSE, &id); break;
    }
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
    struct authorization auth = {.caller = run.callers[request->user],
                                 .fsm = world,
                                 .proposed = run.has_table ? &run.table : NULL,
                                 .command = &command,
                                 .bytes = command.bytes};
    if (authorize(&auth, &err) == KTH_OK) {
        struct proposal *proposal = &run.log[++run.proposed];
        *proposal = (struct proposal){.request = *request, .first_unapplied = run.finished + 1};
        buffer_init(&proposal->bytes, 4096);
        buffer_put(&proposal->bytes, auth.bytes.data, auth.bytes.size);
        proposed_ids_commit(&run.table, run.proposed);
        run.contention[is_batch(request)][request->id].in_flight += request->action <= OPEN;
    } else {
        assert_int_equal(err.status, KTH_ERR_REFUSED);
        proposed_ids_rollback(&run.table);
    }
    buffer_release(&auth.own);
    buffer_release(&bytes);
}

static void send_new_request(unsigned step)
{
    static const enum action actions[] = {ENQUEUE, ENQUEUE, ENQUEUE, ENQUEUE, ENQUEUE, OPEN,  OPEN,
                                          CANCEL,  CANCEL,  CANCEL,  DELETE,  DELETE,  DELETE};
    static const char *const keys[] = {"k1", "k2", "k3"};
    unsigned first = 1 + step / STEPS_PER_ID;
    struct request request = {.action = below(40) == 0 ? CLOSE : actions[below(COUNT_OF(actions))],
                              .serial = step,
                              .user = below(COUNT_OF(users))};
    request.id = first + below(ID_WINDOW);
    if (request.action <= OPEN) {
        do {
            request.queue = queues[below(COUNT_OF(queues))];
        } while (!may(request.user, COMMAND_VERB_ENQUEUE, request.queue));
        if (request.id > first && below(4) == 0) request.batch = first;
        if (request.action == OPEN && below(2) == 0) request.queue = NULL;
        if (request.action == ENQUEUE && below(3) == 0) request.after = first + below(ID_WINDOW);
        if (request.action == ENQUEUE && below(6) == 0) request.key = keys[below(COUNT_OF(keys))];
        run.requests[run.request_count++] = request;
    }
    send_request(&request);
}

/* Repeats a recent request, possibly as another user of its queue. */
static void repeat_request(void)
{
    unsigned age = below(run.request_count < 12 ? run.request_count : 12);
    struct request request = run.requests[run.request_count - 1 - age];
    unsigned other = below(COUNT_OF(users));
    if (request.queue != NULL && may(other, COMMAND_VERB_ENQUEUE, request.queue)) {
        request.user = other;
    }
    send_request(&request);
}

static void apply_operator_command(bool raises_level)
{
    struct buffer command;
    buffer_init(&command, 256);
    if (raises_level) {
        command_encode_level(&command, &(struct command_level){.level = 4});
    } else {
        /* The command fails unless the queue is empty. */
        const struct command_queue_name name = {slice_text(queues[below(COUNT_OF(queues))])};
        command_encode_queue_name(&command, COMMAND_QUEUE_DELETE, &name);
    }
    (void)world_apply(&command);
}

/* Returns the first violation, or "". */
static const char *run_seed(uint64_t seed, bool has_table)
{
    const char *why = NULL;
    memset(&run, 0, sizeof(run));
    run.has_table = has_table;
    prng_init(&run.prng, seed);
    world_start(3);
    fsm_listen(world, on_notification, NULL);
    for (unsigned i = 0; i < COUNT_OF(users); i++) {
        world_user("u", users[i], 0);
        run.callers[i] = world_caller("u");
    }
    unsigned upgrade_at = below(STEPS / 2);
    unsigned depth = 2 + below(12);
    for (unsigned step = 0; step < STEPS; step++) {
        if (step == upgrade_at || below(20) == 0) apply_operator_command(step == upgrade_at);
        if (below(150) == 0) change_leader();
        if (run.request_count > 0 && below(3) == 0) {
            repeat_request();
        } else {
            send_new_request(step);
        }
        bool commits = below(depth) == 0;
        while (commits && run.finished < run.proposed && below(8) != 0) {
            finish_entry(false);
        }
    }
    change_leader();
    if (!fsm_check(world, &why)) fail_msg("%s", why);
    for (unsigned i = 0; i < COUNT_OF(users); i++) {
        free(run.callers[i]);
    }
    proposed_ids_release(&run.table);
    (void)world_teardown(NULL);
    return run.violation;
}

static void teams_keep_their_jobs_and_a_repeat_creates_one(void **state)
{
    const uint64_t *given = *state;
    for (uint64_t i = 1; i <= (given != NULL ? 1 : FIXED_SEEDS); i++) {
        uint64_t seed = given != NULL ? *given : i;
        print_message("seed %" PRIu64 "\n", seed);
        assert_string_equal(run_seed(seed, true), "");
        assert_true(run.scoped_count > 0 && run.repeat_count > 0);
    }
}

static void the_properties_fail_without_the_table_of_proposed_ids(void **state)
{
    (void)state;
    assert_string_not_equal(run_seed(1, false), "");
}

int main(int argc, char **argv)
{
    uint64_t seed = prng_seed_parse(argc > 1 ? argv[1] : NULL, 0);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate(teams_keep_their_jobs_and_a_repeat_creates_one,
                                  argc > 1 ? &seed : NULL),
        cmocka_unit_test(the_properties_fail_without_the_table_of_proposed_ids),
    };
    return cmocka_run_group_tests_name("teams", tests, NULL, NULL);
}
