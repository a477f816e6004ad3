/* bench_fsm.c - Measures the state machine on one core: commands per second, memory per waiting
 * job, and the cost of a snapshot.
 *
 *   bench_fsm [JOBS]     default 1000000; 100-byte args
 *
 * Prints the name, value and unit of each phase. Rates use CPU time and latencies use elapsed
 * time. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "node/system/heap_prefault.h"
#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "raft_fsm/fsm.h"

#define ARGS_BYTES 100u
#define PER_ENTRY  100u

struct bench {
    struct fsm *fsm;
    struct buffer entry;
    struct buffer results;
    uint64_t index;
    uint64_t now_ms;
    uint64_t claim_no;
};

static double clock_seconds(clockid_t clock)
{
    struct timespec now;
    (void)clock_gettime(clock, &now);
    return (double)now.tv_sec + (double)now.tv_nsec * 1e-9;
}

static double seconds(void)
{
    return clock_seconds(CLOCK_MONOTONIC);
}

/* Of this thread: what is counted with it hardly depends on what else the machine does. */
static double cpu_seconds(void)
{
    return clock_seconds(CLOCK_THREAD_CPUTIME_ID);
}

/* Resident bytes of this process. */
static uint64_t resident(void)
{
    unsigned long pages = 0;
    FILE *file = fopen("/proc/self/statm", "r");
    if (file == NULL) return 0;
    if (fscanf(file, "%*u %lu", &pages) != 1) pages = 0;
    (void)fclose(file);
    return (uint64_t)pages * (uint64_t)sysconf(_SC_PAGESIZE);
}

static struct kth_id id_of(uint64_t n)
{
    struct kth_id id;
    put_u64(id.bytes, (n + 1) * 0x9e3779b97f4a7c15u); /* spread, like a random id */
    put_u64(id.bytes + 8, n + 1);
    return id;
}

static void entry_begin(struct bench *bench)
{
    buffer_clear(&bench->entry);
    (void)buffer_grow(&bench->entry, ENTRY_HEADER_BYTES);
}

static void entry_apply(struct bench *bench, uint32_t count)
{
    struct entry_header header = {.count = count, .wall_ms = bench->now_ms, .lease_ms = 1};
    entry_encode_header(bench->entry.data, &header);
    buffer_clear(&bench->results);
    enum kth_status status =
        fsm_apply(bench->fsm, ++bench->index, buffer_slice(&bench->entry), &bench->results);
    KTH_ASSERT(status == KTH_OK);
    bench->now_ms++;
}

static void put_enqueue(struct bench *bench, uint64_t n)
{
    uint8_t args[ARGS_BYTES];
    memset(args, 'a' + (int)(n % 26), sizeof(args));
    struct job_spec spec = {
        .id = id_of(n),
        .queue = slice_text("default"),
        .worker = slice_text("send_mail"),
        .args = slice_of(args, sizeof(args)),
    };
    command_encode_enqueue(&bench->entry, &spec, 1);
}

static const struct kth_id session = {{1}};

static void put_claim(struct bench *bench, uint32_t count)
{
    struct command_claim claim = {
        .session = session,
        .claim_no = ++bench->claim_no,
        .count_max = count,
        .queue_count = 1,
        .queues = {slice_text("default")},
    };
    command_encode_claim(&bench->entry, &claim);
}

/* Completes all that the results of the last entry gave, in one command for each job. */
static uint32_t put_completes(struct bench *bench)
{
    struct reader stream;
    struct slice result;
    struct result_header header;
    uint32_t count = 0;
    reader_init(&stream, buffer_slice(&bench->results));
    while (result_split(&stream, &result) == KTH_OK && result_decode(result, &header) == KTH_OK) {
        struct reader body;
        reader_init(&body, header.body);
        uint32_t jobs = read_u16(&body);
        struct claimed_job job;
        while (jobs-- > 0 && claimed_job_next(&body, &job)) {
            struct finish_item item = {.id = job.id, .token = job.token};
            command_encode_complete(&bench->entry, &item, 1);
            count++;
        }
    }
    return count;
}

