#include "client/lib/core/dropped_result.h"

#include <stdio.h>

#include "rpc/json/json_read.h"

#define KEY "kathikon_dropped_result"

void dropped_result_format(const char *cause, char marker_out[DROPPED_RESULT_SIZE])
{
    (void)snprintf(marker_out, DROPPED_RESULT_SIZE, "{\"" KEY "\":\"%.120s\"}", cause);
}

bool dropped_result_parse(struct slice result, struct slice *cause_out)
{
    static const char *const keys[] = {KEY};
    struct slice object;
    struct slice cause;
    struct error err;
    if (json_check(result, 1, &object, &err) != KTH_OK || json_type(object) != JSON_OBJECT ||
        json_fields(object, keys, 1, &cause, &err) != KTH_OK || cause.size == 0 ||
        json_type(cause) != JSON_TEXT) {
        return false;
    }
    *cause_out = cause;
    return true;
}
