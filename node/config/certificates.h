/* certificates.h - the node's certificates, as its settings name them. */
#ifndef KTH_NODE_CONFIG_CERTIFICATES_H
#define KTH_NODE_CONFIG_CERTIFICATES_H

#include "node/config/config.h"
#include "rpc/net/tls.h"

/* *@tls_out: the caller's to free; NULL if the settings name none. An error says which file is no good, and why. */
enum kth_status certificates_open(const struct config *config, struct tls **tls_out,
                                  struct error *err);

#endif
