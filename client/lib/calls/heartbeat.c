/* heartbeat.c - Sends the two kinds of keepalive for all of a handle's sessions. A heartbeat renews
 * a session's leases. A repeated open-session request fetches the operator's control request. */
#include <stdlib.h>

#include "client/lib/core/bypass.h"
#include "client/lib/core/lists.h"
#include "rpc/client/os.h"

struct beat {
    struct client_session *session;
    struct kth_id id; /* The session's id when the request was made. */
    uint64_t number;  /* The session's number when the request was made. */
    uint64_t sent_ms;
    const struct call *call;
    struct kth_held_list *list;
};

struct beats {
    size_t count;
    struct beat of[CLIENT_SESSIONS_MAX];
    struct call calls[CLIENT_SESSIONS_MAX];
};

/* Encodes the request for one session. */
typedef void encode_beat(const struct kth_client *client, const struct kth_id *session,
                         struct buffer *to);

/* Prepares one request for each open session, even if another thread is claiming with that session.
 * This is safe because a session's id and number do not change while it is open. */
static void begin_beats(struct kth_client *client, struct beats *beats, encode_beat *encode)
{
    shared_engine_lock(&client->engine);
    for (size_t i = 0; i < CLIENT_SESSIONS_MAX; i++) {
        struct client_session *session = &client->sessions[i];
        struct call *call = &beats->calls[beats->count];
        if (!session->open) continue;
        beats->of[beats->count++] = (struct beat){
            .session = session,
            .id = session->id,
            .number = session->number,
            .sent_ms = os_now_ms(),
            .call = call,
        };
        call_init(call, KTH_COMMAND_BYTES_MAX);
        encode(client, &session->id, &call->command);
    }
    shared_engine_unlock(&client->engine);
}

/* Records the request as the session's latest keepalive. */
static void note_beat(struct kth_client *client, const struct beat *beat)
{
    shared_engine_lock(&client->engine);
    client_session_record_keepalive(beat->session, &beat->id, beat->sent_ms);
    shared_engine_unlock(&client->engine);
}

static struct beats *beats_new(struct kth_client *client)
{
    struct beats *beats = calloc(1, sizeof *beats);
    if (beats == NULL) {
        (void)client_fail(client, KTH_ERR_NOMEM, "not enough memory for the request in the client");
    }
    return beats;
}

static void beats_free(struct beats *beats)
{
    for (size_t i = 0; i < beats->count; i++) {
        kth_held_list_free(beats->of[i].list);
        call_release(&beats->calls[i]);
    }
    free(beats);
}

/* ---- Heartbeats ---- */

static void encode_heartbeat(const struct kth_client *client, const struct kth_id *session,
                             struct buffer *to)
{
    (void)client;
    command_encode_heartbeat(to, &(struct command_heartbeat){.session = *session});
}

/* Releases orphaned leases, which the session holds although no claim returned their jobs (see
 * claimed_set.h). Skips a session with a claim in flight, because that claim may still return those
 * jobs. If @has_orphans is not NULL, sets it instead of releasing the leases. */
static void release_orphans(struct kth_client *client, struct beat *beat, uint64_t deadline_ms,
                            _Atomic bool *has_orphans)
{
    struct client_session *session = beat->session;
    size_t known = beat->list->count;
    shared_engine_lock(&client->engine);
    if (kth_id_equal(&session->id, &beat->id)) {
        known = claimed_set_reconcile(&session->claimed_jobs, beat->list, beat->sent_ms);
    }
    bool mine = !session->busy && known < beat->list->count;
    session->may_have_orphans = session->busy && known < beat->list->count;
    if (mine && has_orphans != NULL) {
        atomic_store(has_orphans, true);
        mine = false;
    }
    if (mine) session->busy = true;
    shared_engine_unlock(&client->engine);
    if (!mine) return;
    client_end_leases(client, beat->list->leases + known, beat->list->count - known, NULL,
                      deadline_ms);
    beat->list->count = known;
    client_session_release(client, session);
}

/* Processes the heartbeat responses and resets the sessions that have ended. Returns true if all
 * sessions have ended. */
static bool take_beats(struct kth_client *client, struct beats *beats, enum kth_status *status)
{
    size_t ended = 0;
    for (size_t i = 0; i < beats->count; i++) {
        struct beat *beat = &beats->of[i];
        if (beat->call->status == KTH_ERR_SESSION) {
            ended++;
            client_session_ended(client, beat->session, &beat->id);
        } else if (*status != KTH_OK) {
            continue;
        } else if (beat->call->status != KTH_OK) {
            *status = client_fail(client, beat->call->status, "%s", beat->call->message);
        } else {
            note_beat(client, beat);
            *status =
                client_decode_status(client, list_read(beat->call->body, &list_held, &beat->list),
                                     list_held.what, list_held.allocation);
        }
    }
    return ended == beats->count;
}

/* Merges the leases of all sessions into one list. If there is only one list to merge, returns that
 * list without copying it. */
