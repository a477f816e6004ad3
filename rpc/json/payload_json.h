/* payload_json.h - Writes an opaque payload under the first of three keys that can represent it.
 *
 *   NAME          a JSON value, byte for byte, without the whitespace around it
 *   NAME_text     a string that holds the payload's UTF-8
 *   NAME_base64   a string that holds any bytes */
#ifndef KTH_RPC_JSON_PAYLOAD_JSON_H
#define KTH_RPC_JSON_PAYLOAD_JSON_H

#include "rpc/json/json_write.h"

/* @text_only skips the first form, for clients whose parsers would round numbers to doubles. */
void payload_json(struct json_out *out, const char *name, struct slice bytes, bool text_only);

#endif
