/* relay_dsn.h - where the outbox is, as people and frameworks write it. What is wrong with it is said without a part of it:
 * it may hold a password. Pure. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_DSN_H
#define KTH_CLIENT_CLI_RELAY_RELAY_DSN_H

#include "rpc/net/error.h"

#define RELAY_FROM_MAX   4096u /* with the zero at its end */
#define RELAY_FROM_WORDS "postgresql://USER@HOST/NAME or host=HOST dbname=NAME is wanted"

/* Gives libpq's form of @from: without quotes and blanks around it, and without a framework's driver ("postgresql+psycopg2://").
 * KTH_ERR_INVALID also for an address of which libpq would take a part of the password for the host, the port or the name, and
 * repeat that in its errors. */
enum kth_status relay_from_read(const char *from, char text_out[RELAY_FROM_MAX], struct error *err);

#endif
