#include "rpc/client/call.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"

void call_init(struct call *call, size_t command_bytes_max)
{
    *call = (struct call){.state = CALL_NEW};
    buffer_init(&call->command, command_bytes_max);
}

static void drop_answer(struct call *call)
{
    KTH_ASSERT(call->state == CALL_NEW || call->state == CALL_DONE);
    free(call->answer);
    call->answer = NULL;
    call->body = slice_of(NULL, 0);
}

void call_release(struct call *call)
{
    drop_answer(call);
    buffer_release(&call->command);
}

void call_reset(struct call *call)
{
    drop_answer(call);
    call->message[0] = '\0';
    call->attempts = call->old_nodes = 0;
    call->arrived_max = 0;
    call->maybe_applied = false;
    call->lacks_links = false;
}

bool call_is_write(const struct call *call)
{
    return command_is_write(call->type) || call->type == QUERY_CHANGE;
}

void call_list_add(struct call_list *list, struct call *call)
{
    call->next = NULL;
    call->previous = list->last;
    if (list->last != NULL) {
        list->last->next = call;
    } else {
        list->first = call;
    }
    list->last = call;
}

void call_list_remove(struct call_list *list, struct call *call)
{
    if (call->previous != NULL) {
        call->previous->next = call->next;
    } else {
        list->first = call->next;
    }
    if (call->next != NULL) {
        call->next->previous = call->previous;
    } else {
        list->last = call->previous;
    }
    call->next = NULL;
    call->previous = NULL;
}
