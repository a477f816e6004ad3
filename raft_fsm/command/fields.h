/* fields.h - structs to bytes and back, from the list of their fields in the order of their bytes. The list stands
 * behind the struct:
 *
 *     #define FIELDS_command_retry(F) F(id, id), F(u8, flags)
 *
 * F(kind, field): the kinds are below. Each takes a pointer, so that a field of another width does not compile.
 * Included by the codecs alone. */
#ifndef KTH_RAFT_FSM_COMMAND_FIELDS_H
#define KTH_RAFT_FSM_COMMAND_FIELDS_H

#include "raft_fsm/command/job.h"
#include "raft_fsm/command/types/queue_commands.h"

/* What FIELDS_...() is given: `it` points to the struct, `to` to the buffer, `from` to the reader. */
#define PUT_FIELD(kind, field) put_field_##kind(to, &it->field)
#define GET_FIELD(kind, field) get_field_##kind(from, &it->field)

/* NAME_encode() and NAME_next() of a row that is its fields. @sound: what must hold of `it`, or the row is refused and
 * the reader failed. What is no field is zero, here and below. */
#define ROW_CODEC(name, valid)                                   \
    void name##_encode(struct buffer *to, const struct name *it) \
    {                                                            \
        FIELDS_##name(PUT_FIELD);                                \
    }                                                            \
    bool name##_next(struct reader *from, struct name *row_out)  \
    {                                                            \
        struct name row, *it = &row;                             \
        memset(it, 0, sizeof(row));                              \
        FIELDS_##name(GET_FIELD);                                \
        if (!(valid)) from->failed = true;                       \
        if (!from->failed) *row_out = row;                       \
        return !from->failed;                                    \
    }

/* NAME_encode() and NAME_decode() of a whole result that is its fields. */
#define RESULT_CODEC(name, valid)                                             \
    void name##_encode(struct buffer *to, const struct name *it)              \
    {                                                                         \
        FIELDS_##name(PUT_FIELD);                                             \
    }                                                                         \
    enum kth_status name##_decode(struct slice body, struct name *result_out) \
    {                                                                         \
        struct name result, *it = &result;                                    \
        struct reader reader, *from = &reader;                                \
        memset(it, 0, sizeof(result));                                        \
        reader_init(from, body);                                              \
        FIELDS_##name(GET_FIELD);                                             \
        if (!reader_done(from) || !(valid)) return KTH_ERR_FORMAT;            \
        *result_out = result;                                                 \
        return KTH_OK;                                                        \
    }

#define NUMBER_FIELD(kind, type)                                              \
    static inline void put_field_##kind(struct buffer *to, const type *field) \
    {                                                                         \
        buffer_put_##kind(to, *field);                                        \
    }                                                                         \
    static inline void get_field_##kind(struct reader *from, type *field)     \
    {                                                                         \
        *field = read_##kind(from);                                           \
    }
NUMBER_FIELD(u8, uint8_t)
NUMBER_FIELD(u16, uint16_t)
NUMBER_FIELD(u32, uint32_t)
NUMBER_FIELD(u64, uint64_t)
#undef NUMBER_FIELD

/* u8, 0 or 1 */
static inline void put_field_flag(struct buffer *to, const bool *field)
{
    buffer_put_u8(to, *field ? 1 : 0);
}

static inline void get_field_flag(struct reader *from, bool *field)
{
    uint8_t value = read_u8(from);
    if (value > 1) from->failed = true;
    *field = value == 1;
}

static inline void put_field_id(struct buffer *to, const struct kth_id *field)
{
    buffer_put(to, field->bytes, KTH_ID_BYTES);
}

static inline void get_field_id(struct reader *from, struct kth_id *field)
{
    read_copy(from, field->bytes, KTH_ID_BYTES);
}

/* size16, size32: the size of bytes that come later, as `bytes`. slice16, slice32: both, one behind the other. What the
 * encoding cannot hold marks the buffer failed. */
static inline void put_field_bytes(struct buffer *to, const struct slice *field)
{
    buffer_put(to, field->data, field->size);
}

static inline void get_field_bytes(struct reader *from, struct slice *field)
{
    *field = read_slice(from, field->size);
}

#define SLICE_FIELD(bits)                                                                  \
    static inline void put_field_size##bits(struct buffer *to, const struct slice *field)  \
    {                                                                                      \
        if (field->size > UINT##bits##_MAX) to->failed = true;                             \
        buffer_put_u##bits(to, (uint##bits##_t)field->size);                               \
    }                                                                                      \
    static inline void get_field_size##bits(struct reader *from, struct slice *field)      \
    {                                                                                      \
        field->size = read_u##bits(from);                                                  \
    }                                                                                      \
    static inline void put_field_slice##bits(struct buffer *to, const struct slice *field) \
    {                                                                                      \
        put_field_size##bits(to, field);                                                   \
        put_field_bytes(to, field);                                                        \
    }                                                                                      \
    static inline void get_field_slice##bits(struct reader *from, struct slice *field)     \
    {                                                                                      \
        *field = read_slice##bits(from);                                                   \
    }
SLICE_FIELD(16)
SLICE_FIELD(32)
#undef SLICE_FIELD

/* The settings of a queue, each in its width. */
#define put_field_settings queue_settings_encode
#define get_field_settings queue_settings_decode

/* A u64 for each state; index 0 is unused and not sent. */
static inline void put_field_counts(struct buffer *to, const uint64_t (*field)[KTH_JOB_STATE_COUNT])
{
    for (unsigned i = 1; i < KTH_JOB_STATE_COUNT; i++) {
        buffer_put_u64(to, (*field)[i]);
    }
}

static inline void get_field_counts(struct reader *from, uint64_t (*field)[KTH_JOB_STATE_COUNT])
{
    (*field)[0] = 0;
    for (unsigned i = 1; i < KTH_JOB_STATE_COUNT; i++) {
        (*field)[i] = read_u64(from);
    }
}

#endif
