/* golden.h - Reads golden files: bytes that a release wrote, stored as hex in tests/golden.
 *
 * Whitespace and comments (from '#') are ignored. To add a file, run the test once with
 * KTH_GOLDEN_WRITE=1, which writes missing files and never changes existing ones. Tests run in
 * the root of the source tree. */
#ifndef KTH_TESTS_SUPPORT_GOLDEN_H
#define KTH_TESTS_SUPPORT_GOLDEN_H

#include "raft_fsm/base/buffer.h"

/* Appends the bytes of tests/golden/@name. False, with a sentence on stderr: it cannot be read. */
bool golden_load(const char *name, struct buffer *to);

/* True if tests/golden/@name holds exactly @bytes. Otherwise false, and stderr says where they first
 * differ. */
bool golden_equal(const char *name, struct slice bytes);

#endif