static enum kth_status join_lists(struct kth_client *client, struct beats *beats,
                                  struct kth_held_list **list_out)
{
    size_t held = 0;
    if (beats->count == 1) {
        *list_out = beats->of[0].list;
        beats->of[0].list = NULL;
        return KTH_OK;
    }
    for (size_t i = 0; i < beats->count; i++) {
        if (beats->of[i].list != NULL) held += beats->of[i].list->count;
    }
    struct kth_held_list *list = malloc(sizeof *list + held * sizeof(struct kth_held));
    if (list == NULL) {
        return client_fail(client, KTH_ERR_NOMEM,
                           "not enough memory for the list of leases in the client");
    }
    list->count = 0;
    list->leases = (struct kth_held *)(list + 1);
    for (size_t i = 0; i < beats->count; i++) {
        const struct kth_held_list *part = beats->of[i].list;
        for (size_t j = 0; part != NULL && j < part->count; j++) {
            list->leases[list->count++] = part->leases[j];
        }
    }
    *list_out = list;
    return KTH_OK;
}

/* Prepares the heartbeats, after opening a session if the handle has none. */
static enum kth_status begin_heartbeats(struct kth_client *client, struct beats *beats,
                                        uint64_t deadline_ms)
{
    begin_beats(client, beats, encode_heartbeat);
    if (beats->count > 0) return KTH_OK;
    struct client_session *session = client_session_acquire(client, deadline_ms);
    if (session == NULL) {
        return client_fail(client, KTH_ERR_TIMEOUT,
                           "timed out because 64 other threads are claiming jobs with this client, "
                           "which is the limit");
    }
    enum kth_status status = client_session_open(client, session, deadline_ms);
    client_session_release(client, session);
    if (status != KTH_OK) return status;
    begin_beats(client, beats, encode_heartbeat);
    if (beats->count > 0) return KTH_OK;
    return client_fail(client, KTH_ERR_SESSION,
                       "the session has ended, so its leases are gone; "
                       "claim again to start a new session");
}

enum kth_status client_heartbeat_run(struct kth_client *client, _Atomic bool *has_orphans,
                                     struct kth_held_list **list_out)
{
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (list_out == NULL) return client_fail(client, KTH_ERR_MISUSE, "list_out is NULL");
    struct beats *beats = beats_new(client);
    if (beats == NULL) return KTH_ERR_NOMEM;
    uint64_t deadline_ms = client_deadline_ms(client, 0);
    enum kth_status status = begin_heartbeats(client, beats, deadline_ms);
    if (has_orphans != NULL && beats->count == 1) { /* The caller is a worker. */
        bypass_run(client, beats->calls, deadline_ms);
    } else {
        client_run_all(client, beats->calls, beats->count, deadline_ms);
    }
    if (status == KTH_OK && take_beats(client, beats, &status)) {
        status = client_fail(client, KTH_ERR_SESSION, "%s", beats->calls[0].message);
    }
    for (size_t i = 0; i < beats->count; i++) {
        struct beat *beat = &beats->of[i];
        if (beat->list != NULL) release_orphans(client, beat, deadline_ms, has_orphans);
    }
    if (status == KTH_OK) status = join_lists(client, beats, list_out);
    beats_free(beats);
    return status;
}

enum kth_status kth_heartbeat(struct kth_client *client, struct kth_held_list **list_out)
{
    return client_heartbeat_run(client, NULL, list_out);
}

/* ---- Control requests ---- */

static_assert((int)KTH_WISH_QUIET == (int)SESSION_WISH_QUIET,
              "public and internal values must match");
static_assert((int)KTH_WISH_STOP == (int)SESSION_WISH_STOP,
              "public and internal values must match");

static void encode_opening(const struct kth_client *client, const struct kth_id *session,
                           struct buffer *to)
{
    client_open_encode(client->name, client->session_ttl_ms, session, SESSION_OPEN_VERSION, to);
}

/* Processes the response to reopening a session. A changed session number means that the session
 * had expired and this request recreated it. */
static enum kth_status take_wish(struct kth_client *client, const struct beat *beat, int *wish)
{
    struct session_opened opened;
    if (beat->call->status != KTH_OK) {
        return client_fail(client, beat->call->status, "%s", beat->call->message);
    }
    if (session_opened_decode(beat->call->body, SESSION_OPEN_VERSION, &opened) != KTH_OK) {
        return client_fail_format(client, "an open-session request");
    }
    if (opened.number != beat->number) {
        client_session_ended(client, beat->session, &beat->id);
        return client_fail(
            client, KTH_ERR_SESSION,
            "the session has ended, so its leases are gone; claim again to start a new session");
    }
    note_beat(client, beat);
    if (opened.wish > *wish) *wish = opened.wish;
    return KTH_OK;
}

enum kth_status client_wish(struct kth_client *client, int *wish_out, bool *heard_out)
{
    enum kth_status status = KTH_OK;
    int wish = KTH_WISH_NONE;
    struct beats *beats = beats_new(client);
    if (beats == NULL) return KTH_ERR_NOMEM;
    begin_beats(client, beats, encode_opening);
    bool heard = beats->count > 0;
    client_run_all(client, beats->calls, beats->count, client_deadline_ms(client, 0));
    for (size_t i = 0; i < beats->count; i++) {
        enum kth_status one = take_wish(client, &beats->of[i], &wish);
        if (one != KTH_OK) status = one;
    }
    beats_free(beats);
    if (status != KTH_OK) return status;
    *wish_out = wish;
    *heard_out = heard;
    return KTH_OK;
}

enum kth_status kth_wish(struct kth_client *client, int *wish_out)
{
    bool heard = false;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (wish_out == NULL) return client_fail(client, KTH_ERR_MISUSE, "wish_out is NULL");
    return client_wish(client, wish_out, &heard);
}
