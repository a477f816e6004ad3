/* api_internal.h - what the files of this folder share. */
#ifndef KTH_RPC_API_API_INTERNAL_H
#define KTH_RPC_API_API_INTERNAL_H

#include "rpc/api/api.h"
#include "rpc/api/upstream/api_clients.h"
#include "rpc/net/ring.h"

struct api_request;

struct api {
    struct api_options options;
    struct http *http;
    struct api_clients api_clients;
    struct api_client *node; /* itself, for probes; NULL: there was none yet */
    struct ring claims;      /* on their way, those of requests that are over too */
    struct ring requests;    /* all that are not over */
    bool stopping;
    uv_timer_t grace; /* until open requests are cut */
    void (*stopped)(void *context);
    void *stopped_context;
};

/* An EventSource that is refused never comes again (HTML standard, 9.2.2). True: @request is one, and was told to. */
bool events_put_off(struct api_request *request, struct slice words);

#endif
