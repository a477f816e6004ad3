/* cmd_load.c - `kathikon cluster load`: imports the output of `cluster dump`.
 *
 * Jobs keep their ids, so loading is idempotent. A job can be stored only after its dependencies,
 * and the dump has no particular order, so loading takes several passes; see enum load_pass. */
#include <errno.h>
#include <string.h>

#include "client/cli/cluster/load.h"
#include "client/cli/commands.h"
#include "client/cli/input/line_reader.h"
#include "client/lib/core/cluster_pin.h"
#include "raft_fsm/base/cluster_id.h"
#include "rpc/json/job_import.h"
#include "rpc/json/user_input.h"

/* Jobs are sent once their lines have this total size. With the largest job on top, the command
 * still fits KTH_COMMAND_BYTES_MAX. */
#define GROUP_BYTES_MAX (2u * 1024 * 1024)

static struct load the_load; /* Too large for the stack. */

/* ---- The dump's source ---- */

static bool is_merge(const struct load *load, uint64_t source)
{
    return load->split_at_ms != 0 || (source != 0 && source == load->split_cluster_id);
}

/* Checks that the cluster can do what the flags ask for. Call once, before loading anything. */
static enum kth_status check_flags(struct load *load)
{
    enum kth_status status = load_import_probe(load);
    bool needs_import = load->finished || load->flags != 0 || load->split_at_ms != 0;
    if (status != KTH_OK || load->cannot_import == NULL || !needs_import) return status;
    cli_message("cannot load with --finished, --dry-run, --run or --split-at, because %s",
                load->cannot_import);
    return KTH_ERR_REFUSED;
}

/* Refuses the lines of a cluster that this one has replaced unless they can be merged, because a
 * plain load would run the jobs again that this cluster has finished and removed. */
static enum kth_status check_source(struct load *load, uint64_t source)
{
    if (source == 0 && load->split_cluster_id != 0 && load->split_at_ms == 0 && !load->unnamed) {
        load->unnamed = true;
        cli_message("warning: the dump has no cluster id, so its jobs are loaded without a merge. "
                    "If the dump is from the old cluster of a forced recovery, finished jobs may "
                    "run again. To avoid that, dump the old cluster with this release of the CLI");
    }
    if (source == 0 || is_merge(load, source)) return KTH_OK;
    if (!cluster_id_is_after(pin_get(load->cli->client), source)) return KTH_OK;
    if (load->cannot_import != NULL) {
        cli_message("the dump is from the old cluster of a forced recovery, and cannot be merged, "
                    "because %s",
                    load->cannot_import);
    } else {
        cli_message("cannot merge the dump: it is from the old cluster of a forced recovery, and "
                    "this cluster does not know when the two clusters split. Add --split-at TIME, "
                    "where TIME is the time of the last change, as printed by `kathikond "
                    "--force-new-cluster`");
    }
    return KTH_ERR_REFUSED;
}

/* ---- Lines ---- */

static void group_close(struct load *load)
{
    for (size_t i = 0; i < load->count; i++) {
        job_line_close(&load->lines[i].job);
    }
    load->count = 0;
    load->bytes = 0;
}

static enum kth_status group_send(struct load *load)
{
    if (load->count == 0) return KTH_OK;
    enum kth_status status =
        load->cannot_import == NULL ? load_import_send(load) : load_enqueue_send(load);
    group_close(load);
    return status;
}

/* Returns true if the current pass skips the job @id. A job that LOAD_FAILED may need is saved for
 * that pass. */
static bool is_skipped(struct load *load, const struct dump_line *line, const struct kth_id *id,
                       enum kth_status *status_out)
{
    bool cancels = load->cannot_import != NULL && load_enqueue_cancels(line);
    *status_out = KTH_OK;
    if (load->pass == LOAD_FAILED) {
        bool wanted = cancels || load_is_awaited(load, id);
        if (wanted) load->ended--;
        return !wanted;
    }
    if (!cancels && line->state < KTH_JOB_COMPLETED) return false;
    load->ended++;
    if (line->state != KTH_JOB_COMPLETED) {
        *status_out = load_keep(load->failed, line->job.line.object);
    }
    return true;
}

/* Parses a job line and returns the status. If the job is to be sent, increments load->count, and
 * @line must then stay open. */
