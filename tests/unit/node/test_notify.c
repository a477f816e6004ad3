/* test_notify.c - Tests the messages to systemd against a mock socket. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/system/notify.h"
#include "tests/support/test.h"

static void expect_delivery(const char *prefix)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char *path = address.sun_path;
    (void)snprintf(path, sizeof(address.sun_path), "%skathikon-notify-%d", prefix, getpid());
    socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path));
    assert_int_equal(setenv("NOTIFY_SOCKET", path, 1), 0);
    if (path[0] == '@') path[0] = '\0';
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, size), 0);

    notify("READY=%d\nSTATUS=%s", 1, "up");
    (void)unlink(path);
    char text[64] = "";
    assert_int_equal(recv(fd, text, sizeof(text) - 1, 0), 17);
    assert_string_equal(text, "READY=1\nSTATUS=up");
    (void)close(fd);
}

TEST(a_message_reaches_a_socket_file)
{
    expect_delivery("/tmp/");
}

TEST(a_message_reaches_an_abstract_socket)
{
    expect_delivery("@");
}
