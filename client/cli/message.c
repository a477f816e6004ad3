/* message.c - Prints messages for the user on stderr. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/tool.h"
#include "rpc/net/secret.h"

/* Masks access tokens, so that a token passed as the wrong argument does not end up in a log. */
static void hide_tokens(char *words)
{
    while ((words = strstr(words, SECRET_TOKEN_START)) != NULL) {
        words += strlen(SECRET_TOKEN_START);
        size_t size = strspn(words, "0123456789abcdef");
        if (size >= 16) memset(words, '*', size);
    }
}

void tool_message(const char *format, ...)
{
    va_list args;
    char *words = NULL;
    va_start(args, format);
    int size = vasprintf(&words, format, args);
    va_end(args);
    if (size >= 0) hide_tokens(words);
    (void)fprintf(stderr, "kathikon: %s\n", size >= 0 ? words : "no memory for an error's words");
    if (size >= 0) free(words);
}
