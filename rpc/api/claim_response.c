#include "rpc/api/claim_response.h"

#include <stdio.h>
#include <string.h>

#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/result.h"
#include "rpc/json/job_json.h"

#define END_BYTES 3u /* "]}" and a newline. */

enum delivery { DELIVERED, NO_SPACE, CORRUPT };

/* Writes one job. If the job does not fit or is corrupt, rolls back the partial output. */
static enum delivery put_job(struct json_out *out, const struct claimed_job *job, bool text_only,
                             struct buffer *unpacked)
{
    struct buffer *to = out->to;
    const struct json_out before = *out;
    size_t size = to->size;
    if (to->failed) return NO_SPACE;
    bool is_read = claimed_json(out, job, text_only, unpacked);
    if (is_read && buffer_reserve(to, END_BYTES)) return DELIVERED;
    *out = before;
    to->size = size;
    to->failed = false;
    return is_read || unpacked->failed ? NO_SPACE : CORRUPT;
}

void claim_response_release(const struct claimed_job *job, struct buffer *back)
{
    command_encode_release(back, &(struct command_release){.id = job->id, .token = job->token});
}

void claim_response_discard(const struct claimed_job *job, struct buffer *back)
{
    const struct command_fail command = {
        .id = job->id,
        .token = job->token,
        .flags = FAIL_PERMANENT,
        .reason = slice_text("its arguments were stored damaged"),
    };
    command_encode_fail(back, &command);
}

bool claim_response_is_full(const struct buffer *response, uint64_t capacity)
{
    return response->size >= capacity / 2; /* A buffer allocates up to twice its size. */
}

bool claim_response_write(struct slice claimed, bool text_only, uint64_t capacity,
                          struct buffer *response, struct buffer *back)
{
    uint32_t counts[] = {[DELIVERED] = 0, [NO_SPACE] = 0, [CORRUPT] = 0};
    struct buffer unpacked;
    struct json_out out;
    struct reader reader;
    struct claimed_job job;
    buffer_init(&unpacked, KTH_ARGS_MAX + 1);
    json_out_init(&out, response);
    reader_init(&reader, claimed);
    json_open_object(&out);
    json_add_array(&out, "jobs");
    for (uint16_t left = read_u16(&reader); left > 0 && claimed_job_next(&reader, &job); left--) {
        bool is_full = counts[DELIVERED] > 0 && claim_response_is_full(response, capacity);
        enum delivery delivery = is_full ? NO_SPACE : put_job(&out, &job, text_only, &unpacked);
        counts[delivery]++;
        if (delivery == NO_SPACE) claim_response_release(&job, back);
        if (delivery == CORRUPT) claim_response_discard(&job, back);
    }
    json_close_array(&out);
    json_close_object(&out);
    buffer_release(&unpacked);
    return !response->failed && (counts[DELIVERED] > 0 || counts[NO_SPACE] == 0);
}

void claim_response_release_all(struct slice claimed, struct buffer *back)
{
    struct reader reader;
    struct claimed_job job;
    reader_init(&reader, claimed);
    for (uint16_t left = read_u16(&reader); left > 0 && claimed_job_next(&reader, &job); left--) {
        claim_response_release(&job, back);
    }
}

struct problem claim_response_problem(const struct command_claim *command, enum kth_status status,
                                      const char *message)
{
    struct problem problem = {.status = status, .detail = slice_text(message)};
    for (uint16_t i = 0; status == KTH_ERR_REFUSED && i < command->queue_count; i++) {
        const struct slice queue = command->queues[i];
        char words[KTH_QUEUE_NAME_MAX + 32];
        (void)snprintf(words, sizeof words, "claim from queue '%.*s'", (int)queue.size,
                       (const char *)queue.data);
        if (strstr(message, words) == NULL) continue;
        problem.queue = queue;
        break;
    }
    return problem;
}
