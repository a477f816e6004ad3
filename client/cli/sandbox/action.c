#include "client/cli/sandbox/action.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/cli.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* A name that ends with a space takes an argument. */
static const char *const verbs[] = {
    [VERB_KILL] = "kill ",     [VERB_STOP] = "stop ",   [VERB_START] = "start ",
    [VERB_FREEZE] = "freeze ", [VERB_DELAY] = "delay ", [VERB_MUTE] = "mute",
    [VERB_TWICE] = "twice",    [VERB_HEAL] = "heal",    [VERB_RESET] = "reset",
    [VERB_STATUS] = "status",  [VERB_QUIT] = "quit",
};

void action_line_add(struct action_line *line, char byte)
{
    if (byte < ' ' || byte > '~') byte = ' ';
    if (line->size == ACTION_LINE_SIZE - 1 || (byte == ' ' && line->size == 0)) return;
    line->text[line->size++] = byte;
}

static bool target_parse(const char *text, struct action *action, char error[ACTION_ERROR_SIZE])
{
    static const char *const targets[] = {
        [TARGET_ALL] = "all", "1", "2", "3", [TARGET_LEADER] = "leader"};
    for (action->target = 0; action->target < COUNT(targets); action->target++) {
        if (strcmp(text, targets[action->target]) == 0) return true;
    }
    (void)snprintf(error, ACTION_ERROR_SIZE, "invalid node '%s'; expected " ACTION_TARGETS, text);
    return false;
}

static bool delay_parse(const char *text, struct action *action, char error[ACTION_ERROR_SIZE])
{
    uint64_t ms = 0;
    if (value_duration(NULL, text, 0, ACTION_DELAY_MS_MAX, &ms)) {
        action->delay_ms = (uint32_t)ms;
        return true;
    }
    (void)snprintf(error, ACTION_ERROR_SIZE,
                   "invalid delay '%s'; expected a duration from 0ms to %us, such as 80ms", text,
                   ACTION_DELAY_MS_MAX / 1000);
    return false;
}

bool action_parse(struct action_line line, struct action *action_out, char error[ACTION_ERROR_SIZE])
{
    while (line.size > 0 && line.text[line.size - 1] == ' ') {
        line.text[--line.size] = '\0';
    }
    size_t size = strcspn(line.text, " ");
    const char *argument = line.text + size + strspn(line.text + size, " ");
    for (size_t i = 0; i < COUNT(verbs); i++) {
        if (strncmp(line.text, verbs[i], size + 1) != 0) continue;
        struct action action = {.verb = (enum action_verb)i};
        bool is_valid =
            *argument == '\0' || (i == VERB_DELAY ? delay_parse(argument, &action, error)
                                                  : target_parse(argument, &action, error));
        if (is_valid) *action_out = action;
        return is_valid;
    }
    (void)snprintf(error, ACTION_ERROR_SIZE,
                   "invalid command '%s'; expected kill NODE, stop NODE, start NODE, freeze NODE, "
                   "delay DURATION, mute, twice, heal, reset, status or quit",
                   line.text);
    return false;
}
