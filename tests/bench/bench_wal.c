/* bench_wal.c - Measures durable writes to the log, in groups of a fixed size, with one or four
 * groups in flight.
 *
 *   bench_wal [DIRECTORY] [SECONDS]
 *
 * DIRECTORY must not exist. It is created on the disk to be measured and removed afterwards. As
 * in production, the log preallocates and recycles 64 MiB segments during the measurement. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/storage/disk/disk_uv.h"
#include "node/storage/wal/wal.h"

#define SAMPLES_MAX   100000u
#define IN_FLIGHT_MAX 4u

#define WAIT_SECONDS_MAX 30u

struct bench {
    uv_loop_t loop;
    struct data_dir dir;
    struct disk_uv *uv;
    struct wal *wal;
    uint64_t ops_durable;
    uint64_t flushes;                     /* calls of on_durable: one for each sync */
    uint64_t begun_ns[2 * IN_FLIGHT_MAX]; /* by operation */
    uint32_t samples_us[SAMPLES_MAX];
    size_t sample_count;
};

static struct bench bench;

[[noreturn]] static void die(const char *text)
{
    (void)fprintf(stderr, "bench_wal: %s\n", text);
    exit(1);
}

static void on_entry(void *context, const struct wal_entry *entry)
{
    (void)context;
    (void)entry;
}

static void on_durable(void *context, uint64_t op)
{
    (void)context;
    if (op > bench.ops_durable + 2 * IN_FLIGHT_MAX) bench.ops_durable = op; /* not measured */
    uint64_t now = uv_hrtime();
    while (bench.ops_durable < op) {
        uint64_t begun = bench.begun_ns[++bench.ops_durable % (2 * IN_FLIGHT_MAX)];
        if (bench.sample_count < SAMPLES_MAX) {
            bench.samples_us[bench.sample_count++] = (uint32_t)((now - begun) / 1000);
        }
    }
    bench.flushes++;
}

static void on_fatal(void *context, const struct error *err)
{
    (void)context;
    die(err->text);
}

static void on_note(void *context, const char *text)
{
    (void)context;
    (void)fprintf(stderr, "bench_wal: %s\n", text);
}

static int compare(const void *a, const void *b)
{
    const uint32_t *x = a;
    const uint32_t *y = b;
    return (*x > *y) - (*x < *y);
}

/* Lets the loop run until a segment is ready that takes all of one group. */
static void wait_for_room(size_t bytes)
{
    uint64_t end = uv_hrtime() + WAIT_SECONDS_MAX * 1000000000ull;
    while (wal_free_bytes(bench.wal) < bytes) {
        if (uv_hrtime() > end) die("no segment became ready: is the disk full?");
        wal_upkeep(bench.wal, uv_hrtime() / 1000000);
        (void)uv_run(&bench.loop, UV_RUN_NOWAIT);
    }
}

static void measure(size_t bytes, uint64_t in_flight, uint64_t seconds)
{
    static uint8_t payload[256 * 1024];
    memset(payload, 0x5a, bytes);
    while (!wal_idle(bench.wal)) {
        (void)uv_run(&bench.loop, UV_RUN_ONCE);
    }
    bench.sample_count = 0;
    bench.flushes = 0;
    uint64_t ops_before = bench.ops_durable;
    uint64_t op = ops_before;
    uint64_t begun = uv_hrtime();
    uint64_t end = begun + seconds * 1000000000u;
    for (uint64_t now = begun; now < end || bench.ops_durable < op; now = uv_hrtime()) {
        while (now < end && op - bench.ops_durable < in_flight) {
            struct wal_entry entry = {
                .index = wal_last_index(bench.wal) + 1,
                .term = 1,
                .type = 1,
                .payload = slice_of(payload, bytes),
            };
            wait_for_room(bytes + WAL_RECORD_OVERHEAD);
            bench.begun_ns[(op + 1) % (2 * IN_FLIGHT_MAX)] = uv_hrtime();
            op = wal_append(bench.wal, &entry, 1);
            wal_compact(bench.wal, entry.index);
        }
        (void)uv_run(&bench.loop, UV_RUN_ONCE);
    }
    double elapsed = (double)(uv_hrtime() - begun) / 1e9;
    double count = (double)(bench.ops_durable - ops_before);
    qsort(bench.samples_us, bench.sample_count, sizeof(bench.samples_us[0]), compare);
    printf(
        "%4zu KiB, %u in flight: %6.0f syncs/s %7.0f groups/s %7.1f MB/s  p50 %6u us  p99 %6u us\n",
        bytes / 1024, (unsigned)in_flight, (double)bench.flushes / elapsed, count / elapsed,
        count * (double)bytes / 1e6 / elapsed, bench.samples_us[bench.sample_count / 2],
        bench.samples_us[bench.sample_count * 99 / 100]);
    (void)fflush(stdout);
}

