#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/fields.h"

static_assert(KTH_WORKER_NAME_MAX == 255, "texts");

enum kth_status validate_history(const struct query_history *query, const char **why)
{
    if (query->span_ms == 0) return reject("span_ms is 0; it must be at least 1", why);
    if (query->name.size > KTH_WORKER_NAME_MAX) return reject("name is longer than 255 bytes", why);
    return KTH_OK;
}

ROW_CODEC(history_head, it->step_ms != 0)

void history_sample_encode(struct buffer *to, const struct history_sample *sample)
{
    const uint8_t *words = (const uint8_t *)sample;
    uint8_t *at = buffer_grow(to, sizeof *sample);
    if (at == NULL) return;
    for (size_t i = 0; i < sizeof *sample; i += 4) {
        uint32_t word;
        memcpy(&word, words + i, 4);
        put_u32(at + i, word);
    }
}

bool history_sample_next(struct reader *body, struct history_sample *sample_out)
{
    struct slice bytes = read_slice(body, sizeof *sample_out);
    uint8_t *to = (uint8_t *)sample_out;
    if (body->failed) return false;
    for (size_t i = 0; i < bytes.size; i += 4) {
        uint32_t word = get_u32(bytes.data + i);
        memcpy(to + i, &word, 4);
    }
    return true;
}

ROW_CODEC(history_waiting, true)

void history_recent_encode(struct buffer *to, const struct history_recent *row)
{
    buffer_put_slice16(to, row->name);
    for (size_t i = 0; i < HISTORY_COUNTS; i++) {
        buffer_put_u32(to, row->counts[i]);
    }
    buffer_put_u64(to, row->error_at_ms);
    buffer_put_slice16(to, row->error);
}

bool history_recent_next(struct reader *body, struct history_recent *row_out)
{
    struct history_recent row = {.name = read_slice16(body)};
    for (size_t i = 0; i < HISTORY_COUNTS; i++) {
        row.counts[i] = read_u32(body);
    }
    row.error_at_ms = read_u64(body);
    row.error = read_slice16(body);
    if (body->failed) return false;
    *row_out = row;
    return true;
}

void vitals_encode(struct buffer *to, const struct vitals *it)
{
    FIELDS_vitals(PUT_FIELD);
    if (it->lag_count > 0) buffer_put_u8(to, (uint8_t)it->lag_count);
    for (uint32_t i = 0; i < it->lag_count; i++) {
        buffer_put_u64(to, it->lags[i].id);
        buffer_put_u32(to, it->lags[i].ms);
    }
}

static bool read_lags(struct reader *from, struct vitals *vitals)
{
    vitals->lag_count = reader_left(from) > 0 ? read_u8(from) : 0;
    if (vitals->lag_count > VITALS_LAGS_MAX) return false;
    for (uint32_t i = 0; i < vitals->lag_count; i++) {
        vitals->lags[i].id = read_u64(from);
        vitals->lags[i].ms = read_u32(from);
    }
    return !from->failed;
}

bool vitals_decode(struct slice bytes, struct vitals *vitals_out)
{
    struct vitals vitals, *it = &vitals;
    struct reader reader, *from = &reader;
    reader_init(from, bytes);
    FIELDS_vitals(GET_FIELD);
    if (!read_lags(from, it)) return false;
    *vitals_out = vitals;
    return true;
}

void vitals_row_encode(struct buffer *to, uint64_t id, uint64_t age_ms, struct slice vitals)
{
    buffer_put_u64(to, id);
    buffer_put_u64(to, age_ms);
    buffer_put_slice16(to, vitals);
}

bool vitals_row_next(struct reader *body, struct vitals_row *row_out)
{
    struct vitals_row row = {.id = read_u64(body)};
    row.age_ms = read_u64(body);
    if (!vitals_decode(read_slice16(body), &row.vitals)) return false;
    *row_out = row;
    return true;
}

void vitals_pick_leader(struct vitals_row *leader, const struct vitals_row *row)
{
    bool is_older = leader->id != 0 && leader->age_ms <= row->age_ms;
    if (row->vitals.lag_count > 0 && row->age_ms <= VITALS_LAG_AGE_MS_MAX && !is_older) {
        *leader = *row;
    }
}

bool vitals_lag_find(const struct vitals_row *leader, uint64_t id, uint64_t *ms_out)
{
    for (uint32_t i = 0; i < leader->vitals.lag_count; i++) {
        if (leader->vitals.lags[i].id != id) continue;
        *ms_out = leader->vitals.lags[i].ms;
        return true;
    }
    return false;
}
