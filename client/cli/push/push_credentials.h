/* push_credentials.h - Authenticates requests with Standard Webhooks signatures and with the user's
 * own headers. No error message quotes a file's contents. Thread-safe. */
#ifndef KTH_CLIENT_CLI_PUSH_PUSH_CREDENTIALS_H
#define KTH_CLIENT_CLI_PUSH_PUSH_CREDENTIALS_H

#include <pthread.h>

#include "client/cli/push/push_options.h"
#include "raft_fsm/base/buffer.h"
#include "rpc/net/error.h"

#define PUSH_FILE_MAX 16384u

struct push_file {
    const char *path; /* NULL: the user gave no such file. */
    bool is_failing;  /* The last read failed. */
    size_t size;
    char text[PUSH_FILE_MAX]; /* The last valid contents. */
};

struct push_credentials {
    pthread_mutex_t lock;
    struct push_file secrets;
    struct push_file headers;
    char unchecked[PUSH_FILE_MAX + 1];
};

/* Initializes @credentials without reading the files. */
void push_credentials_init(struct push_credentials *credentials,
                           const struct push_options *options);
void push_credentials_release(struct push_credentials *credentials);

/* Reads the files. A file that has become unreadable or invalid keeps its previous values. Only the
 * first call that finds such a file sets @err and returns false. */
bool push_credentials_read(struct push_credentials *credentials, struct error *err);

/* Appends the headers that authenticate a request to @lines, each followed by a NUL. Marks @lines as
 * failed on error. */
void push_credentials_sign(struct push_credentials *credentials, const char *id, uint64_t time_s,
                           struct slice body, struct buffer *lines);

/* Overwrites the credentials in @text with asterisks, because an error page may echo the request. */
void push_credentials_mask(struct push_credentials *credentials, struct buffer *text);

#endif
