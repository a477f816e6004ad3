/* instructions.h - how many instructions a piece of a program takes, for tests that say that some
 * work does not grow with a table. They are counted one by one, which takes up to 50 us for each
 * on a virtual machine. */
#ifndef KTH_TESTS_SUPPORT_INSTRUCTIONS_H
#define KTH_TESTS_SUPPORT_INSTRUCTIONS_H

#include <stdint.h>

/* Runs @run in a copy of this process, which has this thread alone, and ends the copy: nothing
 * changes here but what the two share, such as what a socket holds. Returns @count_max as soon as
 * it took so many. Under sanitizers and valgrind, a count would not describe the shipped code, so
 * @run runs uncounted and the result is 0. */
uint64_t instructions_of(void (*run)(void *context), void *context, uint64_t count_max);

#endif
