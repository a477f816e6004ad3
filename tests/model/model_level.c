/* model_level.c - Behavior that depends on the feature level: generated job ids and job
 * equality. */
#include "raft_fsm/base/hashed_id.h"
#include "tests/model/model_parts.h"

/* Where the fields lie in an item without its id; see raft_fsm/command/README.md. */
#define ARGS_SIZE_AT 28u
#define ARGS_RAW_AT  32u
#define LATER_ITEM   26u /* in a job that is made later: behind the head, the count and the id */

void model_level(struct model *model, uint32_t level, struct buffer *results)
{
    if (model->level < 5 && level >= 5) (void)model_chain_work(model, UINT32_MAX);
    if (level > model->level) model->level = level;
    size_t begin = result_begin(results, COMMAND_LEVEL);
    buffer_put_u32(results, model->level);
    result_end(results, begin);
}

void model_room(const struct model *model, struct buffer *results)
{
    result_encode_status(results, COMMAND_STATE_MAX, model->level < 2 ? KTH_ERR_VERSION : KTH_OK,
                         NULL);
}

static size_t length_of(struct reader *block, size_t length)
{
    uint8_t more = length == 15 ? 255 : 0;
    while (more == 255) {
        more = read_u8(block);
        length += more;
    }
    return length;
}

/* Byte by byte; false: the block is damaged, or has not @size bytes. */
static bool unpack(struct slice packed, uint8_t *to, size_t size)
{
    struct reader block;
    size_t at = 0;
    reader_init(&block, packed);
    while (reader_left(&block) > 0) {
        uint8_t token = read_u8(&block);
        for (size_t left = length_of(&block, token / 16); left > 0; left--) {
            if (reader_left(&block) == 0 || at == size) return false;
            to[at++] = read_u8(&block);
        }
        if (reader_left(&block) == 0 && !block.failed) break;
        size_t offset = read_u16(&block);
        size_t left = length_of(&block, token % 16) + 4;
        if (block.failed || offset == 0 || offset > at) return false;
        for (; left > 0; left--, at++) {
            if (at == size) return false;
            to[at] = to[at - offset];
        }
    }
    return !block.failed && at == size;
}

struct slice model_content(struct model *model, struct slice content)
{
    uint32_t packed = get_u32(content.data + ARGS_SIZE_AT);
    uint32_t raw = get_u32(content.data + ARGS_RAW_AT);
    if (model->level < 2 || raw == 0 || raw > 16384 + 32 * (uint64_t)packed) return content;
    size_t before = content.size - packed;
    uint8_t *bytes = model_alloc(model, before + raw);
    memcpy(bytes, content.data, before);
    put_u32(bytes + ARGS_SIZE_AT, raw);
    put_u32(bytes + ARGS_RAW_AT, 0);
    bool sound = unpack(slice_of(content.data + before, packed), bytes + before, raw);
    return sound ? slice_of(bytes, before + raw) : content;
}

static struct slice content_of(struct model *model, struct slice job)
{
    return model_content(model, slice_of(job.data + LATER_ITEM, job.size - LATER_ITEM));
}

bool model_same_job(struct model *model, struct slice job, struct slice other)
{
    if (job.size == 0 || other.size == 0) return job.size == other.size;
    return slice_equal(content_of(model, job), content_of(model, other));
}

struct kth_id model_free_id(const struct model *model, struct kth_id id)
{
    uint8_t bytes[32];
    while (model->level >= 2 && model_find_any(model, &id) != NULL) {
        memcpy(bytes, id.bytes, KTH_ID_BYTES);
        put_u64(bytes + 16, model->seq);
        put_u64(bytes + 24, model->event_count);
        id = hashed_id(slice_of(bytes, sizeof bytes), model->wall_ms);
    }
    return id;
}
