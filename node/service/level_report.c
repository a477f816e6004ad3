#include "node/service/level_report.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define IDS_SIZE 64u

/* The reasons why a member prevents the raise. The report names the first that applies. */
enum obstacle { OBSTACLE_HOLD, OBSTACLE_RELEASE, OBSTACLE_DOWN, OBSTACLE_NONE };

static const char *const obstacle_texts[] = {
    [OBSTACLE_HOLD] = "hold_level or KATHIKON_HOLD_LEVEL is set on",
    [OBSTACLE_RELEASE] = "an older release runs on",
    [OBSTACLE_DOWN] = "the leader gets no response from",
};

static const char *const remedies[] = {
    [OBSTACLE_HOLD] = "To allow the raise, remove the setting and restart each node that had it",
    [OBSTACLE_RELEASE] = "Upgrade every node, including standbys",
    [OBSTACLE_DOWN] = "Start every node, or remove those that will never return",
};

static enum obstacle obstacle_of(const struct replica_status *status, struct member_level member)
{
    if (member.known == 0) return status->role == REPLICA_LEADER ? OBSTACLE_DOWN : OBSTACLE_NONE;
    if (member.allowed > status->level) return OBSTACLE_NONE;
    return member.known > status->level ? OBSTACLE_HOLD : OBSTACLE_RELEASE;
}

/* Writes the ids of the members that have @obstacle, such as "2, 3", and returns their number. */
static uint32_t list_members(const struct replica_status *status, enum obstacle obstacle,
                             char ids_out[IDS_SIZE])
{
    uint32_t count = 0;
    ids_out[0] = '\0';
    for (uint32_t i = 0; i < status->member_count; i++) {
        if (obstacle_of(status, status->members[i].level) != obstacle) continue;
        size_t used = strlen(ids_out);
        (void)snprintf(ids_out + used, IDS_SIZE - used, "%s%" PRIu64, count++ > 0 ? ", " : "",
                       status->members[i].id);
    }
    return count;
}

static uint32_t highest_known(const struct replica_status *status)
{
    uint32_t highest = 0;
    for (uint32_t i = 0; i < status->member_count; i++) {
        if (status->members[i].level.known > highest) highest = status->members[i].level.known;
    }
    return highest;
}

/* Reports a hold that came after the raise, because its operator expects a rollback to work. */
static void report_late_hold(const struct replica_status *status, char text_out[ERROR_TEXT_SIZE])
{
    for (uint32_t i = 0; i < status->member_count; i++) {
        const struct replica_member_status *member = &status->members[i];
        if (member->level.allowed == 0 || member->level.allowed >= status->level) continue;
        (void)snprintf(text_out, ERROR_TEXT_SIZE,
                       "the feature level is already %u, so the hold of node %" PRIu64 " has no "
                       "effect, and no node can be downgraded. Remove hold_level or "
                       "KATHIKON_HOLD_LEVEL from that node",
                       status->level, member->id);
        return;
    }
}

bool level_report(const struct replica_status *status, char text_out[ERROR_TEXT_SIZE])
{
    char ids[IDS_SIZE];
    uint32_t highest = highest_known(status);
    text_out[0] = '\0';
    if (status->is_below_floor) return true;
    if (highest <= status->level) {
        report_late_hold(status, text_out);
        return true;
    }
    for (enum obstacle obstacle = OBSTACLE_HOLD; obstacle < OBSTACLE_NONE; obstacle++) {
        uint32_t count = list_members(status, obstacle, ids);
        if (count == 0) continue;
        (void)snprintf(text_out, ERROR_TEXT_SIZE,
                       "the feature level stays at %u, because %s %s %s. %s", status->level,
                       obstacle_texts[obstacle], count == 1 ? "node" : "nodes", ids,
                       remedies[obstacle]);
        return false;
    }
    if (status->level_next == 0) {
        (void)snprintf(text_out, ERROR_TEXT_SIZE,
                       "the feature level rises from %u to %u an hour after all nodes support that "
                       "level, unless a node holds it",
                       status->level, highest);
        return true;
    }
    uint64_t minutes = (status->level_raise_in_ms + 59999) / 60000;
    (void)snprintf(text_out, ERROR_TEXT_SIZE,
                   "the feature level rises from %u to %u in %" PRIu64 " minute%s, and no node can "
                   "be downgraded after that. Run kathikon cluster upgrade to raise it now, or "
                   "restart a node with KATHIKON_HOLD_LEVEL=%u to hold it",
                   status->level, status->level_next, minutes, minutes == 1 ? "" : "s",
                   status->level);
    return true;
}
