#include "client/lib/core/spawn.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool is_set(const char *variable, char *const *settings, size_t count)
{
    size_t name = strcspn(variable, "=") + 1;
    for (size_t i = 0; i < count; i++) {
        if (strncmp(variable, settings[i], name) == 0) return true;
    }
    return false;
}

char **spawn_environment(char *const *settings, size_t count)
{
    size_t present = 0;
    size_t used = 0;
    while (environ[present] != NULL) {
        present++;
    }
    char **list = calloc(present + count + 1, sizeof *list);
    if (list == NULL) return NULL;
    for (size_t i = 0; i < present; i++) {
        if (!is_set(environ[i], settings, count)) list[used++] = environ[i];
    }
    for (size_t i = 0; i < count; i++) {
        list[used++] = settings[i];
    }
    return list;
}

static int set_descriptors(posix_spawn_file_actions_t *actions, int input)
{
    int code = posix_spawn_file_actions_adddup2(actions, input, STDIN_FILENO);
    if (code == 0) {
        code = posix_spawn_file_actions_addopen(actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    }
    if (code == 0) code = posix_spawn_file_actions_adddup2(actions, STDOUT_FILENO, STDERR_FILENO);
    if (code == 0) code = posix_spawn_file_actions_addclosefrom_np(actions, STDERR_FILENO + 1);
    return code;
}

int spawn_program(const char *name, char *const *argv, char **environment, int input,
                  pid_t *pid_out)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none;
    sigset_t all;
    (void)sigemptyset(&none);
    (void)sigfillset(&all);
    int code = posix_spawn_file_actions_init(&actions);
    if (code != 0) return code;
    code = posix_spawnattr_init(&attributes);
    if (code == 0) {
        (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK |
                                                        POSIX_SPAWN_SETSIGDEF);
        (void)posix_spawnattr_setsigmask(&attributes, &none);
        (void)posix_spawnattr_setsigdefault(&attributes, &all);
        code = set_descriptors(&actions, input);
        if (code == 0) code = posix_spawnp(pid_out, name, &actions, &attributes, argv, environment);
        (void)posix_spawnattr_destroy(&attributes);
    }
    (void)posix_spawn_file_actions_destroy(&actions);
    return code;
}
