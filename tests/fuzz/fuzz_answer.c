/* fuzz_answer.c - Fuzzes the client library with arbitrary responses from a node.
 *
 * The first byte selects the mode. In mode 0 the rest is a result, which is passed to the public
 * calls that expect its type; this file replaces the engine below them (shared_engine.h) and
 * reads everything that they return. In mode 1 the rest is frames {u8 type, u16 size, payload},
 * which get a valid header and checksum and arrive in pieces. In mode 2 it is a raw byte stream. */
#include <stdlib.h>
#include <string.h>

#include "client/lib/core/client.h"
#include "raft_fsm/base/bytes.h"
#include "rpc/client/protocol.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* ---- An engine whose every call is answered with `answer` ---- */

static struct result_header answer;

void shared_engine_init(struct shared_engine *share)
{
    (void)share;
}

bool shared_engine_drop(struct shared_engine *share)
{
    (void)share;
    return true;
}

void shared_engine_release(struct shared_engine *share)
{
    (void)share;
}

void shared_engine_lock(struct shared_engine *share)
{
    (void)share;
}

void shared_engine_unlock(struct shared_engine *share)
{
    (void)share;
}

void waiter_init(struct waiter *waiter)
{
    *waiter = (struct waiter){0};
}

void waiter_release(struct waiter *waiter)
{
    (void)waiter;
}

/* In memory of exactly its size: the sanitizer sees every read past the end. */
void shared_engine_submit(struct shared_engine *share, struct waiter *waiter, struct call *call)
{
    (void)share;
    call->state = CALL_DONE;
    call->status = answer.status;
    if (answer.status == KTH_OK && answer.body.size > 0) {
        call->answer = malloc(answer.body.size);
        if (call->answer == NULL) abort();
        memcpy(call->answer, answer.body.data, answer.body.size);
        call->body = slice_of(call->answer, answer.body.size);
    }
    call_list_add(&waiter->over, call);
}

struct call *shared_engine_take(struct shared_engine *share, struct waiter *waiter)
{
    struct call *call = waiter->over.first;
    (void)share;
    call_list_remove(&waiter->over, call);
    return call;
}

/* ---- Results, read through ---- */

static uint64_t sum; /* of all that was read: nothing is left out by the optimiser */

static void read_bytes(const void *data, size_t size)
{
    const uint8_t *bytes = data;
    for (size_t i = 0; i < size; i++) {
        sum += bytes[i];
    }
}

static void read_text(const char *text)
{
    if (text != NULL) read_bytes(text, strlen(text));
}

static void read_job(const struct kth_job *job)
{
    read_bytes(job->queue.data, job->queue.size);
    read_bytes(job->worker.data, job->worker.size);
    read_bytes(job->args.data, job->args.size);
    read_bytes(job->result.data, job->result.size);
    for (uint32_t i = 0; i < job->error_count; i++) {
        read_bytes(job->errors[i].reason.data, job->errors[i].reason.size);
    }
    for (uint32_t i = 0; i < job->history_count; i++) {
        read_text(kth_job_event_text(job->history[i].event));
    }
    read_text(kth_job_state_text(job->state));
}

static void ask_jobs(struct kth_client *client)
{
    struct kth_id id = {{1}};
    struct kth_job *job = NULL;
    struct kth_job_list *list = NULL;
    if (kth_get(client, &id, &job) == KTH_OK) read_job(job);
    kth_job_free(job);
    job = NULL;
    if (kth_wait(client, &id, 0, &job) == KTH_OK) read_job(job);
    kth_job_free(job);
    if (kth_list(client, "q", KTH_JOB_COMPLETED, 10, NULL, &list) == KTH_OK) {
        for (size_t i = 0; i < list->count; i++) {
            read_job(&list->jobs[i]);
        }
        read_text(list->cursor);
    }
    kth_job_list_free(list);
}

static void open_session(struct kth_client *client)
{
    client_session_clear(&client->sessions[0]);
    client->sessions[0] = (struct client_session){.id = {{1}}, .open = true, .claim_no = 1};
}

