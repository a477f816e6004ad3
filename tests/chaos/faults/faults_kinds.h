/* faults_kinds.h - Shared by the fault implementations: their tables, and the choice of target
 * nodes. */
#ifndef KTH_TESTS_CHAOS_FAULTS_FAULTS_KINDS_H
#define KTH_TESTS_CHAOS_FAULTS_FAULTS_KINDS_H

#include "tests/chaos/faults/faults.h"

extern const struct fault faults_process[];
extern const struct fault faults_network[];
extern const struct fault faults_disk[];
extern const struct fault faults_cluster[];

/* Each writes down who is hit, and @what, and returns the node. */
unsigned strike_pick(struct field *field, struct strike *strike, const char *what);
unsigned strike_leader(struct field *field, struct strike *strike, const char *what);
void strike_majority(struct field *field, struct strike *strike, const char *what);
void strike_all(struct field *field, struct strike *strike, const char *what);

#endif
