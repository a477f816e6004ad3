/* job_id.h - The 16-byte ids of jobs, batches and sessions.
 *
 * Installed as <kathikon/job_id.h>. The text form of an id is 32 lowercase hex digits. */
#ifndef KTH_RAFT_FSM_BASE_JOB_ID_H
#define KTH_RAFT_FSM_BASE_JOB_ID_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#define KTH_ID_BYTES     16
#define KTH_ID_TEXT_SIZE 33 /* 32 digits and a terminating NUL. */

/* The 16-byte id of a job, batch or session. */
struct kth_id {
    uint8_t bytes[KTH_ID_BYTES];
};

/* Returns true if @a and @b are the same id. */
static inline bool kth_id_equal(const struct kth_id *a, const struct kth_id *b)
{
    return memcmp(a->bytes, b->bytes, KTH_ID_BYTES) == 0;
}

/* Returns true if all 16 bytes of @id are zero. The zero id is not valid for a job or a session. */
bool kth_id_is_zero(const struct kth_id *id);

/* Writes @id to @text as 32 lowercase hex digits and a terminating NUL. */
void kth_id_format(const struct kth_id *id, char text[KTH_ID_TEXT_SIZE]);

/* Parses @text into @id_out and returns true. @text must be exactly 32 hex digits, or a
 * 36-character UUID with dashes. Uppercase and lowercase digits are accepted. For any other input,
 * returns false and leaves @id_out unchanged. */
bool kth_id_parse(const char *text, struct kth_id *id_out);

#endif
