/* packed.h - Builds LZ4 blocks directly, so that a test can compress the same bytes in several
 * ways. */
#ifndef KTH_TESTS_SUPPORT_PACKED_H
#define KTH_TESTS_SUPPORT_PACKED_H

#include "raft_fsm/base/bytes.h"

#define PACKED_FIRST_MAX 14u
#define PACKED_SIZE_MIN  64u /* of what is packed */

/* A block that unpacks to @size times @byte: @first literals (1 to PACKED_FIRST_MAX), a match, the last literals.
 * Valid until the next call. */
struct slice packed_fill(uint8_t byte, size_t size, unsigned first);

#endif
