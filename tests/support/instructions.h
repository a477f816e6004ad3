/* instructions.h - Counts the instructions that a piece of code executes, for tests of
 * algorithmic complexity. Counting single-steps the code, at up to 50 us per instruction in a
 * VM. */
#ifndef KTH_TESTS_SUPPORT_INSTRUCTIONS_H
#define KTH_TESTS_SUPPORT_INSTRUCTIONS_H

#include <stdint.h>

/* Runs @run in a copy of this process, which has this thread alone, and ends the copy: nothing
 * changes here but what the two share, such as what a socket holds. Returns @count_max as soon as
 * it took so many. Under sanitizers and valgrind, a count would not describe the shipped code, so
 * @run runs uncounted and the result is 0. */
uint64_t instructions_of(void (*run)(void *context), void *context, uint64_t count_max);

#endif
