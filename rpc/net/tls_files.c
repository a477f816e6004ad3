/* tls_files.c - Loads, verifies and reloads the certificate, its key and the CA certificate. */
#include <errno.h>
#include <fcntl.h>
#include <gnutls/x509.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"
#include "rpc/net/tls_internal.h"

#define PRIORITIES "NORMAL:-VERS-ALL:+VERS-TLS1.3"

void tls_keys_release(struct tls_keys *keys)
{
    if (keys == NULL || atomic_fetch_sub(&keys->uses, 1) > 1) return;
    gnutls_certificate_free_credentials(keys->credentials);
    free(keys);
}

/* Checks that @path is readable. GnuTLS reports every file error the same way, without the
 * cause. */
static enum kth_status try_to_read(const char *path, struct error *err)
{
    char byte;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    int code = fd < 0 || read(fd, &byte, 1) < 0 ? errno : 0;
    if (fd >= 0) (void)close(fd);
    if (code == 0) return KTH_OK;
    (void)error_unreadable(err, code, path);
    err->status = KTH_ERR_INVALID;
    return KTH_ERR_INVALID;
}

/* Parses the certificates in the file at @path and returns a GnuTLS error code. GnuTLS 3.7 leaks
 * memory each time that it is asked to use a truncated file, so the file is checked first. */
static int check_certificates(const char *path)
{
    gnutls_datum_t text = {.data = NULL};
    gnutls_x509_crt_t *chain = NULL;
    unsigned count = 0;
    int code = gnutls_load_file(path, &text);
    if (code < 0) return code;
    code = gnutls_x509_crt_list_import2(&chain, &count, &text, GNUTLS_X509_FMT_PEM, 0);
    gnutls_free(text.data);
    if (code < 0) return code;
    for (unsigned i = 0; i < count; i++) {
        gnutls_x509_crt_deinit(chain[i]);
    }
    gnutls_free(chain);
    return 0;
}

static enum kth_status read_files(gnutls_certificate_credentials_t credentials,
                                  const struct tls *tls, struct error *err)
{
    enum kth_status status = try_to_read(tls->ca, err);
    if (status == KTH_OK && tls->cert != NULL) status = try_to_read(tls->cert, err);
    if (status == KTH_OK && tls->key != NULL) status = try_to_read(tls->key, err);
    if (status != KTH_OK) return status;
    int count = gnutls_certificate_set_x509_trust_file(credentials, tls->ca, GNUTLS_X509_FMT_PEM);
    if (count <= 0) {
        return error_set(err, KTH_ERR_INVALID, "cannot read the CA certificate '%.120s': %s",
                         tls->ca,
                         count == 0 ? "the file contains no certificate" : gnutls_strerror(count));
    }
    if (tls->cert == NULL) return KTH_OK;
    int code = check_certificates(tls->cert);
    if (code == 0) {
        code = gnutls_certificate_set_x509_key_file(credentials, tls->cert, tls->key,
                                                    GNUTLS_X509_FMT_PEM);
    }
    if (code < 0) {
        return error_set(err, KTH_ERR_INVALID,
                         "cannot use certificate '%.80s' with key '%.80s': %s", tls->cert, tls->key,
                         gnutls_strerror(code));
    }
    return KTH_OK;
}

/* Verifies this node's certificate for @role as its peers would. Otherwise the operator would learn
 * of a bad certificate only after the node had dropped out of the cluster. */
static enum kth_status verify_own_certificate(gnutls_certificate_credentials_t credentials,
                                              const struct tls *tls, enum tls_role role,
                                              unsigned flags, struct error *err)
{
    gnutls_x509_trust_list_t trusted;
    gnutls_x509_crt_t *chain = NULL;
    unsigned count = 0;
    unsigned problems = 0;
    gnutls_datum_t description = {.data = NULL};
    char server[] = GNUTLS_KP_TLS_WWW_SERVER;
    char client[] = GNUTLS_KP_TLS_WWW_CLIENT;
    char *purpose = role == TLS_CLIENT ? client : server;
    char name[TLS_NODE_NAME_MAX];
    (void)snprintf(name, sizeof name, "%s", tls->name);
    gnutls_typed_vdata_st wanted[] = {
        {.type = GNUTLS_DT_KEY_PURPOSE_OID, .data = (unsigned char *)purpose},
        {.type = GNUTLS_DT_DNS_HOSTNAME, .data = (unsigned char *)name},
    };
    gnutls_certificate_get_trust_list(credentials, &trusted);
    int code = gnutls_certificate_get_x509_crt(credentials, 0, &chain, &count);
    if (code < 0) return tls_error(err, KTH_ERR_NOMEM, "cannot inspect the certificate", code);
    code = gnutls_x509_trust_list_verify_crt2(trusted, chain, count, wanted, 2, flags, &problems,
                                              NULL);
    for (unsigned i = 0; i < count; i++) {
        gnutls_x509_crt_deinit(chain[i]);
    }
    gnutls_free(chain);
    if (code == 0 && problems == 0) return KTH_OK;
    if ((problems & GNUTLS_CERT_PURPOSE_MISMATCH) != 0) {
        return error_set(err, KTH_ERR_INVALID,
                         "'%.80s' is not a valid certificate for %s: its extended key usage must "
                         "include both serverAuth and clientAuth",
                         tls->cert, tls->name);
    }
    (void)gnutls_certificate_verification_status_print(problems, GNUTLS_CRT_X509, &description, 0);
    (void)error_set(err, KTH_ERR_INVALID, "'%.80s' is not a valid certificate for %s: %s",
                    tls->cert, tls->name,
                    description.data == NULL ? "" : (const char *)description.data);
    gnutls_free(description.data);
    return KTH_ERR_INVALID;
}