static enum kth_status load_job(struct load *load, struct dump_line *line, uint64_t source)
{
    const char *state = dump_line_text(line, DUMP_STATE);
    const char *id_text = dump_line_text(line, DUMP_ID);
    struct kth_id id;
    enum kth_status status = KTH_OK;
    line->state = state == NULL ? 0 : kth_job_state_parse(state);
    if (line->state == 0) {
        return load_invalid_line(load, "the key 'state' is missing or is not a job state");
    }
    if (id_text == NULL || !kth_id_parse(id_text, &id)) {
        return load_invalid_line(load, "the key 'id' is missing or is not a valid job id");
    }
    bool merges = is_merge(load, source);
    load->merged = load->merged || merges;
    if (load->pass == LOAD_FIRST && !merges && line->state >= KTH_JOB_COMPLETED) {
        buffer_put(&load->finished_ids, &id, sizeof(id));
    }
    if (!load->finished && !merges && is_skipped(load, line, &id, &status)) return status;
    status = load->cannot_import == NULL ? load_import_add(load) : load_enqueue_add(load);
    if (status != KTH_OK) return status;
    load->count++;
    load->bytes += line->job.line.object.size;
    return KTH_OK;
}

static enum kth_status load_object(struct load *load, struct dump_line *line)
{
    const char *kind = dump_line_text(line, DUMP_KIND);
    uint64_t source = 0;
    if (!dump_cluster_read(line->values[DUMP_CLUSTER], &source)) {
        return load_invalid_line(load, "the key 'cluster' must be a string of 16 hex digits");
    }
    enum kth_status status = load->probed ? KTH_OK : check_flags(load);
    if (status == KTH_OK) status = check_source(load, source);
    if (status != KTH_OK) return status;
    if (kind != NULL && strcmp(kind, "job") == 0) return load_job(load, line, source);
    if (kind != NULL && strcmp(kind, "queue") == 0) {
        return load->jobs_only ? KTH_OK : load_queue(load, line);
    }
    if (kind != NULL && strcmp(kind, "schedule") == 0) {
        return load->jobs_only ? KTH_OK : load_schedule(load, line);
    }
    return load_invalid_line(
        load, "the key 'kind' must be queue, schedule or job, as in the output of `cluster dump`");
}

static enum kth_status load_line(struct load *load, struct slice text)
{
    size_t index = load->count;
    struct dump_line *line = &load->lines[index];
    struct error err;
    if (dump_line_open(line, text, &err) != KTH_OK) return load_invalid_line(load, err.text);
    enum kth_status status = load_object(load, line);
    if (load->count == index) job_line_close(&line->job);
    if (load->count < LOAD_GROUP_MAX && load->bytes < GROUP_BYTES_MAX) return status;
    return group_send(load);
}

/* ---- Passes ---- */

/* Loads every line from the current position of @file. */
static enum kth_status load_file(struct load *load, FILE *file)
{
    struct line_reader in;
    struct slice text;
    enum kth_status status = KTH_OK;
    load->number = 0;
    line_reader_init(&in, fileno(file), SIZE_MAX / 2);
    while (status == KTH_OK && line_reader_next(&in, &text)) {
        load->number++;
        if (user_input_bare(text).size > 0) status = load_line(load, text);
    }
    if (status == KTH_OK) status = group_send(load);
    group_close(load);
    if (in.error != 0) load->error = in.error;
    line_reader_release(&in);
    bool lacks_memory = load->awaited.failed || load->assumed.failed ||
                        load->assumed_later.failed || load->finished_ids.failed ||
                        load->known_ids.failed;
    if (status != KTH_OK || !lacks_memory) return status;
    cli_message("cannot load the dump: out of memory");
    return KTH_ERR_NOMEM;
}

/* Loads a temporary file from its start, closes it and returns the status. */
static enum kth_status load_temporary(struct load *load, FILE *file)
{
    enum kth_status status = KTH_ERR_IO;
    if (fflush(file) == 0 && fseek(file, 0, SEEK_SET) == 0) {
        status = load_file(load, file);
    } else {
        cli_message("cannot write a temporary file; check the free space in /tmp");
    }
    (void)fclose(file);
    return status;
}

