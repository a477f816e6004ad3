/* spawn.h - Starts helper processes with as little effect on the application as possible. */
#ifndef KTH_CLIENT_LIB_CORE_SPAWN_H
#define KTH_CLIENT_LIB_CORE_SPAWN_H

#include <stddef.h>
#include <sys/types.h>

/* Returns a copy of the environment in which @settings ("NAME=value") override existing variables,
 * or NULL if memory runs out. Free only the array. */
char **spawn_environment(char *const *settings, size_t count);

/* Starts the program @name, searching PATH unless the name contains a slash. The process runs in
 * its own POSIX session, so terminal signals do not reach it. Its signal handling is reset to the
 * defaults. Its standard input is @input, its output goes to /dev/null, and it inherits no other
 * descriptors. Returns 0 or an errno value. */
int spawn_program(const char *name, char *const *argv, char **environment, int input,
                  pid_t *pid_out);

#endif