static enum kth_status verify_client_auth(gnutls_certificate_credentials_t credentials,
                                          struct tls *tls, unsigned flags, struct error *err)
{
    if (tls->needs_client_auth) {
        return verify_own_certificate(credentials, tls, TLS_CLIENT, flags, err);
    }
    struct error ignored;
    tls->needs_client_auth =
        verify_own_certificate(credentials, tls, TLS_CLIENT, flags, &ignored) == KTH_OK;
    return KTH_OK;
}

void tls_require_client_auth(struct tls *tls)
{
    tls->needs_client_auth = true;
}

/* Loads the files. The first load is more lenient than a reload, as tls.h explains. */
static enum kth_status keys_read(struct tls *tls, struct error *err)
{
    bool is_reload = tls->keys != NULL;
    struct tls_keys *keys = calloc(1, sizeof *keys);
    if (keys == NULL || gnutls_certificate_allocate_credentials(&keys->credentials) != 0) {
        free(keys);
        return error_set(err, KTH_ERR_NOMEM, "out of memory while loading certificates");
    }
    atomic_init(&keys->uses, 1);
    enum kth_status status = read_files(keys->credentials, tls, err);
    if (status == KTH_OK && tls->name[0] != '\0') {
        unsigned flags = is_reload ? 0u : (unsigned)GNUTLS_VERIFY_DISABLE_TIME_CHECKS;
        status = verify_own_certificate(keys->credentials, tls, TLS_SERVER, flags, err);
        if (status == KTH_OK) status = verify_client_auth(keys->credentials, tls, flags, err);
    }
    if (status != KTH_OK) {
        tls_keys_release(keys);
        return status;
    }
    tls_keys_release(tls->keys);
    tls->keys = keys;
    tls->load_count++;
    return KTH_OK;
}

/* Follows symbolic links, because Kubernetes replaces a secret by changing a link. */
static struct tls_stamp stamp_take(const struct tls *tls)
{
    const char *paths[] = {tls->ca, tls->cert, tls->key};
    struct tls_stamp stamp = {{{0}}};
    for (size_t i = 0; i < 3; i++) {
        struct stat file;
        if (paths[i] == NULL || stat(paths[i], &file) != 0) continue;
        const uint64_t numbers[] = {file.st_dev, file.st_ino, (uint64_t)file.st_size,
                                    (uint64_t)file.st_ctim.tv_sec, (uint64_t)file.st_ctim.tv_nsec};
        memcpy(stamp.numbers[i], numbers, sizeof stamp.numbers[i]);
    }
    return stamp;
}

enum kth_status tls_reload(struct tls *tls, struct error *err)
{
    tls->stamp = stamp_take(tls);
    enum kth_status status = keys_read(tls, err);
    tls->rejection = (struct error){.status = KTH_OK};
    if (status != KTH_OK) tls->rejection = *err;
    return status;
}

enum tls_change tls_refresh(struct tls *tls)
{
    struct error err;
    const struct tls_stamp stamp = stamp_take(tls);
    bool changed = memcmp(&stamp, &tls->stamp, sizeof stamp) != 0;
    if (!changed && tls->rejection.status == KTH_OK) return TLS_UNCHANGED;
    if (tls_reload(tls, &err) == KTH_OK) return TLS_RELOADED;
    return changed ? TLS_REJECTED : TLS_UNCHANGED;
}

const char *tls_rejection(const struct tls *tls)
{
    return tls->rejection.text;
}

/* Makes *@path absolute, so that a reload finds the same file after the program has changed its
 * directory. Leaves the path unchanged if that is not possible. */
static void make_absolute(char **path)
{
    char *absolute = NULL;
    if (*path == NULL || (*path)[0] == '/') return;
    char *directory = getcwd(NULL, 0);
    if (directory != NULL && asprintf(&absolute, "%s/%s", directory, *path) >= 0) {
        free(*path);
        *path = absolute;
    }
    free(directory);
}

