#include "world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "check.h"

#define WALL_START 1700000000000u
#define LOG_MAX    (256u << 20)

void world_begin(struct world *world)
{
    world->fsm = NULL;
    world->wall_ms = WALL_START;
    world->lease_ms = 0;
    world->named_count = 0;
    world->mark_count = 0;
    world->pending_count = 0;
    world->together = false;
    world->index = 0;
    world->level = FSM_LEVEL;
    fsm_options_init(&world->options);
    buffer_init(&world->commands, KTH_ENTRY_BYTES_MAX);
    buffer_init(&world->log, LOG_MAX);
}

void world_end(struct world *world)
{
    fsm_free(world->fsm);
    buffer_release(&world->commands);
    buffer_release(&world->log);
}

static void id_from(const char *name, struct kth_id *id)
{
    memset(id->bytes, 0xA5, KTH_ID_BYTES);
    for (size_t i = 0; name[i] != '\0'; i++) {
        uint8_t *byte = &id->bytes[i % KTH_ID_BYTES];
        *byte = (uint8_t)(*byte * 31u + (uint8_t)name[i] + i);
    }
}

static struct named *find(struct world *world, const char *name)
{
    for (unsigned i = 0; i < world->named_count; i++) {
        if (strcmp(world->named[i].name, name) == 0) return &world->named[i];
    }
    return NULL;
}

bool world_is_new(struct world *world, const char *name)
{
    return find(world, name) == NULL;
}

struct named *world_name(struct world *world, const char *name)
{
    struct named *known = find(world, name);
    if (known != NULL) return known;
    if (strlen(name) >= NAME_BYTES || world->named_count == NAMES_MAX) {
        blame("'%s' is too long, or there are more than %u names", name, NAMES_MAX);
    }
    struct named *named = &world->named[world->named_count++];
    *named = (struct named){.claims = 0};
    (void)snprintf(named->name, sizeof named->name, "%s", name);
    id_from(name, &named->id);
    for (unsigned i = 0; i + 1 < world->named_count; i++) {
        if (kth_id_equal(&world->named[i].id, &named->id)) {
            blame("'%s' and '%s' make the same id", name, world->named[i].name);
        }
    }
    return named;
}

const char *world_name_of(const struct world *world, const struct kth_id *id)
{
    for (unsigned i = 0; i < world->named_count; i++) {
        if (kth_id_equal(&world->named[i].id, id)) return world->named[i].name;
    }
    return "a job without a name";
}

uint64_t world_time(const struct world *world, const char *text)
{
    uint64_t base = world->wall_ms;
    if (strcmp(text, "none") == 0) return 0;
    size_t size = strcspn(text, "+-");
    if (size > 0 && strncmp(text, "now", size) != 0) {
        unsigned at = 0;
        while (at < world->mark_count && (strlen(world->marks[at].name) != size ||
                                          strncmp(world->marks[at].name, text, size) != 0)) {
            at++;
        }
        if (at == world->mark_count) blame("'%s' is no time: nothing was marked so", text);
        base = world->marks[at].wall_ms;
    }
    if (text[size] == '\0') return base;
    uint64_t delta = parse_duration(text + size + 1);
    return text[size] == '+' ? base + delta : base - delta;
}

static void check_whole(const struct fsm *fsm)
{
    const char *why = "";
    if (!fsm_check(fsm, &why)) blame("the state is not sound: %s", why);
}

static struct fsm *new_fsm(const struct world *world)
{
    struct fsm *fsm = fsm_new(&world->options);
    if (fsm == NULL) blame("out of memory");
    return fsm;
}

