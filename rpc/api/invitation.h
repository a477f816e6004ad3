/* invitation.h - Decides whether a response invites busy clients to use this node directly.
 *
 * Only the leader invites, and only while its HTTP thread has time and connections to spare. A
 * client comes after a probe's invitation, and leaves after a response without one. Probes stop
 * inviting at a lower load, so that clients do not keep coming and leaving. Reads no clock. */
#ifndef KTH_RPC_API_INVITATION_H
#define KTH_RPC_API_INVITATION_H

#include <stdint.h>

#define INVITATION_HEADER "Kathikon-Direct"

/* The state of the HTTP thread at one moment. */
struct invitation_sample {
    uint64_t now_ms;
    uint64_t idle_ms; /* The total time that the event loop has waited for events. */
    uint32_t connections;
    uint32_t connections_max; /* 0 if unknown. */
};

struct invitation {
    struct invitation_sample last;
    uint64_t load_percent; /* The share of time or of connections in use, whichever is larger. */
};

/* Returns true if the load is a second old, so that the caller must call invitation_update(). */
bool invitation_is_stale(const struct invitation *invitation, uint64_t now_ms);

/* Computes the load since the last sample, which must be stale. */
void invitation_update(struct invitation *invitation, struct invitation_sample sample);

/* Returns true if a response gets the header. */
bool invitation_is_open(const struct invitation *invitation, bool is_leader, bool is_probe);

#endif
