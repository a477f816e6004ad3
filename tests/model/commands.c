#include "tests/model/commands.h"

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/job_options.h"
#include "tests/support/packed.h"

#define WALL_START    1700000000000u
#define QUEUE_COUNT   5u
#define SESSION_COUNT 6u
#define ID_REACH      40u /* a repeated or foreign id is one of so many of the latest */

static const char *const queue_names[QUEUE_COUNT] = {"default", "a", "aa", "b/c:d", "Z"};

void commands_init(struct commands *commands, uint64_t seed)
{
    *commands =
        (struct commands){.wall_ms = WALL_START, .grouped_percent = seed % 4 == 0 ? 85 : 40};
    prng_init(&commands->prng, seed);
    buffer_init(&commands->last, KTH_COMMAND_BYTES_MAX);
}

void commands_release(struct commands *commands)
{
    buffer_release(&commands->last);
}

static bool percent(struct commands *commands, unsigned share)
{
    return prng_percent(&commands->prng, share);
}

static uint64_t below(struct commands *commands, uint64_t bound)
{
    return prng_below(&commands->prng, bound);
}

/* Ids differ in their first and last bytes, and not in the order of their numbers. */
static struct kth_id numbered_id(uint64_t number, uint8_t kind)
{
    struct kth_id id = {{0}};
    put_u64(id.bytes, number * 0x9E3779B97F4A7C15u);
    id.bytes[KTH_ID_BYTES - 1] = kind;
    return id;
}

static struct kth_id some_job_id(struct commands *commands)
{
    if (commands->ids == 0 || percent(commands, 2)) return numbered_id(1u << 30, 1);
    uint64_t reach = commands->ids < ID_REACH ? commands->ids : ID_REACH;
    if (percent(commands, 20)) reach = commands->ids;
    return numbered_id(commands->ids - below(commands, reach), 1);
}

static struct kth_id some_session(struct commands *commands)
{
    if (percent(commands, 1)) return (struct kth_id){{0}};
    return numbered_id(1 + below(commands, SESSION_COUNT), 2);
}

static struct slice some_queue(struct commands *commands)
{
    if (percent(commands, 1)) return slice_text("not a name");
    if (percent(commands, 2)) return slice_text("never-used");
    return slice_text(queue_names[below(commands, QUEUE_COUNT)]);
}

static uint32_t some_lease_ms(struct commands *commands)
{
    if (percent(commands, 40)) return 0;
    if (percent(commands, 5)) {
        return (uint32_t)prng_edge(&commands->prng, KTH_LEASE_MS_MIN, KTH_LEASE_MS_MAX);
    }
    return (uint32_t)prng_between(&commands->prng, KTH_LEASE_MS_MIN, 8000);
}

static uint64_t some_delay_ms(struct commands *commands)
{
    if (percent(commands, 5)) return prng_edge(&commands->prng, 1, KTH_DELAY_MS_MAX);
    return prng_between(&commands->prng, 1, 9000);
}

static struct slice some_bytes(struct commands *commands, size_t size_max)
{
    static uint8_t bytes[2 * KTH_REASON_MAX];
    KTH_ASSERT(size_max <= sizeof bytes);
    size_t size = (size_t)below(commands, size_max + 1);
    if (percent(commands, 50)) size = (size_t)below(commands, 9);
    for (size_t i = 0; i < size; i++) {
        bytes[i] = (uint8_t)(i * 7 + size);
    }
    return slice_of(bytes, size);
}

/* Text with sequences of three bytes, so that a cut may fall into one. */
static struct slice some_reason(struct commands *commands)
{
    static uint8_t text[3 * KTH_REASON_MAX];
    if (percent(commands, 50)) return slice_text("the worker's process ended");
    size_t size = percent(commands, 10) ? KTH_REASON_MAX - 4 + (size_t)below(commands, 9)
                                        : (size_t)below(commands, 40);
    size_t at = (size_t)below(commands, 3);
    memset(text, 'x', sizeof text);
    for (; at + 3 <= size; at += 3) {
        memcpy(text + at, "\xE2\x82\xAC", 3);
    }
    return slice_of(text, size);
}

