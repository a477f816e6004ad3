#include "raft_fsm/command/job_compare.h"

#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/features.h"
#include "raft_fsm/base/memory.h"
#include "raft_fsm/base/unpack.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/layout.h"

/* Hashes the item as if its args had never been compressed. The args are the last @packed bytes of
 * @content. Returns false unless they are a valid LZ4 block that expands to @raw bytes. */
static bool hash_unpacked(struct slice content, size_t packed, uint32_t raw, uint64_t *hash_out)
{
    size_t before = content.size - packed;
    uint8_t *bytes = memory_alloc(before + raw);
    memcpy(bytes, content.data, before);
    put_u32(bytes + SPEC_ARGS_SIZE - KTH_ID_BYTES, raw);
    put_u32(bytes + SPEC_ARGS_RAW - KTH_ID_BYTES, 0);
    bool is_valid = unpack(slice_of(content.data + before, packed), bytes + before, raw);
    if (is_valid) *hash_out = XXH3_64bits(bytes, before + raw);
    free(bytes);
    return is_valid;
}

uint64_t job_compare_hash(struct slice content, uint64_t level)
{
    KTH_ASSERT(content.size >= SPEC_BYTES - KTH_ID_BYTES);
    uint32_t packed = get_u32(content.data + SPEC_ARGS_SIZE - KTH_ID_BYTES);
    uint32_t raw = get_u32(content.data + SPEC_ARGS_RAW - KTH_ID_BYTES);
    bool counts_raw = feature_at(level, FEATURE_UNPACKED_CONTENT) && raw != 0 &&
                      raw <= JOB_COMPARE_RAW_MIN + (uint64_t)JOB_COMPARE_RAW_TIMES * packed;
    uint64_t hash;
    if (counts_raw && hash_unpacked(content, packed, raw, &hash)) return hash;
    return XXH3_64bits(content.data, content.size);
}

void job_compare_put_content(struct buffer *to, struct slice content)
{
    /* The SPEC_ offsets count from the job id, which precedes @content. */
    const uint8_t *sizes = content.data - KTH_ID_BYTES;
    size_t options_at = (size_t)SPEC_BYTES - KTH_ID_BYTES + get_u16(sizes + SPEC_QUEUE_SIZE) +
                        get_u16(sizes + SPEC_WORKER_SIZE);
    struct slice options = slice_of(content.data + options_at, get_u16(sizes + SPEC_OPTIONS_SIZE));
    size_t left = job_options_content(options).size;
    size_t args_at = options_at + options.size;
    size_t begin = to->size;
    buffer_put(to, content.data, options_at + left);
    buffer_put(to, content.data + args_at, content.size - args_at);
    if (to->failed) return;
    put_u16(to->data + begin + SPEC_OPTIONS_SIZE - KTH_ID_BYTES, (uint16_t)left);
}

/* Returns the content hash of the only item in the enqueue command @job. */
static uint64_t job_content_hash(struct slice job, uint64_t level)
{
    struct command_enqueue jobs;
    struct job_spec spec;
    struct slice content;
    const char *why = NULL;
    enum kth_status status = command_decode_enqueue(job, &jobs, &why);
    KTH_ASSERT(status == KTH_OK); /* The job was validated on arrival. */
    bool is_there = enqueue_next(&jobs, &spec, &content, &status, &why);
    KTH_ASSERT(is_there);
    return job_compare_hash(content, level);
}

bool job_compare_templates(struct slice job, struct slice other, uint64_t level)
{
    if (slice_equal(job, other)) return true;
    if (!feature_at(level, FEATURE_UNPACKED_CONTENT)) return false;
    if (job.size == 0 || other.size == 0) return false;
    return job_content_hash(job, level) == job_content_hash(other, level);
}
