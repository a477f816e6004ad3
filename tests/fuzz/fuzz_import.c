/* fuzz_import.c - Fuzzes COMMAND_IMPORT, between commands that act on the imported jobs.
 *
 * Random bytes almost never form a job record, so the input chooses the fields of a job and then
 * mutates the encoded record, whose checksum is repaired. Some jobs also pass through a line of a
 * dump. The state must stay consistent, and its snapshot must restore. */
#include <stdlib.h>
#include <xxhash.h>

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/result.h"
#include "raft_fsm/fsm.h"
#include "rpc/json/job_dump.h"
#include "rpc/json/job_import.h"

#define STEPS_MAX 64u
#define START_MS  1700000000000u
#define OLD_ID    1u /* The cluster that a SPLIT names. */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct run {
    struct reader input;
    struct fsm *fsm;
    uint64_t index;
    uint64_t now_ms;
    struct buffer command;
    struct buffer options;
    struct buffer scratch;
};

static void check(bool holds)
{
    if (!holds) abort();
}

static uint8_t below(struct run *run, unsigned limit)
{
    return (uint8_t)(read_u8(&run->input) % limit);
}

/* Returns one of a few ids, so that jobs collide and depend on each other. */
static struct kth_id some_id(struct run *run)
{
    return (struct kth_id){{(uint8_t)(1 + below(run, 24))}};
}

static uint64_t some_time(struct run *run)
{
    const uint64_t times[] = {0,           START_MS,           run->now_ms - 500, run->now_ms,
                              run->now_ms, run->now_ms + 5000, run->now_ms + 1,   KTH_TIME_MS_MAX};
    return times[below(run, 8)];
}

static uint32_t some_count(struct run *run)
{
    static const uint32_t counts[] = {0, 0, 0, 1, 2, 16, UINT32_MAX - 1, UINT32_MAX};
    return counts[below(run, 8)];
}

static void make_options(struct run *run, struct job_export *export)
{
    const uint8_t has = read_u8(&run->input);
    const struct kth_id ids[2] = {some_id(run), some_id(run)};
    struct job_unique unique = {.key = slice_text((has & 2) != 0 ? "a" : "b"),
                                .until = (uint8_t)(KTH_UNIQUE_START + below(run, 3))};
    unique.replace = ids[0].bytes[0] % 2;
    if (unique.until == KTH_UNIQUE_SPAN) unique.span_ms = 3000;
    buffer_clear(&run->options);
    if ((has & 1) != 0) job_unique_put(&run->options, &unique);
    if ((has & 4) != 0)
        job_option_put(&run->options, JOB_OPTION_BATCH, slice_of(ids, KTH_ID_BYTES));
    if ((has & 8) != 0) {
        job_after_put(&run->options, below(run, 3), ids, 2);
        export->waits_for = below(run, 4);
    }
    if ((has & 16) != 0) job_option_put(&run->options, JOB_OPTION_NAMESPACE, slice_text("q*"));
    export->holds_key = (has & 32) != 0;
    export->has_link = (has & 64) != 0;
    if (export->has_link) {
        export->link.kind = (enum link_kind)below(run, LINK_BATCH + 1);
        export->link.resumes = (has & 128) != 0;
        if (below(run, 8) != 0) export->link.id = some_id(run);
        /* Links fit only two states, which would otherwise be rare. */
        uint8_t state = below(run, 8);
        if (state != 0) export->job.state = state < 4 ? KTH_JOB_SCHEDULED : KTH_JOB_CANCELLED;
    }
    export->job.options = (struct kth_bytes){run->options.data, run->options.size};
}

static void make_job(struct run *run, struct job_export *export)
{
    struct kth_job *job = &export->job;
    *export = (struct job_export){.version = (uint8_t)(1 + below(run, 2))};
    export->content_hash = below(run, 3);
    job->id = some_id(run);
    job->seq = some_count(run);
    job->queue = (struct kth_bytes){"qq", 1u + below(run, 2)};
    job->worker = job->args = job->result = (struct kth_bytes){"w", 1};
    job->state = (uint8_t)(KTH_JOB_SCHEDULED + below(run, 7));
    job->cancel_requested = below(run, 4) == 0;
    job->max_attempts = (uint16_t)some_count(run);
    job->attempts = some_count(run);
    job->token = some_count(run);
    job->inserted_at_ms = some_time(run);
    job->available_at_ms = some_time(run);
    job->started_at_ms = some_time(run);
    job->errors_dropped = some_count(run);
    job->history_dropped = some_count(run);
    job->error_count = some_count(run) % (KTH_ERRORS_MAX + 1);
    job->history_count = some_count(run) % (KTH_HISTORY_MAX + 1);
    const uint8_t event = (uint8_t)(1 + below(run, KTH_EVENT_EXPIRED + 1));
    for (uint32_t i = 0; i < job->history_count; i++) {
        job->history[i] = (struct kth_job_history){
            .at_ms = run->now_ms, .event = event, .from = i > 0 ? 2 : below(run, 2), .to = 3};
    }
    make_options(run, export);
}

/* Overwrites a byte of the last record in the command, and repairs that record's checksum. */
static void mutate(struct run *run, size_t record_at)
{
    uint8_t *record = run->command.data + record_at;
    size_t checked = run->command.size - record_at - 8;
    size_t at = read_u16(&run->input) % checked;
    record[at] = read_u8(&run->input);
    put_u64(record + checked, XXH3_64bits(record, checked));
}

