#include "tests/fuzz/requests.h"

#include <stdlib.h>

#include "node/access/scoped_ids.h"
#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/job_options.h"

#define COUNT(array) (sizeof(array) / sizeof(*(array)))

const struct request_queue request_queues[REQUEST_QUEUE_COUNT] = {
    {"mail.q", "secret of mail"},
    {"shop.q", "secret of shop"},
    {"other.q", "secret of other"},
};

static size_t choose(struct requests *r, size_t count)
{
    return read_u8(&r->input) % count;
}

static const struct request_queue *some_queue(struct requests *r)
{
    return &request_queues[choose(r, REQUEST_QUEUE_COUNT)];
}

/* Returns one of three ids, a user's stand-in for it, or the id of the completion job of either. */
static struct kth_id some_id(struct requests *r)
{
    struct error err;
    size_t choice = choose(r, 256);
    struct kth_id id = {{(uint8_t)(1 + choice % 3)}};
    if (choice / 3 % 3 == 2) {
        const struct kth_id given = id;
        const struct caller *caller = r->callers[choose(r, r->caller_count)];
        if (scoped_id_of(caller, &given, &id, &err) != KTH_OK) abort();
    }
    return choice >= 224 ? batch_job_id(&id) : id;
}

/* Returns mostly a small number, and sometimes one at the edge of a range. */
static uint64_t some_number(struct requests *r)
{
    static const uint64_t edges[] = {1000,       0x7f,       0xff,
                                     0xffff,     0xffffffff, KTH_DELAY_MS_MAX,
                                     1ull << 63, UINT64_MAX, KTH_TIME_MS_MAX};
    size_t choice = choose(r, 256);
    if (choice < 160) return choice % 2;
    return choice < 232 ? choice % 8 : edges[choice % COUNT(edges)];
}

/* ---- Jobs ---- */

/* Appends a random set of options. A completion job must name the batch that is given as @batch. */
static void put_options(struct requests *r, const struct kth_id *batch, struct buffer *to)
{
    size_t set = choose(r, 256);
    if ((set & 0x03) == 0x03) {
        const struct job_unique unique = {
            .key = slice_text("key"), .until = KTH_UNIQUE_DONE, .replace = (uint8_t)choose(r, 2)};
        job_unique_put(to, &unique);
    }
    struct kth_id id = batch != NULL ? *batch : some_id(r);
    if (batch != NULL ? !kth_id_is_zero(batch) : (set & 0x0c) == 0x0c) {
        job_option_put(to, JOB_OPTION_BATCH, slice_of(id.bytes, KTH_ID_BYTES));
    }
    if ((set & 0x30) == 0x30) {
        const struct kth_id first = some_id(r);
        job_after_put(to, (uint8_t)choose(r, 3), &first, 1);
    }
    if ((set & 0xc0) != 0xc0) return;
    id = some_id(r);
    switch (choose(r, 3)) {
    case 0: job_option_put(to, JOB_OPTION_RERUN_OF, slice_of(id.bytes, KTH_ID_BYTES)); break;
    case 1: job_option_put(to, JOB_OPTION_NAMESPACE, slice_text("shop.*")); break;
    default: job_option_put(to, JOB_OPTION_TRACE, slice_text("00-trace")); break;
    }
}

/* Returns a job whose options are in @options, which the caller releases. */
static struct job_spec some_job(struct requests *r, const struct request_queue *queue,
                                const struct kth_id *batch, struct buffer *options)
{
    buffer_init(options, KTH_OPTIONS_MAX);
    put_options(r, batch, options);
    struct slice block = buffer_slice(options);
    return (struct job_spec){
        .id = some_id(r),
        .queue = slice_text(queue->name),
        .worker = slice_text("w"),
        .args = slice_text(queue->secret),
        .options = block,
    };
}

/* Appends the encoded job of a schedule or a batch to @job. */
static void some_later_job(struct requests *r, const struct request_queue *queue,
                           const struct kth_id *batch, struct buffer *job)
{
    struct buffer options;
    struct job_spec spec = some_job(r, queue, batch, &options);
    schedule_job_encode(job, &spec);
    buffer_release(&options);
}

/* ---- Requests whose fields depend on each other ---- */

