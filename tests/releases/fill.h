/* fill.h - Declarations shared by the files of the `fill` program. See fill.c. */
#ifndef KTH_TESTS_RELEASES_FILL_H
#define KTH_TESTS_RELEASES_FILL_H

#include <kathikon/kathikon.h>

/* The handle of all calls, but of those that need a session of their own. */
extern struct kth_client *client;

/* PREFIX.@name: the names that belong to this run. Good for the next 16 calls. */
const char *named(const char *name);

/* Returns the id whose bytes are PREFIX.@name, padded with zeros. */
struct kth_id id_named(const char *name);

/* Ends the program, and says why, unless @status is KTH_OK, or @is_true. */
void must(enum kth_status status, const char *what);
void must_by(struct kth_client *who, enum kth_status status, const char *what);
void expect(bool is_true, const char *what);

struct lease {
    struct kth_id id;
    uint64_t token;
};

/* Returns a new job for the queue PREFIX.@queue. */
struct kth_new_job job_in(const char *queue);

/* Claims one job from the queue PREFIX.@queue. */
struct lease claim_by(struct kth_client *who, const char *queue);

/* Fails a claimed job. With @retry_in_ms UINT64_MAX, the queue's backoff applies. */
void fail_with(struct lease lease, const char *reason, bool permanent, uint64_t retry_in_ms);

/* A job of the queue PREFIX.removed, which fill.c deletes. */
extern struct kth_id deleted_job;

/* Reads all that there is, with each call that reads: what fill.c made must be among it. */
void look(void);

/* Makes what operators make, and finds its users again. */
void operate(void);
void look_at_users(void);

/* Creates the data of feature level 3, and checks it. Both do nothing for releases before 0.3.0. */
void fill_level3(void);
void look_at_level3(void);

/* The same for feature level 4, and releases before 0.4.0. */
void fill_level4(void);
void look_at_level4(void);

#define DAY_MS   86400000u
#define WAIT_MS  20000u
#define NEVER_MS 253402300799999u /* the latest time that a job may wait for */

/* Arguments that are stored compressed, and some that are no text. */
#define TEXT_BYTES 3000u
extern char long_text[TEXT_BYTES];
extern const char any_bytes[6];

#endif