static void enqueue_many(struct bench *bench, uint64_t from, uint64_t count)
{
    for (uint64_t n = from; n < from + count; n += PER_ENTRY) {
        entry_begin(bench);
        for (uint64_t i = 0; i < PER_ENTRY; i++) {
            put_enqueue(bench, n + i);
        }
        entry_apply(bench, PER_ENTRY);
    }
}

/* Claims and completes @count jobs one command each. */
static void drain(struct bench *bench, uint64_t count)
{
    for (uint64_t done = 0; done < count; done += PER_ENTRY) {
        entry_begin(bench);
        for (uint32_t i = 0; i < PER_ENTRY; i++) {
            put_claim(bench, 1);
        }
        entry_apply(bench, PER_ENTRY);
        entry_begin(bench);
        uint32_t completed = put_completes(bench);
        KTH_ASSERT(completed == PER_ENTRY);
        entry_apply(bench, completed);
    }
}

/* The whole life of @count jobs, with only a few alive at a time. */
static void in_turn(struct bench *bench, uint64_t from, uint64_t count)
{
    for (uint64_t n = from; n < from + count; n += PER_ENTRY) {
        enqueue_many(bench, n, PER_ENTRY);
        drain(bench, PER_ENTRY);
    }
}

static enum kth_status sink_count(void *context, struct slice piece)
{
    *(uint64_t *)context += piece.size;
    return KTH_OK;
}

static enum kth_status sink_keep(void *context, struct slice piece)
{
    buffer_put(context, piece.data, piece.size);
    return KTH_OK;
}

static void snapshots(struct bench *bench, uint64_t jobs)
{
    double begin = cpu_seconds();
    struct fsm_snapshot *snapshot = fsm_snapshot_begin(bench->fsm);
    KTH_ASSERT(snapshot != NULL);
    printf("%-28s %12.3f ms\n", "snapshot begin", (cpu_seconds() - begin) * 1e3);

    uint64_t bytes = 0;
    begin = cpu_seconds();
    enum kth_status status = fsm_snapshot_write(snapshot, sink_count, &bytes);
    KTH_ASSERT(status == KTH_OK);
    double took = cpu_seconds() - begin;
    printf("%-28s %12.0f jobs/s\n", "snapshot write", (double)jobs / took);
    printf("%-28s %12.1f bytes/job\n", "snapshot size", (double)bytes / (double)jobs);

    struct buffer kept;
    buffer_init(&kept, bytes + 1);
    bool reserved = buffer_reserve(&kept, bytes);
    KTH_ASSERT(reserved);
    status = fsm_snapshot_write(snapshot, sink_keep, &kept);
    KTH_ASSERT(status == KTH_OK);
    begin = cpu_seconds();
    fsm_snapshot_end(bench->fsm, snapshot);
    printf("%-28s %12.3f ms\n", "snapshot end", (cpu_seconds() - begin) * 1e3);

    begin = cpu_seconds();
    struct fsm *copy = NULL;
    struct fsm_restore *restore = fsm_restore_begin(NULL);
    KTH_ASSERT(restore != NULL);
    for (size_t at = 0; at < kept.size; at += FSM_SNAPSHOT_PIECE_MAX) {
        size_t size = kept.size - at;
        if (size > FSM_SNAPSHOT_PIECE_MAX) size = FSM_SNAPSHOT_PIECE_MAX;
        status = fsm_restore_piece(restore, slice_of(kept.data + at, size));
        KTH_ASSERT(status == KTH_OK);
    }
    status = fsm_restore_end(restore, &copy);
    KTH_ASSERT(status == KTH_OK);
    took = cpu_seconds() - begin;
    printf("%-28s %12.0f jobs/s\n", "restore", (double)jobs / took);
    KTH_ASSERT(fsm_digest(copy) == fsm_digest(bench->fsm));
    fsm_free(copy);
    buffer_release(&kept);
}

