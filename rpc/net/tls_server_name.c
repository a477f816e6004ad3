/* tls_server_name.c - Host name verification for clients. The CA may also issue the certificates of
 * other services, which must never receive an access token. */
#include <arpa/inet.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "rpc/net/tls_internal.h"

#define NAME_SIZE  256u
#define NAMES_SIZE 96u

/* Returns true if @name is "node-N.kathikon" for any number N. */
static bool is_node_name(const char *name)
{
    const size_t skip = sizeof "node-" - 1;
    if (strncasecmp(name, "node-", skip) != 0) return false;
    size_t digits = strspn(name + skip, "0123456789");
    return digits > 0 && strcasecmp(name + skip + digits, ".kathikon") == 0;
}

/* Appends @name to the list in @names, as far as it fits, and masks unprintable characters. */
static void names_add(char names[NAMES_SIZE], const char *name)
{
    size_t used = strlen(names);
    (void)snprintf(names + used, NAMES_SIZE - used, "%s%.64s", used > 0 ? ", " : "", name);
    for (char *at = names + used; *at != '\0'; at++) {
        if (*at < ' ' || *at > '~') *at = '?';
    }
}

/* Returns true if @certificate is valid for the name of a node. Otherwise, lists its names and
 * addresses in @names. */
static bool names_a_node(gnutls_x509_crt_t certificate, char names[NAMES_SIZE])
{
    char name[NAME_SIZE];
    char address[INET6_ADDRSTRLEN];
    for (unsigned i = 0;; i++) {
        size_t size = sizeof name;
        int type = gnutls_x509_crt_get_subject_alt_name(certificate, i, name, &size, NULL);
        if (type < 0 && type != GNUTLS_E_SHORT_MEMORY_BUFFER) break;
        if (type == GNUTLS_SAN_DNSNAME) {
            if (strlen(name) == size && is_node_name(name)) return true;
            names_add(names, name);
        } else if (type == GNUTLS_SAN_IPADDRESS && (size == 4 || size == 16) &&
                   inet_ntop(size == 4 ? AF_INET : AF_INET6, name, address, sizeof address)) {
            names_add(names, address);
        }
    }
    /* A node accepts its name as the common name, if the certificate has no other names. */
    size_t size = sizeof name;
    if (names[0] != '\0' || gnutls_x509_crt_get_dn_by_oid(certificate, GNUTLS_OID_X520_COMMON_NAME,
                                                          0, 0, name, &size) != 0) {
        return false;
    }
    names_add(names, name);
    return is_node_name(name) && gnutls_x509_crt_check_hostname(certificate, name) != 0;
}

enum kth_status tls_check_server_name(gnutls_session_t gnutls, const char *host, struct error *err)
{
    unsigned count = 0;
    char names[NAMES_SIZE] = "";
    gnutls_x509_crt_t certificate = NULL;
    const gnutls_datum_t *chain = gnutls_certificate_get_peers(gnutls, &count);
    bool is_valid = chain != NULL && count > 0 && gnutls_x509_crt_init(&certificate) == 0 &&
                    gnutls_x509_crt_import(certificate, &chain[0], GNUTLS_X509_FMT_DER) == 0 &&
                    (names_a_node(certificate, names) ||
                     gnutls_x509_crt_check_hostname(certificate, host) != 0);
    if (certificate != NULL) gnutls_x509_crt_deinit(certificate);
    if (is_valid) return KTH_OK;
    return error_set(err, KTH_ERR_REFUSED,
                     "TLS: the server's certificate is for %s, but must name %.64s or "
                     "node-N.kathikon",
                     names[0] == '\0' ? "no host" : names, host);
}
