/* address.h - Parses and resolves network addresses: "host:port", "192.0.2.1:port" or "[v6]:port".
 *
 * Addresses come from configuration that people write, so each error explains the problem and the
 * correct form. All functions are thread-safe, and only address_resolve() does I/O. */
#ifndef KTH_RPC_NET_ADDRESS_H
#define KTH_RPC_NET_ADDRESS_H

#include <netdb.h>
#include <stdint.h>
#include <sys/socket.h>

#include "rpc/net/error.h"

#define ADDRESS_HOST_MAX 253u /* Maximum length of a DNS name. */
#define ADDRESS_TEXT_MAX 255u /* Maximum length of "host:port". */
#define ADDRESS_SHOW_MAX 56u  /* Buffer size for address_show(), including the NUL. */

struct address {
    char host[ADDRESS_HOST_MAX + 1]; /* Host name or IP address, without brackets. */
    uint16_t port;                   /* 0 means any port, which is useful only for listening. */
};

/* Parses @text without resolving it. Returns KTH_ERR_INVALID, with the reason in @err, if the
 * address is malformed. */
enum kth_status address_parse(const char *text, struct address *address_out, struct error *err);

/* Converts an IP address to a socket address. Returns false if the host is a name that must be
 * resolved. */
bool address_numeric(const struct address *address, struct sockaddr_storage *socket_out);

/* A listen setting can hold several addresses, separated by spaces or commas. */
#define ADDRESSES_MAX 8u
#define ADDRESSES_TEXT_MAX \
    (ADDRESSES_MAX * (ADDRESS_TEXT_MAX + 1) - 1) /* Maximum length of such a list. */

/* Copies the next address of a list to @text_out and advances *@at past it. Returns false at the
 * end of the list. An overlong address is cut to one byte more than the limit, so that
 * address_parse() reports it. */
bool address_next(const char **at, char text_out[ADDRESS_TEXT_MAX + 2]);

#define ADDRESS_NAME_MAX 8u /* Maximum number of IP addresses used per host name. */
#define ADDRESS_LIST_MAX (ADDRESSES_MAX * ADDRESS_NAME_MAX)

struct address_list {
    uint32_t count; /* At least 1. */
    struct sockaddr_storage at[ADDRESS_LIST_MAX];
    /* For each entry of `at`, the index of the address in the text that it was resolved from. The
     * indexes never decrease. */
    uint8_t names[ADDRESS_LIST_MAX];
};

/* Parses and resolves all addresses in @text. This blocks on DNS, so use it only at startup and in
 * command-line programs. Code on an event loop uses dns/loop_lookup.h instead.
 *
 * The list holds the IPv4 and IPv6 addresses of each host in order, without duplicates, and at most
 * ADDRESS_NAME_MAX per host. `localhost` yields only loopback addresses, whatever the hosts file
 * says. An error names the address that failed. */
enum kth_status address_resolve(const char *text, struct address_list *list_out, struct error *err);

/* Returns true if every address in @list is a loopback address. */
bool address_list_is_loopback(const struct address_list *list);

/* A socket that listens on [::] reports 192.0.2.1 as ::ffff:192.0.2.1. The functions below treat
 * the two forms as equal. */

/* Returns true for a loopback address. */
bool address_is_loopback(const struct sockaddr *socket);

/* Returns true for the wildcard addresses 0.0.0.0 and [::], which are only for listening. */
bool address_is_any(const struct sockaddr *socket);

/* Returns true if both addresses have the same IP address, regardless of port. */
bool address_same_host(const struct sockaddr *one, const struct sockaddr *other);

/* Returns the timeout for connecting to the first of @count addresses, which must be at least 1. The
 * time @left_ms is divided evenly among the addresses, and the result is rounded up. */
uint64_t address_share_ms(uint32_t count, uint64_t left_ms);

/* Returns the size of the socket address, or 0 if it is neither IPv4 nor IPv6. */
socklen_t address_size(const struct sockaddr *socket);
uint16_t address_port(const struct sockaddr *socket);

/* Formats the address as "192.0.2.1:7400" or "[::1]:7400", or as "?" for another family. Returns
 * @text. */
const char *address_show(const struct sockaddr *socket, char text[ADDRESS_SHOW_MAX]);

#endif