static void ask_claim(struct kth_client *client)
{
    struct kth_claimed_list *list = NULL;
    open_session(client);
    if (kth_claim(client, NULL, &list) == KTH_OK) {
        for (size_t i = 0; i < list->count; i++) {
            read_text(list->jobs[i].queue);
            read_text(list->jobs[i].worker);
            read_bytes(list->jobs[i].args, list->jobs[i].args_size + 1);
        }
    }
    kth_claimed_list_free(list);
}

static void ask_heartbeat(struct kth_client *client)
{
    struct kth_held_list *list = NULL;
    open_session(client);
    if (kth_heartbeat(client, &list) == KTH_OK) {
        read_bytes(list->leases, list->count * sizeof *list->leases);
    }
    kth_held_list_free(list);
}

static void ask_wish(struct kth_client *client)
{
    int wish = KTH_WISH_NONE;
    open_session(client);
    if (kth_wish(client, &wish) == KTH_OK) sum += (uint64_t)wish;
    if (kth_session_steer(client, &(struct kth_id){{1}}, KTH_WISH_QUIET, &wish) == KTH_OK) {
        sum += (uint64_t)wish;
    }
}

/* As many items as the answer says, so that it fits. */
static void ask_many(struct kth_client *client)
{
    struct kth_new_job jobs[8];
    struct kth_done done[8];
    size_t count = answer.body.size < 2 ? 1 : get_u16(answer.body.data) % 9u;
    memset(done, 0, sizeof done);
    for (size_t i = 0; i < count; i++) {
        kth_new_job_init(&jobs[i]);
        jobs[i].worker = "w";
    }
    (void)!kth_enqueue_many(client, jobs, count);
    for (size_t i = 0; i < count; i++) {
        read_text(jobs[i].error);
        read_text(kth_status_text(jobs[i].status));
    }
    (void)!kth_complete_many(client, done, count);
}

static void ask_queues(struct kth_client *client)
{
    struct kth_queue_info *info = NULL;
    struct kth_queue_list *list = NULL;
    struct kth_purge purge;
    struct kth_dead_run run;
    if (kth_queue(client, "q", &info) == KTH_OK) read_text(info->queue.name);
    kth_queue_info_free(info);
    if (kth_queues(client, 10, NULL, &list) == KTH_OK) {
        for (size_t i = 0; i < list->count; i++) {
            read_text(list->queues[i].name);
        }
        read_text(list->cursor);
    }
    kth_queue_list_free(list);
    kth_purge_init(&purge);
    purge.state = KTH_JOB_COMPLETED;
    (void)!kth_queue_purge(client, "q", &purge);
    kth_dead_run_init(&run);
    run.action = KTH_DEAD_RETRY;
    if (kth_dead_run(client, &run) == KTH_OK) read_bytes(run.cursor, run.cursor_size);
}

static void ask_events(struct kth_client *client)
{
    struct kth_events_options options;
    struct kth_event_list *list = NULL;
    kth_events_options_init(&options);
    if (kth_events(client, &options, &list) == KTH_OK) {
        for (size_t i = 0; i < list->count; i++) {
            read_text(list->events[i].queue);
        }
    }
    kth_event_list_free(list);
}

static void read_schedules(const struct kth_schedule_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct kth_schedule *schedule = &list->schedules[i];
        read_text(schedule->name);
        read_text(schedule->cron);
        read_text(schedule->zone);
        read_text(schedule->queue);
        read_text(schedule->worker);
        read_bytes(schedule->args.data, schedule->args.size);
        for (uint32_t j = 0; j < schedule->past_count; j++) {
            read_text(kth_schedule_outcome_text(schedule->past[j].outcome));
        }
    }
    read_text(list->cursor);
}

static void ask_schedules(struct kth_client *client)
{
    struct kth_schedule_list *list = NULL;
    struct kth_id id = {{1}};
    if (kth_schedules(client, 10, NULL, &list) == KTH_OK) read_schedules(list);
    kth_schedule_list_free(list);
    list = NULL;
    if (kth_schedule(client, "s", &list) == KTH_OK) read_schedules(list);
    kth_schedule_list_free(list);
    (void)!kth_schedule_run(client, "s", &id, NULL);
    (void)!kth_schedule_delete(client, "s");
}

