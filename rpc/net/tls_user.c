/* tls_user.c - Verifies a client certificate and extracts its user: the only common name. */
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <string.h>
#include <time.h>

#include "rpc/net/tls_internal.h"

#define VERIFIED_S_MAX 60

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

bool tls_client_user(gnutls_session_t gnutls, char name_out[TLS_USER_SIZE])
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

int tls_check_client(gnutls_session_t gnutls, bool *shown_out)
{
    unsigned char purpose[] = GNUTLS_KP_TLS_WWW_CLIENT;
    gnutls_typed_vdata_st wanted = {.type = GNUTLS_DT_KEY_PURPOSE_OID, .data = purpose};
    unsigned count = 0;
    unsigned status = 0;
    *shown_out = gnutls_certificate_get_peers(gnutls, &count) != NULL && count > 0;
    if (!*shown_out) return 0;
    int code = gnutls_certificate_verify_peers(gnutls, &wanted, 1, &status);
    return code == 0 && status != 0 ? GNUTLS_E_CERTIFICATE_ERROR : code;
}

/* Ends the period of @client when @certificate expires. A certificate that has already expired was
 * not needed for the verification. */
static void limit_period(struct tls_client *client, gnutls_x509_crt_t certificate)
{
    int64_t until_s = gnutls_x509_crt_get_expiration_time(certificate);
    if (until_s >= client->from_s && until_s < client->until_s) client->until_s = until_s;
}

/* Sets how long the valid chain of the peer of @gnutls, including its CA, is certain to stay valid. */
static void set_period(const struct tls *tls, gnutls_session_t gnutls, struct tls_client *client)
{
    unsigned count = 0;
    const gnutls_datum_t *chain = gnutls_certificate_get_peers(gnutls, &count);
    client->until_s = client->from_s + VERIFIED_S_MAX;
    for (unsigned i = 0; i < count; i++) {
        gnutls_x509_crt_t certificate = NULL;
        gnutls_x509_crt_t ca = NULL; /* Belongs to the credentials. */
        if (gnutls_x509_crt_init(&certificate) == 0 &&
            gnutls_x509_crt_import(certificate, &chain[i], GNUTLS_X509_FMT_DER) == 0) {
            limit_period(client, certificate);
            if (gnutls_certificate_get_issuer(tls->keys->credentials, certificate, &ca, 0) == 0) {
                limit_period(client, ca);
            }
        } else {
            client->until_s = client->from_s;
        }
        gnutls_x509_crt_deinit(certificate);
    }
}

void tls_verify_client(const struct tls *tls, const struct tls_keys *keys,
                       struct gnutls_session_int *gnutls, struct tls_client *client)
{
    int64_t now_s = time(NULL);
    bool is_in_period = client->from_s <= now_s && now_s <= client->until_s;
    if (is_in_period && client->load_count == tls->load_count) return;
    *client = (struct tls_client){.load_count = tls->load_count, .from_s = now_s, .until_s = now_s};

    /* The session only borrows the current credentials, because the next reload frees them. */
    bool shown = false;
    int code = gnutls_credentials_set(gnutls, GNUTLS_CRD_CERTIFICATE, tls->keys->credentials);
    if (code == 0) code = tls_check_client(gnutls, &shown);
    (void)gnutls_credentials_set(gnutls, GNUTLS_CRD_CERTIFICATE, keys->credentials);
    if (code != 0) {
        client->certificate = TLS_CERTIFICATE_INVALID;
    } else if (shown) {
        client->certificate = TLS_CERTIFICATE_VALID;
        (void)tls_client_user(gnutls, client->user);
        set_period(tls, gnutls, client);
    }
}