/* Few keys, so that they meet; with tags and meta before them now and then. */
static struct slice some_options(struct commands *commands)
{
    static struct buffer block;
    if (percent(commands, 50)) return slice_of(NULL, 0);
    buffer_release(&block);
    buffer_init(&block, KTH_OPTIONS_MAX);
    if (percent(commands, 50)) job_option_put(&block, JOB_OPTION_TAGS, slice_text("\2eu\1x"));
    if (percent(commands, 70)) {
        job_option_put(&block, JOB_OPTION_META,
                       slice_text(percent(commands, 80) ? MODEL_MESSAGE_META : "m"));
    }
    if (percent(commands, 60)) {
        static const char *const keys[] = {"k", "key", "another"};
        struct job_unique unique = {
            .key = slice_text(keys[below(commands, 3)]),
            .until = (uint8_t)(1 + below(commands, 3)),
            .replace = percent(commands, 30) ? 1 : 0,
        };
        if (unique.until == KTH_UNIQUE_SPAN) unique.span_ms = some_delay_ms(commands);
        if (percent(commands, 1)) unique.until = 4;
        job_unique_put(&block, &unique);
    }
    return buffer_slice(&block);
}

/* The same bytes, packed in one way or another. Valid for eight calls. */
static void pack_args(struct commands *commands, struct job_spec *spec)
{
    static uint8_t bytes[8][128];
    static unsigned next;
    uint8_t *at = bytes[next++ % 8];
    spec->args_raw = (uint32_t)(percent(commands, 90) ? 600 : 100000);
    struct slice block = packed_fill('x', spec->args_raw, 1 + (unsigned)below(commands, 3));
    if (block.size > sizeof bytes[0]) block.size = sizeof bytes[0]; /* cut */
    memcpy(at, block.data, block.size);
    spec->args = slice_of(at, block.size);
}

static struct slice some_task(struct commands *commands)
{
    static const char *const tasks[] = {"a", "b", "c", "d", "e", "f", "g", "work"};
    return slice_text(tasks[percent(commands, 30) ? 7 : below(commands, 8)]);
}

static void some_spec(struct commands *commands, struct job_spec *spec)
{
    *spec = (struct job_spec){
        .id = numbered_id(++commands->ids, 1),
        .queue = some_queue(commands),
        .worker = slice_text(percent(commands, 1) ? "" : "work"),
        .args = some_bytes(commands, 64),
        .priority = (uint16_t)(percent(commands, 30) ? prng_edge(&commands->prng, 0, 65534) : 5),
        .max_attempts = (uint16_t)(percent(commands, 80) ? below(commands, 5) : 50),
        .lease_ms = some_lease_ms(commands),
    };
    if (commands->mixes_tasks && spec->worker.size > 0) spec->worker = some_task(commands);
    if (percent(commands, 20)) {
        spec->schedule_at_ms = commands->wall_ms - 1 + below(commands, 3);
    } else if (percent(commands, 20)) {
        spec->schedule_at_ms = commands->wall_ms + some_delay_ms(commands);
    } else if (percent(commands, 5)) {
        spec->schedule_at_ms = prng_edge(&commands->prng, 0, KTH_TIME_MS_MAX);
    }
    if (percent(commands, 15)) spec->schedule_in_ms = some_delay_ms(commands);
    if (percent(commands, 10)) spec->args_raw = (uint32_t)below(commands, 130);
    if (percent(commands, 10)) pack_args(commands, spec);
}

/* Jobs to wait for, mostly one or two of the latest. Valid as long as commands_some_member()'s. */
static struct slice some_after(struct commands *commands)
{
    static uint8_t bytes[8][8 + KTH_AFTER_MAX * KTH_ID_BYTES];
    static unsigned next;
    struct kth_id ids[KTH_AFTER_MAX];
    struct buffer to;
    uint8_t *at = bytes[next++ % 8];
    size_t count = 1 + (size_t)below(commands, percent(commands, 3) ? KTH_AFTER_MAX : 3);
    for (size_t i = 0; i < count; i++) {
        ids[i] = some_job_id(commands);
    }
    buffer_init(&to, sizeof bytes[0]);
    job_after_put(&to, (uint8_t)below(commands, 3), ids, count);
    KTH_ASSERT(!to.failed);
    memcpy(at, to.data, to.size);
    struct slice options = slice_of(at, to.size);
    buffer_release(&to);
    return options;
}

/* Options of more kinds as one block: those of @more have the higher kinds. Valid for 32 calls. */
static struct slice joined(struct slice options, struct slice more)
{
    static uint8_t bytes[32][2048];
    static unsigned next;
    uint8_t *at = bytes[next++ % 32];
    KTH_ASSERT(options.size + more.size <= sizeof bytes[0]);
    if (options.size > 0) memcpy(at, options.data, options.size);
    if (more.size > 0) memcpy(at + options.size, more.data, more.size);
    return slice_of(at, options.size + more.size);
}

