/* variable.h - Reads a client's setting from an environment variable.
 *
 * As with any library, the application must not modify the environment concurrently. */
#ifndef KTH_RPC_CLIENT_VALUES_VARIABLE_H
#define KTH_RPC_CLIENT_VALUES_VARIABLE_H

#include "rpc/net/error.h"

/* Reads the variable @name with user_input_setting(). Sets *@value_out to a string that the caller
 * must free, or to NULL if the variable is unset or empty. Returns KTH_ERR_INVALID or KTH_ERR_NOMEM
 * with a message that names the variable, but not its value. */
enum kth_status variable_read(const char *name, char **value_out, struct error *err)
    __attribute__((warn_unused_result));

#endif
