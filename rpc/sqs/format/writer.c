#include "rpc/sqs/format/writer.h"

#include <inttypes.h>
#include <stdio.h>

#include "raft_fsm/base/assert.h"
#include "rpc/sqs/format/text.h"

#define XML_DECLARATION "<?xml version=\"1.0\"?>"
#define XML_NAMESPACE   " xmlns=\"http://queue.amazonaws.com/doc/2012-11-05/\""

/* ---- XML ---- */

static void put_word(struct buffer *to, const char *word)
{
    buffer_put(to, word, strlen(word));
}

static void put_tag(struct buffer *to, const char *before, struct slice name, const char *after)
{
    put_word(to, before);
    buffer_put(to, name.data, name.size);
    put_word(to, after);
}

static const char *xml_escape(uint8_t c)
{
    switch (c) {
    case '&': return "&amp;";
    case '<': return "&lt;";
    case '>': return "&gt;";
    case '\r': return "&#xD;"; /* A parser would turn a literal one into a line feed. */
    default: return NULL;
    }
}

static void put_xml_text(struct buffer *to, struct slice text)
{
    size_t written = 0;
    for (size_t at = 0; at < text.size;) {
        size_t size = sqs_char_size(slice_of(text.data + at, text.size - at));
        const char *escape = size == 0 ? "\xEF\xBF\xBD" : xml_escape(text.data[at]);
        if (escape == NULL) {
            at += size;
            continue;
        }
        buffer_put(to, text.data + written, at - written);
        put_word(to, escape);
        written = ++at;
    }
    if (written < text.size) buffer_put(to, text.data + written, text.size - written);
}

static void put_element(struct buffer *to, const char *name, struct slice text)
{
    put_tag(to, "<", slice_text(name), ">");
    put_xml_text(to, text);
    put_tag(to, "</", slice_text(name), ">");
}

/* ---- Members ---- */

static bool is_list(const struct sqs_level *level)
{
    return level->item != NULL && level->key == NULL;
}

/* Writes what precedes the value of the member @name of @parent. */
static void member_begin(struct sqs_writer *writer, const struct sqs_level *parent,
                         struct slice name)
{
    struct buffer *to = writer->json.to;
    if (writer->protocol == SQS_JSON) {
        if (!is_list(parent)) json_put_escaped_key(&writer->json, name);
        return;
    }
    put_tag(to, "<", parent->item == NULL ? name : slice_text(parent->item), ">");
    if (parent->key == NULL) return;
    put_element(to, parent->key, name);
    put_word(to, "<Value>");
}

static void member_end(struct sqs_writer *writer, const struct sqs_level *parent, struct slice name)
{
    if (writer->protocol == SQS_JSON) return;
    if (parent->key != NULL) put_word(writer->json.to, "</Value>");
    put_tag(writer->json.to, "</", parent->item == NULL ? name : slice_text(parent->item), ">");
}

/* ---- Levels ---- */

static void push(struct sqs_writer *writer, struct slice name, const char *item, const char *key)
{
    KTH_ASSERT(writer->depth < SQS_WRITER_DEPTH_MAX);
    writer->levels[writer->depth++] = (struct sqs_level){.name = name, .item = item, .key = key};
}

void sqs_open(struct sqs_writer *writer, struct slice name)
{
    push(writer, name, NULL, NULL);
}

void sqs_open_list(struct sqs_writer *writer, const char *name, const char *item)
{
    push(writer, slice_text(name), item, NULL);
}

void sqs_open_map(struct sqs_writer *writer, const char *name, const char *item, const char *key)
{
    push(writer, slice_text(name), item, key);
}

/* In XML, a list or map has no element around its items. */
void sqs_keep_empty(struct sqs_writer *writer)
{
    for (; writer->written < writer->depth; writer->written++) {
        const struct sqs_level *level = &writer->levels[writer->written];
        if (writer->protocol == SQS_JSON) {
            member_begin(writer, level - 1, level->name);
            (is_list(level) ? json_open_array : json_open_object)(&writer->json);
        } else if (level->item == NULL) {
            member_begin(writer, level - 1, level->name);
        }
    }
}

void sqs_close(struct sqs_writer *writer)
{
    KTH_ASSERT(writer->depth > 1);
    const struct sqs_level *level = &writer->levels[--writer->depth];
    if (writer->written <= writer->depth) return;
    writer->written--;
    if (writer->protocol == SQS_JSON) {
        (is_list(level) ? json_close_array : json_close_object)(&writer->json);
    } else if (level->item == NULL) {
        member_end(writer, level - 1, level->name);
    }
}

