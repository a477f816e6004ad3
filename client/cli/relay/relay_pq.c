#include "client/cli/relay/relay_pq.h"

#include <dlfcn.h>
#include <stddef.h>
#include <string.h>

#ifdef KTH_STATIC
/* A static program cannot safely load libraries, so libpq is linked in. */
const struct relay_pq *relay_pq_load(struct error *err)
{
#define X(name) .name = name,
    static const struct relay_pq pq = {RELAY_PQ_FUNCTIONS(X)};
#undef X
    (void)err;
    return &pq;
}
#else
#define LIBRARY "libpq.so.5" /* The soname since PostgreSQL 8.2. */

static const struct {
    const char *name;
    size_t place;
} functions[] = {
#define X(name) {#name, offsetof(struct relay_pq, name)},
    RELAY_PQ_FUNCTIONS(X)
#undef X
};

const struct relay_pq *relay_pq_load(struct error *err)
{
    static struct relay_pq pq; /* The CLI is single-threaded. */
    void *library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);
    if (library == NULL) {
        (void)error_set(err, KTH_ERR_NOT_FOUND,
                        "cannot load the PostgreSQL client library; try apt install libpq5 (%s)",
                        dlerror()); /* NOLINT(concurrency-mt-unsafe): the CLI is single-threaded */
        return NULL;
    }
    for (size_t i = 0; i < sizeof(functions) / sizeof(*functions); i++) {
        void *address = dlsym(library, functions[i].name);
        if (address == NULL) {
            (void)error_set(err, KTH_ERR_VERSION,
                            "%s lacks the function %s; install a newer PostgreSQL client library",
                            LIBRARY, functions[i].name);
            return NULL;
        }
        /* ISO C cannot cast a data pointer to a function pointer, so copy the bytes (dlsym(3)). */
        memcpy((char *)&pq + functions[i].place, &address, sizeof(address));
    }
    return &pq;
}
#endif