static struct batch_member_lease some_insider(struct requests *r)
{
    struct batch_member_lease member_lease = {.member = some_id(r)};
    member_lease.token = some_number(r);
    return member_lease;
}

static void put_enqueue(struct requests *r, uint16_t type, struct buffer *to)
{
    struct job_spec specs[2];
    struct buffer options[COUNT(specs)];
    uint16_t count = choose(r, 4) == 3 ? 2 : 1;
    for (uint16_t i = 0; i < count; i++) {
        specs[i] = some_job(r, some_queue(r), NULL, &options[i]);
    }
    if (type == COMMAND_ENQUEUE) {
        command_encode_enqueue(to, specs, count);
    } else {
        const struct batch_member_lease member_lease = some_insider(r);
        command_encode_batch_add(to, &member_lease, specs, count);
    }
    for (uint16_t i = 0; i < count; i++) {
        buffer_release(&options[i]);
    }
}

static void put_batch_open(struct requests *r, struct buffer *to)
{
    struct command_batch_open open = {.id = some_id(r)};
    struct buffer job;
    size_t shape = choose(r, 256);
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    if ((shape & 0x01) != 0) open.outer = some_id(r);
    if ((shape & 0x06) == 0x06) open.member_lease = some_insider(r);
    if ((shape & 0x08) != 0) {
        const struct request_queue *queue = some_queue(r);
        some_later_job(r, queue, &open.outer, &job);
        open.job = buffer_slice(&job);
        open.note = slice_text(queue->secret);
    }
    if (shape >= 0xf0) open.owner = slice_text("shop.*");
    open.patient = shape >= 0xd0 && shape < 0xf0;
    command_encode_batch_open(to, &open);
    buffer_release(&job);
}

static void put_schedule_set(struct requests *r, struct buffer *to)
{
    const struct kth_id no_batch = {{0}};
    const struct request_queue *queue = some_queue(r);
    struct buffer job;
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    some_later_job(r, queue, &no_batch, &job);
    command_encode_schedule_set(to, &(struct command_schedule_set){.name = slice_text(queue->name),
                                                                   .cron = slice_text("@daily"),
                                                                   .job = buffer_slice(&job)});
    buffer_release(&job);
}

static void put_claim(struct requests *r, struct buffer *to)
{
    struct command_claim claim = {.session = some_id(r), .count_max = 2, .queue_count = 1};
    claim.queues[0] = slice_text(some_queue(r)->name);
    r->claim_no += choose(r, 4) != 3; /* sometimes the claim is a repeat */
    claim.claim_no = r->claim_no;
    command_encode_claim(to, &claim);
}

static void put_complete(struct requests *r, struct buffer *to)
{
    struct finish_item items[2] = {{.token = 0}};
    for (size_t i = 0; i < COUNT(items); i++) {
        items[i].id = some_id(r);
        items[i].token = some_number(r);
    }
    command_encode_complete(to, items, COUNT(items));
}

static void put_actions(struct requests *r, struct buffer *to)
{
    struct buffer list;
    struct command_change move = {.id = some_id(r), .mask = CHANGE_QUEUE};
    move.queue = slice_text(some_queue(r)->name);
    buffer_init(&list, KTH_COMMAND_BYTES_MAX);
    command_encode_cancel(&list, &(struct command_cancel){.id = some_id(r)});
    if (choose(r, 2) == 1) command_encode_change(&list, &move);
    command_encode_retry(&list, &(struct command_retry){.id = some_id(r)});
    command_encode_actions(to, &(struct command_actions){.commands = buffer_slice(&list)});
    buffer_release(&list);
}

/* ---- Requests that are a list of fields ---- */

/* Returns a queue name for a field that holds one, and otherwise mostly nothing. */
static struct slice some_text(struct requests *r, const char *field)
{
    bool is_name = strstr(field, "queue") != NULL || strcmp(field, "name") == 0;
    size_t choice = choose(r, 16);
    if (is_name) return choice == 15 ? slice_of(NULL, 0) : slice_text(some_queue(r)->name);
    if (choice < 15) return slice_of(NULL, 0);
    size_t size = choose(r, 48);
    return read_slice(&r->input, size < reader_left(&r->input) ? size : 0);
}

