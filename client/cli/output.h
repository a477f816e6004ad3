/* output.h - Prints command results to stdout, as JSON or as text. Tables are in table.h. */
#ifndef KTH_CLIENT_CLI_OUTPUT_H
#define KTH_CLIENT_CLI_OUTPUT_H

#include <kathikon/kathikon.h>
#include <stdint.h>

#include "client/cli/table.h"
#include "rpc/json/json_write.h"

/* ---- JSON output. The object is buffered until output_close() prints it on one line. ---- */

void output_open(void);

/* Prints the object. Returns false if the write failed or memory ran out. */
bool output_close(void);

/* These functions open and close a nested object or array. In all of the JSON functions, pass NULL
 * as @key to add an array element. */
void output_object(const char *key);
void output_object_end(void);
void output_array(const char *key);
void output_array_end(void);

/* Adds a number. Numbers above 2^53 are written as strings, because many JSON parsers would round
 * them to a double (case C46). */
void output_number(const char *key, uint64_t number);
void output_real(const char *key, double number);
void output_bool(const char *key, bool value);
void output_text(const char *key, const char *text);      /* NULL becomes null. */
void output_id(const char *key, const struct kth_id *id); /* A zero id becomes null. */
/* Adds @number, or null if @known is false. */
void output_known(const char *key, bool known, uint64_t number);
/* Adds the number of jobs in each state. */
void output_counts(const char *key, const uint64_t counts[KTH_JOB_STATE_COUNT]);

/* Returns the writer of the open object, for functions that take a struct json_out. */
struct json_out *output_writer(void);

/* Adds an array of ids, or nothing if @count is 0. */
void output_ids(const char *key, const struct kth_id *ids, size_t count);
void output_tags(const struct kth_job *job); /* Adds the job's tags and metadata. */
/* Adds the job's `worker`, and the keys of envelope_json(). */
void output_task(const struct kth_job *job);

/* Adds @bytes as a string if they are valid UTF-8, and as {"base64": ...} otherwise. Bytes that
 * contain JSON are still written as a string. Embedding the JSON directly would make the field's
 * type depend on its content, and parsers could round the embedded numbers (case C46). */
void output_bytes(const char *key, const struct kth_bytes *bytes);

/* ---- Text output ---- */

/* Reports the outcome of a command that acts on the object named by cli->argv[0]. On success,
 * prints the name followed by @done, as in "nightly: paused". With --json, the name is stored under
 * @key. Returns the exit code. */
int output_done(const struct cli *cli, const char *key, enum kth_status status, const char *done);

/* Formats @ms as "2026-11-25T12:00:00.000Z" in @text and returns it. Returns "-" if @ms is 0. */
#define TIME_TEXT_SIZE 32
const char *time_text(uint64_t ms, char text[TIME_TEXT_SIZE]);

/* Formats the jobs in each state as "2 available, 1 executing" in @text and returns it. Returns "none"
 * if there are no jobs. */
#define COUNTS_TEXT_SIZE 256
const char *counts_text(const uint64_t counts[KTH_JOB_STATE_COUNT], char text[COUNTS_TEXT_SIZE]);

/* Returns @memory. If it is NULL, prints "out of memory" and exits. */
void *output_check_alloc(void *memory);

/* Formats the time @ms relative to @now_ms, as in "5m ago", "now" or "in 2h", and returns @text. */
#define RELATIVE_TEXT_SIZE 32
const char *relative_text(uint64_t ms, uint64_t now_ms, char text[RELATIVE_TEXT_SIZE]);

/* Formats a rounded size, such as "512 B" or "1.5 GiB", and returns @text. */
#define SIZE_TEXT_SIZE 32
const char *size_text(uint64_t bytes, char text[SIZE_TEXT_SIZE]);

/* Returns false and sets errno if closing @fd would fail. NFS and mounted object stores can report
 * a failed write only then. The descriptor stays open and keeps its flock(), but an object store
 * accepts no further writes. */
bool output_check_close(int fd);

#endif
