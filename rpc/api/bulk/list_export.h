/* list_export.h - Implements `whole=true`, which lists full records, including payloads and
 * settings. Together with `import=true` (ndjson_body.h), it copies jobs, queues and schedules to
 * another cluster. */
#ifndef KTH_RPC_API_BULK_LIST_EXPORT_H
#define KTH_RPC_API_BULK_LIST_EXPORT_H

#include "rpc/api/bulk/list.h"

#define LIST_EXPORT_ROWS_MAX 32u /* Rows per page. */

struct list_export;

/* Creates an export for @list. Returns NULL if allocation fails. */
struct list_export *list_export_new(struct list *list);
void list_export_free(struct list_export *export); /* Accepts NULL. */

/* Adds the id or name of a row from the page that was just decoded. */
void list_export_add(struct list_export *export, struct slice key);

/* Returns true if some added rows have not been written yet. Accepts NULL. */
bool list_export_has_more(const struct list_export *export);

/* Returns the failed call that stopped the export, or NULL. */
const struct call *list_export_error(const struct list_export *export);

/* Fetches the added rows and writes them to the list in order, skipping rows that have since been
 * deleted. Calls @done after about 256 KiB or after the last row, and immediately if there are no
 * rows. Does nothing if a fetch is already running. */
void list_export_run(struct list_export *export, void (*done)(struct list *list, bool good));

#endif
