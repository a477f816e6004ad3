/* safe_text.h - Sanitizes untrusted text for error messages and terminals. Thread-safe. */
#ifndef KTH_RPC_CLIENT_VALUES_SAFE_TEXT_H
#define KTH_RPC_CLIENT_VALUES_SAFE_TEXT_H

#include <stddef.h>

#include "raft_fsm/base/bytes.h"

/* Copies @text, or @otherwise if @text is empty, truncated at a character boundary to @size - 1
 * bytes. If the text is not printable UTF-8, every control or non-ASCII byte becomes '?'. */
void safe_text_set(char *to, size_t size, struct slice text, const char *otherwise);

#endif
