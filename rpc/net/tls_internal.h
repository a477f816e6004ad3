/* tls_internal.h - The state that tls.c, tls_files.c and tls_user.c share. */
#ifndef KTH_RPC_NET_TLS_INTERNAL_H
#define KTH_RPC_NET_TLS_INTERNAL_H

#include <gnutls/gnutls.h>
#include <pthread.h>
#include <stdatomic.h>

#include "rpc/net/tls.h"

/* The certificates and key, as loaded from the files. They are reference-counted, so existing
 * sessions keep their credentials after tls_reload(). */
struct tls_keys {
    gnutls_certificate_credentials_t credentials;
    atomic_uint uses;
};

/* The device, inode, size and change time of each of the three files. */
struct tls_stamp {
    uint64_t numbers[3][5];
};

struct tls {
    gnutls_priority_t priorities;
    struct tls_keys *keys;
    uint64_t load_count; /* How often the files were loaded successfully. */
    char *ca;
    char *cert; /* NULL if there is no certificate. */
    char *key;
    char name[TLS_NODE_NAME_MAX]; /* Required certificate name; empty accepts any. */
    bool needs_client_auth;       /* A reload must give a certificate that is also for clients. */
    struct tls_stamp stamp;       /* Taken before the latest attempt to load the files. */
    struct error rejection;       /* Why that attempt failed. Its status is KTH_OK if it did not. */
    pthread_mutex_t lock;         /* Held by tls_client_session_new(). */
};

/* Verifies an optional client certificate. Returns 0 if the certificate is valid or absent, and a
 * GnuTLS error otherwise. */
int tls_check_client(gnutls_session_t gnutls, bool *shown_out);

/* Works like tls_peer_user(), for a GnuTLS session. */
bool tls_client_user(gnutls_session_t gnutls, char name_out[TLS_USER_SIZE]);

static inline enum kth_status tls_error(struct error *err, enum kth_status status, const char *what,
                                        int code)
{
    return error_set(err, status, "%s: %s", what, gnutls_strerror(code));
}

/* Returns KTH_ERR_REFUSED unless the certificate of the server of @gnutls is valid for @host or for
 * the name of any node. Does not verify the certificate's chain. */
enum kth_status tls_check_server_name(gnutls_session_t gnutls, const char *host, struct error *err);

#endif
