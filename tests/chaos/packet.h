/* packet.h - The minimal IPv4 and TCP support that the switch needs. No I/O. */
#ifndef KTH_TESTS_CHAOS_PACKET_H
#define KTH_TESTS_CHAOS_PACKET_H

#include <stddef.h>
#include <stdint.h>

/* The last number of the address that it goes to. False: no IPv4 packet, or not within 10.77.0.0/24. */
bool packet_target(const uint8_t *bytes, size_t size, unsigned *last_out);

/* Turns a packet with TCP data into the end of its connection (RST), which the receiver believes. False: it
 * has none, and is as it was. */
bool packet_make_reset(uint8_t *bytes, size_t *size_inout);

#endif
