/* cursor.h - Converts a node's opaque pagination cursors to and from hex strings. */
#ifndef KTH_RPC_CLIENT_VALUES_CURSOR_H
#define KTH_RPC_CLIENT_VALUES_CURSOR_H

#include <stddef.h>

#include "raft_fsm/base/bytes.h"

#define CURSOR_BYTES_MAX 1024u /* Longer than any cursor that a node returns. */

/* Writes two hex digits per byte to @to, without a terminating NUL. */
void cursor_show(struct slice cursor, char *to);

/* Decodes @text into @bytes. Returns false if @text is not valid output of cursor_show(). */
bool cursor_read(struct slice text, uint8_t bytes[CURSOR_BYTES_MAX], struct slice *cursor_out);

/* Decodes hex @text of any even length into @to. Returns false at an invalid digit. */
bool cursor_read_into(struct slice text, uint8_t *to);

#endif
