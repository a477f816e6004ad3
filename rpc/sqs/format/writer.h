/* writer.h - Writes a response as JSON or as XML from the same sequence of calls.
 *
 *     sqs_open_list(writer, "Messages", "Message");   // {"Messages":[
 *     sqs_open(writer, SQS_ITEM);                     // {                 <Message>
 *     sqs_put(writer, "Body", body);                  // "Body":"a"        <Body>a</Body>
 *     sqs_close(writer);                              // }                 </Message>
 *     sqs_close(writer);                              // ]
 *
 * Empty lists, maps and structures are omitted, as they are by Amazon. Any bytes may be passed as a
 * value or as the key of a map: they are escaped, and characters that the format cannot represent
 * become U+FFFD. Other names must not come from a client. The caller checks the buffer for failure
 * once at the end. */
#ifndef KTH_RPC_SQS_FORMAT_WRITER_H
#define KTH_RPC_SQS_FORMAT_WRITER_H

#include "rpc/json/json_write.h"
#include "rpc/sqs/format/error.h"

#define SQS_WRITER_DEPTH_MAX 6u
#define SQS_ITEM             slice_text("") /* The name of a list's item. */

enum sqs_protocol { SQS_JSON, SQS_QUERY };

struct sqs_level {
    struct slice name;
    const char *item; /* The XML element of each item or entry. NULL for a structure. */
    const char *key;  /* The XML element of a map's key. NULL unless the level is a map. */
};

struct sqs_writer {
    struct json_out json;
    enum sqs_protocol protocol;
    const char *action;
    unsigned depth;   /* The number of open levels. */
    unsigned written; /* How many of the open levels have been written to the buffer. */
    struct sqs_level levels[SQS_WRITER_DEPTH_MAX];
};

/* Starts and ends the response to @action. JSON uses neither @action nor @request_id, so these
 * functions can also write any other JSON object. */
void sqs_writer_begin(struct sqs_writer *writer, enum sqs_protocol protocol, const char *action,
                      struct buffer *to);
void sqs_writer_end(struct sqs_writer *writer, const char *request_id);

/* Open a structure, a list or a map. @item and @key are described in struct sqs_level. */
void sqs_open(struct sqs_writer *writer, struct slice name);
void sqs_open_list(struct sqs_writer *writer, const char *name, const char *item);
void sqs_open_map(struct sqs_writer *writer, const char *name, const char *item, const char *key);
void sqs_close(struct sqs_writer *writer);

/* Writes the open levels now, so that they appear even if they stay empty. */
void sqs_keep_empty(struct sqs_writer *writer);

/* Writes a string. sqs_put() omits an empty string. */
void sqs_put_entry(struct sqs_writer *writer, struct slice name, struct slice text);
void sqs_put(struct sqs_writer *writer, const char *name, struct slice text);

/* Writes a number as a string, which is how attributes hold numbers. */
void sqs_put_digits(struct sqs_writer *writer, const char *name, uint64_t number);

/* Writes @literal, such as "true" or "12", without quotes. */
void sqs_put_literal(struct sqs_writer *writer, const char *name, const char *literal);
void sqs_put_number(struct sqs_writer *writer, const char *name, uint64_t number);
void sqs_put_base64(struct sqs_writer *writer, const char *name, struct slice bytes);

/* Appends a complete error response. */
void sqs_write_error(const struct sqs_error *err, enum sqs_protocol protocol,
                     const char *request_id, struct buffer *to);

/* Returns who is at fault for an error: "Sender" or "Receiver". */
const char *sqs_error_side(const struct sqs_error *err);

#endif
