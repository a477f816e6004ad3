/* files.h - Inspects and corrupts the files of a stopped node. Any error fails the test. */
#ifndef KTH_TESTS_INTEGRATION_HARNESS_FILES_H
#define KTH_TESTS_INTEGRATION_HARNESS_FILES_H

#include "tests/integration/harness/process.h"

#define FILES_MAX 64

/* Names in @folder that begin with @prefix, sorted; returns how many. */
unsigned files_list(const char *folder, const char *prefix, char names[FILES_MAX][64]);

uint64_t file_size(const char *folder, const char *name);
uint8_t file_byte(const char *folder, const char *name, uint64_t offset);
void file_flip_bit(const char *folder, const char *name, uint64_t offset);

/* Overwrites @size bytes with zeros. */
void file_zero(const char *folder, const char *name, uint64_t offset, uint64_t size);

/* The offset behind the last byte that is not 0. */
uint64_t file_used(const char *folder, const char *name);
void file_remove(const char *folder, const char *name);
void file_rename(const char *from, const char *to);

/* Waits until @log holds @text; fails the test after @ms. */
void log_wait(const char *log, const char *text, uint64_t ms);

#endif