/* Adds a call time around the present time, so that either of two jobs can be the newer one. */
static void add_call_time(struct commands *commands, struct job_spec *spec)
{
    struct buffer option;
    uint64_t called_ms = commands->wall_ms + 1000 - below(commands, 20000);
    if (percent(commands, 10)) called_ms = prng_edge(&commands->prng, 1, KTH_TIME_MS_MAX);
    if (called_ms % 3 == 1) called_ms |= JOB_CALLED_DROP_DUPLICATE;
    buffer_init(&option, KTH_OPTIONS_MAX);
    job_called_at_put(&option, called_ms);
    spec->options = joined(spec->options, buffer_slice(&option));
    buffer_release(&option);
}

/* Who asked for the job: a space, a trace, or both. */
static void add_asker(struct commands *commands, struct job_spec *spec)
{
    static const char *const spaces[] = {"a*", "a", "b*"};
    struct buffer option;
    uint64_t both = below(commands, 3);
    const char *trace = percent(commands, 50) ? "00-a" : "00-b";
    buffer_init(&option, KTH_OPTIONS_MAX);
    if (both != 1) {
        job_option_put(&option, JOB_OPTION_NAMESPACE, slice_text(spaces[below(commands, 3)]));
    }
    if (both != 0) job_option_put(&option, JOB_OPTION_TRACE, slice_text(trace));
    spec->options = joined(spec->options, buffer_slice(&option));
    buffer_release(&option);
}

static void put_enqueue(struct commands *commands, const struct model *model, struct buffer *to)
{
    struct job_spec specs[8];
    uint16_t count = (uint16_t)(1 + (percent(commands, 20) ? below(commands, 8) : 0));
    struct slice options = some_options(commands); /* of some of them */
    for (uint16_t i = 0; i < count; i++) {
        some_spec(commands, &specs[i]);
        if (percent(commands, 80)) specs[i].options = options;
        if (percent(commands, 40)) {
            specs[i].options = joined(specs[i].options, commands_some_member(commands, model));
        }
        if (percent(commands, 20)) {
            specs[i].options = joined(specs[i].options, some_after(commands));
        }
        commands_add_rules(commands, model, &specs[i]);
        if (percent(commands, model->level >= 4 ? 25 : 1)) add_call_time(commands, &specs[i]);
        if (percent(commands, 20)) add_asker(commands, &specs[i]);
        if (percent(commands, 5)) specs[i].id = some_job_id(commands);
        if (i > 0 && percent(commands, 20)) {
            specs[i] = specs[i - 1];
            if (specs[i].args_raw == 600) pack_args(commands, &specs[i]);
            bool is_bare = job_options_content(specs[i].options).size == specs[i].options.size;
            if (is_bare && model->level >= 4) add_call_time(commands, &specs[i]);
        }
        if (percent(commands, 3)) specs[i].id = commands_some_own_id(commands, model);
        if (percent(commands, 1)) specs[i].id = (struct kth_id){{0}};
    }
    if (percent(commands, 10)) {
        commands_put_add(commands, model, &specs[0], to);
        return;
    }
    struct buffer command;
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_enqueue(&command, specs, percent(commands, 1) ? 0 : count);
    if (model->level >= 4 && count % 2 == 1) {
        command_raise_version(&command, COMMAND_VERSION_LEVEL_4);
    }
    buffer_put(to, command.data, command.size);
    buffer_release(&command);
}

static void put_claim(struct commands *commands, const struct model *model, struct buffer *to)
{
    struct command_claim claim = {
        .session = some_session(commands),
        .count_max = (uint32_t)prng_between(&commands->prng, 1, 4),
        .lease_ms = some_lease_ms(commands),
        .wait_ms = (uint32_t)below(commands, 2000),
        .queue_count = (uint16_t)(1 + below(commands, 3)),
    };
    if (percent(commands, 3)) claim.count_max = (uint32_t)prng_edge(&commands->prng, 1, 1000);
    if (percent(commands, 25)) {
        claim.prefetch = (uint16_t)prng_between(&commands->prng, 1, 6);
        if (percent(commands, 30)) claim.count_max = 0;
        if (percent(commands, 90)) claim.wait_ms = 0;
    }
    if (percent(commands, 1)) claim.queue_count = 0;
    for (uint16_t i = 0; i < claim.queue_count; i++) {
        claim.queues[i] = some_queue(commands);
    }
    for (uint16_t i = 0; i < claim.queue_count && percent(commands, 40); i++) {
        claim.weights[i] = (uint16_t)below(commands, 6);
        if (percent(commands, 1)) claim.weights[i] = KTH_WEIGHT_MAX + 1;
    }
    uint64_t highest = 0;
    for (unsigned i = 0; i < model->session_count; i++) {
        const struct model_session *session = &model->sessions[i];
        if (!session->open || !kth_id_equal(&session->row.id, &claim.session)) continue;
        for (unsigned j = 0; j < session->given_count; j++) {
            if (session->given[j] > highest) highest = session->given[j];
        }
    }
    claim.claim_no = highest + 1;
    claim.is_receive = percent(commands, 10);
    if (percent(commands, 15)) {
        uint64_t back =
            percent(commands, 50) ? below(commands, 4) : prng_edge(&commands->prng, 62, 65);
        claim.claim_no = highest > back ? highest - back : highest;
    } else if (percent(commands, 8)) {
        claim.claim_no += below(commands, 90);
    } else if (percent(commands, 1)) {
        claim.claim_no = prng_edge(&commands->prng, 1, UINT64_MAX);
    }
    struct buffer command;
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_claim(&command, &claim);
    if (percent(commands, 30)) command_raise_version(&command, (uint8_t)(2 + below(commands, 2)));
    if (model->level >= 10 && claim.claim_no % 3 != 0) command_want_occurrences(&command);
    buffer_put(to, command.data, command.size);
    buffer_release(&command);
}

