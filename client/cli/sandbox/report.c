#include "client/cli/sandbox/report.h"

#include <inttypes.h>
#include <stdio.h>

#include "client/cli/cli.h"
#include "client/cli/output.h"
#include "client/cli/sandbox/ports.h"

#define JSON_BYTES_MAX 65536u

static void list_format(const struct sandbox *sandbox, enum sandbox_port port,
                        char list[REPORT_LIST_SIZE])
{
    const char *host = port == SANDBOX_HTTP ? "http://" PORTS_HOST : PORTS_HOST;
    const struct sandbox_node *nodes = sandbox->nodes;
    if (sandbox->options.port != 0) {
        (void)snprintf(list, REPORT_LIST_SIZE, "%s:%hu", host, sandbox_shared_port(sandbox, port));
        return;
    }
    (void)snprintf(list, REPORT_LIST_SIZE, "%s:%hu,%s:%hu,%s:%hu", host,
                   nodes[0].public_ports[port], host, nodes[1].public_ports[port], host,
                   nodes[2].public_ports[port]);
}

struct report_addresses report_addresses(const struct sandbox_session *session)
{
    struct report_addresses addresses;
    list_format(&session->sandbox, SANDBOX_CLIENT, addresses.nodes);
    list_format(&session->sandbox, SANDBOX_HTTP, addresses.url);
    (void)snprintf(addresses.control, sizeof(addresses.control), "http://" PORTS_HOST ":%hu",
                   session->control_port);
    return addresses;
}

void report_introduction(const struct sandbox_session *session)
{
    const struct report_addresses addresses = report_addresses(session);
    (void)printf("export KATHIKON_NODES=%s\nexport KATHIKON_URL=%s\n", addresses.nodes,
                 addresses.url);
    if (session->proxy != NULL) (void)printf("export KATHIKON_SANDBOX=%s\n", addresses.control);
    (void)printf("\nEach URL%s also serves the dashboard. Logs and data are in %s.\n"
                 "Enter kill NODE, stop NODE, start NODE, status or quit. NODE is " ACTION_TARGETS
                 ".\n",
                 session->proxy != NULL ? " in KATHIKON_URL" : "", session->sandbox.directory);
    if (session->proxy != NULL) {
        (void)puts(
            "The faults are freeze NODE, delay DURATION, mute and twice, and heal ends them.");
    }
    (void)printf("The cluster and its data are removed when the %s.\n\n",
                 session->sandbox.options.port != 0 ? "sandbox exits" : "input ends");
}

static void proxy_json(const struct sandbox_session *session, struct json_out *out)
{
    const struct fault_counts counts = fault_proxy_counts(session->proxy);
    json_add_object(out, "faults");
    json_add_u64(out, "delay_ms", session->faults.delay_ms);
    json_add_bool(out, "mute", session->faults.mute);
    json_add_bool(out, "twice", session->faults.twice);
    json_close_object(out);
    json_add_u64(out, "delayed", counts.delayed);
    json_add_u64(out, "lost", counts.lost);
    json_add_u64(out, "repeated", counts.repeated);
    json_add_u64(out, "skipped", counts.skipped);
    json_add_u64(out, "while_frozen", counts.while_frozen);
}

static void status_json(const struct sandbox_session *session, struct json_out *out)
{
    const struct report_addresses addresses = report_addresses(session);
    const struct sandbox_node *nodes = session->sandbox.nodes;
    json_add_text(out, "url", slice_text(addresses.url));
    json_add_text(out, "nodes", slice_text(addresses.nodes));
    json_add_text(out, "directory", slice_text(session->sandbox.directory));
    json_add_u64_or_null(out, "leader", session->leader != 0, session->leader);
    json_add_array(out, "pids");
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        if (nodes[i].state == SANDBOX_DOWN) json_put_null(out);
        if (nodes[i].state != SANDBOX_DOWN) json_put_u64(out, (uint64_t)nodes[i].pid);
    }
    json_close_array(out);
    json_add_array(out, "frozen");
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        if (nodes[i].state == SANDBOX_FROZEN) json_put_u64(out, nodes[i].id);
    }
    json_close_array(out);
    if (session->proxy == NULL) return;
    json_add_text(out, "control", slice_text(addresses.control));
    proxy_json(session, out);
}

struct buffer report_json(const struct sandbox_session *session, const char *error)
{
    struct buffer line;
    struct json_out out;
    buffer_init(&line, JSON_BYTES_MAX);
    json_out_init(&out, &line);
    out.plain = true;
    json_open_object(&out);
    if (error == NULL) status_json(session, &out);
    if (error != NULL) json_add_text(&out, "error", slice_text(error));
    json_close_object(&out);
    buffer_put_u8(&line, '\n');
    (void)output_check_alloc(line.failed ? NULL : line.data);
    return line;
}

static void status_text(const struct sandbox_session *session)
{
    const struct faults *faults = &session->faults;
    for (unsigned id = 1; id <= SANDBOX_NODES; id++) {
        enum sandbox_state state = session->sandbox.nodes[id - 1].state;
        const char *text = id == session->leader ? "leader" : "up";
        if (state == SANDBOX_DOWN) text = "down";
        if (state == SANDBOX_FROZEN) text = "frozen";
        (void)printf("%snode %u: %s", id > 1 ? ", " : "", id, text);
    }
    if (faults->delay_ms > 0) (void)printf("; delay %" PRIu32 "ms", faults->delay_ms);
    (void)printf("%s%s\n", faults->mute ? "; mute" : "", faults->twice ? "; twice" : "");
}

void report_status(const struct sandbox_session *session, const char *error, bool is_json)
{
    if (is_json) {
        struct buffer line = report_json(session, error);
        (void)fwrite(line.data, 1, line.size, stdout);
        buffer_release(&line);
    } else if (error == NULL) {
        status_text(session);
    } else {
        cli_message("%s", error);
    }
    (void)fflush(stdout);
}

static void effect_print(const char *fault, const char *verb, uint64_t count, const char *noun,
                         const char *remark)
{
    if (count > 0) {
        cli_message("%s %s %" PRIu64 " %s%s%s", fault, verb, count, noun, count == 1 ? "" : "s",
                    remark);
    } else {
        cli_message("warning: %s met no %ss, so it tested nothing; check that the tests use "
                    "KATHIKON_URL or KATHIKON_NODES, and not a recorder or their own node",
                    fault, noun);
    }
}

void report_faults(const struct sandbox_session *session)
{
    if (session->proxy == NULL) return;
    const struct fault_counts counts = fault_proxy_counts(session->proxy);
    const struct faults *used = &session->used;
    if (used->freeze) effect_print("freeze", "met", counts.while_frozen, "request", "");
    if (used->delay_ms > 0) effect_print("delay", "slowed", counts.delayed, "request", "");
    if (used->mute) effect_print("mute", "lost", counts.lost, "response", "");
    if (used->twice && (counts.repeated > 0 || counts.skipped == 0)) {
        effect_print("twice", "repeated", counts.repeated, "job", "");
    }
    if (counts.ran_again < counts.repeated) {
        cli_message("warning: twice saw no second completion for %" PRIu64 " of those jobs; a test "
                    "must wait until its jobs have completed, and not only for their effects",
                    counts.repeated - counts.ran_again);
    }
    if (counts.skipped > 0) {
        effect_print("twice", "skipped", counts.skipped, "job",
                     " that would have been discarded, dead-lettered, cancelled or expired");
    }
}
