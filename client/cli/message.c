/* message.c - Prints messages for the user on stderr. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/cli.h"
#include "rpc/net/secret.h"

/* Masks access tokens, so that a token passed as the wrong argument does not end up in a log. */
static void hide_tokens(char *message)
{
    while ((message = strstr(message, SECRET_TOKEN_PREFIX)) != NULL) {
        message += strlen(SECRET_TOKEN_PREFIX);
        size_t size = strspn(message, "0123456789abcdef");
        if (size >= 16) memset(message, '*', size);
    }
}

void cli_message(const char *format, ...)
{
    va_list args;
    char *message = NULL;
    va_start(args, format);
    int size = vasprintf(&message, format, args);
    va_end(args);
    if (size >= 0) hide_tokens(message);
    (void)fprintf(stderr, "kathikon: %s\n", size >= 0 ? message : "out of memory");
    if (size >= 0) free(message);
}