/* Writes @bytes that are kept, then closes and opens the log again. */
static void measure_open(const struct wal_options *options, uint64_t bytes)
{
    static uint8_t payload[65536];
    struct error err;
    uint64_t first = wal_last_index(bench.wal) + 1;
    while (wal_bytes_since(bench.wal, first) < bytes) {
        struct wal_entry entry = {
            .index = wal_last_index(bench.wal) + 1,
            .term = 1,
            .type = 1,
            .payload = slice_of(payload, sizeof(payload)),
        };
        wait_for_room(sizeof(payload) + WAL_RECORD_OVERHEAD);
        (void)wal_append(bench.wal, &entry, 1);
        (void)uv_run(&bench.loop, UV_RUN_NOWAIT);
    }
    while (!wal_idle(bench.wal)) {
        (void)uv_run(&bench.loop, UV_RUN_ONCE);
    }
    wal_close(bench.wal);
    uint64_t begun = uv_hrtime();
    if (wal_open(options, on_entry, &bench.wal, &err) != KTH_OK) die(err.text);
    printf("opened again with %u MiB of entries in %.0f ms\n", (unsigned)(bytes / 1024 / 1024),
           (double)(uv_hrtime() - begun) / 1e6);
}

static void file_remove(void *context, const char *name)
{
    struct error err;
    struct disk *disk = context;
    (void)disk->ops->remove(disk, name, &err);
}

int main(int argc, char **argv)
{
    const char *folder = argc > 1 ? argv[1] : "bench-wal.tmp";
    uint64_t seconds = argc > 2 ? strtoull(argv[2], NULL, 10) : 1;
    static const size_t sizes[] = {4096, 16384, 65536, 262144};
    struct error err;
    if (access(folder, F_OK) == 0) die("the folder is there already");
    if (uv_loop_init(&bench.loop) != 0) die("no event loop");
    if (data_dir_open(folder, &bench.dir, &err) != KTH_OK) die(err.text);
    if (disk_uv_open(&bench.loop, &bench.dir, &bench.uv, &err) != KTH_OK) die(err.text);
    struct disk *disk = disk_uv_disk(bench.uv);
    struct wal_options options = {
        .disk = disk,
        .segment_bytes = WAL_SEGMENT_BYTES,
        .on_durable = on_durable,
        .on_fatal = on_fatal,
        .on_note = on_note,
    };
    uint64_t begun = uv_hrtime();
    if (wal_open(&options, on_entry, &bench.wal, &err) != KTH_OK) die(err.text);
    printf("first segment of %u MiB made in %.0f ms\n", WAL_SEGMENT_BYTES / 1024 / 1024,
           (double)(uv_hrtime() - begun) / 1e6);
    for (uint64_t in_flight = 1; in_flight <= IN_FLIGHT_MAX; in_flight *= 4) {
        for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
            measure(sizes[i], in_flight, seconds);
        }
    }
    measure_open(&options, 256 * 1024 * 1024);
    while (!wal_idle(bench.wal)) {
        (void)uv_run(&bench.loop, UV_RUN_ONCE);
    }
    wal_close(bench.wal);
    if (disk->ops->list(disk, file_remove, disk, &err) != KTH_OK) die(err.text);
    disk_uv_close(bench.uv, NULL, NULL);
    (void)uv_run(&bench.loop, UV_RUN_DEFAULT);
    data_dir_close(&bench.dir);
    (void)uv_loop_close(&bench.loop);
    return rmdir(folder) == 0 ? 0 : 1;
}
