/* signature.h - Parses and verifies AWS Signature Version 4 in the Authorization header. */
#ifndef KTH_RPC_SQS_FORMAT_SIGNATURE_H
#define KTH_RPC_SQS_FORMAT_SIGNATURE_H

#include "rpc/sqs/format/error.h"

#define SQS_SIGNING_KEY_BYTES 32u
#define SQS_SCOPE_MAX         128u
#define SQS_CLOCK_SKEW_S_MAX  900u /* How far a signature's time may be from the node's clock. */

/* The parts of an Authorization header. */
struct sqs_signature {
    struct slice access_key;
    struct slice scope; /* "DATE/REGION/SERVICE/aws4_request"; at most SQS_SCOPE_MAX bytes. */
    struct slice region;
    struct slice signed_headers; /* Lowercase names, separated by semicolons. */
    struct slice digits;         /* The signature itself, in hex. */
};

typedef void sqs_header_visitor(void *to, const char *value);

/* A POST request without a query string. */
struct sqs_signed_request {
    const char *path;
    struct slice body;
    /* Calls @visit with @to and each value of the header @name, ignoring case. */
    void (*header)(const void *context, const char *name, sqs_header_visitor *visit, void *to);
    const void *context;
};

/* Parses the Authorization header @header. Returns false and sets @err if it is malformed. */
bool sqs_signature_parse(struct slice header, struct sqs_signature *signature_out,
                         struct sqs_error *err);

/* Derives the key that signs all requests of one @scope. Returns false if a hash fails. */
bool sqs_signing_key(struct slice secret, struct slice scope,
                     uint8_t key_out[SQS_SIGNING_KEY_BYTES]);

/* Returns true if @signature was made for @request with @key, for "sqs" or "sts", at a time near
 * the Unix time @now_s. The signature must cover the Host header, and X-Amz-Target if the request
 * has it. Otherwise sets @err. */
bool sqs_signature_verify(const struct sqs_signature *signature,
                          const uint8_t key[SQS_SIGNING_KEY_BYTES],
                          const struct sqs_signed_request *request, uint64_t now_s,
                          struct sqs_error *err);

#endif
