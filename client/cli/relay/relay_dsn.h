/* relay_dsn.h - Normalizes the PostgreSQL connection string. Error messages never quote the string,
 * because it may contain a password. This module does no I/O. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_DSN_H
#define KTH_CLIENT_CLI_RELAY_RELAY_DSN_H

#include "rpc/net/error.h"

#define RELAY_DSN_MAX  4096u /* Includes the NUL terminator. */
#define RELAY_DSN_HINT "expected postgresql://USER@HOST/NAME or host=HOST dbname=NAME"

/* Converts @from to the form that libpq expects, by removing surrounding quotes and whitespace and
 * any driver suffix ("postgresql+psycopg2://"). Returns KTH_ERR_INVALID if @from is malformed. A
 * URL also counts as malformed if libpq would mistake part of the password for the host, port or
 * database name, because libpq would print that part in an error message. */
enum kth_status relay_dsn_parse(const char *from, char text_out[RELAY_DSN_MAX], struct error *err);

#endif
