/* push_address.h - The endpoint's last address, which replaces DNS while the resolver fails. No I/O. */
#ifndef KTH_CLIENT_CLI_PUSH_PUSH_ADDRESS_H
#define KTH_CLIENT_CLI_PUSH_PUSH_ADDRESS_H

#include "client/cli/push/push_response.h"

/* A zeroed struct has no address. */
struct push_address {
    struct push_server server;
    uint64_t asked_at_ms; /* The start of the request that found `server`. */
    uint64_t answered_at_ms;
    uint64_t lookup_due_ms; /* Jobs skip DNS until this time. */
};

/* Records a request that has just ended. Returns true if it begins a series of failed lookups for
 * which there is an address. */
bool push_address_record(struct push_address *address, const struct push_response *response,
                         uint64_t now_ms);

/* Returns the server for a job's new connection, which is empty if the job should use DNS. An address
 * that has long been silent may belong to another service, so it must first answer a ping. */
struct push_server push_address_for_job(const struct push_address *address, uint64_t now_ms);

#endif
