/* spawn.h - programs that the library starts. Their host notices as little of them as possible. */
#ifndef KTH_CLIENT_LIB_CORE_SPAWN_H
#define KTH_CLIENT_LIB_CORE_SPAWN_H

#include <stddef.h>
#include <sys/types.h>

/* This process's environment, with @settings ("NAME=value") in the place of what it says of them. The list alone is to be
 * freed; NULL: no memory. */
char **program_environment(char *const *settings, size_t count);

/* Starts the program @name, which the PATH leads to unless it has a slash. It leads a session of its own, so nothing that is
 * typed on the terminal reaches it, and treats signals as if they were never touched. @input is its standard input, the others
 * lead nowhere, and it has no further descriptor of this process. Returns 0, or an errno. */
int program_start(const char *name, char *const *argv, char **environment, int input,
                  pid_t *pid_out);

#endif