/* --- how long one enqueue takes, alone and while a snapshot is written --- */

#define LATENCIES_MAX 400000u

struct writer {
    struct fsm_snapshot *snapshot;
    atomic_bool done;
};

static void *writer_run(void *context)
{
    struct writer *writer = context;
    uint64_t bytes = 0;
    enum kth_status status = fsm_snapshot_write(writer->snapshot, sink_count, &bytes);
    KTH_ASSERT(status == KTH_OK);
    atomic_store(&writer->done, true);
    return NULL;
}

static int compare_u32(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a;
    uint32_t y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

/* Enqueues jobs from @n on, an entry each, until @writer is done (NULL: 200000 of them); prints how
 * long they took. Returns the next number. */
static uint64_t latencies(struct bench *bench, uint64_t n, struct writer *writer, const char *name)
{
    uint32_t *took_ns = calloc(LATENCIES_MAX, sizeof(*took_ns));
    KTH_ASSERT(took_ns != NULL);
    uint32_t count = 0;
    while (count < LATENCIES_MAX) {
        if (writer != NULL ? atomic_load(&writer->done) : count == 200000) break;
        entry_begin(bench);
        put_enqueue(bench, n++);
        double begin = seconds();
        entry_apply(bench, 1);
        took_ns[count++] = (uint32_t)((seconds() - begin) * 1e9);
    }
    if (count > 0) {
        qsort(took_ns, count, sizeof(*took_ns), compare_u32);
        printf("%-28s %12.1f us p50 %10.1f us p99 %10.1f us max (%u)\n", name,
               took_ns[count / 2] * 1e-3, took_ns[count - 1 - count / 100] * 1e-3,
               took_ns[count - 1] * 1e-3, count);
    }
    free(took_ns);
    return n;
}

/* Requires: jobs from @n on were never enqueued. */
static void beside_a_snapshot(struct bench *bench, uint64_t n)
{
    pthread_t thread;
    n = latencies(bench, n, NULL, "one enqueue");
    struct writer writer = {.snapshot = fsm_snapshot_begin(bench->fsm)};
    KTH_ASSERT(writer.snapshot != NULL);
    atomic_init(&writer.done, false);
    int failed = pthread_create(&thread, NULL, writer_run, &writer);
    KTH_ASSERT(failed == 0);
    (void)latencies(bench, n, &writer, "  while a snapshot is written");
    failed = pthread_join(thread, NULL);
    KTH_ASSERT(failed == 0);
    double begin = seconds();
    fsm_snapshot_end(bench->fsm, writer.snapshot);
    printf("%-28s %12.3f ms\n", "  and ends", (seconds() - begin) * 1e3);
}

/* --- queues --- */

#define QUEUES     100000u
#define CLAIMS     100000u
#define CLAIMED_OF 8u /* queues that a weighted claim names */

static void put_enqueue_to(struct bench *bench, uint64_t n, const char *queue)
{
    struct job_spec spec = {
        .id = id_of(n),
        .queue = slice_text(queue),
        .worker = slice_text("send_mail"),
    };
    command_encode_enqueue(&bench->entry, &spec, 1);
}

/* What one claim takes, by weight from CLAIMED_OF queues that all have jobs. */
static double claim_us(struct bench *bench, uint64_t n)
{
    char names[CLAIMED_OF][16];
    struct command_claim claim = {.session = session, .count_max = 1};
    claim.queue_count = CLAIMED_OF;
    for (uint32_t i = 0; i < CLAIMED_OF; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "named%u", i);
        claim.queues[i] = slice_text(names[i]);
        claim.weights[i] = (uint16_t)(1 + i);
    }
    double took = 0;
    for (uint64_t done = 0; done < CLAIMS; done += PER_ENTRY) {
        entry_begin(bench);
        for (uint64_t i = 0; i < PER_ENTRY; i++) {
            put_enqueue_to(bench, n++, names[i % CLAIMED_OF]);
        }
        entry_apply(bench, PER_ENTRY);
        entry_begin(bench);
        for (uint32_t i = 0; i < PER_ENTRY; i++) {
            claim.claim_no = ++bench->claim_no;
            command_encode_claim(&bench->entry, &claim);
        }
        double begin = cpu_seconds();
        entry_apply(bench, PER_ENTRY);
        took += cpu_seconds() - begin;
        entry_begin(bench);
        uint32_t completed = put_completes(bench);
        KTH_ASSERT(completed == PER_ENTRY);
        entry_apply(bench, completed);
    }
    return took / CLAIMS * 1e6;
}

