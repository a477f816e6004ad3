#include "raft_fsm/base/bytes.h"

#include "raft_fsm/base/assert.h"

int slice_compare(struct slice a, struct slice b)
{
    size_t common = a.size < b.size ? a.size : b.size;
    int order = common == 0 ? 0 : memcmp(a.data, b.data, common);
    if (order != 0) return order;
    if (a.size == b.size) return 0;
    return a.size < b.size ? -1 : 1;
}

bool slice_contains(struct slice bytes, struct slice part)
{
    if (part.size == 0) return true;
    return bytes.size > 0 && memmem(bytes.data, bytes.size, part.data, part.size) != NULL;
}

/* Consumes @size bytes and returns a pointer to them. If too few bytes remain, marks the reader as
 * failed and returns NULL. */
static const uint8_t *advance(struct reader *reader, size_t size)
{
    KTH_ASSERT(reader->offset <= reader->size);
    if (reader->failed || size > reader->size - reader->offset) {
        reader->failed = true;
        return NULL;
    }
    const uint8_t *at = reader->data + reader->offset;
    reader->offset += size;
    return at;
}

void reader_init(struct reader *reader, struct slice bytes)
{
    static const uint8_t nothing[1] = {0}; /* Avoids pointer arithmetic on NULL. */
    KTH_ASSERT(bytes.size == 0 || bytes.data != NULL);
    *reader = (struct reader){
        .data = bytes.data == NULL ? nothing : bytes.data,
        .size = bytes.size,
    };
}

uint8_t read_u8(struct reader *reader)
{
    const uint8_t *at = advance(reader, 1);
    return at == NULL ? 0 : *at;
}

uint16_t read_u16(struct reader *reader)
{
    const uint8_t *at = advance(reader, 2);
    return at == NULL ? 0 : get_u16(at);
}

uint32_t read_u32(struct reader *reader)
{
    const uint8_t *at = advance(reader, 4);
    return at == NULL ? 0 : get_u32(at);
}

uint64_t read_u64(struct reader *reader)
{
    const uint8_t *at = advance(reader, 8);
    return at == NULL ? 0 : get_u64(at);
}

struct slice read_slice(struct reader *reader, size_t size)
{
    const uint8_t *at = advance(reader, size);
    return at == NULL ? slice_of(NULL, 0) : slice_of(at, size);
}

struct slice read_slice16(struct reader *reader)
{
    return read_slice(reader, read_u16(reader));
}

struct slice read_slice32(struct reader *reader)
{
    return read_slice(reader, read_u32(reader));
}

void read_copy(struct reader *reader, void *to, size_t size)
{
    const uint8_t *at = advance(reader, size);
    if (at == NULL) {
        memset(to, 0, size);
    } else {
        memcpy(to, at, size);
    }
}
