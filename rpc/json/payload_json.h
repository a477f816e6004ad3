/* payload_json.h - Writes an opaque payload under the first of three keys that can represent it.
 *
 *   NAME          a JSON value, byte for byte, without the whitespace around it
 *   NAME_text     a string that holds the payload's UTF-8
 *   NAME_base64   a string that holds any bytes */
#ifndef KTH_RPC_JSON_PAYLOAD_JSON_H
#define KTH_RPC_JSON_PAYLOAD_JSON_H

#include "rpc/json/json_write.h"

/* Adds the payload to the open object in @out. If @text_only is set, the payload is never written
 * as a JSON value, because some clients' parsers would round its numbers to doubles. */
void payload_json(struct json_out *out, const char *name, struct slice bytes, bool text_only);

#endif
