#include "client/cli/ids/id_actions.h"

#include <stdio.h>

#include "client/cli/output.h"
#include "rpc/client/call_sequence.h"

/* ---- Rounds ---- */

/* Sets the `outcome` of the encoded row @at, in the round that starts at row @from. */
static void add_to_round(struct id_page *page, size_t from, size_t at,
                         struct call_sequence *sequence)
{
    struct id_row *row = page->rows[at];
    struct call *call = &row->calls[ID_ACTION];
    const struct slice command = buffer_slice(&call->command);
    row->outcome = call;
    if (call->command.failed) return;
    if (!actions_allow(command_type_peek(command))) {
        uint64_t group = row->job != NULL ? call_sequence_group(row->job) : 0;
        call_sequence_add_action(sequence, call, group, 0);
        return;
    }
    for (size_t i = from; i < at; i++) {
        const struct call *earlier = page->rows[i]->outcome;
        if (earlier == NULL || !slice_equal(buffer_slice(&earlier->command), command)) continue;
        row->outcome = earlier;
        call_release(call);
        *call = (struct call){.state = CALL_NEW};
        return;
    }
    call_sequence_add_action(sequence, call, 1, 0); /* All jobs count as one ordered group. */
}

/* Sends the round that starts at row @from, and returns its end. */
static size_t send_round(struct id_page *page, const struct id_action *action, size_t from)
{
    struct call_sequence sequence;
    size_t to = from;
    call_sequence_init(&sequence, page->cli->client->timeout_ms);
    for (bool is_full = false; to < page->count && !is_full; to++) {
        struct id_row *row = page->rows[to];
        action->encode(page, row);
        if (row->calls[ID_ACTION].command.size_max == 0) continue;
        add_to_round(page, from, to, &sequence);
        is_full = row->ends_round;
    }
    id_page_send(page, from, to);
    call_sequence_release(&sequence);
    return to;
}

static bool has_status(const struct id_row *row, enum kth_status status)
{
    return row->outcome != NULL && row->outcome->status == status;
}

void id_page_act(struct id_page *page, const struct id_action *action)
{
    for (size_t from = 0; from < page->count && !page->is_over;) {
        size_t to = send_round(page, action, from);
        for (size_t i = from; i < to && action->follow_up != NULL; i++) {
            if (has_status(page->rows[i], KTH_OK)) action->follow_up(page, page->rows[i]);
        }
        id_page_send(page, from, to);
        for (; from < to; from++) {
            struct id_row *row = page->rows[from];
            if (!page->is_over || has_status(row, KTH_OK) || has_status(row, KTH_ERR_UNKNOWN)) {
                id_page_record(page, row, action->print(page->cli, row));
            }
        }
    }
}

int id_row_state(const struct cli *cli, const struct id_row *row, uint8_t *state_out)
{
    struct moved_result moved;
    if (row->outcome->status != KTH_OK) return id_row_failed(cli, row, row->outcome);
    if (moved_result_decode(row->outcome->body, &moved) != KTH_OK) {
        return cli_failed(cli, row->text, client_fail_format(cli->client, "the request"));
    }
    *state_out = moved.state;
    return CLI_OK;
}

int job_state_print(const struct cli *cli, const struct kth_id *id, uint8_t state,
                    const struct retry_report *report)
{
    char text[KTH_ID_TEXT_SIZE];
    if (cli->json) {
        output_open();
        output_id("id", id);
        output_text("state", kth_job_state_text(state));
        if (report != NULL) output_number("resumed", report->resumed);
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    kth_id_format(id, text);
    (void)printf("%s: %s", text, kth_job_state_text(state));
    if (report != NULL && report->stopped > 0) (void)printf(", stopped again");
    if (report != NULL && report->resumed > 0) (void)printf(", %u resumed", report->resumed);
    (void)putchar('\n');
    return CLI_OK;
}

/* ---- Foreseeing rejections ---- */

bool id_row_is_permitted(const struct id_page *page, const struct id_row *row,
                         enum permission needed)
{
    const struct kth_job *job = row->job;
    return job != NULL && !permission_is_missing(page->cli->client, needed,
                                                 slice_of(job->queue.data, job->queue.size));
}

/* Describes the unique key of the finished job in @row. Returns false if there is none. */
static bool key_find(const struct id_row *row, struct query_holder *query_out)
{
    const struct kth_job *job = row->job;
    struct kth_unique unique;
    if (job == NULL || job->state < KTH_JOB_COMPLETED || !kth_job_unique(job, &unique)) {
        return false;
    }
    *query_out = (struct query_holder){
        .key = slice_of(unique.key.data, unique.key.size),
        .queue = slice_of(job->queue.data, unique.replace ? job->queue.size : 0),
        .task = slice_of(job->worker.data, job->worker.size),
    };
    return true;
}

void id_page_find_holders(struct id_page *page)
{
    for (size_t i = 0; i < page->count; i++) {
        struct query_holder query;
        if (!key_find(page->rows[i], &query)) continue;
        command_encode_query_holder(id_row_begin(page, page->rows[i], ID_HOLDER), &query);
        page->rows[i]->calls[ID_HOLDER].accepts_hidden = true;
    }
    id_page_send(page, 0, page->count);
}

bool id_page_repeats_key(const struct id_page *page, size_t index)
{
    struct query_holder own;
    struct query_holder other;
    if (!key_find(page->rows[index], &own)) return false;
    for (size_t i = 0; i < index; i++) {
        if (key_find(page->rows[i], &other) && slice_equal(own.key, other.key) &&
            slice_equal(own.task, other.task)) {
            return true;
        }
    }
    return false;
}
