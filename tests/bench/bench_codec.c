/* bench_codec.c - Measures the cost per job of the codecs and the state machine, without I/O. It
 * prints nanoseconds; tests/bench/counts.sh runs it to count instructions.
 *
 *   bench_codec [ROUNDS [in-memory]]     50 rounds by default; in-memory is like payload_max = 0
 *
 * Ids, sizes and order are fixed, so the instruction counts are deterministic. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/command/result.h"
#include "raft_fsm/fsm.h"
#include "rpc/wire/frame.h"

/* What tells callgrind where a phase begins and ends; a few instructions without effect outside it. */
#if __has_include(<valgrind/callgrind.h>)
#include <valgrind/callgrind.h>
#else
#define CALLGRIND_ZERO_STATS          ((void)0)
#define CALLGRIND_DUMP_STATS_AT(name) ((void)(name))
#endif

#define ARGS_BYTES  100u
#define LARGE_BYTES 10000u
#define JOBS        4000u /* that each phase works through; a session may hold that many */
#define WAITING     4000u /* that are there before, and stay */
#define PER_ENTRY   50u   /* commands of one entry when each holds one job */
#define PER_LIST    100u  /* jobs of one command otherwise */
#define GROUPS_MAX  4000u

struct lease {
    struct kth_id id;
    uint64_t token;
};

struct bench {
    struct fsm *fsm;
    struct fsm_store store;
    struct buffer entry;
    struct buffer results;
    struct buffer request; /* frames of the codecs' phases */
    struct buffer answer;
    uint64_t index;
    uint64_t lease_ms; /* the clock of leases */
    uint64_t claim_no;
    uint64_t jobs;         /* enqueued so far: the number in the next id */
    uint64_t sum;          /* of what was read, so that nothing is optimised away */
    uint32_t groups;       /* The number of groups in the current phase, or 0. */
    struct buffer options; /* The options of a job in each of GROUPS_MAX groups. */
    uint32_t args_bytes;
    uint32_t lease_count;
    struct lease leases[JOBS];
};

static const struct kth_id session = {{1}};
static const uint8_t args[LARGE_BYTES] = {'{', '}'};

static struct job_spec next_job(struct bench *bench)
{
    uint64_t n = bench->jobs++;
    struct job_spec spec = {
        .queue = slice_text("default"),
        .worker = slice_text("send_mail"),
        .args = slice_of(args, bench->args_bytes),
    };
    put_u64(spec.id.bytes, (n + 1) * 0x9e3779b97f4a7c15u); /* spread, like a random id */
    put_u64(spec.id.bytes + 8, n + 1);
    if (bench->args_bytes == LARGE_BYTES) {
        spec.priority = 1; /* Claims must not take the small jobs. */
    }
    return spec;
}

/* --- the codecs: a request's frame, as the client writes and the server reads it, and its answer's
 * frame the other way --- */

static void request_begin(struct bench *bench, size_t *begin)
{
    buffer_clear(&bench->request);
    *begin = frame_begin(&bench->request);
}

/* Ends the frame of the request, reads it as a server does, and leaves its command decoded. */
static void request_read(struct bench *bench, size_t begin, struct command *command_out)
{
    struct frame frame = {.request_id = ++bench->sum, .type = FRAME_REQUEST, .deadline_ms = 30000};
    frame_end(&bench->request, begin, &frame);
    struct slice bytes = buffer_slice(&bench->request);
    size_t size = frame_peek_size(bytes, FRAME_REQUEST_BYTES_MAX);
    KTH_ASSERT(size == bytes.size);
    enum kth_status status = frame_decode(bytes, &frame);
    KTH_ASSERT(status == KTH_OK);
    status = command_decode(frame.payload, command_out, NULL);
    KTH_ASSERT(status == KTH_OK);
}