/* ---- Values ---- */

static void put_value(struct sqs_writer *writer, struct slice name, struct slice value,
                      void (*put_json)(struct json_out *out, struct slice value),
                      void (*put_xml)(struct buffer *to, struct slice value))
{
    const struct sqs_level *parent = &writer->levels[writer->depth - 1];
    sqs_keep_empty(writer);
    member_begin(writer, parent, name);
    if (writer->protocol == SQS_JSON) {
        put_json(&writer->json, value);
    } else {
        put_xml(writer->json.to, value);
    }
    member_end(writer, parent, name);
}

void sqs_put_entry(struct sqs_writer *writer, struct slice name, struct slice text)
{
    put_value(writer, name, text, json_put_text, put_xml_text);
}

void sqs_put(struct sqs_writer *writer, const char *name, struct slice text)
{
    if (text.size > 0) sqs_put_entry(writer, slice_text(name), text);
}

void sqs_put_digits(struct sqs_writer *writer, const char *name, uint64_t number)
{
    char digits[24];
    (void)snprintf(digits, sizeof digits, "%" PRIu64, number);
    sqs_put(writer, name, slice_text(digits));
}

void sqs_put_literal(struct sqs_writer *writer, const char *name, const char *literal)
{
    put_value(writer, slice_text(name), slice_text(literal), json_put_raw, put_xml_text);
}

void sqs_put_number(struct sqs_writer *writer, const char *name, uint64_t number)
{
    char digits[24];
    (void)snprintf(digits, sizeof digits, "%" PRIu64, number);
    sqs_put_literal(writer, name, digits);
}

void sqs_put_base64(struct sqs_writer *writer, const char *name, struct slice bytes)
{
    put_value(writer, slice_text(name), bytes, json_put_base64, base64_write);
}

/* ---- Responses ---- */

void sqs_writer_begin(struct sqs_writer *writer, enum sqs_protocol protocol, const char *action,
                      struct buffer *to)
{
    *writer = (struct sqs_writer){.protocol = protocol, .action = action, .depth = 1, .written = 1};
    json_out_init(&writer->json, to);
    writer->json.plain = true;
    if (protocol == SQS_JSON) {
        json_open_object(&writer->json);
        return;
    }
    put_tag(to, XML_DECLARATION "<", slice_text(action), "Response" XML_NAMESPACE ">");
    put_tag(to, "<", slice_text(action), "Result>");
}

void sqs_writer_end(struct sqs_writer *writer, const char *request_id)
{
    struct buffer *to = writer->json.to;
    KTH_ASSERT(writer->depth == 1);
    if (writer->protocol == SQS_JSON) {
        json_close_object(&writer->json);
        return;
    }
    put_tag(to, "</", slice_text(writer->action), "Result><ResponseMetadata>");
    put_element(to, "RequestId", slice_text(request_id));
    put_tag(to, "</ResponseMetadata></", slice_text(writer->action), "Response>");
}

const char *sqs_error_side(const struct sqs_error *err)
{
    return sqs_code_info(err->code)->status < 500 ? "Sender" : "Receiver";
}

void sqs_write_error(const struct sqs_error *err, enum sqs_protocol protocol,
                     const char *request_id, struct buffer *to)
{
    const struct sqs_code_info *info = sqs_code_info(err->code);
    if (protocol == SQS_JSON) {
        struct json_out json;
        char type[80];
        (void)snprintf(type, sizeof type, "com.amazonaws.sqs#%s", info->type);
        json_out_init(&json, to);
        json_open_object(&json);
        json_add_text(&json, "__type", slice_text(type));
        json_add_text(&json, "message", slice_text(err->message));
        json_close_object(&json);
        return;
    }
    put_word(to, XML_DECLARATION "<ErrorResponse" XML_NAMESPACE "><Error>");
    put_element(to, "Type", slice_text(sqs_error_side(err)));
    put_element(to, "Code", slice_text(info->code));
    put_element(to, "Message", slice_text(err->message));
    put_word(to, "<Detail/></Error>");
    put_element(to, "RequestId", slice_text(request_id));
    put_word(to, "</ErrorResponse>");
}