/* Runs the passes after the first, and returns the status. */
static enum kth_status load_rest(struct load *load)
{
    load_index_ids(load);
    load->pass = LOAD_FAILED;
    enum kth_status status = load_temporary(load, load->failed);
    load->failed = NULL;
    load->pass = LOAD_DEFERRED;
    while (status == KTH_OK && load->deferred_count > 0) {
        status = load_sort_deferred(load);
        if (status != KTH_OK) return status;
        FILE *file = load->deferred;
        uint64_t before = load->deferred_count;
        load->deferred = tmpfile();
        load->deferred_count = 0;
        load->changed = false;
        if (load->deferred == NULL) {
            cli_message("cannot create a temporary file; check the free space in /tmp");
            (void)fclose(file);
            return KTH_ERR_IO;
        }
        status = load_temporary(load, file);
        if (load->deferred_count >= before && !load->changed) load->pass = LOAD_LAST;
    }
    if (status != KTH_OK) return status;
    load_report_held(load);
    load_report_outdated(load);
    return load->refused;
}

/* Loads @file, closes it, prints the summary and returns the exit code. */
static int load_all(struct load *load, FILE *file)
{
    struct cli *cli = load->cli;
    enum kth_status status = cli_connect(cli) ? load_file(load, file) : KTH_ERR_INVALID;
    bool bad = load->error != 0;
    if (bad) {
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): the CLI is single-threaded */
        cli_message("cannot read the rest of %s: %s", cli->argv[0], strerror(load->error));
    }
    if (file != stdin) (void)fclose(file);
    if (status == KTH_OK) status = load_rest(load);
    load_print_summary(load);
    return bad ? CLI_REFUSED : cli_exit_of(status);
}

static const struct cli_flag flags[] = {
    {"jobs-only", .help = "import only jobs, not queue settings or schedules"},
    {"finished", .help = "import completed, cancelled and discarded jobs too"},
    {"dry-run", .help = "report what would happen to the jobs, but change nothing"},
    {"run", .help = "in a merge, do not cancel jobs that may already have run"},
    {"split-at", "TIME", "merge only the jobs that were enqueued at or after TIME",
     .time_ms = &the_load.split_at_ms},
    CLI_FLAGS_END};

static int load_run(struct cli *cli)
{
    struct load *load = &the_load;
    if (!cli_read(cli)) return CLI_USAGE;
    load->cli = cli;
    load->jobs_only = cli_given(cli, "jobs-only");
    load->finished = cli_given(cli, "finished");
    if (cli_given(cli, "dry-run")) load->flags |= IMPORT_DRY_RUN;
    if (cli_given(cli, "run")) load->flags |= IMPORT_RUN;
    FILE *file = strcmp(cli->argv[0], "-") == 0 ? stdin : fopen(cli->argv[0], "re");
    if (file == NULL) {
        cli_message("%s: %s", cli->argv[0], strerror(errno)); /* NOLINT(concurrency-mt-unsafe) */
        return CLI_USAGE;
    }
    load->deferred = tmpfile();
    load->failed = tmpfile();
    if (load->deferred == NULL || load->failed == NULL) {
        cli_message("cannot create a temporary file: %s",
                    strerror(errno)); /* NOLINT(concurrency-mt-unsafe) */
        return CLI_REFUSED;
    }
    buffer_init(&load->awaited, SIZE_MAX);
    buffer_init(&load->assumed, SIZE_MAX);
    buffer_init(&load->assumed_later, SIZE_MAX);
    buffer_init(&load->finished_ids, SIZE_MAX);
    buffer_init(&load->known_ids, SIZE_MAX);
    int code = load_all(load, file);
    if (load->deferred != NULL) (void)fclose(load->deferred);
    if (load->failed != NULL) (void)fclose(load->failed);
    buffer_release(&load->awaited);
    buffer_release(&load->assumed);
    buffer_release(&load->assumed_later);
    buffer_release(&load->finished_ids);
    buffer_release(&load->known_ids);
    return code;
}

const struct cli_command command_cluster_load = {
    "cluster load", "FILE",
    "import the output of `cluster dump` (- for stdin)\n"
    "Jobs keep their ids, so it is safe to run the command again after an error. Finished jobs\n"
    "are skipped unless you add --finished.\n\n"
    "After a forced recovery, loading a dump of the old cluster performs a merge. A merge imports\n"
    "only the jobs that were enqueued after the two clusters split, including finished jobs. If\n"
    "the new cluster may already have run an unfinished job, the merge imports that job as\n"
    "cancelled, and reports it as `held`.\n",
    flags, load_run};
