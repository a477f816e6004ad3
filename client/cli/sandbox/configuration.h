/* configuration.h - Writes the configuration files of the sandbox's nodes. */
#ifndef KTH_CLIENT_CLI_SANDBOX_CONFIGURATION_H
#define KTH_CLIENT_CLI_SANDBOX_CONFIGURATION_H

#include <stdio.h>

#include "client/cli/sandbox/sandbox.h"

/* Writes the settings of @node to @file. The caller checks the stream for errors. */
void sandbox_configuration_print(const struct sandbox *sandbox, const struct sandbox_node *node,
                                 FILE *file);

#endif