#define FILL_u8(field)         (it->field = (uint8_t)some_number(r))
#define FILL_u16(field)        (it->field = (uint16_t)some_number(r))
#define FILL_u32(field)        (it->field = (uint32_t)some_number(r))
#define FILL_u64(field)        (it->field = some_number(r))
#define FILL_flag(field)       (it->field = choose(r, 2) == 1)
#define FILL_id(field)         (it->field = some_id(r))
#define FILL_bytes(field)      (it->field = some_text(r, #field))
#define FILL_slice16(field)    FILL_bytes(field)
#define FILL_slice32(field)    FILL_bytes(field)
#define FILL_size16(field)     (void)0
#define FILL_size32(field)     (void)0
#define FILL_settings(field)   (it->field.paused = (uint8_t)choose(r, 2))
#define FILL_find_flags(field) (FILL_flag(field.newest), FILL_flag(field.deep))
#define FILL(kind, field)      FILL_##kind(field)

/* Fills the main field that a later version of the command @it adds. */
static void fill_added(struct requests *r, struct command *it)
{
    switch (it->type) {
    case QUERY_SEARCH:
    case QUERY_ERRORS:
    case QUERY_ERROR_TYPES: FILL_bytes(search.group); break;
    case QUERY_FIND: FILL_bytes(query_find.search.group); break;
    case QUERY_DEAD: FILL_bytes(query_dead.filter.group); break;
    case COMMAND_DEAD: FILL_bytes(dead.filter.group); break;
    case QUERY_HOLDER: FILL_bytes(query_holder.task); break;
    case QUERY_PREVIEW: FILL_u32(query_preview.totals.new_queues); break;
    case COMMAND_QUEUE_ATTRIBUTES: FILL_u16(queue_attributes.kept); break;
    default: break;
    }
}

#define X(name, body, ...)                                                              \
    static void put_##body##_body(struct requests *r, uint16_t type, struct buffer *to) \
    {                                                                                   \
        struct command command;                                                         \
        struct name *it = &command.body;                                                \
        memset(&command, 0, sizeof(command));                                           \
        command.type = type;                                                            \
        fill_added(r, &command);                                                        \
        FIELDS_##name(FILL);                                                            \
        encode_##body(to, type, it);                                                    \
    }
LISTED_BODY_TABLE(X)
#undef X

/* The remaining bodies are empty. requests_next() has an encoder for those that users may send. */
#define X(name, body, ...)                                                              \
    static void put_##body##_body(struct requests *r, uint16_t type, struct buffer *to) \
    {                                                                                   \
        (void)r;                                                                        \
        command_end(to, command_begin(to, type, COMMAND_VERSION));                      \
    }
CUSTOM_BODY_TABLE(X)
#undef X

static const struct kind {
    uint16_t type;
    void (*put_body)(struct requests *r, uint16_t type, struct buffer *to);
} kinds[] = {
#define X(type, number, name, body, ...) {type, put_##body##_body},
    ALL_TABLES(X)
#undef X
};

/* Half of all requests create something, so that the others find something. */
static struct kind some_kind(struct requests *r)
{
    size_t choice = choose(r, 256);
    if (choice < 64) return (struct kind){.type = COMMAND_ENQUEUE};
    if (choice < 128) return (struct kind){.type = COMMAND_BATCH_OPEN};
    return kinds[choice % COUNT(kinds)];
}

void requests_next(struct requests *r, struct buffer *to)
{
    struct kind kind = some_kind(r);
    switch (kind.type) {
    case COMMAND_ENQUEUE:
    case COMMAND_BATCH_ADD: put_enqueue(r, kind.type, to); break;
    case COMMAND_BATCH_OPEN: put_batch_open(r, to); break;
    case COMMAND_SCHEDULE_SET: put_schedule_set(r, to); break;
    case COMMAND_CLAIM: put_claim(r, to); break;
    case COMMAND_COMPLETE: put_complete(r, to); break;
    case COMMAND_ACTIONS: put_actions(r, to); break;
    case COMMAND_SESSION_OPEN:
        command_encode_session_open(to, &(struct command_session_open){.session = some_id(r)});
        break;
    default: kind.put_body(r, kind.type, to);
    }
    if (to->size == 0 || choose(r, 16) != 15) return;
    size_t at = read_u16(&r->input) % to->size;
    to->data[at] = read_u8(&r->input);
}