/* A job that was or is leased, be it removed by now, and its token, most of the time. */
static void some_lease(struct commands *commands, const struct model *model, struct kth_id *id,
                       uint64_t *token)
{
    *id = some_job_id(commands);
    *token = below(commands, model->token + 2);
    unsigned start = model->job_count == 0 ? 0 : (unsigned)below(commands, model->job_count);
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[(start + i) % model->job_count];
        bool wanted = job->view.state == KTH_JOB_EXECUTING || percent(commands, 3);
        if (!wanted || job->view.token == 0) continue;
        *id = job->view.id;
        *token = job->view.token;
        break;
    }
    if (percent(commands, 6)) *token -= 1;
    if (percent(commands, 2)) *token = 0;
    if (percent(commands, 1)) *token = UINT64_MAX;
}

static void put_complete(struct commands *commands, const struct model *model, struct buffer *to)
{
    struct finish_item items[4];
    uint16_t count = (uint16_t)(1 + (percent(commands, 20) ? below(commands, 4) : 0));
    for (uint16_t i = 0; i < count; i++) {
        items[i] = (struct finish_item){.result = some_bytes(commands, 64)};
        some_lease(commands, model, &items[i].id, &items[i].token);
        if (i > 0 && percent(commands, 20)) items[i] = items[i - 1];
        if (percent(commands, 1)) items[i].id = (struct kth_id){{0}};
    }
    if (percent(commands, 25)) {
        items[0].id = percent(commands, 50) ? some_job_id(commands) : items[0].id;
        items[0].token = percent(commands, 50) ? 1 : items[0].token;
        command_encode_complete_late(to, items, count);
    } else {
        command_encode_complete(to, items, count);
    }
}

static void put_fail(struct commands *commands, const struct model *model, struct buffer *to)
{
    struct command_fail fail = {.reason = some_reason(commands)};
    some_lease(commands, model, &fail.id, &fail.token);
    switch (below(commands, 8)) {
    case 0: fail.flags = FAIL_PERMANENT; break;
    case 1: fail.flags = FAIL_CONFIRM_CANCEL; break;
    case 2:
        fail.flags = FAIL_RETRY_IN;
        fail.retry_in_ms = percent(commands, 30) ? 0 : some_delay_ms(commands);
        break;
    case 3:
        fail.flags = (uint8_t)below(commands, 9);
        if ((fail.flags & FAIL_RETRY_IN) != 0) fail.retry_in_ms = some_delay_ms(commands);
        break;
    default: break;
    }
    command_encode_fail(to, &fail);
}

static void put_leased_verb(struct commands *commands, const struct model *model, struct buffer *to)
{
    struct command_snooze snooze = {.delay_ms = some_delay_ms(commands)};
    some_lease(commands, model, &snooze.id, &snooze.token);
    struct command_release release = {.id = snooze.id, .token = snooze.token};
    struct command_extend extend = {
        .id = snooze.id,
        .token = snooze.token,
        .lease_ms = some_lease_ms(commands),
    };
    struct command_progress progress = {
        .id = snooze.id,
        .token = snooze.token,
        .percent = (uint8_t)below(commands, 101),
        .note = slice_text(percent(commands, 50) ? "" : "so far"),
    };
    if (percent(commands, 2)) progress.percent = 101;
    const struct command_checkpoint save = {snooze.id, snooze.token, below(commands, 8),
                                            slice_of("steps", (size_t)below(commands, 6))};
    switch (below(commands, 6)) {
    case 5:
    case 4: command_encode_checkpoint(to, &save); break;
    case 3: command_encode_progress(to, &progress); break;
    case 0:
        snooze.resets_attempts = save.number >= 4;
        if (percent(commands, model->level >= 10 ? 60 : 5)) {
            snooze.throttle = (uint8_t)below(commands, 3);
            snooze.reason = progress.note;
        }
        command_encode_snooze(to, &snooze);
        break;
    case 1: command_encode_release(to, &release); break;
    default:
        extend.is_visibility = !percent(commands, 50);
        command_encode_extend(to, &extend);
        break;
    }
}

