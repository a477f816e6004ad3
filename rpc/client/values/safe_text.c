#include "rpc/client/values/safe_text.h"

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/text.h"

void safe_text_set(char *to, size_t size, struct slice text, const char *otherwise)
{
    KTH_ASSERT(size > 0);
    if (text.size == 0) text = slice_text(otherwise);
    text.size = text_cut(text, size - 1);
    if (text.size > 0) memcpy(to, text.data, text.size);
    to[text.size] = '\0';
    if (text_is_printable_utf8(text)) return;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < 0x20 || text.data[i] >= 0x7f) to[i] = '?';
    }
}
