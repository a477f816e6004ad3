/* push_curl.h - Loads libcurl on demand. Linking the CLI against libcurl would add some 20 shared
 * libraries to the startup of every command. */
#ifndef KTH_CLIENT_CLI_PUSH_PUSH_CURL_H
#define KTH_CLIENT_CLI_PUSH_PUSH_CURL_H

#include <curl/curl.h>

#include "rpc/net/error.h"

#define PUSH_CURL_FUNCTIONS(X) \
    X(easy_cleanup)            \
    X(easy_getinfo)            \
    X(easy_init)               \
    X(easy_setopt)             \
    X(easy_strerror)           \
    X(free)                    \
    X(global_init)             \
    X(multi_add_handle)        \
    X(multi_cleanup)           \
    X(multi_info_read)         \
    X(multi_init)              \
    X(multi_perform)           \
    X(multi_poll)              \
    X(multi_remove_handle)     \
    X(share_cleanup)           \
    X(share_init)              \
    X(share_setopt)            \
    X(slist_append)            \
    X(slist_free_all)          \
    X(url)                     \
    X(url_cleanup)             \
    X(url_get)                 \
    X(url_set)

/* Pointers to the libcurl functions. The names lack "curl_", because some full names are macros. */
struct push_curl {
#define X(name) typeof(curl_##name) *name;
    PUSH_CURL_FUNCTIONS(X)
#undef X
};

/* Loads libcurl and returns its functions. On failure, sets @err and returns NULL. Call this
 * function before starting threads. */
const struct push_curl *push_curl_load(struct error *err);

#endif