/* Wraps the answer's result, whose frame began at @begin, and reads it as a client does. */
static void answer_read(struct bench *bench, size_t begin, struct reader *body_out)
{
    struct frame frame = {.request_id = bench->sum, .type = FRAME_RESULT};
    frame_end(&bench->answer, begin, &frame);
    enum kth_status status = frame_decode(buffer_slice(&bench->answer), &frame);
    KTH_ASSERT(status == KTH_OK);
    struct result_header header;
    status = result_decode(frame.payload, &header);
    KTH_ASSERT(status == KTH_OK && header.status == KTH_OK);
    reader_init(body_out, header.body);
}

static size_t answer_begin(struct bench *bench)
{
    buffer_clear(&bench->answer);
    return frame_begin(&bench->answer);
}

/* Answers a list of @count items with one word each, and reads that. */
static void answer_items(struct bench *bench, uint16_t type, uint16_t count, uint8_t state)
{
    struct reader body;
    struct item_result item;
    size_t frame = answer_begin(bench);
    size_t result = result_begin(&bench->answer, type);
    buffer_put_u16(&bench->answer, count);
    for (uint16_t i = 0; i < count; i++) {
        item_result_encode(&bench->answer, KTH_OK, state, NULL);
    }
    result_end(&bench->answer, result);
    answer_read(bench, frame, &body);
    count = read_u16(&body);
    while (count-- > 0 && item_result_next(&body, &item)) {
        bench->sum += item.state;
    }
}

static void codec_enqueue(struct bench *bench, uint16_t count, uint32_t commands)
{
    (void)commands;
    struct job_spec specs[PER_LIST];
    struct command command;
    enum kth_status status;
    const char *why;
    for (uint32_t done = 0; done < JOBS; done += count) {
        for (uint16_t i = 0; i < count; i++) {
            specs[i] = next_job(bench);
        }
        size_t begin;
        request_begin(bench, &begin);
        command_encode_enqueue(&bench->request, specs, count);
        request_read(bench, begin, &command);
        while (enqueue_next(&command.enqueue, &specs[0], NULL, &status, &why)) {
            bench->sum += specs[0].args.size + status;
        }
        answer_items(bench, COMMAND_ENQUEUE, count, KTH_JOB_AVAILABLE);
    }
}

static void codec_claim(struct bench *bench, uint16_t count, uint32_t commands)
{
    (void)commands;
    struct job_spec spec = next_job(bench);
    struct claimed_job job = {
        .id = spec.id,
        .lease_ms = 30000,
        .attempt = 1,
        .max_attempts = 20,
        .queue = spec.queue,
        .worker = spec.worker,
        .args = spec.args,
    };
    struct command command;
    struct reader body;
    for (uint32_t done = 0; done < JOBS; done += count) {
        struct command_claim claim = {
            .session = session,
            .claim_no = done + 1,
            .count_max = count,
            .queue_count = 1,
            .queues = {slice_text("default")},
        };
        size_t begin;
        request_begin(bench, &begin);
        command_encode_claim(&bench->request, &claim);
        request_read(bench, begin, &command);
        size_t frame = answer_begin(bench);
        size_t result = result_begin(&bench->answer, COMMAND_CLAIM);
        buffer_put_u16(&bench->answer, count);
        for (uint16_t i = 0; i < command.claim.count_max; i++) {
            job.token = done + i;
            claimed_job_encode(&bench->answer, &job);
        }
        result_end(&bench->answer, result);
        answer_read(bench, frame, &body);
        uint16_t left = read_u16(&body);
        struct claimed_job read;
        while (left-- > 0 && claimed_job_next(&body, &read)) {
            bench->sum += read.token;
        }
    }
}

static void codec_complete(struct bench *bench, uint16_t count, uint32_t commands)
{
    (void)commands;
    struct finish_item items[PER_LIST];
    struct command command;
    enum kth_status status;
    const char *why;
    for (uint32_t done = 0; done < JOBS; done += count) {
        for (uint16_t i = 0; i < count; i++) {
            items[i] = (struct finish_item){.id = next_job(bench).id, .token = done + i};
        }
        size_t begin;
        request_begin(bench, &begin);
        command_encode_complete(&bench->request, items, count);
        request_read(bench, begin, &command);
        while (complete_next(&command.complete, &items[0], &status, &why)) {
            bench->sum += items[0].token + status;
        }
        answer_items(bench, COMMAND_COMPLETE, count, KTH_JOB_COMPLETED);
    }
}

