/* scenario_main.c - Runs scenario files. tests/scenario/README.md describes the language.
 *
 *   scenario_main FILE...
 *
 * The state machine's invariants are checked after each log entry. Each scenario ends with a
 * snapshot restore and a full replay. On the first failure the program prints FILE:LINE and the
 * actual value, and exits. */
#include <stdio.h>
#include <string.h>

#include "check.h"
#include "verbs.h"
#include "world.h"

static void set_options(struct world *world, struct words *words)
{
    const char *value;
    if (world->index > 0) blame("options come before the first command");
    if ((value = words_take(words, "jobs_max")) != NULL) {
        world->options.jobs_max = (uint32_t)parse_number(value);
    }
    if ((value = words_take(words, "sessions_max")) != NULL) {
        world->options.sessions_max = (uint32_t)parse_number(value);
    }
    if ((value = words_take(words, "batches_max")) != NULL) {
        world->options.batches_max = (uint32_t)parse_number(value);
    }
    if ((value = words_take(words, "state_bytes_max")) != NULL) {
        world->options.state_bytes_max = parse_number(value);
    }
    if ((value = words_take(words, "retention")) != NULL) {
        world->options.retention_ms = parse_duration(value);
    }
    if ((value = words_take(words, "dedup_window")) != NULL) {
        world->options.dedup_window_ms = parse_duration(value);
    }
    if ((value = words_take(words, "tick_work_max")) != NULL) {
        world->options.tick_work_max = (uint32_t)parse_number(value);
    }
    if ((value = words_take(words, "queues_kept")) != NULL) {
        world->options.queues_kept = (uint32_t)parse_number(value);
    }
    if ((value = words_take(words, "level")) != NULL) {
        world->level = (uint32_t)parse_number(value);
    }
    words_end(words);
}

static void mark(struct world *world, const char *name)
{
    if (strlen(name) >= NAME_BYTES || world->mark_count == NAMES_MAX) blame("too many marks");
    if (strpbrk(name, "+-") != NULL || strcmp(name, "now") == 0 || strcmp(name, "none") == 0) {
        blame("'%s' cannot be the name of a mark", name);
    }
    struct mark *new_mark = &world->marks[world->mark_count++];
    (void)snprintf(new_mark->name, sizeof new_mark->name, "%s", name);
    new_mark->wall_ms = world->wall_ms;
}

/* +5s, or -5s for a leader whose clock is behind. */
static uint64_t moved(uint64_t clock, const char *by)
{
    uint64_t delta = parse_duration(by + 1);
    if (*by == '-') return clock < delta ? 0 : clock - delta;
    if (*by != '+') blame("'%s' is no step of a clock: give +5s or -5s", by);
    return clock + delta;
}

/* Lines that are no commands; false: @verb is one. */
static bool direct(struct world *world, const char *verb, struct words *words)
{
    if (strcmp(verb, "options") == 0) {
        set_options(world, words);
    } else if (strcmp(verb, "expect") == 0) {
        check_expect(world, words);
    } else if (strcmp(verb, "restore") == 0) {
        world_restore(world);
    } else if (strcmp(verb, "replay") == 0) {
        world_replay(world);
    } else if (strcmp(verb, "mark") == 0) {
        mark(world, words_next(words, "the name"));
    } else if (strcmp(verb, "wall") == 0) {
        world->wall_ms = moved(world->wall_ms, words_next(words, "the step"));
    } else if (strcmp(verb, "lease") == 0) {
        world->lease_ms = moved(world->lease_ms, words_next(words, "the step"));
    } else if (strcmp(verb, "time") == 0) {
        const char *by = words_next(words, "the step");
        world->wall_ms = moved(world->wall_ms, by);
        world->lease_ms = moved(world->lease_ms, by);
    } else {
        return false;
    }
    words_end(words);
    return true;
}

static void play_line(struct world *world, struct words *words)
{
    const char *verb = words_next(words, "the verb");
    if (strcmp(verb, "together") == 0) {
        if (world->together) blame("'together' within 'together'");
        world->together = true;
    } else if (strcmp(verb, "apply") == 0) {
        if (!world->together) blame("'apply' without 'together'");
        world->together = false;
        world->is_list = words_take_flag(words, "list");
        world_apply(world);
        world->is_list = false;
    } else if (world->together && direct(world, verb, words)) {
        blame("between 'together' and 'apply' only commands may stand");
    } else if (!world->together && direct(world, verb, words)) {
        if (words->has_wanted) blame("'=>' belongs to commands");
    } else if (verb_encode(world, verb, words)) {
        if (world->pending_count == PENDING_MAX)
            blame("at most %u commands in a log entry", PENDING_MAX);
        struct pending *pending = &world->pending[world->pending_count++];
        pending->place = place;
        pending->words = *words;
        for (unsigned i = 0; i < words->wanted_count; i++) { /* the copy's own text */
            pending->words.wanted[i] = pending->words.text + (words->wanted[i] - words->text);
        }
        if (!world->together) world_apply(world);
    } else {
        blame("'%s' is not known", verb);
    }
}

static void play(struct world *world, const char *file)
{
    char line[LINE_MAX_BYTES];
    struct words words;
    FILE *input = fopen(file, "r");
    place = (struct place){.file = file};
    if (input == NULL) blame("cannot be opened");
    world_begin(world);
    while (fgets(line, sizeof line, input) != NULL) {
        place.line++;
        if (words_split(&words, line)) play_line(world, &words);
    }
    if (ferror(input) != 0) blame("cannot be read");
    (void)fclose(input);
    if (world->together) blame("'together' without 'apply'");
    world_restore(world);
    world_replay(world);
    world_end(world);
}

int main(int argc, char **argv)
{
    static struct world world;
    if (argc < 2) {
        (void)fprintf(stderr, "usage: %s FILE...\n", argv[0]);
        return 2;
    }
    for (int i = 1; i < argc; i++) {
        play(&world, argv[i]);
    }
    printf("[==========] %d test(s) run.\n", argc - 1);
    return 0;
}
