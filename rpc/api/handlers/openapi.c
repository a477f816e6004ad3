/* openapi.c - GET /openapi.yaml: the document beside this file, which is a part of the program. */
#include "rpc/api/routes.h"

#define YAML "application/yaml"

/* The compiler does not tell make that it reads this file: the Makefile does. */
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
    buffer_init(&body, REQUEST_ANSWER_MAX);
    buffer_put(&body, openapi_text, openapi_size);
    exchange_answer(request->exchange, 200, YAML, &body);
}
