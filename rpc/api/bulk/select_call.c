#include "rpc/api/bulk/select_call.h"

#include <string.h>

#include "raft_fsm/command/command.h"
#include "rpc/api/bulk/list.h"

void select_call_send(struct api_request *request, const struct query_select *query,
                      void (*then)(struct api_request *request))
{
    request->handles_errors = true;
    command_encode_query_select(api_command(request), query);
    api_call(request, then);
}

bool select_call_read(struct api_request *request, struct query_select *query,
                      struct select_result *page_out)
{
    const struct call *call = &request->upstream.call;
    if (call->status != KTH_OK) {
        list_reject(request, call);
        return false;
    }
    if (select_result_decode(call->body, page_out) != KTH_OK ||
        page_out->cursor.size > sizeof request->cursor) {
        api_reject_bad_result(request);
        return false;
    }
    const struct slice next = page_out->cursor;
    if (next.size > 0) memcpy(request->cursor, next.data, next.size);
    query->cursor = slice_of(request->cursor, next.size);
    return true;
}
