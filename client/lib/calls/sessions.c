/* sessions.c - Lists worker sessions and sends them control requests. */
#include <stdlib.h>

#include "client/lib/core/lists.h"
#include "raft_fsm/base/text.h"

/* Decodes one row into @to. The control request is stored in the byte before the name, because adding a
 * field to the public struct kth_session would break the ABI. */
static bool take_session(struct reader *reader, void *to, char **texts)
{
    struct kth_session *session = to;
    struct session_row row;
    if (!session_row_next(reader, &row) || !text_is_printable_utf8(row.name) ||
        !text_is_printable_utf8(row.host)) {
        return false;
    }
    *(*texts)++ = (char)row.wish;
    *session = (struct kth_session){
        .id = row.id,
        .number = row.number,
        .pid = row.pid,
        .ttl_ms = row.ttl_ms,
        .leases = row.leases,
        .opened_at_ms = row.opened_at_ms,
        .name = text_put(texts, row.name),
        .host = text_put(texts, row.host),
    };
    return true;
}

static const struct list_kind sessions = {
    LIST_PAGE, sizeof(struct kth_session), take_session, NULL, "sessions", "the list"};

enum kth_status kth_sessions(struct kth_client *client, uint32_t limit, const char *cursor,
                             struct kth_session_list **list_out)
{
    return list_page(client, &(struct page_request){QUERY_WORKERS, limit, cursor}, &sessions,
                     list_out);
}

void kth_session_list_free(struct kth_session_list *list)
{
    free(list);
}

int kth_session_wish(const struct kth_session_list *list, size_t index)
{
    return list == NULL || index >= list->count ? KTH_WISH_NONE : list->sessions[index].name[-1];
}

enum kth_status kth_session_steer(struct kth_client *client, const struct kth_id *session, int wish,
                                  int *wish_out)
{
    struct call call;
    uint8_t found = SESSION_WISH_NONE;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (session == NULL) return client_fail(client, KTH_ERR_MISUSE, "session is NULL");
    if (wish < KTH_WISH_NONE || wish > KTH_WISH_STOP) {
        return client_fail(client, KTH_ERR_INVALID,
                           "the argument wish is not a valid enum kth_wish");
    }
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_session_wish(
        &call.command, &(struct command_session_wish){.session = *session, .wish = (uint8_t)wish});
    enum kth_status status = client_request(client, &call);
    if (status == KTH_OK && session_wish_result_decode(call.body, &found) != KTH_OK) {
        status = client_fail_format(client, "a control request");
    }
    call_release(&call);
    if (status == KTH_OK && wish_out != NULL) *wish_out = found;
    return status;
}
