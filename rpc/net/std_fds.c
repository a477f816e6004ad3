#include "rpc/net/std_fds.h"

#include <fcntl.h>
#include <unistd.h>

void std_fds_reserve(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) >= 0) continue;
        /* open() returns the lowest free number, which is @fd. Stdin is deliberately opened for
         * writing and the outputs for reading, so that using them still fails. */
        int taken = open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
        if (taken < 0) return;
    }
}
