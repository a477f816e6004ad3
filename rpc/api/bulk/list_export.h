/* list_export.h - rows of a list as the single request shows each, with payloads and settings: `whole=true`. Together with
 * `import=true` (ndjson_body.h) this is how a cluster's jobs, queues and schedules come over to another. */
#ifndef KTH_RPC_API_BULK_LIST_EXPORT_H
#define KTH_RPC_API_BULK_LIST_EXPORT_H

#include "rpc/api/bulk/list.h"

#define WHOLE_MAX 32u /* rows on one page */

struct whole;

/* NULL: no memory. */
struct whole *whole_new(struct list *list);
void whole_free(struct whole *whole); /* NULL is fine */

/* A row of the page that was just decoded: an id or a name. */
void whole_want(struct whole *whole, struct slice key);

/* True if some of them were not put into the list yet. NULL is fine. */
bool whole_is_left(const struct whole *whole);

/* What a row was refused with, if that ended it; else NULL. */
const struct call *whole_trouble(const struct whole *whole);

/* Asks for what is wanted and puts it into the list, in its order; rows that have gone meanwhile are left out. Once some
 * hundred KiB are there, or all rows, @done is called: at once if none is wanted. Does nothing while that goes on. */
void whole_run(struct whole *whole, void (*done)(struct list *list, bool good));

#endif
