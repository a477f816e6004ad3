/* fuzz_sqs_signature.c - Fuzzes Signature Version 4. The lines of the input are the Authorization
 * header, X-Amz-Date, the path and the value of all other headers, and the rest is the body. No input
 * may verify, because none knows the secret. */
#include <stdlib.h>

#include "rpc/sqs/format/signature.h"
#include "rpc/sqs/format/text.h"

#define NOW_S 1769903999u /* 20260131T235959Z */

enum { AUTHORIZATION, DATE, PATH, OTHER, LINES };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void header_of(const void *context, const char *name, sqs_header_visitor *visit, void *to)
{
    char *const *lines = context;
    if (strcmp(name, "x-amz-date") == 0) {
        if (lines[DATE][0] != '\0') visit(to, lines[DATE]);
    } else if (strcmp(name, "absent") != 0) {
        visit(to, lines[OTHER]);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *lines[LINES];
    struct slice input = slice_of(data, size);
    struct sqs_signature signature;
    struct sqs_error err = {.code = SQS_OK};
    uint8_t key[SQS_SIGNING_KEY_BYTES];
    for (size_t i = 0; i < LINES; i++) {
        struct slice line = sqs_take_until(&input, '\n');
        lines[i] = strndup(line.size == 0 ? "" : (const char *)line.data, line.size);
        if (lines[i] == NULL) abort();
    }
    const struct sqs_signed_request request = {
        .path = lines[PATH], .body = input, .header = header_of, .context = lines};
    if (sqs_signature_parse(slice_text(lines[AUTHORIZATION]), &signature, &err) &&
        (!sqs_signing_key(slice_text("unknown"), signature.scope, key) ||
         sqs_signature_verify(&signature, key, &request, NOW_S, &err))) {
        abort();
    }
    if (sqs_is_ok(&err)) abort();
    for (size_t i = 0; i < LINES; i++) {
        free(lines[i]);
    }
    return 0;
}
