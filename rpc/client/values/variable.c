#include "rpc/client/values/variable.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "rpc/json/user_input.h"

enum kth_status variable_read(const char *name, char **value_out, struct error *err)
{
    char why[USER_INPUT_WHY_SIZE];
    struct slice value;
    const char *text = getenv(name); /* NOLINT(concurrency-mt-unsafe): see variable.h */
    if (!user_input_setting(slice_text(text == NULL ? "" : text), &value, why)) {
        return error_set(err, KTH_ERR_INVALID, "%s %s", name, why);
    }
    char *copy = NULL;
    if (value.size > 0) {
        copy = strndup((const char *)value.data, value.size);
        if (copy == NULL) return error_set(err, KTH_ERR_NOMEM, "not enough memory for %s", name);
    }
    if (copy != NULL && user_input_has_comment(copy, false) && access(copy, F_OK) != 0) {
        free(copy);
        return error_set(err, KTH_ERR_INVALID, "%s: " USER_INPUT_COMMENT_ERROR, name);
    }
    *value_out = copy;
    return KTH_OK;
}
