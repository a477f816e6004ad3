/* text.h - The kinds of text that the SQS protocols allow, and helpers for parsing them. */
#ifndef KTH_RPC_SQS_FORMAT_TEXT_H
#define KTH_RPC_SQS_FORMAT_TEXT_H

#include "raft_fsm/base/bytes.h"

#define SQS_NAME_MAX 80u /* Bytes in a queue name or in the id of a batch entry. */

/* Returns the size of the first character of @text, or 0 if that character is not valid UTF-8 or
 * XML 1.0 cannot represent it. @text must not be empty. */
size_t sqs_char_size(struct slice text);

/* Returns true if XML 1.0 can represent all of @text. */
bool sqs_is_text(struct slice text);

/* Returns the number of characters in the UTF-8 string @text. */
size_t sqs_char_count(struct slice text);

/* Returns true if @text consists of 1 to SQS_NAME_MAX characters from [A-Za-z0-9_-]. */
bool sqs_is_name(struct slice text);

/* Returns true if @name is a name, which may end in ".fifo", of at most SQS_NAME_MAX bytes. */
bool sqs_is_queue_name(struct slice name);
bool sqs_is_fifo(struct slice queue_name);

/* Returns the queue name in @arn, or an empty string if @arn is not the ARN of a queue. */
struct slice sqs_queue_of_arn(struct slice arn);

bool sqs_equals(struct slice text, const char *word);
bool sqs_starts_with(struct slice text, const char *prefix);
bool sqs_equals_nocase(struct slice text, const char *word);

/* Returns the part of @text before the first @separator, and advances @text past the separator. */
struct slice sqs_take_until(struct slice *text, char separator);

/* Returns the part of @text after the last @separator, or all of @text if it has none. */
struct slice sqs_last_part(struct slice text, char separator);

/* Returns the value of the hex digit @c, or 16 if @c is not a hex digit. */
unsigned sqs_hex_digit(uint8_t c);

#endif
