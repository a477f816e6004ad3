#include "rpc/api/problem.h"

#include "rpc/json/json_write.h"

enum done { DONE_NO, DONE_MAYBE };

struct row {
    enum kth_status status;
    unsigned code;
    const char *type;
    enum done done;
};

/* Maps each kth_status to an HTTP status. A test verifies that none is missing. 503 means that the
 * request had no effect, and 504 means that the outcome is unknown. The client retries in both
 * cases. 409 and 507 are rejections by the state machine. */
static const struct row rows[] = {
    {KTH_ERR_FORMAT, 400, "format", DONE_NO},
    {KTH_ERR_INVALID, 400, "invalid", DONE_NO},
    {KTH_ERR_VERSION, 400, "version", DONE_NO},
    {KTH_ERR_REFUSED, 403, "refused", DONE_NO},
    {KTH_ERR_NOT_FOUND, 404, "not_found", DONE_NO},
    {KTH_ERR_BUSY, 409, "busy", DONE_NO},
    {KTH_ERR_EXISTS, 409, "exists", DONE_NO},
    {KTH_ERR_CONFLICT, 409, "conflict", DONE_NO},
    {KTH_ERR_DUPLICATE, 409, "duplicate", DONE_NO},
    {KTH_ERR_FENCED, 409, "fenced", DONE_NO},
    {KTH_ERR_STATE, 409, "state", DONE_NO},
    {KTH_ERR_EXECUTING, 409, "executing", DONE_NO},
    {KTH_ERR_SESSION, 409, "session", DONE_NO},
    {KTH_ERR_NOT_EMPTY, 409, "not_empty", DONE_NO},
    {KTH_ERR_BEHIND, 410, "behind", DONE_NO},
    {KTH_ERR_TOO_LARGE, 413, "too_large", DONE_NO},
    {KTH_ERR_UNAVAILABLE, 503, "unavailable", DONE_NO},
    {KTH_ERR_NOT_LEADER, 503, "unavailable", DONE_NO},
    {KTH_ERR_SHUTDOWN, 503, "shutdown", DONE_NO},
    {KTH_ERR_OVERLOADED, 503, "overloaded", DONE_NO},
    {KTH_ERR_NOMEM, 503, "nomem", DONE_NO},
    {KTH_ERR_TIMEOUT, 503, "timeout", DONE_NO},
    {KTH_ERR_UNKNOWN, 504, "unknown", DONE_MAYBE},
    {KTH_ERR_CLOSED, 504, "unknown", DONE_MAYBE},
    {KTH_ERR_IO, 504, "unknown", DONE_MAYBE},
    {KTH_ERR_NOSPACE, 507, "nospace", DONE_NO},
    {KTH_ERR_MEMORY, 507, "memory", DONE_NO},
    {KTH_ERR_LIMIT, 507, "limit", DONE_NO},
    {KTH_ERR_QUEUES, 507, "queues", DONE_NO},
    {KTH_ERR_SESSIONS, 507, "sessions", DONE_NO},
    {KTH_ERR_LEASES, 507, "leases", DONE_NO},
    {KTH_ERR_SCHEDULES, 507, "schedules", DONE_NO},
    {KTH_ERR_BATCHES, 507, "batches", DONE_NO},
    /* A node never returns the following statuses as errors, so they indicate a bug. */
    {KTH_OK, 500, "internal", DONE_MAYBE},
    {KTH_ERR_MISUSE, 500, "internal", DONE_MAYBE},
    {KTH_ERR_CORRUPT, 500, "internal", DONE_MAYBE},
};

static const struct row *row_of(enum kth_status status)
{
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].status == status) return &rows[i];
    }
    return &rows[sizeof rows / sizeof rows[0] - 1];
}

unsigned problem_code(enum kth_status status)
{
    return row_of(status)->code;
}

static void put_text(struct json_out *out, const char *key, struct slice text)
{
    if (text.size == 0) return;
    json_add_text(out, key, text);
}

static void put_id(struct json_out *out, const char *key, const struct kth_id *id)
{
    if (id == NULL) return;
    json_add_id(out, key, id);
}

static void put_type(struct json_out *out, const char *type)
{
    char urn[64];
    size_t size = 0;
    static const char prefix[] = "urn:kathikon:";
    while (prefix[size] != '\0') {
        urn[size] = prefix[size];
        size++;
    }
    for (size_t i = 0; type[i] != '\0' && size < sizeof urn; i++) {
        urn[size++] = type[i];
    }
    put_text(out, "type", slice_of(urn, size));
}

void problem_put(const struct problem *problem, struct json_out *out)
{
    const struct row *row = row_of(problem->status);
    put_type(out, row->type);
    put_text(out, "title", slice_text(kth_status_text(problem->status)));
    json_add_u64(out, "status", row->code);
    put_text(out, "detail", problem->detail);
    if (problem->field != NULL) put_text(out, "field", slice_text(problem->field));
    put_text(out, "queue", problem->queue);
    put_id(out, "id", problem->job);
    put_id(out, "holder", problem->holder);
    put_id(out, "member", problem->member);
    put_text(out, "done",
             slice_text(row->done == DONE_NO && !problem->is_partial ? "no" : "maybe"));
}

void problem_write(const struct problem *problem, struct buffer *to)
{
    struct json_out out;
    json_out_init(&out, to);
    json_open_object(&out);
    problem_put(problem, &out);
    json_close_object(&out);
}

void problem_write_http(unsigned code, const char *type, const char *title, struct slice detail,
                        struct buffer *to)
{
    struct json_out out;
    json_out_init(&out, to);
    json_open_object(&out);
    put_type(&out, type);
    put_text(&out, "title", slice_text(title));
    json_add_u64(&out, "status", code);
    put_text(&out, "detail", detail);
    put_text(&out, "done", slice_text("no"));
    json_close_object(&out);
}
