/* openapi.c - GET /openapi.yaml, which serves the OpenAPI document embedded in the binary. */
#include "rpc/api/routes.h"

#define YAML "application/yaml"

static const uint8_t document[] = {
#embed "../openapi.yaml"
};

void openapi_show(struct api_request *request)
{
    struct buffer body;
    buffer_init(&body, REQUEST_RESPONSE_MAX);
    buffer_put(&body, document, sizeof(document));
    exchange_respond(request->exchange, 200, YAML, &body);
}
