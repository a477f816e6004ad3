#include "rpc/json/payload_json.h"

#include <stdio.h>

#include "raft_fsm/base/text.h"
#include "rpc/json/json_read.h"
#include "rpc/json/user_input.h"

/* Returns true if @bytes are one JSON value. An object or an array may have whitespace around it,
 * such as the newline that an editor adds. A scalar may not, so " 1" counts as text. */
static bool is_json(struct slice bytes, struct slice *value_out)
{
    struct error ignored;
    return json_check(user_input_bare(bytes), JSON_DEPTH, value_out, &ignored) == KTH_OK &&
           (value_out->size == bytes.size || json_type(*value_out) == JSON_OBJECT ||
            json_type(*value_out) == JSON_ARRAY);
}

void payload_json(struct json_out *out, const char *name, struct slice bytes, bool text_only)
{
    char key[32];
    struct slice value;
    if (!text_only && is_json(bytes, &value)) {
        json_add_raw(out, name, value);
        return;
    }
    bool is_text = text_is_utf8(bytes);
    (void)snprintf(key, sizeof key, "%s_%s", name, is_text ? "text" : "base64");
    json_put_key(out, key);
    if (is_text) {
        json_put_text(out, bytes);
    } else {
        json_put_base64(out, bytes);
    }
}
