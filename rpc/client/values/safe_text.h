/* safe_text.h - texts of others in our messages: cut, and safe for a terminal. Pure, any thread. */
#ifndef KTH_RPC_CLIENT_VALUES_SAFE_TEXT_H
#define KTH_RPC_CLIENT_VALUES_SAFE_TEXT_H

#include <stddef.h>

#include "raft_fsm/base/bytes.h"

/* Copies @text, cut to @size - 1 bytes at a character's end; each byte that is no printable UTF-8
 * becomes '?'. An empty @text: @otherwise is taken. */
void safe_text_set(char *to, size_t size, struct slice text, const char *otherwise);

#endif
