/* first_admin_file.h - Reads the file of the `first_admin` setting. */
#ifndef KTH_NODE_SERVICE_FIRST_ADMIN_FILE_H
#define KTH_NODE_SERVICE_FIRST_ADMIN_FILE_H

#include "rpc/net/error.h"
#include "rpc/net/secret.h"

/* Gets the hash of the administrator's access token from @path, which holds either the token or its
 * hash. Returns the status. */
enum kth_status first_admin_file_read(const char *path, uint8_t hash_out[SECRET_HASH_BYTES],
                                      struct error *err);

#endif