static void ask_cluster(struct kth_client *client)
{
    struct kth_session_list *sessions = NULL;
    struct kth_member_list *members = NULL;
    struct kth_stats stats;
    if (kth_sessions(client, 10, NULL, &sessions) == KTH_OK) {
        for (size_t i = 0; i < sessions->count; i++) {
            read_text(sessions->sessions[i].name);
            read_text(sessions->sessions[i].host);
            sum += (uint64_t)kth_session_wish(sessions, i);
        }
        read_text(sessions->cursor);
    }
    kth_session_list_free(sessions);
    if (kth_cluster(client, &members) == KTH_OK) {
        for (size_t i = 0; i < members->count; i++) {
            read_text(members->members[i].peer_address);
            read_text(members->members[i].client_address);
            read_text(members->members[i].state);
        }
    }
    kth_member_list_free(members);
    if (kth_stats(client, &stats) == KTH_OK) sum += stats.digest;
    (void)!kth_cancel(client, &(struct kth_id){{1}}, false, NULL);
}

/* Every call gets it: an answer of another kind must be no more than one that cannot be read. */
static void ask_all(struct slice result)
{
    static struct kth_client *client;
    if (client == NULL && kth_client_open(NULL, &client, NULL) != KTH_OK) abort();
    if (result_decode(result, &answer) != KTH_OK) return;
    ask_jobs(client);
    ask_claim(client);
    ask_heartbeat(client);
    ask_wish(client);
    ask_many(client);
    ask_queues(client);
    ask_events(client);
    ask_schedules(client);
    ask_cluster(client);
}

/* ---- Connections ---- */

static void read_events(struct protocol *protocol)
{
    struct protocol_event event;
    while (protocol_next(protocol, &event)) {
        switch (event.type) {
        case PROTOCOL_RESULT: read_bytes(event.result.data, event.result.size); break;
        case PROTOCOL_WELCOME:
            read_bytes(event.welcome.leader_address.data, event.welcome.leader_address.size);
            break;
        case PROTOCOL_ERROR:
        case PROTOCOL_GOODBYE:
            read_bytes(event.error.text.data, event.error.text.size);
            read_bytes(event.error.leader_address.data, event.error.leader_address.size);
            break;
        case PROTOCOL_PONG: break;
        case PROTOCOL_BROKEN: read_text(event.why); return;
        }
    }
}

static void feed(struct slice bytes, size_t piece)
{
    struct protocol protocol;
    protocol_init(&protocol);
    protocol_hello(&protocol, "fuzz", "", slice_of(NULL, 0));
    for (size_t at = 0; at < bytes.size && !protocol.broken;) {
        size_t room = 0;
        uint8_t *to = protocol_read_buffer(&protocol, &room);
        if (to == NULL) abort();
        size_t part = bytes.size - at < piece ? bytes.size - at : piece;
        if (part > room) part = room;
        memcpy(to, bytes.data + at, part);
        protocol_received(&protocol, part);
        read_events(&protocol);
        at += part;
    }
    protocol_release(&protocol);
}

static void feed_frames(const uint8_t *data, size_t size)
{
    struct buffer stream;
    buffer_init(&stream, 1024u * 1024);
    for (size_t at = 1; at + 3 <= size;) {
        size_t payload = get_u16(data + at + 1);
        if (payload > size - at - 3) payload = size - at - 3;
        uint16_t type = (uint16_t)(1 + data[at] % FRAME_GOODBYE);
        if (payload > frame_payload_max(type)) payload = frame_payload_max(type);
        struct frame frame = {
            .type = type,
            .request_id = at % 3,
            .payload = slice_of(data + at + 3, payload),
        };
        frame_encode(&stream, &frame);
        at += 3 + payload;
    }
    if (!stream.failed) feed(buffer_slice(&stream), 1u + data[0]);
    buffer_release(&stream);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2) return 0;
    switch (data[0] % 3) {
    case 0: ask_all(slice_of(data + 1, size - 1)); break;
    case 1: feed_frames(data + 1, size - 1); break;
    default: feed(slice_of(data + 2, size - 2), 1u + data[1]); break;
    }
    return 0;
}
