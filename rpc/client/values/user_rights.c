#include "rpc/client/values/user_rights.h"

#include <stdio.h>

#include "raft_fsm/base/suggest.h"
#include "raft_fsm/command/command.h"
#include "rpc/client/values/safe_text.h"

#define SHOWN 48u /* How many bytes of invalid input an error quotes. */

static const struct {
    const char *name;
    uint8_t bit;
} verbs[] = {
    {"monitor", COMMAND_VERB_MONITOR}, {"operate", COMMAND_VERB_OPERATE},
    {"inspect", COMMAND_VERB_INSPECT}, {"enqueue", COMMAND_VERB_ENQUEUE},
    {"claim", COMMAND_VERB_CLAIM},     {"manage", COMMAND_VERB_MANAGE},
};

#define VERBS (sizeof(verbs) / sizeof(verbs[0]))

/* Returns the part of @text before the next @mark, and advances @text past the mark. */
static struct slice take_until(struct slice *text, char mark)
{
    const uint8_t *at = text->size == 0 ? NULL : memchr(text->data, mark, text->size);
    size_t size = at == NULL ? text->size : (size_t)(at - text->data);
    struct slice taken = slice_of(text->data, size);
    if (at != NULL) size++;
    *text = slice_of(text->data + size, text->size - size);
    return taken;
}

static enum kth_status reject_verb(struct slice name, struct error *err)
{
    char shown[SHOWN];
    struct suggest nearest;
    if (slice_equal(name, slice_text(USER_RIGHTS_CLUSTER))) {
        return error_set(err, KTH_ERR_INVALID,
                         "'cluster' already allows everything, so it cannot be combined with other "
                         "permissions or a queue");
    }
    suggest_init(&nearest, name);
    for (size_t i = 0; i < VERBS; i++) {
        suggest_consider(&nearest, verbs[i].name);
    }
    suggest_consider(&nearest, USER_RIGHTS_CLUSTER);
    safe_text_set(shown, sizeof(shown), name, "");
    return error_set(err, KTH_ERR_INVALID,
                     "unknown verb '%s': expected monitor, operate, inspect, enqueue, claim, "
                     "manage or cluster%s%s%s",
                     shown, nearest.name == NULL ? "" : "; did you mean ",
                     nearest.name == NULL ? "" : nearest.name, nearest.name == NULL ? "" : "?");
}

static enum kth_status read_verbs(struct slice names, uint8_t *verbs_out, struct error *err)
{
    uint8_t found = 0;
    bool ends_open = names.size > 0 && names.data[names.size - 1] == ',';
    if (ends_open) return reject_verb(slice_of(NULL, 0), err);
    do {
        size_t i = 0;
        struct slice name = take_until(&names, ',');
        while (i < VERBS && !slice_equal(name, slice_text(verbs[i].name))) {
            i++;
        }
        if (i == VERBS) return reject_verb(name, err);
        found |= verbs[i].bit;
    } while (names.size > 0);
    *verbs_out = found;
    return KTH_OK;
}

enum kth_status user_right_read(struct slice text, struct buffer *rights, struct error *err)
{
    char shown[SHOWN];
    struct user_right right = {.verbs = COMMAND_VERB_CLUSTER, .pattern = slice_of(NULL, 0)};
    size_t begin = rights->size;
    safe_text_set(shown, sizeof(shown), text, "");
    if (!slice_equal(text, slice_text(USER_RIGHTS_CLUSTER))) {
        struct slice rest = text;
        struct slice names = take_until(&rest, ':');
        enum kth_status status = read_verbs(names, &right.verbs, err);
        if (status != KTH_OK) return status;
        if (rest.size == 0) {
            return error_set(err, KTH_ERR_INVALID,
                             "'%s' does not name a queue; write %s:mail.* or, for all queues, %s:*",
                             shown, shown, shown);
        }
        right.pattern = rest;
    }
    user_right_put(rights, &right);
    const char *fault = "out of memory";
    if (!rights->failed) {
        fault = user_rights_error(slice_of(rights->data + begin, rights->size - begin), 1);
    }
    if (fault == NULL) return KTH_OK;
    rights->size = begin;
    return error_set(err, KTH_ERR_INVALID, "'%s': %s", shown, fault);
}

const char *user_right_show(const struct user_right *right, char text[USER_RIGHT_TEXT_SIZE])
{
    size_t size = 0;
    if ((right->verbs & COMMAND_VERB_CLUSTER) != 0) {
        (void)snprintf(text, USER_RIGHT_TEXT_SIZE, "%s", USER_RIGHTS_CLUSTER);
        return text;
    }
    for (size_t i = 0; i < VERBS; i++) {
        if ((right->verbs & verbs[i].bit) == 0) continue;
        size += (size_t)snprintf(text + size, USER_RIGHT_TEXT_SIZE - size, "%s%s",
                                 size == 0 ? "" : ",", verbs[i].name);
    }
    (void)snprintf(text + size, USER_RIGHT_TEXT_SIZE - size, ":%.*s", (int)right->pattern.size,
                   (const char *)right->pattern.data);
    return text;
}
