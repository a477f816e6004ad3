/* bench_access.c - Measures the cost of authorizing a restricted user's commands.
 *
 *   bench_access [JOBS]     number of waiting jobs (default 1000000)
 *
 * Each round admits and applies every command twice: for an unrestricted user, and for a user
 * with eight permissions of which only the last matches. The result is the median difference in
 * thread CPU time. Applying is included because it benefits from the cache lines that
 * authorize() loaded. The commands use existing ids and invalid lease tokens, so the state
 * machine rejects them after the job lookup and every round sees the same state. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "node/access/authorize.h"
#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/result.h"

#define ROUNDS     15u
#define REQUESTS   200u
#define PER_LIST   100u
#define ARGS_BYTES 100u

struct asked {
    struct buffer bytes;
    struct command command;
};

static struct asked requests[REQUESTS];
static struct fsm *fsm;
static uint64_t applied;

static struct kth_id id_of(uint64_t n)
{
    struct kth_id id;
    put_u64(id.bytes, (n + 1) * 0x9e3779b97f4a7c15u); /* spread, like a random id */
    put_u64(id.bytes + 8, n + 1);
    return id;
}

static void apply(const struct buffer *command)
{
    static struct buffer entry;
    static struct buffer results;
    const struct entry_header header = {.count = 1, .wall_ms = 1000000, .lease_ms = 1};
    if (entry.size_max == 0) {
        buffer_init(&entry, 1u << 20);
        buffer_init(&results, 1u << 20);
    }
    buffer_clear(&entry);
    buffer_clear(&results);
    entry_encode_header(buffer_grow(&entry, ENTRY_HEADER_BYTES), &header);
    buffer_put(&entry, command->data, command->size);
    enum kth_status status = fsm_apply(fsm, ++applied, buffer_slice(&entry), &results);
    KTH_ASSERT(status == KTH_OK);
}

static void put_enqueue(struct buffer *to, uint64_t first, uint16_t count)
{
    static const uint8_t args[ARGS_BYTES] = {'{', '}'};
    struct job_spec specs[PER_LIST];
    for (uint16_t i = 0; i < count; i++) {
        specs[i] = (struct job_spec){.id = id_of(first + i),
                                     .queue = slice_text("mail.letters"),
                                     .worker = slice_text("send_mail"),
                                     .args = slice_of(args, sizeof(args))};
    }
    command_encode_enqueue(to, specs, count);
}

static void put_complete(struct buffer *to, uint64_t first, uint16_t count)
{
    struct finish_item items[PER_LIST];
    for (uint16_t i = 0; i < count; i++) {
        items[i] = (struct finish_item){.id = id_of(first + i), .token = 1};
    }
    command_encode_complete(to, items, count);
}

static struct caller *caller_of(const char *name, uint8_t verbs, const char *last)
{
    static const char *const others[] = {"a", "build.*", "c", "import", "letters", "mails", "pay*"};
    struct command_user_set set = {.what = USER_SET_RIGHTS, .name = slice_text(name)};
    struct buffer rights;
    struct buffer command;
    struct caller *caller = NULL;
    struct error err;
    buffer_init(&rights, 1024);
    buffer_init(&command, 4096);
    for (size_t i = 0; i < 7 && verbs != COMMAND_VERB_CLUSTER; i++) {
        user_right_put(&rights, &(struct user_right){verbs, slice_text(others[i])});
        set.right_count++;
    }
    user_right_put(&rights, &(struct user_right){verbs, slice_text(last)});
    set.right_count++;
    set.rights = buffer_slice(&rights);
    command_encode_user_set(&command, &set);
    apply(&command);
    enum kth_status status = caller_by_name(fsm, slice_text(name), &caller, &err);
    KTH_ASSERT(status == KTH_OK);
    buffer_release(&rights);
    buffer_release(&command);
    return caller;
}

/* Nanoseconds of processor time for all requests. */
static double ask_all(const struct caller *caller)
{
    struct timespec begin;
    struct timespec end;
    struct error err;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &begin);
    for (size_t i = 0; i < REQUESTS; i++) {
        struct authorization admission = {.caller = caller,
                                          .fsm = fsm,
                                          .command = &requests[i].command,
                                          .bytes = buffer_slice(&requests[i].bytes)};
        buffer_init(&admission.own, KTH_COMMAND_BYTES_MAX);
        enum kth_status status = authorize(&admission, &err);
        KTH_ASSERT(status == KTH_OK && admission.own.size == 0); /* allowed, as it came */
        buffer_release(&admission.own);
        apply(&requests[i].bytes);
    }
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &end);
    return (double)(end.tv_sec - begin.tv_sec) * 1e9 + (double)(end.tv_nsec - begin.tv_nsec);
}

static int by_size(const void *a, const void *b)
{
    const double *x = a;
    const double *y = b;
    return (*x > *y) - (*x < *y);
}

static void measure(const char *name, void (*put)(struct buffer *, uint64_t, uint16_t),
                    uint16_t per_request, uint64_t jobs, const struct caller *const callers[2])
{
    double more[ROUNDS];
    for (uint64_t i = 0; i < REQUESTS; i++) {
        buffer_init(&requests[i].bytes, KTH_COMMAND_BYTES_MAX);
        put(&requests[i].bytes, i * (jobs / REQUESTS), per_request);
        enum kth_status status =
            command_decode(buffer_slice(&requests[i].bytes), &requests[i].command, NULL);
        KTH_ASSERT(status == KTH_OK);
    }
    for (size_t i = 0; i < ROUNDS; i++) {
        double open = ask_all(callers[0]);
        more[i] = (ask_all(callers[1]) - open) / (REQUESTS * per_request);
    }
    qsort(more, ROUNDS, sizeof(more[0]), by_size);
    printf("%-28s %12.1f ns/job more (%.1f to %.1f)\n", name, more[ROUNDS / 2], more[ROUNDS / 10],
           more[ROUNDS - 1 - ROUNDS / 10]);
    for (size_t i = 0; i < REQUESTS; i++) {
        buffer_release(&requests[i].bytes);
    }
}

int main(int argc, char **argv)
{
    uint64_t jobs = argc > 1 ? strtoull(argv[1], NULL, 10) : 1000000;
    struct buffer command;
    fsm = fsm_new(NULL);
    if (fsm == NULL || jobs < (uint64_t)REQUESTS * PER_LIST) {
        (void)fprintf(stderr, "bench_access: at least %u jobs, and memory for them\n",
                      REQUESTS * PER_LIST);
        return 2;
    }
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_level(&command, &(struct command_level){.level = FSM_LEVEL});
    apply(&command);
    for (uint64_t i = 0; i + PER_LIST <= jobs; i += PER_LIST) {
        buffer_clear(&command);
        put_enqueue(&command, i, PER_LIST);
        apply(&command);
    }
    buffer_release(&command);
    struct caller *callers[] = {
        caller_of("admin", COMMAND_VERB_CLUSTER, ""),
        caller_of("mailer", COMMAND_VERB_ENQUEUE | COMMAND_VERB_CLAIM, "mail.*")};
    const struct caller *const both[] = {callers[0], callers[1]};
    measure("access_enqueue", put_enqueue, 1, jobs, both);
    measure("access_enqueue_100", put_enqueue, PER_LIST, jobs, both);
    measure("access_complete", put_complete, 1, jobs, both);
    measure("access_complete_100", put_complete, PER_LIST, jobs, both);
    free(callers[0]);
    free(callers[1]);
    fsm_free(fsm);
    return 0;
}