/* Adds @export to the command after writing it as a line of a dump and reading that line. */
static void add_through_json(struct run *run, const struct job_export *export)
{
    const struct dump_source source = {.cluster_id = OLD_ID, .wall_ms = run->now_ms};
    struct json_out out;
    struct job_import job;
    struct field_error error;
    buffer_clear(&run->scratch);
    json_out_init(&out, &run->scratch);
    json_open_object(&out);
    job_dump_add_line(&out, export, &source);
    json_close_object(&out);
    check(!run->scratch.failed);
    check(job_import_read(buffer_slice(&run->scratch), JOB_FORMAT_DUMP, &job, &error));
    import_add(&run->command, job.source, &job.export);
    job_import_release(&job);
}

static void encode_import(struct run *run)
{
    struct job_export export;
    struct command_import import = {.flags = below(run, 4) == 0 ? below(run, 8) : 0};
    if (below(run, 8) == 0) import.split_at_ms = some_time(run);
    command_encode_import(&run->command, &import);
    make_job(run, &export);
    uint8_t route = below(run, 4);
    size_t record_at = run->command.size + 12;
    if (route == 0) {
        add_through_json(run, &export);
    } else {
        import_add(&run->command, below(run, 3), &export);
    }
    check(!run->command.failed);
    for (uint8_t left = route == 1 ? 1 + below(run, 4) : 0; left > 0; left--) {
        mutate(run, record_at);
    }
}

static void encode_step(struct run *run)
{
    struct buffer *to = &run->command;
    const struct command_split_point split = {OLD_ID, run->now_ms, fsm_job_seq(run->fsm)};
    const struct command_claim claim = {.session = {{1}},
                                        .claim_no = run->index,
                                        .count_max = 3,
                                        .lease_ms = 1000,
                                        .queue_count = 1,
                                        .queues = {slice_text("q")}};
    switch (below(run, 16)) {
    case 0: command_encode_split(to, &split); break;
    case 1: command_encode_claim(to, &claim); break;
    case 2:
    case 7:
        command_encode_retry(
            to, &(struct command_retry){.id = some_id(run), .is_strict = run->index % 2 != 0});
        break;
    case 3: command_encode_cancel(to, &(struct command_cancel){.id = some_id(run)}); break;
    case 4: command_encode_delete(to, &(struct command_delete){.id = some_id(run)}); break;
    case 5:
    case 6:
        run->now_ms += 2500;
        command_encode_tick(to);
        break;
    default: encode_import(run); break;
    }
}

static void apply(struct run *run)
{
    const struct entry_header header = {1, run->now_ms, run->now_ms - START_MS};
    const char *why = NULL;
    buffer_clear(&run->scratch);
    entry_encode_header(buffer_grow(&run->scratch, ENTRY_HEADER_BYTES), &header);
    buffer_put(&run->scratch, run->command.data, run->command.size);
    check(fsm_apply(run->fsm, ++run->index, buffer_slice(&run->scratch), NULL) == KTH_OK);
    check(fsm_check(run->fsm, &why));
    buffer_clear(&run->command);
}

static enum kth_status restore_piece(void *context, struct slice piece)
{
    return fsm_restore_piece(context, piece);
}

static void check_restore(struct run *run)
{
    struct fsm *copy = NULL;
    struct fsm_restore *restore = fsm_restore_begin(NULL);
    struct fsm_snapshot *snapshot = fsm_snapshot_begin(run->fsm);
    check(fsm_snapshot_write(snapshot, restore_piece, restore) == KTH_OK);
    fsm_snapshot_end(run->fsm, snapshot);
    check(fsm_restore_end(restore, &copy) == KTH_OK);
    fsm_free(copy);
}

/* Checks that a job which is stored can be exported again. */
static void check_export(struct run *run)
{
    struct result_header result;
    struct job_export export;
    command_encode_query_export(&run->command, &(struct query_export){.id = some_id(run)});
    query_want_links(&run->command, true);
    buffer_clear(&run->scratch);
    fsm_query(run->fsm, buffer_slice(&run->command), NULL, &run->scratch);
    buffer_clear(&run->command);
    check(result_decode(buffer_slice(&run->scratch), &result) == KTH_OK);
    check(result.status == KTH_ERR_NOT_FOUND || job_export_decode(result.body, &export) == KTH_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct command_session_open open = {.session = {{1}}, .ttl_ms = KTH_SESSION_TTL_MS_MAX};
    struct fsm_options options;
    fsm_options_init(&options);
    options.jobs_max = 16;
    options.retention_ms = 6000;
    options.dedup_window_ms = 4000;
    options.events_max = 16;
    struct run run = {.fsm = fsm_new(&options), .now_ms = START_MS};
    reader_init(&run.input, slice_of(data, size));
    buffer_init(&run.command, KTH_COMMAND_BYTES_MAX);
    buffer_init(&run.options, KTH_OPTIONS_MAX);
    buffer_init(&run.scratch, KTH_ENTRY_BYTES_MAX);
    command_encode_level(&run.command, &(struct command_level){.level = FSM_LEVEL});
    apply(&run);
    command_encode_session_open(&run.command, &open);
    apply(&run);
    while (reader_left(&run.input) > 0 && run.index < STEPS_MAX) {
        encode_step(&run);
        apply(&run);
        check_export(&run);
        if (run.index % 8 == 0) check_restore(&run);
    }
    check_restore(&run);
    buffer_release(&run.command);
    buffer_release(&run.options);
    buffer_release(&run.scratch);
    fsm_free(run.fsm);
    return 0;
}
