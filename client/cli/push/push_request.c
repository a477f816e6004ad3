#include "client/cli/push/push_request.h"

#include <inttypes.h>
#include <stdio.h>

#include "client/lib/core/client.h"
#include "raft_fsm/command/job_options.h"
#include "rpc/client/os.h"
#include "rpc/json/job_json.h"

#define BODY_MAX ((size_t)7 * KTH_ARGS_MAX) /* Escaping can turn one byte into six. */

bool push_has_traceparent(struct slice trace)
{
    static const char form[] = "00-00000000000000000000000000000000-0000000000000000-00 ";
    if (trace.size < PUSH_TRACEPARENT_BYTES) return false;
    for (size_t i = 0; i < trace.size && form[i] != '\0'; i++) {
        char c = (char)trace.data[i];
        bool is_hex = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
        if (form[i] == '0' ? !is_hex : c != form[i]) return false;
    }
    /* The standard forbids version ff, a zero trace id and a zero parent id. */
    return memcmp(trace.data, "ff", 2) != 0 && memcmp(trace.data + 3, form + 3, 32) != 0 &&
           memcmp(trace.data + 36, form + 36, 16) != 0;
}

static void init(struct push_request *request, const struct kth_id *id, uint64_t token)
{
    char text[KTH_ID_TEXT_SIZE];
    *request = (struct push_request){.id = ""};
    kth_id_format(id, text);
    (void)snprintf(request->id, sizeof request->id, "%s_%" PRIu64, text, token);
    buffer_init(&request->body, BODY_MAX);
}

void push_request_init_job(struct push_request *request, const struct kth_claimed *job,
                           uint64_t deadline_ms)
{
    const struct claimed_job record = client_claimed_record(job);
    struct slice trace;
    struct buffer unpacked;
    struct json_out out;
    init(request, &job->id, job->token);
    if (job_option_find(record.options, JOB_OPTION_TRACE, &trace) && push_has_traceparent(trace)) {
        memcpy(request->traceparent, trace.data, PUSH_TRACEPARENT_BYTES);
    }
    buffer_init(&unpacked, BODY_MAX);
    json_out_init(&out, &request->body);
    if (!claimed_json(&out, &record, false, &unpacked)) request->body.failed = true;
    buffer_release(&unpacked);
    if (request->body.failed) return;
    request->body.size--; /* Reopens the object. */
    json_add_u64(&out, "deadline_ms", deadline_ms);
    json_close_object(&out);
}

void push_request_init_ping(struct push_request *request)
{
    static const char body[] = "{\"ping\":true}";
    struct kth_id id;
    os_random_fill(&id, sizeof id);
    init(request, &id, 0);
    buffer_put(&request->body, body, strlen(body));
}

void push_request_release(struct push_request *request)
{
    buffer_release(&request->body);
}
