/* json_escape.h - Decodes JSON string escapes such as \n, \/ and \u00fc, including surrogate pairs.
 * All functions are thread-safe. */
#ifndef KTH_RAFT_FSM_BASE_JSON_ESCAPE_H
#define KTH_RAFT_FSM_BASE_JSON_ESCAPE_H

#include "raft_fsm/base/bytes.h"

/* Decodes the escape sequence at @at and stores its code point in *@code_out. Returns the length of
 * the sequence: 2 or 6 bytes, or 12 for a surrogate pair. Returns 0 if the sequence is not valid
 * JSON. */
size_t json_escape(const uint8_t *at, const uint8_t *end, uint32_t *code_out);

/* Encodes the code point @code as UTF-8. Returns the number of bytes written. */
size_t utf8_put(uint32_t code, uint8_t to[4]);

/* Copies @text to @to, replacing each escape sequence with its character. Invalid sequences are
 * copied unchanged. Returns the output size, which never exceeds the input size. @to may equal
 * @text.data. */
size_t json_unescape(struct slice text, uint8_t *to);

#endif
