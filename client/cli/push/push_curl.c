#include "client/cli/push/push_curl.h"

#ifdef KTH_STATIC
/* A static program cannot safely load libraries, so libcurl is linked in. */
const struct push_curl *push_curl_load(struct error *err)
{
#define X(name) .name = curl_##name,
    static const struct push_curl curl = {PUSH_CURL_FUNCTIONS(X)};
#undef X
    (void)err;
    return &curl;
}
#else
#include <dlfcn.h>
#include <string.h>

#define LIBRARY "libcurl.so.4"

/* Stores a function's address at @pointer, and returns false if the library lacks the function. */
static bool resolve(void *library, const char *name, void *pointer)
{
    void *address = dlsym(library, name);
    /* ISO C cannot cast a data pointer to a function pointer, so copy the bytes (dlsym(3)). */
    memcpy(pointer, &address, sizeof address);
    return address != NULL;
}

const struct push_curl *push_curl_load(struct error *err)
{
    static struct push_curl curl;
    void *library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);
#define X(name) &&resolve(library, "curl_" #name, &curl.name)
    if (library != NULL PUSH_CURL_FUNCTIONS(X)) return &curl;
#undef X
    (void)error_set(err, KTH_ERR_NOT_FOUND,
                    "--url needs libcurl 7.66 or later; try apt install libcurl4 (%s)",
                    dlerror()); /* NOLINT(concurrency-mt-unsafe): no other thread loads libraries */
    return NULL;
}
#endif