static void put_cancel(struct commands *commands, const struct model *model, struct buffer *to)
{
    struct command_cancel cancel = {.id = some_job_id(commands)};
    uint64_t token;
    if (percent(commands, 60)) some_lease(commands, model, &cancel.id, &token);
    cancel.flags = percent(commands, 60) ? CANCEL_REQUEST : 0;
    if (percent(commands, 1)) cancel.flags = 2;
    command_encode_cancel(to, &cancel);
}

static void put_session(struct commands *commands, struct buffer *to)
{
    struct command_session_open open = {
        .session = some_session(commands),
        .name = slice_text(percent(commands, 1) ? "\x01" : "name"),
        .host = slice_text("host"),
        .pid = (uint32_t)below(commands, 3),
        .ttl_ms = (uint32_t)prng_between(&commands->prng, KTH_SESSION_TTL_MS_MIN, 12000),
    };
    struct command_session_end end = {.session = open.session};
    struct command_heartbeat heartbeat = {.session = open.session};
    struct command_session_wish wish = {.session = open.session};
    if (percent(commands, 5)) open.ttl_ms = 0;
    if (percent(commands, 15)) open.process = 1 + below(commands, 2);
    if (percent(commands, 10)) {
        open.name = slice_text("http");
        open.host = slice_of(NULL, 0);
        open.ttl_ms = KTH_SESSION_TTL_MS_MAX;
    }
    if (percent(commands, 30)) {
        open.version = 2;
        open.end = (uint8_t)below(commands, percent(commands, 3) ? 4 : 3);
    }
    wish.wish = (uint8_t)below(commands, percent(commands, 3) ? 4 : 3);
    switch (below(commands, 9)) {
    case 0: command_encode_session_end(to, &end); break;
    case 8: command_encode_session_wish(to, &wish); break;
    case 1:
    case 2: command_encode_heartbeat(to, &heartbeat); break;
    default: command_encode_session_open(to, &open); break;
    }
}

static void some_settings(struct commands *commands, struct kth_queue_settings *settings)
{
    *settings = (struct kth_queue_settings){
        .paused = percent(commands, 30) ? 1 : 0,
        .executing_max = percent(commands, 50) ? (uint32_t)below(commands, 4) : 0,
        .lease_ms = some_lease_ms(commands),
        .max_attempts = (uint16_t)below(commands, 4),
        .backoff = (uint8_t)below(commands, 3),
        .jitter_percent = (uint8_t)(percent(commands, 50) ? below(commands, 101) : 0),
        .backoff_base_ms = percent(commands, 30) ? 0 : some_delay_ms(commands),
        .backoff_cap_ms = percent(commands, 30) ? 0 : some_delay_ms(commands),
        .completed_ms = percent(commands, 50) ? 0 : some_delay_ms(commands),
        .cancelled_ms = percent(commands, 50) ? 0 : some_delay_ms(commands),
        .discarded_ms = percent(commands, 50) ? 0 : some_delay_ms(commands),
        .completed_count = (uint32_t)below(commands, 3),
        .cancelled_count = (uint32_t)below(commands, 3),
        .discarded_count = (uint32_t)below(commands, 3),
    };
    if (percent(commands, 20)) settings->backoff_base_ms = settings->backoff_cap_ms = 1;
    if (percent(commands, 50)) return;
    settings->rate_count = (uint32_t)(1 + below(commands, 7));
    settings->rate_period_ms = 1 + below(commands, 5000);
    if (percent(commands, 2)) settings->rate_count = KTH_RATE_COUNT_MAX + 1;
    if (percent(commands, 2)) settings->backoff = 3;
}

