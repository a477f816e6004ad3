/* restricted_users.c - Admins, workers and producers ("guests") that authenticate with an access
 * token and have limited permissions. The first client is an administrator who keeps granting
 * and revoking those permissions. All of these clients stop when the faults end. */
#include <stdio.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/state/state.h"
#include "rpc/net/secret.h"
#include "tests/sim/sim.h"

#define WARDEN_MS_MAX 400u
#define RIGHTS_MAX    4u

struct slice guest_name(unsigned guest)
{
    static const char *const names[GUESTS_MAX] = {"", "ada", "bob", "cyd", "dan", "eve", "fay"};
    KTH_ASSERT(guest > 0 && guest < GUESTS_MAX);
    return slice_text(names[guest]);
}

struct slice guest_token(const struct sim *sim, unsigned guest)
{
    static char token[SECRET_TOKEN_SIZE];
    uint8_t hash[SECRET_HASH_BYTES];
    unsigned generation = 0;
    do {
        (void)snprintf(token, sizeof(token), "%s%032x%032x", SECRET_TOKEN_PREFIX, generation++,
                       guest);
    } while (secret_hash(slice_text(token), hash) &&
             user_table_is_revoked(&sim->witness.whole->users, hash));
    return slice_text(token);
}

/* ---- The warden ---- */

/* The name of a queue or schedule, the beginning of some, or all. */
static struct slice any_pattern(struct actor *actor, char start[2])
{
    struct prng *prng = &actor->prng;
    struct slice queue = book_queue_name((unsigned)prng_below(prng, actor->sim->plan.queues));
    uint64_t dice = prng_below(prng, 100);
    start[0] = (char)queue.data[0];
    start[1] = '*';
    if (dice < 50) return queue;
    if (dice < 70) return book_schedule_name((unsigned)prng_below(prng, BOOK_SCHEDULES_MAX));
    return dice < 85 ? slice_of(start, 2) : slice_of(start + 1, 1);
}

static void set_rights(struct actor *actor, unsigned guest)
{
    struct command_user_set set = {
        .what = USER_SET_RIGHTS | USER_ADD_TOKEN,
        .name = guest_name(guest),
    };
    struct buffer rights;
    bool hashed = secret_hash(guest_token(actor->sim, guest), set.hash);
    KTH_ASSERT(hashed);
    buffer_init(&rights, KTH_COMMAND_BYTES_MAX);
    set.right_count = (uint8_t)prng_below(&actor->prng, RIGHTS_MAX + 1);
    for (uint8_t i = 0; i < set.right_count; i++) {
        char start[2];
        struct user_right right = {.pattern = any_pattern(actor, start)};
        right.verbs = (uint8_t)prng_between(&actor->prng, 1, 15);
        user_right_put(&rights, &right);
    }
    set.rights = buffer_slice(&rights);
    command_encode_user_set(actor_command(actor), &set);
    actor_ask(actor, COMMAND_USER_SET, 0);
    buffer_release(&rights);
}

/* Takes the user away, or just the token. */
static void revoke(struct actor *actor, unsigned guest)
{
    struct command_user_delete delete = {.name = guest_name(guest)};
    uint8_t hash[SECRET_HASH_BYTES];
    if (prng_percent(&actor->prng, 50) && secret_hash(guest_token(actor->sim, guest), hash)) {
        delete.what = USER_DELETE_TOKEN;
        delete.token = user_token_id(hash);
    }
    command_encode_user_delete(actor_command(actor), &delete);
    actor_ask(actor, COMMAND_USER_DELETE, 0);
}

static void order(struct actor *actor)
{
    if (actor->sim->peace) return;
    if (fsm_level(actor->sim->witness.whole) < 2) { /* there are no users before */
        actor_pause(actor, WARDEN_MS_MAX);
        return;
    }
    unsigned guest = (unsigned)prng_between(&actor->prng, 1, actor->sim->plan.guests - 1);
    if (prng_percent(&actor->prng, 25)) {
        revoke(actor, guest);
    } else {
        set_rights(actor, guest);
    }
}

/* ---- Who enqueues ---- */

static void enqueue(struct actor *actor)
{
    struct sim *sim = actor->sim;
    struct job_spec specs[3];
    uint16_t count = 0;
    uint64_t wanted = prng_between(&actor->prng, 1, 3);
    while (count < wanted) {
        struct book_job *job = book_job_new(&sim->book);
        if (job == NULL) return; /* enough for today */
        book_schedule_job(BOOK_SCHEDULES_MAX, job);
        job->queue = (uint8_t)prng_below(&actor->prng, sim->plan.queues);
        if (prng_percent(&actor->prng, 50)) {
            job->key = 9; /* All restricted users ask for this key, each in its own namespace. */
            job->key_until = KTH_UNIQUE_DONE;
            book_job_options(&sim->book, job);
        }
        book_spec(job, &specs[count++]);
    }
    command_encode_enqueue(actor_command(actor), specs, count);
    actor_ask(actor, COMMAND_ENQUEUE, 0);
}

static void enqueued(struct actor *actor, const struct result_header *header)
{
    (void)header;
    actor_pause(actor, 100);
}

static void refused(struct actor *actor)
{
    actor_pause(actor, 100);
}

static void producer_begin(struct actor *actor)
{
    actor->next = enqueue;
    actor->answered = enqueued;
    actor->given_up = refused;
    actor_pause(actor, 100);
}

/* ---- Beginnings ---- */

/* Until users exist, every client has full access. So the restricted users start only after the
 * administrator has confirmed that they exist. */
static void ordered(struct actor *actor, const struct result_header *header)
{
    static void (*const kinds[])(struct actor * actor) = {producer_begin, worker_start,
                                                          manager_start};
    struct actor *guests = actor; /* who follow on the warden */
    for (uint32_t i = 1; i < actor->sim->plan.guests && header->status == KTH_OK; i++) {
        if (guests[i].next == NULL) kinds[i % 3](&guests[i]);
    }
    actor_pause(actor, WARDEN_MS_MAX);
}

static void gave_up(struct actor *actor)
{
    actor_pause(actor, WARDEN_MS_MAX); /* Not reached: the administrator is never denied. */
}

void guest_start(struct actor *actor)
{
    const struct plan *plan = &actor->sim->plan;
    uint32_t first = actor->sim->workload.clerk_first + plan->clerks;
    actor->request.guest = (uint8_t)(actor->request.client - first);
    if (actor->request.guest != 0) return;
    actor->next = order;
    actor->answered = ordered;
    actor->given_up = gave_up;
    actor_pause(actor, WARDEN_MS_MAX);
}