/* --- the state machine: entries as they come from the log; making the commands is counted too, for
 * it is a small part --- */

static void entry_begin(struct bench *bench)
{
    buffer_clear(&bench->entry);
    (void)buffer_grow(&bench->entry, ENTRY_HEADER_BYTES);
}

static void entry_apply(struct bench *bench, uint32_t count)
{
    uint64_t now_ms = 1700000000000u + bench->index;
    struct entry_header header = {.count = count, .wall_ms = now_ms, .lease_ms = bench->lease_ms};
    entry_encode_header(bench->entry.data, &header);
    buffer_clear(&bench->results);
    enum kth_status status =
        fsm_apply(bench->fsm, ++bench->index, buffer_slice(&bench->entry), &bench->results);
    KTH_ASSERT(status == KTH_OK);
}

/* @list jobs in each command, @commands of them in each entry. */
static void fsm_enqueue(struct bench *bench, uint16_t list, uint32_t commands)
{
    struct job_spec specs[PER_LIST];
    for (uint32_t done = 0; done < JOBS; done += list * commands) {
        entry_begin(bench);
        for (uint32_t c = 0; c < commands; c++) {
            for (uint16_t i = 0; i < list; i++) {
                specs[i] = next_job(bench);
            }
            command_encode_enqueue(&bench->entry, specs, list);
        }
        entry_apply(bench, commands);
    }
}

static void fsm_enqueue_grouped(struct bench *bench, uint16_t list, uint32_t commands)
{
    size_t size = bench->options.size / GROUPS_MAX; /* All keys have the same length. */
    for (uint32_t done = 0; done < JOBS; done += commands) {
        entry_begin(bench);
        for (uint32_t c = 0; c < commands; c++) {
            struct job_spec spec = next_job(bench);
            spec.priority = 1; /* The claims must not take the jobs that stay. */
            spec.options = slice_of(bench->options.data + (done + c) % bench->groups * size, size);
            command_encode_enqueue(&bench->entry, &spec, list);
        }
        entry_apply(bench, commands);
    }
}

static void use_one_group(struct bench *bench)
{
    bench->groups = 1;
}

static void use_all_groups(struct bench *bench)
{
    bench->groups = GROUPS_MAX;
}

/* Raises the feature level, which groups require, and encodes the groups' options. */
static void groups_init(struct bench *bench)
{
    entry_begin(bench);
    command_encode_level(&bench->entry, &(struct command_level){.level = FSM_LEVEL});
    entry_apply(bench, 1);
    buffer_init(&bench->options, 8u << 20);
    for (unsigned i = 0; i < GROUPS_MAX; i++) {
        char key[16];
        (void)snprintf(key, sizeof(key), "tenant%04u", i);
        job_group_put(&bench->options, &(struct job_group){.key = slice_text(key)});
    }
}

/* All jobs have the same args, so the store needs no copies. */
static void store_put(void *context, uint64_t address, struct slice bytes)
{
    ((struct bench *)context)->sum += address + bytes.size;
}

static enum fsm_found store_get(void *context, const struct fsm_stored_job *job,
                                const uint8_t **bytes_out)
{
    ((struct bench *)context)->sum += job->ref.address;
    *bytes_out = args;
    return FSM_FOUND_HERE;
}

/* Stores large args outside the state, as a node does by default. */
static void payloads_init(struct bench *bench)
{
    bench->store = (struct fsm_store){.put = store_put, .get = store_get, .context = bench};
    fsm_use_store(bench->fsm, &bench->store);
    entry_begin(bench);
    command_encode_payload_max(&bench->entry, &(struct command_payload_max){.bytes = 1ull << 40});
    entry_apply(bench, 1);
}

static void use_large_args(struct bench *bench)
{
    bench->args_bytes = LARGE_BYTES;
}

