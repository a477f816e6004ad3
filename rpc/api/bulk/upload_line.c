#include "rpc/api/bulk/upload_line.h"

#define PACE_MS_FIRST 250u /* Assumed until the first result, so that a burst starts gradually. */
#define MARGIN        2u   /* The pace varies, and the gate skips commands near their deadline. */

void upload_line_note_result(struct upload_line *line, uint64_t sent_ms, uint64_t now_ms)
{
    uint64_t since_ms = sent_ms > line->result_ms ? sent_ms : line->result_ms;
    uint64_t took_ms = now_ms > since_ms ? now_ms - since_ms : 0;
    line->pace_ms = line->result_ms == 0 ? took_ms : (7 * line->pace_ms + took_ms) / 8;
    line->result_ms = now_ms;
}

/* Returns true if a waiting upload would time out if they all started behind @ahead commands. */
static bool is_overloaded(const struct upload_line *line, uint64_t ahead, uint64_t now_ms)
{
    for (struct ring *at = line->uploads.next; at != &line->uploads; at = at->next) {
        const struct upload *upload = RING_OWNER(at, struct upload, link);
        ahead += upload->wanted;
        if (upload->wanted > 0 && now_ms + ahead * line->pace_ms > upload->due_ms) return true;
    }
    return false;
}

struct upload *upload_line_next(const struct upload_line *line, uint64_t now_ms)
{
    struct upload *best = NULL;
    uint64_t ahead = 0;
    uint64_t pace_ms = line->result_ms == 0 ? PACE_MS_FIRST : line->pace_ms;
    for (struct ring *at = line->uploads.next; at != &line->uploads; at = at->next) {
        ahead += RING_OWNER(at, struct upload, link)->sent;
    }
    /* Without overload, the margin would let the running uploads starve one that could finish. */
    if (line->result_ms == 0 || is_overloaded(line, ahead, now_ms)) pace_ms *= MARGIN;
    for (struct ring *at = line->uploads.next; at != &line->uploads; at = at->next) {
        struct upload *upload = RING_OWNER(at, struct upload, link);
        if (upload->wanted == 0) continue;
        if (now_ms + (ahead + upload->wanted) * pace_ms <= upload->due_ms) return upload;
        if (best == NULL || upload->due_ms > best->due_ms) best = upload;
    }
    return ahead == 0 ? best : NULL;
}
