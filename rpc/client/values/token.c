#include "rpc/client/values/token.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raft_fsm/base/text.h"
#include "rpc/json/user_input.h"

#define FILE_BYTES_MAX (2u * WIRE_TOKEN_MAX) /* Including surrounding whitespace. */

static const char token_begin[] = "kth"; /* Prefix of every kind of token. */

void token_wipe(struct token *token)
{
    explicit_bzero(token, sizeof *token);
}

static bool is_token(struct slice text)
{
    return text.size > strlen(token_begin) && text.size <= WIRE_TOKEN_MAX &&
           memcmp(text.data, token_begin, strlen(token_begin)) == 0 && text_is_printable_utf8(text);
}

enum kth_status token_parse(struct slice text, const char *where, struct token *token_out,
                            struct error *err)
{
    char why[USER_INPUT_WHY_SIZE];
    bool is_clean = user_input_setting(text, &text, why);
    const uint8_t *equals = text.size == 0 ? NULL : memchr(text.data, '=', text.size);
    /* NAME=token, as in a systemd or shell file. */
    if (is_clean && !is_token(text) && equals != NULL) {
        text = slice_of(equals + 1, text.size - (size_t)(equals + 1 - text.data));
        is_clean = user_input_setting(text, &text, why);
    }
    if (!is_clean) return error_set(err, KTH_ERR_INVALID, "%.160s %s", where, why);
    /* Text that does not look like a token could be an unrelated secret, and must not be sent to a
     * node. */
    if (!is_token(text)) {
        return error_set(err, KTH_ERR_INVALID, "%.160s does not contain a valid access token",
                         where);
    }
    memcpy(token_out->text, text.data, text.size);
    token_out->size = text.size;
    return KTH_OK;
}

/* Reads until the end of the input or until @bytes is full. Returns the number of bytes, or
 * SIZE_MAX with errno set. */
static size_t read_all(int fd, uint8_t *bytes, size_t size)
{
    size_t used = 0;
    while (used < size) {
        ssize_t got = read(fd, bytes + used, size - used);
        if (got < 0 && errno == EINTR) continue;
        if (got < 0) return SIZE_MAX;
        if (got == 0) break;
        used += (size_t)got;
    }
    return used;
}

enum kth_status token_read_once(int fd, const char *where, struct token *token_out,
                                struct error *err)
{
    uint8_t bytes[FILE_BYTES_MAX];
    size_t size = read_all(fd, bytes, sizeof bytes);
    enum kth_status status = size == SIZE_MAX
                                 ? error_unreadable(err, errno, where)
                                 : token_parse(slice_of(bytes, size), where, token_out, err);
    explicit_bzero(bytes, sizeof bytes);
    return status;
}

enum kth_status token_read(const char *path, struct token *token_out, struct error *err)
{
    struct stat info;
    /* Reject a token that was passed as the path. The errors below quote the path and would reveal
     * the token. */
    if (strncmp(path, "kth_", 4) == 0 || strncmp(path, "kthn_", 5) == 0) {
        return error_set(err, KTH_ERR_INVALID,
                         "expected the path of a token file, not the access token itself");
    }
    /* Without O_NONBLOCK, opening a pipe that has no writer would hang. */
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    if (fd < 0) return error_unreadable(err, errno, path);
    enum kth_status status = KTH_ERR_INVALID;
    if (fstat(fd, &info) == 0 && S_ISREG(info.st_mode)) {
        status = token_read_once(fd, path, token_out, err);
    } else {
        (void)error_set(err, status,
                        "'%.160s' must be a regular file, because the access token is reread for "
                        "each connection",
                        path);
    }
    (void)close(fd);
    return status;
}
