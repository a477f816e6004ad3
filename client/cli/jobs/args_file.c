#include "client/cli/jobs/args_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/cli.h"
#include "rpc/json/json_read.h"
#include "rpc/json/user_input.h"

#define ARGS_MAX (1024u * 1024)

static bool bytes_read(const char *path, struct buffer *bytes)
{
    bool is_stdin = strcmp(path, "-") == 0;
    FILE *file = is_stdin ? stdin : fopen(path, "re");
    if (file == NULL) {
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): the CLI is single-threaded */
        cli_message("--args-file: cannot read '%s': %s", path, strerror(errno));
        return false;
    }
    uint8_t *to = buffer_grow(bytes, ARGS_MAX + 1);
    if (to != NULL) bytes->size = fread(to, 1, ARGS_MAX + 1, file);
    bool bad = to == NULL || ferror(file) != 0;
    if (!is_stdin) (void)fclose(file);
    if (!bad && bytes->size <= ARGS_MAX) return true;
    cli_message("--args-file: '%s' %s", path,
                bad ? "cannot be read" : "is larger than the limit of 1 MiB");
    return false;
}

/* Returns true if @file starts like a JSON object or array in UTF-16. A byte order mark alone
 * proves nothing, because the arguments can be any bytes. */
static bool is_utf16_json(struct slice file)
{
    static const char starts[][5] = {"\xff\xfe{\0", "\xff\xfe[\0", "\xfe\xff\0{", "\xfe\xff\0["};
    for (size_t i = 0; i < sizeof(starts) / sizeof(starts[0]); i++) {
        if (file.size >= 4 && memcmp(file.data, starts[i], 4) == 0) return true;
    }
    return false;
}

void args_warn_if_mistyped(const char *option, struct slice args)
{
    struct slice value;
    struct error err;
    /* The shell of Windows passes single quotes on, so look inside quotes too. */
    if (!user_input_begins(user_input_plain(args), "{")) return;
    if (json_check(args, JSON_DEPTH_MAX, &value, &err) == KTH_OK) return;
    cli_message("warning: %s starts like a JSON object, but is sent as plain text: %s", option,
                err.text);
}

bool args_file_read(const char *path, struct buffer *args_out)
{
    struct slice json;
    struct error ignored;
    buffer_init(args_out, ARGS_MAX + 1);
    bool good = bytes_read(path, args_out);
    struct slice file = buffer_slice(args_out);
    if (good && is_utf16_json(file)) {
        cli_message("--args-file: '%s' is JSON in UTF-16; save it as UTF-8", path);
        good = false;
    }
    if (!good) {
        buffer_release(args_out);
        return false;
    }
    /* A handler could not parse JSON that starts with a byte order mark. */
    if (user_input_begins(file, "\xef\xbb\xbf") &&
        json_check(user_input_bare(file), JSON_DEPTH_MAX, &json, &ignored) == KTH_OK) {
        memmove(args_out->data, json.data, json.size);
        args_out->size = json.size;
        return true;
    }
    args_warn_if_mistyped("--args-file", file);
    return true;
}