void world_apply(struct world *world)
{
    bool founds = world->index == 0 && world->level > 1; /* then its level is the first command */
    struct entry_header header = {
        .count = (world->is_list ? 1 : world->pending_count) + (founds ? 1 : 0),
        .wall_ms = world->wall_ms,
        .lease_ms = world->lease_ms,
    };
    struct buffer entry;
    struct buffer results;
    struct reader stream;
    struct slice result;
    buffer_init(&entry, KTH_ENTRY_BYTES_MAX);
    buffer_init(&results, LOG_MAX);
    uint8_t *at = buffer_grow(&entry, ENTRY_HEADER_BYTES);
    if (at == NULL) blame("out of memory");
    entry_encode_header(at, &header);
    if (founds) command_encode_level(&entry, &(struct command_level){.level = world->level});
    if (world->is_list) {
        command_encode_actions(&entry,
                               &(struct command_actions){0, buffer_slice(&world->commands)});
    } else {
        buffer_put(&entry, world->commands.data, world->commands.size);
    }
    buffer_put_slice32(&world->log, buffer_slice(&entry));
    if (entry.failed || world->log.failed) blame("the entry or the log is too large");

    if (world->fsm == NULL) world->fsm = new_fsm(world);
    enum kth_status status = fsm_apply(world->fsm, ++world->index, buffer_slice(&entry), &results);
    if (status != KTH_OK) blame("the log entry was rejected: %s", kth_status_name(status));

    struct place here = place;
    reader_init(&stream, buffer_slice(&results));
    if (founds && result_split(&stream, &result) != KTH_OK) blame("there is no level");
    if (world->is_list) reader_init(&stream, action_result_next(&stream).body);
    for (unsigned i = 0; i < world->pending_count; i++) {
        place = world->pending[i].place;
        if (result_split(&stream, &result) != KTH_OK) blame("there is no result");
        check_result(world, &world->pending[i].words, result);
    }
    place = here;
    if (!reader_done(&stream)) blame("there are more results than commands");
    world->pending_count = 0;
    buffer_clear(&world->commands);
    buffer_release(&entry);
    buffer_release(&results);
    check_whole(world->fsm);
}

struct result_header world_ask(struct world *world, const struct buffer *query,
                               struct buffer *answer)
{
    struct result_header header;
    if (world->fsm == NULL) world->fsm = new_fsm(world);
    fsm_query(world->fsm, buffer_slice(query), NULL, answer);
    if (answer->failed || result_decode(buffer_slice(answer), &header) != KTH_OK) {
        blame("the answer to a query cannot be decoded");
    }
    return header;
}

static enum kth_status feed(void *context, struct slice piece)
{
    return fsm_restore_piece(context, piece);
}

void world_restore(struct world *world)
{
    if (world->fsm == NULL) world->fsm = new_fsm(world);
    struct fsm *fresh = NULL;
    struct fsm_snapshot *snapshot = fsm_snapshot_begin(world->fsm);
    struct fsm_restore *restore = fsm_restore_begin(&world->options);
    if (snapshot == NULL || restore == NULL) blame("no snapshot can be taken");
    enum kth_status status = fsm_snapshot_write(snapshot, feed, restore);
    if (status != KTH_OK) blame("the snapshot was refused: %s", kth_status_name(status));
    status = fsm_restore_end(restore, &fresh);
    if (status != KTH_OK) blame("the snapshot was not whole: %s", kth_status_name(status));
    if (fsm_digest(fresh) != fsm_digest(world->fsm)) blame("the digest changed by the restore");
    check_whole(fresh);
    fsm_snapshot_end(world->fsm, snapshot);
    check_whole(world->fsm);
    fsm_free(world->fsm);
    world->fsm = fresh;
}

void world_replay(struct world *world)
{
    if (world->fsm == NULL) return;
    struct fsm *fsm = new_fsm(world);
    struct reader log;
    uint64_t index = 0;
    reader_init(&log, buffer_slice(&world->log));
    while (reader_left(&log) > 0) {
        (void)fsm_apply(fsm, ++index, read_slice32(&log), NULL);
    }
    if (fsm_digest(fsm) != fsm_digest(world->fsm)) blame("the digest changed by a replay");
    fsm_free(fsm);
}
