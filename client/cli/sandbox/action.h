/* action.h - The grammar of the sandbox's commands, which standard input, --faults and the control
 * port share. */
#ifndef KTH_CLIENT_CLI_SANDBOX_ACTION_H
#define KTH_CLIENT_CLI_SANDBOX_ACTION_H

#include <stddef.h>
#include <stdint.h>

#define ACTION_LINE_SIZE    128u
#define ACTION_ERROR_SIZE   384u
#define ACTION_DELAY_MS_MAX 10000u
#define ACTION_TARGETS      "1, 2, 3, leader or all"

enum action_verb {
    VERB_KILL,
    VERB_STOP,
    VERB_START,
    VERB_FREEZE,
    VERB_DELAY,
    VERB_MUTE,
    VERB_TWICE,
    VERB_HEAL,
    VERB_RESET,
    VERB_STATUS,
    VERB_QUIT,
};

enum { TARGET_ALL = 0, TARGET_LEADER = 4 };

struct action {
    enum action_verb verb;
    unsigned target; /* A node id, TARGET_ALL or TARGET_LEADER. */
    uint32_t delay_ms;
};

/* The text of one command. A zeroed struct is empty. */
struct action_line {
    char text[ACTION_LINE_SIZE];
    size_t size;
};

/* Appends @byte, or a space if it is not printable. Drops leading spaces and what does not fit. */
void action_line_add(struct action_line *line, char byte);

/* Parses @line. Returns false if it is invalid, and then lists the valid choices in @error. */
bool action_parse(struct action_line line, struct action *action_out,
                  char error[ACTION_ERROR_SIZE]);

#endif