static void keep_leases(struct bench *bench)
{
    struct reader stream;
    struct slice result;
    struct result_header header;
    reader_init(&stream, buffer_slice(&bench->results));
    while (result_split(&stream, &result) == KTH_OK && result_decode(result, &header) == KTH_OK) {
        struct reader body;
        struct claimed_job job;
        reader_init(&body, header.body);
        uint16_t left = read_u16(&body);
        while (left-- > 0 && claimed_job_next(&body, &job)) {
            KTH_ASSERT(bench->lease_count < JOBS);
            bench->leases[bench->lease_count++] = (struct lease){job.id, job.token};
        }
    }
}

static void fsm_claim(struct bench *bench, uint16_t list, uint32_t commands)
{
    for (uint32_t done = 0; done < JOBS; done += list * commands) {
        entry_begin(bench);
        for (uint32_t c = 0; c < commands; c++) {
            struct command_claim claim = {
                .session = session,
                .claim_no = ++bench->claim_no,
                .count_max = list,
                .queue_count = 1,
                .queues = {slice_text("default")},
            };
            command_encode_claim(&bench->entry, &claim);
        }
        entry_apply(bench, commands);
        keep_leases(bench);
    }
}

static void fsm_complete(struct bench *bench, uint16_t list, uint32_t commands)
{
    struct finish_item items[PER_LIST];
    KTH_ASSERT(bench->lease_count == JOBS);
    while (bench->lease_count > 0) {
        entry_begin(bench);
        for (uint32_t c = 0; c < commands; c++) {
            for (uint16_t i = 0; i < list; i++) {
                struct lease *lease = &bench->leases[--bench->lease_count];
                items[i] = (struct finish_item){.id = lease->id, .token = lease->token};
            }
            command_encode_complete(&bench->entry, items, list);
        }
        entry_apply(bench, commands);
    }
}

/* The jobs that wait fail with much to say and are held again; others wait in their place. */
static void hold_failed(struct bench *bench)
{
    static const char reason[KTH_REASON_MAX];
    fsm_claim(bench, PER_LIST, 1);
    while (bench->lease_count > 0) {
        entry_begin(bench);
        for (uint32_t c = 0; c < PER_ENTRY; c++) {
            struct lease *lease = &bench->leases[--bench->lease_count];
            struct command_fail fail = {.id = lease->id,
                                        .token = lease->token,
                                        .flags = FAIL_RETRY_IN, /* at once */
                                        .reason = slice_of(reason, sizeof(reason))};
            command_encode_fail(&bench->entry, &fail);
        }
        entry_apply(bench, PER_ENTRY);
    }
    fsm_claim(bench, PER_LIST, 1);
    fsm_enqueue(bench, PER_LIST, 1);
}

static void fsm_heartbeat(struct bench *bench, uint16_t list, uint32_t commands)
{
    struct command_heartbeat heartbeat = {.session = session};
    (void)list;
    bench->lease_ms++;
    entry_begin(bench);
    command_encode_heartbeat(&bench->entry, &heartbeat);
    entry_apply(bench, commands);
}