/* A claim must not feel how many queues there are, each with a waiting job. Requires: jobs from @n on
 * were never enqueued. */
static void many_queues(struct bench *bench, uint64_t n)
{
    printf("%-28s %12.2f us\n", "weighted claim of 8 queues", claim_us(bench, n));
    n += CLAIMS;
    double begin = cpu_seconds();
    for (uint32_t i = 0; i < QUEUES; i += PER_ENTRY) {
        entry_begin(bench);
        for (uint32_t j = 0; j < PER_ENTRY; j++) {
            char name[16];
            (void)snprintf(name, sizeof(name), "q%u", i + j);
            put_enqueue_to(bench, n++, name);
        }
        entry_apply(bench, PER_ENTRY);
    }
    printf("%-28s %12.0f queues/s\n", "new queues", QUEUES / (cpu_seconds() - begin));
    printf("%-28s %12.2f us\n", "  the claim beside 100,000", claim_us(bench, n));
}

static void bench_init(struct bench *bench)
{
    *bench = (struct bench){.now_ms = 1700000000000u};
    bench->fsm = fsm_new(NULL);
    KTH_ASSERT(bench->fsm != NULL);
    buffer_init(&bench->entry, 64u << 20);
    buffer_init(&bench->results, 64u << 20);
    entry_begin(bench);
    struct command_session_open open = {.session = session, .ttl_ms = KTH_SESSION_TTL_MS_MAX};
    command_encode_session_open(&bench->entry, &open);
    entry_apply(bench, 1);
}

static void bench_release(struct bench *bench)
{
    fsm_free(bench->fsm);
    buffer_release(&bench->entry);
    buffer_release(&bench->results);
}

int main(int argc, char **argv)
{
    uint64_t jobs = argc > 1 ? strtoull(argv[1], NULL, 10) : 1000000;
    jobs -= jobs % PER_ENTRY;
    if (jobs == 0) jobs = PER_ENTRY;
    struct bench bench;

    heap_prefault_start(HEAP_STEP_BYTES); /* as kathikond does */
    uint64_t before = resident(); /* first of all: memory that was freed would hide the growth */
    bench_init(&bench);
    double begin = cpu_seconds();
    enqueue_many(&bench, 0, jobs);
    double took = cpu_seconds() - begin;
    printf("%-28s %12.0f commands/s\n", "enqueue", (double)jobs / took);
    printf("%-28s %12.1f bytes\n", "resident per waiting job",
           (double)(resident() - before) / (double)jobs);
    printf("%-28s %12.1f bytes\n", "counted per waiting job",
           (double)fsm_state_bytes(bench.fsm) / (double)jobs);
    snapshots(&bench, jobs);
    begin = cpu_seconds();
    drain(&bench, jobs);
    took = cpu_seconds() - begin;
    printf("%-28s %12.0f commands/s\n", "claim, complete, all waiting", 2.0 * (double)jobs / took);
    enqueue_many(&bench, jobs, jobs);
    beside_a_snapshot(&bench, 2 * jobs);
    many_queues(&bench, 1ull << 40);
    bench_release(&bench);

    bench_init(&bench);
    begin = cpu_seconds();
    in_turn(&bench, 0, jobs);
    took = cpu_seconds() - begin;
    printf("%-28s %12.0f commands/s\n", "enqueue, claim, complete", 3.0 * (double)jobs / took);
    bench_release(&bench);
    return 0;
}
