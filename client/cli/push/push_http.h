/* push_http.h - A keep-alive HTTP/1.1 connection that sends each POST at most once. One thread at a
 * time may use a connection. */
#ifndef KTH_CLIENT_CLI_PUSH_PUSH_HTTP_H
#define KTH_CLIENT_CLI_PUSH_PUSH_HTTP_H

#include "client/cli/push/push_endpoint.h"
#include "client/cli/push/push_request.h"
#include "client/cli/push/push_response.h"
#include "client/cli/push/push_sockets.h"

/* Set `endpoint`, and zero the other fields. */
struct push_http {
    struct push_endpoint *endpoint;
    CURLM *multi;  /* Caches the parsed CA bundle, and so outlives the connection. */
    CURLSH *share; /* Owns the socket and the DNS cache. NULL while the connection is closed. */
    CURL *easy;
    bool counts_sends;         /* libcurl calls back before it sends a request. */
    struct push_server server; /* Overrides DNS for the next connection. */
    struct curl_slist *resolve;
    struct push_sockets sockets;
    uint64_t opened_at_ms;
    uint64_t used_at_ms;
    /* The current request. */
    struct push_response *response;
    unsigned sends;
    size_t header_bytes;
    size_t body_bytes;
    char error[CURL_ERROR_SIZE];
};

/* Signs and sends @request, and connects first if necessary. Calls @keep_waiting at least every
 * PUSH_POLL_MS, and abandons the request if that function returns false. Always fills in @response,
 * whose body the caller releases. */
void push_http_post(struct push_http *http, const struct push_request *request,
                    bool (*keep_waiting)(void *data), void *data, struct push_response *response);

/* Returns true if the current request may have reached the server. */
bool push_http_is_sent(const struct push_http *http);

/* Writes the summary of a @response that the caller treats as a failure. Modifies its body. */
void push_http_summarize(struct push_http *http, struct push_response *response);

/* Closes the connection if it is open. */
void push_http_close(struct push_http *http);

/* Closes the connection and frees the caches. @http remains usable. */
void push_http_release(struct push_http *http);

#endif
