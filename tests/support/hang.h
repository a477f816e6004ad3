/* hang.h - deadlines that detect a hang, which is the only use that a test has for real time.
 * They ignore the virtual clock. Any thread. */
#ifndef KTH_TESTS_SUPPORT_HANG_H
#define KTH_TESTS_SUPPORT_HANG_H

#include <stdint.h>

/* Returns how long a test waits for something that must happen: 60 s times KTH_TIME_FACTOR. */
uint32_t hang_ms(void);

/* Returns the real time at which a wait that starts now counts as a hang. */
uint64_t hang_deadline(void);

/* Returns whether @deadline, a result of hang_deadline(), has passed. */
bool hangs(uint64_t deadline);

#endif
