#include "client/cli/jobs/args_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/cli.h"
#include "client/cli/input/line_reader.h"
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

/* Returns true if @file is JSON that is encoded in UTF-16 or starts with a byte-order mark. A job
 * handler could not parse such JSON. @text is @file converted to UTF-8. */
static bool is_marked_json(struct slice file, struct slice text, struct slice *json_out)
{
    struct error ignored;
    bool is_marked = text.size >= 3 && memcmp(text.data, "\xef\xbb\xbf", 3) == 0;
    return (is_marked || !slice_equal(file, text)) &&
           json_check(user_input_bare(text), JSON_DEPTH_MAX, json_out, &ignored) == KTH_OK;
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
    struct buffer text;
    struct slice json;
    buffer_init(args_out, ARGS_MAX + 1);
    if (!bytes_read(path, args_out)) {
        buffer_release(args_out);
        return false;
    }
    line_reader_decode(buffer_slice(args_out), &text);
    if (is_marked_json(buffer_slice(args_out), buffer_slice(&text), &json)) {
        memmove(text.data, json.data, json.size);
        text.size = json.size;
        buffer_release(args_out);
        *args_out = text;
        return true;
    }
    args_warn_if_mistyped("--args-file", buffer_slice(&text));
    buffer_release(&text);
    return true;
}
