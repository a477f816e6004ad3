/* tls_user.c - Extracts the user name from a client certificate: the subject's only common name. */
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <string.h>

#include "rpc/net/tls.h"

/* Copies the common name at position @index. Returns false if that name is missing, contains a NUL
 * byte or is too long. */
static bool name_at(gnutls_x509_crt_t certificate, unsigned index, char name[TLS_USER_SIZE])
{
    size_t size = TLS_USER_SIZE; /* GnuTLS replaces this with the length, excluding the NUL. */
    return gnutls_x509_crt_get_dn_by_oid(certificate, GNUTLS_OID_X520_COMMON_NAME, index, 0, name,
                                         &size) == 0 &&
           size > 0 && strlen(name) == size;
}

static bool has_name(gnutls_x509_crt_t certificate, unsigned index)
{
    size_t size = 0;
    return gnutls_x509_crt_get_dn_by_oid(certificate, GNUTLS_OID_X520_COMMON_NAME, index, 0, NULL,
                                         &size) != GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE;
}

bool tls_client_user(struct gnutls_session_int *gnutls, char name_out[TLS_USER_SIZE])
{
    unsigned count = 0;
    char name[TLS_USER_SIZE];
    gnutls_x509_crt_t certificate = NULL;
    const gnutls_datum_t *chain = gnutls_certificate_get_peers(gnutls, &count);
    if (chain == NULL || count == 0 || gnutls_x509_crt_init(&certificate) != 0) return false;
    bool is_one = gnutls_x509_crt_import(certificate, &chain[0], GNUTLS_X509_FMT_DER) == 0 &&
                  name_at(certificate, 0, name) && !has_name(certificate, 1);
    gnutls_x509_crt_deinit(certificate);
    if (is_one) memcpy(name_out, name, sizeof(name));
    return is_one;
}
