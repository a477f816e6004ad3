/* text.h - Validates names and UTF-8, and provides small string helpers.
 *
 * Nothing here depends on the locale, so every node gets the same results. */
#ifndef KTH_RAFT_FSM_BASE_TEXT_H
#define KTH_RAFT_FSM_BASE_TEXT_H

#include "raft_fsm/base/bytes.h"

/* Returns true if @name consists of 1 to KTH_QUEUE_NAME_MAX characters from [A-Za-z0-9._:/-]. */
bool text_is_queue_name(struct slice name);

/* Returns true if @name matches @pattern, which is either an exact name or a prefix followed by
 * *. */
bool text_matches_pattern(struct slice pattern, struct slice name);

/* Returns the length in bytes of the first UTF-8 character of @text. Returns 0 if @text is empty or
 * the sequence is malformed. Overlong forms, surrogates and code points above U+10FFFF are
 * malformed. */
size_t text_utf8_char_size(struct slice text);

bool text_is_utf8(struct slice text);

/* Returns true if @text is valid UTF-8 without control characters (U+0000 to U+001F and U+007F). An
 * empty string is valid. */
bool text_is_printable_utf8(struct slice text);

/* Returns the length of the longest prefix of @text that fits in @size_max bytes without splitting
 * a UTF-8 character. */
size_t text_cut(struct slice text, size_t size_max);

/* Copies as much of @text as fits in @size bytes to @memory, and returns the copy. A control
 * character becomes a space, and a malformed byte a question mark. */
struct slice text_make_printable(struct slice text, uint8_t *memory, size_t size);

/* Returns true if @bytes contains @part, ignoring the case of ASCII and Latin-1 letters. Both are
 * UTF-8, and @part must not exceed 255 bytes. */
bool text_contains_nocase(struct slice bytes, struct slice part);

/* Copies @text and a terminating NUL to *@at, then advances *@at past the NUL. Returns the copy. */
char *text_put(char **at, struct slice text);

#endif
