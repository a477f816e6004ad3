/* probes.c - Monitoring routes: /healthz, /readyz and /metrics. They return plain text, not
 * JSON. */
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/api_internal.h"
#include "rpc/api/protocol.h"
#include "rpc/api/routes.h"
#include "rpc/client/os.h"

#define TEXT       "text/plain; charset=utf-8"
#define METRICS    "text/plain; version=0.0.4; charset=utf-8"
#define LOOP_MS    1000u /* A node whose event loop stalls this long is unhealthy. */
#define METRICS_MS 5000u
/* An event loop that ran this recently is healthy without a query. Every idle worker checks its node
 * during each long poll. The time is short, so that workers leave a stalled node just as quickly. */
#define ALIVE_MS 20u

static void respond(struct api_request *request, unsigned code, const char *type, struct slice text)
{
    struct buffer body;
    buffer_init(&body, REQUEST_RESPONSE_MAX);
    struct api_protocol *protocol = request->api->options.protocol;
    if (protocol != NULL && request->route->body == ROUTE_METRICS) {
        protocol->write_metrics(protocol, text, &body);
    } else {
        buffer_put(&body, text.data, text.size);
    }
    if (text.size > 0 && text.data[text.size - 1] != '\n') buffer_put_u8(&body, '\n');
    exchange_respond(request->exchange, code, type, &body);
}

static void on_result(struct api_request *request)
{
    const struct call *call = &request->upstream.call;
    struct node_result result = {.good = false};
    bool is_refusal = call->status == KTH_ERR_REFUSED && request->route->body == ROUTE_METRICS;
    if (is_refusal && api_reject_if_call_failed(request)) return;
    if (call->status != KTH_OK || !node_result_decode(call->body, &result)) {
        respond(request, 503, TEXT, slice_text("the node is not responding"));
        return;
    }
    const char *type = request->route->body == ROUTE_METRICS ? METRICS : TEXT;
    respond(request, result.good ? 200 : 503, type, result.text);
}

static void send_query(struct api_request *request, enum node_about about, uint32_t within_ms)
{
    const struct query_node query = {.about = (uint8_t)about};
    request->deadline_ms = os_now_ms() + within_ms;
    request->handles_errors = true;
    command_encode_query_node(api_command(request), &query);
    api_call(request, on_result);
}

void node_health(struct api_request *request)
{
    /* A stopping node accepts no queries. Report it as healthy so that it is not killed during a
     * graceful shutdown. */
    if (request->api->stopping || os_now_ms() < request->api->options.node->alive_ms + ALIVE_MS) {
        respond(request, 200, TEXT, slice_text("ok"));
    } else {
        send_query(request, NODE_ABOUT_HEALTH, LOOP_MS);
    }
}

void node_ready(struct api_request *request)
{
    struct field_error fault = {.status = KTH_OK};
    bool spare = api_flag(request, "spare", &fault);
    if (api_reject_if_invalid(request, &fault)) return;
    if (request->api->stopping) {
        respond(request, 503, TEXT, slice_text("the node is stopping"));
    } else {
        send_query(request, spare ? NODE_ABOUT_SPARE : NODE_ABOUT_READY, LOOP_MS);
    }
}

void node_metrics(struct api_request *request)
{
    struct field_error fault = {.status = KTH_OK};
    bool brief = api_flag(request, "brief", &fault);
    if (api_reject_if_invalid(request, &fault)) return;
    send_query(request, brief ? NODE_ABOUT_BRIEF_METRICS : NODE_ABOUT_METRICS, METRICS_MS);
}
