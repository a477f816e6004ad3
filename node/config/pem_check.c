#include "node/config/config_internal.h"

#include <string.h>
#include <sys/stat.h>

#include "rpc/net/tls.h"

#define FILE_BYTES_MAX (64u * 1024)
#define KEY_END        "PRIVATE KEY-----"
#define BEGIN          "-----BEGIN "
#define CERTIFICATE    "CERTIFICATE-----"
#define DER_SEQUENCE   0x30 /* The first byte of a DER key or certificate. */

struct pem {
    char text[FILE_BYTES_MAX];
    size_t size; /* 0 if the file is unreadable or too large. */
};

static void pem_read(const char *path, struct pem *pem)
{
    struct stat about;
    pem->size = 0;
    /* Read only regular files. Reading a pipe here would leave no data for the TLS library. */
    if (stat(path, &about) != 0 || !S_ISREG(about.st_mode)) return;
    FILE *file = fopen(path, "re");
    if (file == NULL) return;
    (void)setvbuf(file, NULL, _IONBF, 0); /* Keep the key out of stdio's buffer. */
    pem->size = fread(pem->text, 1, sizeof(pem->text), file);
    if (ferror(file) != 0 || pem->size == sizeof(pem->text)) pem->size = 0;
    (void)fclose(file);
}

static const char *find(const struct pem *pem, const char *from, const char *words)
{
    return memmem(from, (size_t)(pem->text + pem->size - from), words, strlen(words));
}

static bool has(const struct pem *pem, const char *words)
{
    return find(pem, pem->text, words) != NULL;
}

/* Returns true if @chain has several certificates and its first certificate also appears in
 * @authority, the CA file. */
static bool begins_with_ca(const struct pem *chain, const struct pem *authority)
{
    const char *first = find(chain, chain->text, CERTIFICATE);
    const char *next = first == NULL ? NULL : find(chain, first, BEGIN CERTIFICATE);
    return next != NULL && memmem(authority->text, authority->size, first,
                                  (size_t)(find(chain, first, "-----END ") - first)) != NULL;
}

static enum kth_status key_check(const char *path, const struct pem *key, struct error *err)
{
    if (key->size > 0 && key->text[0] == DER_SEQUENCE) {
        return error_set(err, KTH_ERR_INVALID,
                         "tls_key: '%.100s' is in DER format, but PEM is required: convert it with "
                         "openssl pkey -inform DER -in OLD -out NEW",
                         path);
    }
    if (has(key, "ENCRYPTED")) {
        return error_set(err, KTH_ERR_INVALID,
                         "tls_key: '%.100s' is protected by a password, which is not supported: "
                         "remove the password with openssl pkey -in OLD -out NEW",
                         path);
    }
    return KTH_OK;
}

static enum kth_status kinds_check(const struct config *config, const struct pem *chain,
                                   const struct pem *key, struct error *err)
{
    bool is_key = has(chain, KEY_END) && !has(chain, CERTIFICATE);
    if (is_key || (has(key, CERTIFICATE) && !has(key, KEY_END))) {
        return error_set(
            err, KTH_ERR_INVALID, "%s: '%.100s' contains %s: tls_cert and tls_key are %s",
            is_key ? "tls_cert" : "tls_key", is_key ? config->tls_cert : config->tls_key,
            is_key ? "a key but no certificate" : "a certificate but no key",
            "swapped, or one of them names the wrong file");
    }
    return key_check(config->tls_key, key, err);
}

enum kth_status pem_check(const struct config *config, struct error *err)
{
    static struct pem authority; /* Too large for the stack. Only the loop thread calls this. */
    static struct pem chain;
    static struct pem key;
    if (config->tls_ca[0] == '\0') return KTH_OK;
    pem_read(config->tls_ca, &authority);
    pem_read(config->tls_cert, &chain);
    if (begins_with_ca(&chain, &authority)) {
        return error_set(
            err, KTH_ERR_INVALID,
            "tls_cert: '%.100s' starts with the CA certificate: put this node's certificate first",
            config->tls_cert);
    }
    pem_read(config->tls_key, &key);
    enum kth_status status = kinds_check(config, &chain, &key, err);
    explicit_bzero(&key, sizeof(key));
    return status;
}

bool pem_is_client_only(const char *path)
{
    static struct pem chain;
    pem_read(path, &chain);
    bool is_client_only = tls_is_client_only(slice_of(chain.text, chain.size));
    explicit_bzero(&chain, sizeof(chain)); /* The file may also contain the key. */
    return is_client_only;
}
