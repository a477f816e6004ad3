/* list_export.h - rows of a list as the single request shows each, with payloads and settings: `whole=true`. Together with
 * `import=true` (ndjson_body.h) this is how a cluster's jobs, queues and schedules come over to another. */
#ifndef KTH_RPC_API_BULK_LIST_EXPORT_H
#define KTH_RPC_API_BULK_LIST_EXPORT_H

#include "rpc/api/bulk/list.h"

#define LIST_EXPORT_ROWS_MAX 32u /* rows on one page */

struct list_export;

/* NULL: no memory. */
struct list_export *list_export_new(struct list *list);
void list_export_free(struct list_export *whole); /* NULL is fine */

/* A row of the page that was just decoded: an id or a name. */
void list_export_add(struct list_export *whole, struct slice key);

/* True if some of them were not put into the list yet. NULL is fine. */
bool list_export_has_more(const struct list_export *whole);

/* What a row was refused with, if that ended it; else NULL. */
const struct call *list_export_error(const struct list_export *whole);

/* Asks for what is wanted and puts it into the list, in its order; rows that have gone meanwhile are left out. Once some
 * hundred KiB are there, or all rows, @done is called: at once if none is wanted. Does nothing while that goes on. */
void list_export_run(struct list_export *whole, void (*done)(struct list *list, bool good));

#endif
