#include "node/cron/calendar.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "node/cron/cron.h"

/* A parsed time zone, with the file metadata that shows whether to reload it. */
struct cached_zone {
    uint8_t name_size; /* 0 if the slot is unused. */
    uint8_t name[ZONE_NAME_MAX];
    /* Length of the zone name that this alias points to. 0 unless the name is an alias that has no
     * file. */
    size_t target_size;
    char target[ZONE_NAME_MAX];
    uint64_t inode;
    int64_t changed_s;
    int64_t changed_ns;
    struct zone zone;
};

struct cron_calendar {
    /* Must be first, so that callers can release the whole struct with free(planner). */
    struct schedule_planner planner;
    const char *directory;
    uint32_t replace_next;
    struct cached_zone cached[ZONE_CACHE_SIZE];
};

/* Stores the inode and modification time of a zone file in @of, to detect changes. Both are zero if
 * there is no file, as for UTC. */
static void stamp(const struct cron_calendar *calendar, struct slice name, struct cached_zone *of)
{
    char path[512];
    struct stat seen;
    of->inode = 0;
    of->changed_s = of->changed_ns = 0;
    int length = snprintf(path, sizeof(path), "%s/%.*s", calendar->directory, (int)name.size,
                          (const char *)name.data);
    if (length < 0 || (size_t)length >= sizeof(path) || stat(path, &seen) != 0) return;
    of->inode = seen.st_ino;
    of->changed_s = seen.st_mtim.tv_sec;
    of->changed_ns = seen.st_mtim.tv_nsec;
}

static struct cached_zone *cache_find(struct cron_calendar *calendar, struct slice name)
{
    for (uint32_t i = 0; i < ZONE_CACHE_SIZE; i++) {
        struct cached_zone *cached = &calendar->cached[i];
        if (cached->name_size != 0 &&
            slice_equal(slice_of(cached->name, cached->name_size), name)) {
            return cached;
        }
    }
    return NULL;
}

/* Reports an unknown zone. Zone names are case-sensitive, so this suggests a name that differs only
 * in case. */
static enum kth_status missing(const struct cron_calendar *calendar, struct slice name,
                               struct error *err)
{
    char match[ZONE_NAME_MAX];
    size_t size = zone_suggest(calendar->directory, name, match);
    if (size == 0) return err->status;
    return error_set(err, KTH_ERR_NOT_FOUND, "zone: unknown time zone '%.*s'; did you mean %.*s?",
                     (int)name.size, (const char *)name.data, (int)size, match);
}

static enum kth_status zone_of(struct cron_calendar *calendar, struct slice name,
                               const struct zone **zone_out, struct error *err)
{
    static const char utc[] = "UTC";
    if (name.size == 0) name = slice_text(utc);
    if (!zone_name_is_valid(name)) { /* Never build a path from an invalid name. */
        struct zone unused;
        return zone_read(calendar->directory, name, &unused, err);
    }
    struct cached_zone now;
    stamp(calendar, name, &now);
    struct cached_zone *cached = cache_find(calendar, name);
    if (cached != NULL && cached->target_size > 0 && now.inode == 0) {
        stamp(calendar, slice_of(cached->target, cached->target_size), &now);
    }
    if (cached != NULL && cached->inode == now.inode && cached->changed_s == now.changed_s &&
        cached->changed_ns == now.changed_ns) {
        *zone_out = &cached->zone;
        return KTH_OK;
    }
    if (cached == NULL) {
        cached = &calendar->cached[calendar->replace_next];
        calendar->replace_next = (calendar->replace_next + 1) % ZONE_CACHE_SIZE;
    }
    cached->name_size = 0;
    cached->target_size = 0;
    enum kth_status status = zone_read(calendar->directory, name, &cached->zone, err);
    if (status == KTH_ERR_NOT_FOUND) {
        cached->target_size = zone_link_find(calendar->directory, name, cached->target);
        struct slice target = slice_of(cached->target, cached->target_size);
        if (target.size > 0) {
            stamp(calendar, target, &now);
            status = zone_read(calendar->directory, target, &cached->zone, err);
        }
    }
    if (status == KTH_ERR_NOT_FOUND) return missing(calendar, name, err);
    if (status != KTH_OK) return status;
    memcpy(cached->name, name.data, name.size);
    cached->inode = now.inode;
    cached->changed_s = now.changed_s;
    cached->changed_ns = now.changed_ns;
    cached->name_size = (uint8_t)name.size;
    *zone_out = &cached->zone;
    return KTH_OK;
}

/* NOLINTNEXTLINE(readability-function-size): the planner interface fixes the signature */
static enum kth_status next(void *context, struct slice text, struct slice zone_name,
                            uint64_t after_ms, uint64_t *next_ms_out, struct error *err)
{
    struct cron cron;
    const struct zone *zone = NULL;
    enum kth_status status = cron_parse(text, &cron, err);
    if (status != KTH_OK) return status;
    status = zone_of(context, zone_name, &zone, err);
    /* Do not return KTH_ERR_NOT_FOUND for a missing zone file, because that status tells the
     * replica that the schedule never fires again. */
    if (status == KTH_ERR_NOT_FOUND) return KTH_ERR_IO;
    if (status != KTH_OK) return status;
    status = cron_next(&cron, zone, after_ms, next_ms_out);
    if (status != KTH_OK) {
        return error_set(err, status, "cron: the expression has no future run time");
    }
    return KTH_OK;
}

static uint64_t interval_ms(struct slice text)
{
    struct cron cron;
    struct error ignored;
    return cron_parse(text, &cron, &ignored) == KTH_OK ? cron.interval_ms : 0;
}

struct schedule_planner *cron_calendar_new(const char *directory)
{
    struct cron_calendar *calendar = calloc(1, sizeof(*calendar));
    if (calendar == NULL) return NULL;
    calendar->planner =
        (struct schedule_planner){.context = calendar, .next = next, .interval_ms = interval_ms};
    calendar->directory = directory;
    return &calendar->planner;
}
