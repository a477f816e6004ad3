#include "node/access/rights.h"

#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/command.h"

/* Returns @verbs plus the verbs that they imply. For example, `manage` implies `inspect`. */
static uint8_t with_implied(uint8_t verbs)
{
    if ((verbs & COMMAND_VERB_CLUSTER) != 0) return rights_all().everywhere;
    if ((verbs & COMMAND_VERB_MANAGE) != 0) verbs |= COMMAND_VERB_INSPECT | COMMAND_VERB_OPERATE;
    if ((verbs & (COMMAND_VERB_INSPECT | COMMAND_VERB_OPERATE)) != 0) verbs |= COMMAND_VERB_MONITOR;
    return verbs;
}

static bool is_for_all(const struct user_right *right)
{
    return (right->verbs & COMMAND_VERB_CLUSTER) != 0 ||
           slice_equal(right->pattern, slice_text("*"));
}

struct rights rights_all(void)
{
    uint8_t verbs = COMMAND_VERB_SOME_OR_MONITOR | COMMAND_VERB_CLUSTER;
    return (struct rights){.everywhere = verbs, .somewhere = verbs};
}

struct rights rights_of(struct slice list)
{
    struct rights rights = {.list = list};
    struct user_right right;
    while (user_right_next(&list, &right)) {
        uint8_t verbs = with_implied(right.verbs);
        rights.somewhere |= verbs;
        if (is_for_all(&right)) rights.everywhere |= verbs;
    }
    return rights;
}

bool rights_allow(const struct rights *rights, uint8_t verbs, struct slice queue)
{
    struct slice list = rights->list;
    struct user_right right;
    if ((rights->everywhere & verbs) != 0) return true;
    if ((rights->somewhere & verbs) == 0) return false;
    while (user_right_next(&list, &right)) {
        if ((with_implied(right.verbs) & verbs) != 0 &&
            text_matches_pattern(right.pattern, queue)) {
            return true;
        }
    }
    return false;
}

/* Returns a rank for comparing patterns that match the same queue. A pattern with a lower rank
 * matches more queues. For example, "m*" ranks below "mail*", which ranks below the exact name
 * "mail". */
static size_t narrowness(struct slice pattern)
{
    bool is_name = pattern.data[pattern.size - 1] != '*';
    return is_name ? pattern.size + KTH_PATTERN_MAX : pattern.size;
}

struct slice rights_key_namespace(const struct rights *rights, struct slice queue)
{
    struct slice list = rights->list;
    struct slice widest = slice_of(NULL, 0);
    struct user_right right;
    if ((rights->everywhere & COMMAND_VERB_ENQUEUE) != 0) return widest;
    while (user_right_next(&list, &right)) {
        if ((right.verbs & COMMAND_VERB_ENQUEUE) == 0 ||
            !text_matches_pattern(right.pattern, queue)) {
            continue;
        }
        bool is_wider = widest.size == 0 || narrowness(right.pattern) < narrowness(widest);
        if (is_wider) widest = right.pattern;
    }
    return widest;
}

struct slice rights_owner_pattern(const struct rights *rights)
{
    struct slice list = rights->list;
    struct slice home = slice_of(NULL, 0);
    struct user_right right;
    if ((rights->everywhere & COMMAND_VERB_ENQUEUE) != 0) return home;
    while (user_right_next(&list, &right)) {
        if ((right.verbs & COMMAND_VERB_ENQUEUE) != 0) return right.pattern;
        bool counts = (right.verbs & ~(COMMAND_VERB_MONITOR | COMMAND_VERB_OPERATE)) != 0;
        if (home.size == 0 && counts) home = right.pattern;
    }
    return home;
}
