/* cursor.h - where a page of a list ended: opaque bytes of a node, which people and programs get as hex. */
#ifndef KTH_RPC_CLIENT_VALUES_CURSOR_H
#define KTH_RPC_CLIENT_VALUES_CURSOR_H

#include <stdbool.h>
#include <stddef.h>

#include "raft_fsm/base/bytes.h"

#define CURSOR_BYTES_MAX 1024u /* longer than any that a node gives */

/* Writes two digits a byte to @to, and no zero behind them. */
void cursor_show(struct slice cursor, char *to);

/* Reads @text into @bytes. False: it is none that cursor_show() wrote. */
bool cursor_read(struct slice text, uint8_t bytes[CURSOR_BYTES_MAX], struct slice *cursor_out);

/* The same for any text of even length: into half as many bytes at @to. */
bool cursor_read_into(struct slice text, uint8_t *to);

#endif