static void put_attributes(struct commands *commands, const struct model *model, struct buffer *to)
{
    struct command_queue_attributes set = {.queue = some_queue(commands),
                                           .parts = (uint8_t)below(commands, ATTRIBUTES_ALL + 1)};
    struct queue_attributes wanted = {
        .waiting_max = percent(commands, 30) ? (uint32_t)below(commands, 26) : 0,
        .data = some_bytes(commands, 2),
    };
    if (percent(commands, 70)) {
        wanted.dead_letter_after = (uint16_t)(1 + below(commands, 2));
        wanted.dead_letter_queue = some_queue(commands);
    }
    if (percent(commands, 60)) {
        wanted.data =
            slice_text(percent(commands, 50) ? "{\"retention_s\":3}" : "{\"retention_s\":40}");
    }
    queue_attributes_copy(&set.attributes, &wanted, set.parts);
    const struct model_queue *queue = model_queue_find(model, set.queue);
    if (percent(commands, 50)) {
        set.attributes.revision = QUEUE_REVISION_ANY;
    } else if (queue != NULL && percent(commands, 70)) {
        set.attributes.revision = queue->attributes.revision;
    }
    if (percent(commands, 20)) {
        some_settings(commands, &set.settings);
        set.mask = (uint32_t)below(commands, KTH_QUEUE_ALL);
        if (percent(commands, 50)) {
            set.kept = (uint16_t)(below(commands, UINT16_MAX) & queue_settings_parts(set.mask));
        }
    }
    command_encode_queue_attributes(to, &set);
}

static void put_queue(struct commands *commands, struct buffer *to)
{
    struct command_queue_set set = {.queue = some_queue(commands)};
    struct command_queue_name name = {.queue = set.queue};
    struct command_queue_purge purge = {
        .queue = set.queue,
        .state = (uint8_t)(1 + below(commands, 7)),
        .limit = (uint32_t)(1 + below(commands, 4)),
        .before_ms = percent(commands, 80) ? 0 : commands->wall_ms - below(commands, 9000),
        .order_max = percent(commands, 70) ? 0 : below(commands, 5000),
    };
    const struct command_queue_pause pause = {.queue = set.queue,
                                              .reason =
                                                  slice_text(purge.limit % 2 == 0 ? "why" : ""),
                                              .by = slice_text("ada")};
    switch (below(commands, 13)) {
    case 0:
    case 1: command_encode_queue_name(to, COMMAND_QUEUE_DELETE, &name); break;
    case 2: command_encode_queue_purge(to, &purge); break;
    case 3:
        if (percent(commands, 50)) purge.state = KTH_JOB_EXECUTING;
        purge.may_be_executing = true;
        purge.closes_queue = purge.limit % 2 != 0;
        command_encode_queue_purge(to, &purge);
        break;
    case 4: command_encode_queue_pause(to, &pause); break;
    case 5:
        command_encode_group_resume(
            to, &(struct command_group_resume){
                    .queue = percent(commands, 70) ? slice_text("default") : set.queue,
                    .group = commands_some_group(commands)});
        break;
    default:
        some_settings(commands, &set.settings);
        set.mask = (uint32_t)(1 + below(commands, KTH_QUEUE_ALL));
        if (percent(commands, 30)) { /* most of the time nothing is paused or limited */
            set.mask = KTH_QUEUE_PAUSED | KTH_QUEUE_EXECUTING_MAX | KTH_QUEUE_RATE;
            set.settings = (struct kth_queue_settings){.paused = 0};
        }
        if (percent(commands, 10)) set.mask = KTH_QUEUE_PAUSED;
        if (percent(commands, 1)) set.mask = 0;
        command_encode_queue_set(to, &set);
        break;
    }
}

/* What an operator does to single jobs. */
static void put_operate(struct commands *commands, struct buffer *to)
{
    struct command_retry retry = {.id = some_job_id(commands)};
    struct command_delete delete = {.id = retry.id};
    struct command_change change = {
        .id = retry.id,
        .mask = (uint8_t)below(commands, 8),
        .priority = (uint16_t)(percent(commands, 70) ? 5 : below(commands, 9)),
        .queue = some_queue(commands),
    };
    if (percent(commands, 60)) {
        change.schedule_at_ms = commands->wall_ms + some_delay_ms(commands);
    } else if (percent(commands, 50)) {
        change.schedule_at_ms = commands->wall_ms - below(commands, 3);
    }
    retry.flags = percent(commands, 30) ? RETRY_KEEP_ATTEMPTS : 0;
    struct command_dead dead = {
        .action = percent(commands, 70) ? DEAD_RETRY : DEAD_DELETE,
        .keep_attempts = percent(commands, 30),
        .limit = (uint32_t)(1 + below(commands, 4)),
        .order_max = percent(commands, 80) ? 0 : below(commands, 4000),
    };
    if (percent(commands, 40)) dead.filter.queue = some_queue(commands);
    if (percent(commands, 20)) dead.filter.error = slice_text("xx");
    if (percent(commands, 20)) dead.filter.worker = slice_text("work");
    if (percent(commands, 20)) dead.filter.from_ms = commands->wall_ms - below(commands, 9000);
    if (percent(commands, 20)) dead.filter.to_ms = commands->wall_ms - below(commands, 9000);
    if (percent(commands, 20)) dead.filter.group = commands_some_group(commands);
    if (percent(commands, 1)) dead.action = 3;
    struct command_rerun rerun = {.of = retry.id, .id = numbered_id(++commands->ids, 1)};
    if (percent(commands, 10)) rerun.id = some_job_id(commands);
    switch (below(commands, 10)) {
    case 8:
    case 9: command_encode_rerun(to, &rerun); break;
    case 6:
    case 7: command_encode_dead(to, &dead); break;
    case 0: command_encode_delete(to, &delete); break;
    case 1:
    case 2: command_encode_retry(to, &retry); break;
    case 3:
        change.resets_attempts = true;
        change.is_strict = change.priority % 2 == 0;
        command_encode_change(to, &change);
        break;
    case 4:
        change.is_postponement = true;
        command_encode_change(to, &change);
        break;
    default: command_encode_change(to, &change); break;
    }
}

