/* text.h - which bytes may be a name, and texts that follow each other in memory. No locale: a fixed rule on
 * every node. */
#ifndef KTH_RAFT_FSM_BASE_TEXT_H
#define KTH_RAFT_FSM_BASE_TEXT_H

#include <stdbool.h>

#include "raft_fsm/base/bytes.h"

/* 1 to KTH_QUEUE_NAME_MAX bytes of [A-Za-z0-9._:/-]. */
bool text_is_queue_name(struct slice name);

/* If @name is one that @pattern means: a name, or the beginning of names with a * behind it. */
bool text_matches_pattern(struct slice pattern, struct slice name);

/* How many bytes the UTF-8 sequence has with which @text begins. 0: it begins with none that is well-formed (no
 * overlong form, no surrogate, at most U+10FFFF), or is empty. */
size_t text_utf8_char_size(struct slice text);

bool text_is_utf8(struct slice text);

/* Well-formed UTF-8 without control characters (below U+0020, and U+007F). Empty text is well-formed. */
bool text_is_printable_utf8(struct slice text);

/* The length of the longest prefix of @text that is at most @size_max bytes and does not end inside
 * a UTF-8 sequence. */
size_t text_cut(struct slice text, size_t size_max);

/* True if @part is in @bytes, whatever the case of letters: those of ASCII, and of Latin-1 in UTF-8. @part has at most 255
 * bytes. */
bool text_contains_nocase(struct slice bytes, struct slice part);

/* Copies @text and a zero to *@at, which moves behind them. Returns the copy. */
char *text_put(char **at, struct slice text);

#endif
