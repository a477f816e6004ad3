/* certificates.h - Creates test certificates in a temporary directory, using the operators'
 * script. */
#ifndef KTH_TESTS_UNIT_RPC_HTTP_CERTIFICATES_H
#define KTH_TESTS_UNIT_RPC_HTTP_CERTIFICATES_H

#include "rpc/net/tls.h"

struct papers {
    struct tls *node;    /* for queue.example.org, other.example.org, 127.0.0.1 and 192.0.2.9 */
    struct tls *client;  /* with a certificate */
    struct tls *anybody; /* without one */
    struct tls *lasting; /* with a certificate that expires after its CA */
    char folder[32];
};

void papers_make(struct papers *papers);
/* Makes the node trust only a new CA. */
void papers_replace_ca(struct papers *papers);
void papers_free(struct papers *papers);

#endif