static void put_actions(struct commands *commands, const struct model *model, struct buffer *to)
{
    struct buffer list;
    buffer_init(&list, KTH_COMMAND_BYTES_MAX);
    put_cancel(commands, model, &list);
    for (uint64_t left = below(commands, 8); left > 0; left--) {
        size_t at = list.size;
        put_operate(commands, &list);
        uint16_t type = command_type_peek(slice_of(list.data + at, list.size - at));
        if (!actions_allow(type) && percent(commands, 95)) list.size = at;
    }
    command_encode_actions(
        to, &(struct command_actions){(uint8_t)below(commands, 2), buffer_slice(&list)});
    buffer_release(&list);
}

/* Appends a corrupt command with valid framing. The model and the state machine must treat it
 * identically. */
static void damage(struct commands *commands, struct buffer *to, size_t begin)
{
    size_t size = to->size - begin;
    uint64_t changes = 1 + below(commands, 3);
    for (uint64_t i = 0; i < changes && size > COMMAND_HEADER_BYTES; i++) {
        size_t at = 4 + (size_t)below(commands, size - 4);
        to->data[begin + at] = (uint8_t)prng_u64(&commands->prng);
    }
}

static void put_command(struct commands *commands, const struct model *model, struct buffer *to)
{
    size_t begin = to->size;
    if (commands->last.size > 0 && percent(commands, 6)) {
        buffer_put(to, commands->last.data, commands->last.size); /* a client that asks again */
        return;
    }
    uint64_t choice = below(commands, 100);
    if (choice < 6) {
        commands_put_batch(commands, model, to);
    } else if (choice < 12) {
        commands_put_schedule(commands, model, to);
    } else if (choice < 29) {
        put_enqueue(commands, model, to);
    } else if (choice < 47) {
        put_claim(commands, model, to);
    } else if (choice < 57) {
        put_complete(commands, model, to);
    } else if (choice < 65) {
        put_fail(commands, model, to);
    } else if (choice < 74) {
        put_leased_verb(commands, model, to);
    } else if (choice < 80) {
        (choice < 78 ? put_cancel : put_actions)(commands, model, to);
    } else if (choice < 81) {
        put_attributes(commands, model, to);
    } else if (choice < 88) {
        put_session(commands, to);
    } else if (choice < 91) {
        put_queue(commands, to);
    } else if (choice < 94) {
        put_operate(commands, to);
    } else if (choice < 96) {
        commands_put_user(commands, to);
    } else if (choice == 96 && commands->wall_ms % 2 == 0) {
        const struct command_clock_lead lead = {commands->wall_ms + 8 * some_delay_ms(commands)};
        command_encode_clock_lead(to, &lead);
    } else if (choice < 98) {
        command_encode_tick(to);
    } else if (choice < 99 && percent(commands, 50)) {
        command_encode_level(to, &(struct command_level){.level = 1}); /* changes nothing */
    } else if (choice < 99) {
        uint64_t bytes =
            KTH_STATE_MAX_MIN + below(commands, 1u << 30); /* more than there ever are */
        command_encode_state_max(to, &(struct command_state_max){.bytes = bytes});
    } else {
        command_encode_query_plain(to, QUERY_STATS); /* has no place in a log */
    }
    if (percent(commands, 1)) damage(commands, to, begin);
    if (percent(commands, 20)) {
        buffer_clear(&commands->last);
        buffer_put(&commands->last, to->data + begin, to->size - begin);
    }
}

/* Crashes an executing job that is not a suspect yet, or else claims. Suspects keep running, so that they meet. */
static void put_crash(struct commands *commands, const struct model *model, struct buffer *to)
{
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        if (job->view.state != KTH_JOB_EXECUTING || job->crashes >= 2) continue;
        const struct command_fail crash = {.id = job->view.id,
                                           .token = job->view.token,
                                           .flags = FAIL_RETRY_IN,
                                           .reason = slice_text("session lost")};
        command_encode_fail(to, &crash);
        return;
    }
    put_claim(commands, model, to);
}

