/* commands_schedule.c - Generates random schedule commands, mostly those that a leader would
 * propose. */
#include "tests/model/commands.h"

static const char *const names[] = {"s", "nightly", "a/b:c", "s2"};
static const char *const crons[] = {"* * * * *", "@daily", "no cron at all"};
static const char *const zones[] = {"", "Europe/Berlin", "Mars"};

static bool percent(struct commands *commands, unsigned share)
{
    return prng_percent(&commands->prng, share);
}

static uint64_t below(struct commands *commands, uint64_t bound)
{
    return prng_below(&commands->prng, bound);
}

static struct slice some_name(struct commands *commands)
{
    if (percent(commands, 1)) return slice_text("no name");
    if (percent(commands, 2)) return slice_text("nobody");
    return slice_text(names[below(commands, 4)]);
}

static void put_set(struct commands *commands, const struct model *model, struct buffer *to)
{
    struct buffer job;
    struct job_spec spec = {
        .queue = slice_text(percent(commands, 50) ? "default" : "a"),
        .worker = slice_text(percent(commands, 1) ? "" : "tick"),
        .args = slice_text(percent(commands, 50) ? "" : "[1]"),
        .priority = (uint16_t)below(commands, 3),
        .max_attempts = (uint16_t)below(commands, 3),
    };
    if (percent(commands, 1)) spec.schedule_in_ms = 5;
    commands_add_rules(commands, model, &spec);
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    schedule_job_encode(&job, &spec);
    if (percent(commands, 1)) job.data[COMMAND_HEADER_BYTES + 2] = 7; /* an id of its own */
    struct command_schedule_set set = {
        .name = some_name(commands),
        .cron = slice_text(crons[below(commands, 3)]),
        .zone = slice_text(zones[below(commands, 3)]),
        .missed = (uint8_t)below(commands, 3),
        .overlap = (uint8_t)below(commands, 2),
        .job = buffer_slice(&job),
    };
    if (percent(commands, 30)) {
        set.revision = percent(commands, 30) ? SCHEDULE_REVISION_ABSENT
                                             : model->schedule_no - below(commands, 3);
    }
    if (percent(commands, 1)) set.missed = 3;
    if (percent(commands, 1)) set.cron = slice_of(NULL, 0);
    command_encode_schedule_set(to, &set);
    buffer_release(&job);
}

static void put_run(struct commands *commands, struct buffer *to)
{
    struct command_schedule_run run = {.name = some_name(commands)};
    put_u64(run.id.bytes, 0x5c4ed01e + below(commands, 20));
    if (percent(commands, 1)) run.id = (struct kth_id){{0}};
    command_encode_schedule_run(to, &run);
}

static void put_fire(struct commands *commands, const struct model *model, struct buffer *to)
{
    struct command_schedule_fire fire = {.name = some_name(commands)};
    for (unsigned i = 0; i < model->schedule_count; i++) {
        const struct schedule_row *row = &model->schedules[i].row;
        if (model->schedules[i].deleted || !slice_equal(row->name, fire.name)) continue;
        fire.revision = row->revision;
        fire.due_ms = row->due_ms;
    }
    uint64_t now_ms = model->wall_ms;
    uint64_t step_ms = below(commands, percent(commands, 10) ? 2 : 3000);
    if (percent(commands, 8)) { /* the leader could not tell */
        fire.what = SCHEDULE_FIRE_DEFER;
        fire.next_ms = now_ms + step_ms + 1;
    } else if (fire.due_ms == 0) {
        fire.what = SCHEDULE_FIRE_PLAN;
        fire.next_ms = now_ms + step_ms;
    } else if (percent(commands, 15)) {
        fire.what = SCHEDULE_FIRE_SKIP;
        fire.missed = 1 + (uint32_t)below(commands, 5);
        fire.next_ms = fire.due_ms + step_ms + 1;
    } else {
        fire.what = SCHEDULE_FIRE_RUN;
        fire.run_ms = percent(commands, 70) ? fire.due_ms : fire.due_ms + below(commands, 20);
        fire.missed = fire.run_ms == fire.due_ms ? 0 : (uint32_t)below(commands, 3);
        fire.next_ms = fire.run_ms + step_ms + 1;
    }
    if (percent(commands, 2)) fire.next_ms = 0;
    if (percent(commands, 2)) fire.revision--;
    if (percent(commands, 2)) fire.due_ms += 1;
    if (percent(commands, 1)) fire.what = (uint8_t)below(commands, 256);
    command_encode_schedule_fire(to, &fire);
}

void commands_put_schedule(struct commands *commands, const struct model *model, struct buffer *to)
{
    uint64_t choice = below(commands, 100);
    if (choice < 20) {
        put_set(commands, model, to);
    } else if (choice < 25) {
        command_encode_schedule_name(to, COMMAND_SCHEDULE_DELETE, some_name(commands));
    } else if (choice < 32) {
        command_encode_schedule_name(to, COMMAND_SCHEDULE_PAUSE, some_name(commands));
    } else if (choice < 42) {
        command_encode_schedule_name(to, COMMAND_SCHEDULE_RESUME, some_name(commands));
    } else if (choice < 50) {
        put_run(commands, to);
    } else {
        put_fire(commands, model, to);
    }
}
