/* sqs.h - The SQS API: the protocols of Amazon SQS, served on the HTTP port. README.md describes the
 * design. */
#ifndef KTH_RPC_SQS_SQS_H
#define KTH_RPC_SQS_SQS_H

#include "rpc/api/protocol.h"

/* Returns the protocol for api_options, or NULL if allocation fails. @disks_encrypted is the node
 * setting of that name. */
struct api_protocol *sqs_new(bool disks_encrypted);

/* Records how far this node's wall clock is ahead of the cluster's. Any thread may call this. */
void sqs_set_clock_error(struct api_protocol *protocol, int64_t error_ms);

/* Frees @protocol, which may be NULL, after the API has stopped. */
void sqs_free(struct api_protocol *protocol);

#endif
