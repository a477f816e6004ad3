/* certificates.h - Loads the TLS certificates that the settings name. */
#ifndef KTH_NODE_CONFIG_CERTIFICATES_H
#define KTH_NODE_CONFIG_CERTIFICATES_H

#include "node/config/config.h"
#include "rpc/net/tls.h"

/* Loads the certificates into *@tls_out, which the caller frees. Sets *@tls_out to NULL if TLS is
 * not configured. An error names the invalid file and the reason. */
enum kth_status certificates_open(const struct config *config, struct tls **tls_out,
                                  struct error *err);

#endif
