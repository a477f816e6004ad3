/* verbs_schedule.c - The schedule commands of scenarios, including those that a leader proposes.
 * The job of the n-th planned occurrence of schedule "s" is named "s.n". */
#include <stdio.h>
#include <string.h>

#include "check_schedule.h"
#include "verbs.h"

/* schedule NAME [worker=W] [queue=Q] [args_size=N [packed=N]] [overlap=skip] => created */
void put_schedule(struct world *world, struct words *words)
{
    struct buffer job;
    struct job_spec spec = {.priority = 0};
    const char *worker = words_take(words, "worker");
    const char *queue = words_take(words, "queue");
    const char *overlap = words_take(words, "overlap");
    spec.worker = slice_text(worker == NULL ? "work" : worker);
    spec.queue = slice_text(queue == NULL ? "" : queue);
    take_args(words, &spec);
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    take_options(words, &options);
    take_rules(world, words, &options);
    spec.options = buffer_slice(&options);
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    schedule_job_encode(&job, &spec);
    buffer_release(&options);
    const char *revision = words_take(words, "revision");
    struct command_schedule_set set = {
        .name = slice_text(world_name(world, words_next(words, "the schedule"))->name),
        .cron = slice_text("* * * * *"), /* nobody reads it here */
        .missed = SCHEDULE_MISSED_ALL,
        .overlap = overlap == NULL ? SCHEDULE_OVERLAP_ALLOW : SCHEDULE_OVERLAP_SKIP,
        .job = buffer_slice(&job),
    };
    if (revision != NULL) {
        bool is_absent = strcmp(revision, "none") == 0;
        set.revision = is_absent ? SCHEDULE_REVISION_ABSENT : parse_number(revision);
    }
    command_encode_schedule_set(&world->commands, &set);
    buffer_release(&job);
}

void put_delete_schedule(struct world *world, struct words *words)
{
    struct slice name = slice_text(words_next(words, "the schedule"));
    command_encode_schedule_name(&world->commands, COMMAND_SCHEDULE_DELETE, name);
}

/* fire NAME [next=TIME]: what a leader says when the schedule is due: its job is made. Of one that is not planned
 * yet only the next occurrence is told. */
void put_fire(struct world *world, struct words *words)
{
    char job[NAME_BYTES];
    struct buffer answer;
    struct schedule_row row;
    const char *next = words_take(words, "next");
    struct named *schedule = world_name(world, words_next(words, "the schedule"));
    struct command_schedule_fire fire = {.name = slice_text(schedule->name)};
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    if (!ask_schedule(world, fire.name, &answer, &row)) blame("there is no such schedule");
    fire.revision = row.revision;
    fire.due_ms = fire.run_ms = row.due_ms;
    fire.what = row.due_ms == 0 ? SCHEDULE_FIRE_PLAN : SCHEDULE_FIRE_RUN;
    if (next != NULL) {
        fire.next_ms = world_time(world, next);
        (void)snprintf(job, sizeof job, "%.50s.%u", schedule->name, ++schedule->claims);
        world_name(world, job)->id = schedule_job_id(fire.name, fire.next_ms);
    }
    command_encode_schedule_fire(&world->commands, &fire);
    buffer_release(&answer);
}
