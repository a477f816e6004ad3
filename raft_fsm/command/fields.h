/* fields.h - Generates encoders and decoders from field lists. Private to the codecs.
 *
 * A field list follows its struct and names the fields in encoding order:
 *
 *     #define FIELDS_command_retry(F) F(id, id), F(u8, flags)
 *
 * Each element is F(kind, field), and this file defines the kinds. The functions for each kind take
 * a pointer, so a field of the wrong width causes a compile error. */
#ifndef KTH_RAFT_FSM_COMMAND_FIELDS_H
#define KTH_RAFT_FSM_COMMAND_FIELDS_H

#include "raft_fsm/command/job.h"
#include "raft_fsm/command/queries/search_queries.h"
#include "raft_fsm/command/types/queue_commands.h"

/* Pass one of these macros to a FIELDS_...() list to encode or decode each field. The macros use
 * three variables of the caller: `it` points to the struct, `to` to the output buffer and `from` to
 * the reader. */
#define PUT_FIELD(kind, field) put_field_##kind(to, &it->field)
#define GET_FIELD(kind, field) get_field_##kind(from, &it->field)

/* Defines NAME_encode() and NAME_next() for a result row that consists only of the fields in its
 * field list. @valid is an expression that checks the decoded struct, which the variable `it`
 * points to. If the check fails, NAME_next() marks the reader as failed and returns false. Members
 * that are not in the field list are zeroed. */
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

/* Like ROW_CODEC, but defines NAME_encode() and NAME_decode() for an entire result body. */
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

/* A flag is encoded as a u8 that is 0 or 1. */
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

/* The kinds size16 and size32 encode only the length of a slice, and a later `bytes` field encodes
 * its contents. The kinds slice16 and slice32 encode the length immediately followed by the
 * contents. A length that does not fit marks the buffer as failed. */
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

/* The flags of QUERY_FIND share a u8. */
static inline void put_field_find_flags(struct buffer *to, const struct query_search *field)
{
    buffer_put_u8(to, (uint8_t)((field->newest ? 1 : 0) | (field->deep ? 2 : 0)));
}

static inline void get_field_find_flags(struct reader *from, struct query_search *field)
{
    uint8_t value = read_u8(from);
    if (value > 3) from->failed = true;
    field->newest = (value & 1) != 0;
    field->deep = (value & 2) != 0;
}

/* Queue settings are encoded as listed in KTH_QUEUE_FIELDS. */
#define put_field_settings queue_settings_encode
#define get_field_settings queue_settings_decode

/* Counts are encoded as one u64 per job state. Index 0 is unused and is not encoded. */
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