enum kth_status tls_new(const struct tls_files *files, struct tls **tls_out, struct error *err)
{
    KTH_ASSERT(files->ca != NULL);
    KTH_ASSERT((files->cert == NULL) == (files->key == NULL));
    struct tls *tls = calloc(1, sizeof *tls);
    if (tls == NULL) {
        return error_set(err, KTH_ERR_NOMEM, "out of memory while loading certificates");
    }
    (void)pthread_mutex_init(&tls->lock, NULL);
    tls->ca = strdup(files->ca);
    if (files->cert != NULL) {
        tls->cert = strdup(files->cert);
        tls->key = strdup(files->key);
    }
    enum kth_status status = KTH_OK;
    if (tls->ca == NULL || (files->cert != NULL && (tls->cert == NULL || tls->key == NULL)) ||
        gnutls_priority_init(&tls->priorities, PRIORITIES, NULL) != 0) {
        (void)error_set(err, KTH_ERR_NOMEM, "out of memory while setting up TLS");
        status = KTH_ERR_NOMEM;
    }
    if (files->name != NULL) (void)snprintf(tls->name, sizeof tls->name, "%s", files->name);
    tls->stamp = stamp_take(tls);
    if (status == KTH_OK) status = keys_read(tls, err);
    if (status != KTH_OK) {
        tls_free(tls);
        return status;
    }
    make_absolute(&tls->ca);
    make_absolute(&tls->cert);
    make_absolute(&tls->key);
    *tls_out = tls;
    return KTH_OK;
}

void tls_free(struct tls *tls)
{
    if (tls == NULL) return;
    if (tls->priorities != NULL) gnutls_priority_deinit(tls->priorities);
    tls_keys_release(tls->keys);
    (void)pthread_mutex_destroy(&tls->lock);
    free(tls->ca);
    free(tls->cert);
    free(tls->key);
    free(tls);
}

void tls_node_name(uint64_t id, char name[TLS_NODE_NAME_MAX])
{
    (void)snprintf(name, TLS_NODE_NAME_MAX, "node-%" PRIu64 ".kathikon", id);
}

/* ---- Expiry ---- */

static struct tls_validity validity_of(gnutls_x509_crt_t certificate)
{
    time_t from = gnutls_x509_crt_get_activation_time(certificate);
    time_t until = gnutls_x509_crt_get_expiration_time(certificate);
    return (struct tls_validity){.from_ms = from > 0 ? (uint64_t)from * 1000 : 0,
                                 .until_ms = until > 0 ? (uint64_t)until * 1000 : 0};
}

/* Returns the validity of the CA that issued @issued. If the CA file has several candidates, or if
 * none of its certificates is the issuer, the certificate that expires last counts. */
static struct tls_validity ca_validity(const struct tls *tls, gnutls_x509_crt_t issued)
{
    struct tls_validity issuer = {0};
    struct tls_validity any = {0};
    gnutls_x509_trust_list_t trusted;
    gnutls_x509_trust_list_iter_t iterator = NULL;
    gnutls_x509_crt_t ca = NULL;
    gnutls_certificate_get_trust_list(tls->keys->credentials, &trusted);
    while (gnutls_x509_trust_list_iter_get_ca(trusted, &iterator, &ca) == 0) {
        struct tls_validity validity = validity_of(ca);
        if (validity.until_ms > any.until_ms) any = validity;
        if (validity.until_ms > issuer.until_ms && gnutls_x509_crt_check_issuer(issued, ca) != 0) {
            issuer = validity;
        }
        gnutls_x509_crt_deinit(ca);
    }
    gnutls_x509_trust_list_iter_deinit(iterator);
    return issuer.until_ms != 0 ? issuer : any;
}

struct tls_expiry tls_expiry(const struct tls *tls)
{
    struct tls_expiry expiry = {{0}, {0}};
    gnutls_x509_crt_t *chain = NULL;
    unsigned count = 0;
    if (gnutls_certificate_get_x509_crt(tls->keys->credentials, 0, &chain, &count) < 0) {
        return expiry;
    }
    for (unsigned i = 0; i < count; i++) {
        struct tls_validity validity = validity_of(chain[i]);
        if (i == 0 || validity.until_ms < expiry.cert.until_ms) expiry.cert = validity;
        if (i == count - 1) expiry.ca = ca_validity(tls, chain[i]);
        gnutls_x509_crt_deinit(chain[i]);
    }
    gnutls_free(chain);
    return expiry;
}

bool tls_is_client_only(struct slice pem)
{
    /* The union casts away const. GnuTLS only reads the text. */
    union {
        const uint8_t *from;
        unsigned char *data;
    } text = {.from = pem.data};
    const gnutls_datum_t datum = {.data = text.data, .size = (unsigned)pem.size};
    gnutls_x509_crt_t cert;
    char purpose[64];
    size_t size = sizeof(purpose);
    if (gnutls_x509_crt_init(&cert) < 0) return false;
    bool is_client_only = gnutls_x509_crt_import(cert, &datum, GNUTLS_X509_FMT_PEM) >= 0 &&
                          gnutls_x509_crt_get_key_purpose_oid(cert, 0, purpose, &size, NULL) >= 0 &&
                          strcmp(purpose, GNUTLS_KP_TLS_WWW_CLIENT) == 0 &&
                          gnutls_x509_crt_get_key_purpose_oid(cert, 1, purpose, &size, NULL) ==
                              GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE;
    gnutls_x509_crt_deinit(cert);
    return is_client_only;
}