static const struct {
    const char *name;
    void (*run)(struct bench *bench, uint16_t list, uint32_t commands);
    uint16_t list;                        /* jobs of each command */
    uint32_t commands;                    /* of each entry */
    void (*prepare)(struct bench *bench); /* NULL: nothing to do before */
} phases[] = {
    {"codec_enqueue", codec_enqueue, 1, 1, NULL},
    {"codec_claim", codec_claim, 1, 1, NULL},
    {"codec_complete", codec_complete, 1, 1, NULL},
    {"codec_enqueue_100", codec_enqueue, PER_LIST, 1, NULL},
    {"codec_claim_100", codec_claim, PER_LIST, 1, NULL},
    {"codec_complete_100", codec_complete, PER_LIST, 1, NULL},
    {"fsm_enqueue", fsm_enqueue, 1, PER_ENTRY, NULL},
    {"fsm_claim", fsm_claim, 1, PER_ENTRY, NULL},
    {"fsm_complete", fsm_complete, 1, PER_ENTRY, NULL},
    {"fsm_enqueue_100", fsm_enqueue, PER_LIST, 1, NULL},
    {"fsm_claim_100", fsm_claim, PER_LIST, 1, NULL},
    {"fsm_complete_100", fsm_complete, PER_LIST, 1, NULL},
    {"fsm_heartbeat_failed", fsm_heartbeat, 0, 1, hold_failed},
    {"fsm_complete_failed", fsm_complete, PER_LIST, 1, NULL},
    {"fsm_enqueue_groups_1", fsm_enqueue_grouped, 1, PER_ENTRY, use_one_group},
    {"fsm_claim_groups_1", fsm_claim, 1, PER_ENTRY, NULL},
    {"fsm_complete_groups_1", fsm_complete, 1, PER_ENTRY, NULL},
    {"fsm_enqueue_groups_4000", fsm_enqueue_grouped, 1, PER_ENTRY, use_all_groups},
    {"fsm_claim_groups_4000", fsm_claim, 1, PER_ENTRY, NULL},
    {"fsm_complete_groups_4000", fsm_complete, 1, PER_ENTRY, NULL},
    {"fsm_enqueue_10k", fsm_enqueue, 1, PER_ENTRY, use_large_args},
    {"fsm_claim_10k", fsm_claim, 1, PER_ENTRY, NULL},
    {"fsm_complete_10k", fsm_complete, 1, PER_ENTRY, NULL},
};

#define PHASES (sizeof(phases) / sizeof(phases[0]))

static uint64_t now_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static void bench_init(struct bench *bench)
{
    bench->fsm = fsm_new(NULL);
    KTH_ASSERT(bench->fsm != NULL);
    bench->lease_ms = 1;
    bench->args_bytes = ARGS_BYTES;
    buffer_init(&bench->entry, 8u << 20);
    buffer_init(&bench->results, 8u << 20);
    buffer_init(&bench->request, 8u << 20);
    buffer_init(&bench->answer, 8u << 20);
    struct command_session_open open = {.session = session, .ttl_ms = KTH_SESSION_TTL_MS_MAX};
    entry_begin(bench);
    command_encode_session_open(&bench->entry, &open);
    entry_apply(bench, 1);
    groups_init(bench);
    static_assert(WAITING == JOBS, "one call makes the jobs that stay");
    fsm_enqueue(bench, PER_LIST, 1);
}

static void bench_release(struct bench *bench)
{
    fsm_free(bench->fsm);
    buffer_release(&bench->entry);
    buffer_release(&bench->results);
    buffer_release(&bench->request);
    buffer_release(&bench->answer);
    buffer_release(&bench->options);
}

int main(int argc, char **argv)
{
    static struct bench bench;
    uint64_t rounds = argc > 1 ? strtoull(argv[1], NULL, 10) : 50;
    uint64_t best_ns[PHASES];
    memset(best_ns, 0xff, sizeof(best_ns));
    bench_init(&bench);
    if (argc < 3 || strcmp(argv[2], "in-memory") != 0) payloads_init(&bench);
    for (uint64_t round = 0; round < rounds; round++) {
        bench.args_bytes = ARGS_BYTES;
        for (size_t i = 0; i < PHASES; i++) {
            if (phases[i].prepare != NULL) phases[i].prepare(&bench);
            uint64_t begin = now_ns();
            CALLGRIND_ZERO_STATS;
            phases[i].run(&bench, phases[i].list, phases[i].commands);
            CALLGRIND_DUMP_STATS_AT(phases[i].name);
            uint64_t took = now_ns() - begin;
            if (took < best_ns[i]) best_ns[i] = took;
        }
    }
    for (size_t i = 0; i < PHASES && rounds > 0; i++) {
        printf("%-28s %12.1f ns/job\n", phases[i].name, (double)best_ns[i] / JOBS);
    }
    printf("%-28s %12" PRIu64 "\n", "checksum", bench.sum);
    bench_release(&bench);
    return 0;
}
