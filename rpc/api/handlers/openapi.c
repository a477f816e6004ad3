/* openapi.c - GET /openapi.yaml, which serves the OpenAPI document embedded in the binary. */
#include "rpc/api/routes.h"

#define YAML "application/yaml"

/* The compiler does not report .incbin files as dependencies, so the Makefile lists this one. */
__asm__(".section .rodata\n"
        ".balign 8\n"
        "openapi_size: .quad openapi_end - openapi_text\n"
        "openapi_text: .incbin \"rpc/api/openapi.yaml\"\n"
        "openapi_end:\n"
        ".previous\n");

extern const uint64_t openapi_size __attribute__((visibility("hidden")));
extern const uint8_t openapi_text[] __attribute__((visibility("hidden")));

void openapi_show(struct api_request *request)
{
    struct buffer body;
    buffer_init(&body, REQUEST_RESPONSE_MAX);
    buffer_put(&body, openapi_text, openapi_size);
    exchange_respond(request->exchange, 200, YAML, &body);
}