/* Redrives a waiting holder of an ordered group, which a random id rarely names. Otherwise adds any command. */
static void put_redrive(struct commands *commands, const struct model *model, struct buffer *to)
{
    for (unsigned i = model->job_count; i > 0; i--) {
        const struct model_job *job = model->jobs[i - 1];
        if (!job->holds || job->view.state == KTH_JOB_EXECUTING || percent(commands, 70)) continue;
        struct command_change change = {.id = job->view.id,
                                        .mask = CHANGE_QUEUE,
                                        .queue = some_queue(commands),
                                        .resets_attempts = true};
        change.is_strict = percent(commands, 50);
        command_encode_change(to, &change);
        return;
    }
    put_command(commands, model, to);
}

/* To the next thing that is due or one beside it, some steps on, or back. */
static uint64_t move_clock(struct commands *commands, uint64_t now, uint64_t due)
{
    if (percent(commands, 25) && due > now && due - now < 60000) {
        return due - 1 + below(commands, 3);
    }
    if (percent(commands, 2)) return now + below(commands, 100000);
    if (percent(commands, 10) && due > now && due - now < 5000000) return due;
    if (percent(commands, 2)) return now - below(commands, now < 5000 ? now + 1 : 5000);
    return now + below(commands, 400);
}

/* Declares tasks, or requeues the oldest executing job for lack of a handler. */
static void put_tasks(struct commands *commands, const struct model *model, struct buffer *to)
{
    static const char *const lists[] = {"",       "\1a",          "\1g",          "\4work",
                                        "\1b\1c", "\1a\1d\4work", "\1b\1e\1f\1z", "\1b\1a"};
    bool requeues = percent(commands, 50);
    for (unsigned i = 0; requeues && i < model->job_count; i++) {
        const struct kth_job *job = &model->jobs[i]->view;
        if (job->state != KTH_JOB_EXECUTING) continue;
        command_encode_snooze(to, &(struct command_snooze){.id = job->id,
                                                           .token = job->token,
                                                           .delay_ms = UNKNOWN_TASK_SNOOZE_MS});
        return;
    }
    struct command_session_tasks tasks = {.session = some_session(commands)};
    tasks.names = slice_text(lists[below(commands, sizeof lists / sizeof *lists)]);
    command_encode_session_tasks(to, &tasks);
}

void commands_entry(struct commands *commands, const struct model *model, struct buffer *entry)
{
    struct entry_header header = {.count = (uint32_t)below(commands, 7)};
    uint64_t due_ms = model_due_wall_ms(model);
    uint64_t schedule_ms = model_due_schedule_ms(model);
    if (schedule_ms > model->wall_ms && schedule_ms < due_ms) due_ms = schedule_ms;
    /* A workflow needs many commands within one retention period. */
    if (!commands->runs_workflows || percent(commands, 30)) {
        commands->wall_ms = move_clock(commands, commands->wall_ms, due_ms);
        commands->lease_ms = move_clock(commands, commands->lease_ms, model_due_lease_ms(model));
    }
    header.wall_ms = commands->wall_ms;
    header.lease_ms = commands->lease_ms;

    buffer_clear(entry);
    entry_encode_header(buffer_grow(entry, ENTRY_HEADER_BYTES), &header);
    for (uint32_t i = 0; i < header.count; i++) {
        if (model->level < commands->level) {
            command_encode_level(entry, &(struct command_level){.level = commands->level});
        } else if (commands->runs_workflows && percent(commands, 85)) {
            commands_put_workflow(commands, model, numbered_id(++commands->ids, 1), entry);
        } else if (commands->mixes_tasks && percent(commands, 8)) {
            put_tasks(commands, model, entry);
        } else if (commands->crashes_often && percent(commands, 50)) {
            put_crash(commands, model, entry);
        } else if (commands->contests_keys && percent(commands, 50)) {
            const struct slice queue = some_queue(commands);
            commands_put_key(commands, model, numbered_id(++commands->ids, 1), queue, entry);
        } else if (commands->redrives_often && percent(commands, 20)) {
            put_redrive(commands, model, entry);
        } else {
            put_command(commands, model, entry);
        }
    }
    if (percent(commands, 1)) put_u32(entry->data + 4, header.count + 1); /* one is missing */
    if (percent(commands, 1)) entry->data[below(commands, ENTRY_HEADER_BYTES)] ^= 0x80u;
    KTH_ASSERT(!entry->failed);
}
