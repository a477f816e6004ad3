/* shim.h - Runs a cluster's nodes with the shim from tests/chaos/shim, to slow down or fail
 * their disks. */
#ifndef KTH_TESTS_INTEGRATION_HARNESS_SHIM_H
#define KTH_TESTS_INTEGRATION_HARNESS_SHIM_H

#include "tests/chaos/shim/control.h"
#include "tests/integration/harness/cluster.h"

/* Before the first start. Returns the switches, which all nodes share and which stay until the process ends. */
struct shim_control *shim_load(struct cluster *cluster);

#endif
