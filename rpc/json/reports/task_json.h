/* task_json.h - The JSON form of task statistics, for the HTTP API and the CLI. */
#ifndef KTH_RPC_JSON_REPORTS_TASK_JSON_H
#define KTH_RPC_JSON_REPORTS_TASK_JSON_H

#include "rpc/json/json_write.h"

/* Adds the result @body of a QUERY_TASKS to the open object. Returns false if @body is malformed. */
bool tasks_json(struct json_out *out, struct slice body);

#endif
