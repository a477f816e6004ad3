/* client.c - Opens and closes the blocking handle, and implements the helpers of its calls. */
#include "client/lib/core/client.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "raft_fsm/base/text.h"
#include "rpc/client/new_id.h"
#include "rpc/client/os.h"
#include "rpc/client/values/safe_text.h"
#include "rpc/client/values/variable.h"

#define TIMEOUT_MS_DEFAULT         30000u
#define TIMEOUT_MS_MAX             (24u * 60 * 60 * 1000)
#define CONNECT_TIMEOUT_MS_DEFAULT 2000u
#define WAIT_SLACK_MS              50u
#define NODES_DEFAULT              "127.0.0.1:7600"
#define NODES_VARIABLE             "KATHIKON_NODES"

/* Error message of a failed kth_client_open(), which has no handle to store the message in. */
static thread_local char open_error[ENDPOINTS_WHY_SIZE + 64];

/* This thread's last error message, and the number of the handle that it belongs to. */
static thread_local struct {
    uint64_t client;
    char message[CLIENT_ERROR_SIZE];
} last_error;

static atomic_uint_fast64_t client_count;

void kth_client_options_init(struct kth_client_options *options)
{
    if (options == NULL) return;
    *options = (struct kth_client_options){
        .size = sizeof *options,
        .timeout_ms = TIMEOUT_MS_DEFAULT,
        .connect_timeout_ms = CONNECT_TIMEOUT_MS_DEFAULT,
    };
}

static enum kth_status open_fail(enum kth_status status, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static enum kth_status open_fail(enum kth_status status, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(open_error, sizeof open_error, format, arguments);
    va_end(arguments);
    return status;
}

static uint32_t value_or(uint32_t value, uint32_t otherwise, uint32_t most)
{
    if (value == 0) return otherwise;
    return value < most ? value : most;
}

static void set_name(struct kth_client *client, const char *name)
{
    struct slice text = slice_text(name != NULL ? name : program_invocation_short_name);
    if (text.size == 0 || !text_is_printable_utf8(text)) text = slice_text("libkathikon");
    safe_text_set(client->name, sizeof client->name, text, "libkathikon");
}

/* Sets *@value_out to a copy of @option, or else of the environment @variable, or to NULL if the
 * result is empty. The caller must free the copy. */
static enum kth_status option_or(const char *option, const char *variable, char **value_out,
                                 struct error *err)
{
    if (option == NULL) return variable_read(variable, value_out, err);
    *value_out = option[0] == '\0' ? NULL : strdup(option);
    if (option[0] == '\0' || *value_out != NULL) return KTH_OK;
    return error_set(err, KTH_ERR_NOMEM, "not enough memory for the client's options");
}

static enum kth_status open_tls(const struct kth_client_options *options, struct tls **tls_out)
{
    struct error err = {.status = KTH_OK};
    char *ca = NULL;
    char *cert = NULL;
    char *key = NULL;
    enum kth_status status = option_or(options->tls_ca, "KATHIKON_TLS_CA", &ca, &err);
    if (status == KTH_OK) status = option_or(options->tls_cert, "KATHIKON_TLS_CERT", &cert, &err);
    if (status == KTH_OK) status = option_or(options->tls_key, "KATHIKON_TLS_KEY", &key, &err);
    if (status == KTH_OK && ((cert == NULL) != (key == NULL) || (cert != NULL && ca == NULL))) {
        status = error_set(&err, KTH_ERR_INVALID,
                           "tls_cert and tls_key must be set together, and require tls_ca");
    }
    if (status == KTH_OK && ca != NULL) {
        const struct tls_files files = {.ca = ca, .cert = cert, .key = key};
        status = tls_new(&files, tls_out, &err);
    }
    free(ca);
    free(cert);
    free(key);
    return status == KTH_OK ? KTH_OK : open_fail(status, "%s", err.text);
}

static enum kth_status open_nodes(const char *option, struct endpoints *endpoints_out)
{
    char why[ENDPOINTS_WHY_SIZE];
    struct error err = {.status = KTH_OK};
    char *nodes = NULL;
    uint64_t seed = 0;
    enum kth_status status = option_or(option, NODES_VARIABLE, &nodes, &err);
    if (status != KTH_OK) return open_fail(status, "%s", err.text);
    os_random_fill(&seed, sizeof seed);
    status = endpoints_parse(nodes == NULL ? NODES_DEFAULT : nodes, seed, endpoints_out, why);
    free(nodes);
    if (status == KTH_OK) return KTH_OK;
    return open_fail(status, "%s%s", why, option != NULL ? "" : " (from " NODES_VARIABLE ")");
}

enum kth_status kth_client_open(const struct kth_client_options *options,
                                struct kth_client **client_out, const char **error_out)
{
    struct kth_client_options defaults;
    open_error[0] = '\0';
    if (error_out != NULL) *error_out = open_error;
    if (client_out == NULL) return open_fail(KTH_ERR_MISUSE, "client_out is NULL");
    kth_client_options_init(&defaults);
    if (options == NULL) options = &defaults;
    if (options->size != sizeof *options) {
        return open_fail(KTH_ERR_MISUSE,
                         "options.size is %zu: call kth_client_options_init() first",
                         options->size);
    }
    struct kth_client *client = calloc(1, sizeof *client);
    if (client == NULL) return open_fail(KTH_ERR_NOMEM, "not enough memory for a client object");
    enum kth_status status = open_nodes(options->nodes, &client->engine.calls.endpoints);
    if (status == KTH_OK) status = open_tls(options, &client->tls);
    if (status == KTH_OK) {
        struct error err = {.status = KTH_OK};
        status = credential_init(&client->credential, &err);
        if (status != KTH_OK) (void)open_fail(status, "%s", err.text);
    }
    if (status != KTH_OK) {
        tls_free(client->tls);
        free(client);
        return status;
    }
    client->timeout_ms_default = value_or(options->timeout_ms, TIMEOUT_MS_DEFAULT, TIMEOUT_MS_MAX);
    client->timeout_ms = client->timeout_ms_default;
    client->session_ttl_ms = options->session_ttl_ms;
    set_name(client, options->name);
    call_engine_init(
        &client->engine.calls, client->name,
        value_or(options->connect_timeout_ms, CONNECT_TIMEOUT_MS_DEFAULT, TIMEOUT_MS_MAX));
    client->engine.calls.dial.program = CLIENT_PROGRAM;
    client->engine.calls.dial.tls = client->tls;
    client->engine.calls.dial.get_token = credential_get;
    client->engine.calls.dial.token_context = &client->credential;
    client->number = atomic_fetch_add(&client_count, 1) + 1;
    shared_engine_init(&client->engine);
    *client_out = client;
    return KTH_OK;
}

/* Ends all sessions concurrently, so that one missing response does not delay the others. */
static void end_sessions(struct kth_client *client, uint32_t timeout_ms)
{
    size_t count = 0;
    struct call *calls = timeout_ms > 0 ? calloc(CLIENT_SESSIONS_MAX, sizeof *calls) : NULL;
    if (calls == NULL) return;
    for (size_t i = 0; i < CLIENT_SESSIONS_MAX; i++) {
        struct command_session_end end = {.session = client->sessions[i].id};
        if (!client_session_is_known(&client->sessions[i])) continue;
        call_init(&calls[count], KTH_COMMAND_BYTES_MAX);
        command_encode_session_end(&calls[count++].command, &end);
    }
    client_run_all(client, calls, count, os_now_ms() + timeout_ms);
    while (count > 0) {
        call_release(&calls[--count]);
    }
    free(calls);
}

void kth_client_close(struct kth_client *client, uint32_t timeout_ms)
{
    if (client == NULL) return;
    if (fork_guard_is_foreign(&client->fork_guard)) {
        /* If a thread of the parent held the lock during fork(), the handle may be inconsistent.
         * Leak the handle instead of freeing it. */
        if (!shared_engine_drop(&client->engine)) return;
    } else {
        end_sessions(client, timeout_ms);
        shared_engine_release(&client->engine);
    }
    for (size_t i = 0; i < CLIENT_SESSIONS_MAX; i++) {
        client_session_clear(&client->sessions[i]);
    }
    tls_free(client->tls);
    credential_release(&client->credential);
    if (client->spool_fallback.is_set) (void)close(client->spool_fallback.folder);
    while (client->refills != NULL) {
        struct refill *refill = client->refills;
        client->refills = refill->next;
        free(refill);
    }
    free(client);
}

const char *kth_client_error(const struct kth_client *client)
{
    if (client == NULL) return "the client is NULL";
    return last_error.client == client->number ? last_error.message : "";
}

void kth_client_set_timeout(struct kth_client *client, uint32_t timeout_ms)
{
    if (client == NULL) return;
    client->timeout_ms = value_or(timeout_ms, client->timeout_ms_default, TIMEOUT_MS_MAX);
}

void kth_client_set_stale(struct kth_client *client, bool stale)
{
    if (client != NULL) client->stale = stale;
}

void kth_id_new(struct kth_id *id_out)
{
    if (id_out != NULL) new_id(id_out);
}

/* ---- Shared by the public calls ---- */

bool fork_guard_enter(struct fork_guard *fork_guard)
{
    uint_fast64_t now = os_fork_generation();
    uint_fast64_t before = atomic_load_explicit(&fork_guard->generation, memory_order_relaxed);
    if (before == 0 && atomic_compare_exchange_strong(&fork_guard->generation, &before, now)) {
        return true;
    }
    return before == now;
}

bool fork_guard_is_foreign(const struct fork_guard *fork_guard)
{
    uint_fast64_t generation = atomic_load(&fork_guard->generation);
    return generation != 0 && generation != os_fork_generation();
}

uint64_t client_deadline_ms(const struct kth_client *client, uint32_t wait_ms)
{
    return os_now_ms() + client->timeout_ms + wait_ms;
}

bool client_begin(struct kth_client *client)
{
    if (client == NULL) return false;
    last_error.client = client->number;
    last_error.message[0] = '\0';
    if (fork_guard_enter(&client->fork_guard)) return true;
    (void)client_fail(client, KTH_ERR_MISUSE, FORK_GUARD_ERROR);
    return false;
}

enum kth_status client_fail(struct kth_client *client, enum kth_status status, const char *format,
                            ...)
{
    va_list arguments;
    va_start(arguments, format);
    last_error.client = client->number;
    (void)vsnprintf(last_error.message, sizeof last_error.message, format, arguments);
    va_end(arguments);
    return status;
}

void client_run_all(struct kth_client *client, struct call *calls, size_t count,
                    uint64_t deadline_ms)
{
    struct waiter waiter;
    waiter_init(&waiter);
    for (size_t i = 0; i < count; i++) {
        calls[i].deadline_ms = deadline_ms;
        shared_engine_submit(&client->engine, &waiter, &calls[i]);
    }
    for (size_t i = 0; i < count; i++) {
        (void)shared_engine_take(&client->engine, &waiter);
    }
    waiter_release(&waiter);
}

enum kth_status client_run(struct kth_client *client, struct call *call, uint64_t deadline_ms)
{
    client_run_all(client, call, 1, deadline_ms);
    if (call->status == KTH_OK) return KTH_OK;
    return client_fail(client, call->status, "%s", call->message);
}

enum kth_status client_request(struct kth_client *client, struct call *call)
{
    return client_run(client, call, client_deadline_ms(client, 0));
}

enum kth_status client_request_and_release(struct kth_client *client, struct call *call)
{
    enum kth_status status = client_request(client, call);
    call_release(call);
    return status;
}

void client_query(const struct kth_client *client, struct call *call)
{
    call_init(call, KTH_COMMAND_BYTES_MAX);
    call->stale = client->stale;
    call->accepts_hidden = client->accepts_hidden;
    call->wants_links = client->wants_links;
}

enum kth_status client_fail_format(struct kth_client *client, const char *what)
{
    return client_fail(client, KTH_ERR_FORMAT, "cannot decode the node's response to %s", what);
}

enum kth_status client_decode_status(struct kth_client *client, enum kth_status status,
                                     const char *what, const char *allocation)
{
    if (status == KTH_ERR_FORMAT) return client_fail_format(client, what);
    if (status == KTH_ERR_NOMEM) {
        return client_fail(client, status,
                           "in the client process, there is not enough memory for %s", allocation);
    }
    return status;
}

static uint64_t process_seed;

static void choose_process_seed(void)
{
    os_random_fill(&process_seed, sizeof process_seed);
}

/* Returns the random, nonzero id of this process. The pid gives a forked child another id. */
static uint64_t process_id(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, choose_process_seed);
    return (process_seed ^ (uint64_t)getpid()) | UINT64_C(1) << 63;
}

void client_open_encode(const char *name, uint32_t ttl_ms, const struct kth_id *session,
                        uint8_t version, struct buffer *to)
{
    char host[HOST_NAME_MAX + 1] = "";
    struct slice host_text;
    (void)gethostname(host, sizeof host - 1);
    host_text = slice_text(host);
    host_text.size = text_cut(host_text, KTH_SESSION_NAME_MAX);
    if (!text_is_printable_utf8(host_text)) host_text.size = 0;
    struct command_session_open open = {
        .session = *session,
        .name = slice_text(name),
        .host = host_text,
        .pid = (uint32_t)getpid(),
        .process = process_id(),
        .ttl_ms = ttl_ms,
        .version = version,
    };
    command_encode_session_open(to, &open);
}

void client_session_encode(const char *name, uint32_t ttl_ms, struct client_session *session,
                           struct buffer *to)
{
    if (kth_id_is_zero(&session->id)) {
        os_random_fill(session->id.bytes, sizeof session->id.bytes);
        session->id.bytes[0] |= 1; /* Ensures a nonzero id. */
        session->claim_no = 1;
    }
    client_open_encode(name, ttl_ms, &session->id, COMMAND_VERSION, to);
}

/* Returns a free session, or NULL if all are busy. The caller holds the lock. */
static struct client_session *find_free_session(struct kth_client *client)
{
    struct client_session *found = NULL;
    for (size_t i = 0; i < CLIENT_SESSIONS_MAX; i++) {
        struct client_session *session = &client->sessions[i];
        if (session->busy) continue;
        if (session->in_doubt) return session;
        if (found == NULL) found = session;
    }
    return found;
}

struct client_session *client_session_acquire(struct kth_client *client, uint64_t deadline_ms)
{
    struct client_session *found = NULL;
    int cancel = 0;
    (void)pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel); /* See shared_engine.c. */
    shared_engine_lock(&client->engine);
    while (found == NULL) {
        found = find_free_session(client);
        if (found != NULL || os_now_ms() >= deadline_ms) break;
        const struct timespec until = os_time_of(deadline_ms);
        (void)pthread_cond_clockwait(&client->engine.session_freed, &client->engine.lock,
                                     CLOCK_MONOTONIC, &until);
    }
    if (found != NULL) found->busy = true;
    shared_engine_unlock(&client->engine);
    (void)pthread_setcancelstate(cancel, NULL);
    return found;
}

void client_session_release(struct kth_client *client, struct client_session *session)
{
    shared_engine_lock(&client->engine);
    session->busy = false;
    (void)pthread_cond_signal(&client->engine.session_freed);
    shared_engine_unlock(&client->engine);
}

uint32_t client_keepalive_ms(uint32_t ttl_ms)
{
    return (ttl_ms == 0 ? KTH_SESSION_TTL_MS_DEFAULT : ttl_ms) / 3;
}

bool client_session_is_fresh(const struct client_session *session, uint32_t ttl_ms, uint64_t now_ms)
{
    return session->open && now_ms < session->keepalive_ms + client_keepalive_ms(ttl_ms);
}

void client_session_claimed(struct client_session *session, enum kth_status status,
                            const struct kth_claimed_list *list)
{
    if (status == KTH_ERR_UNKNOWN || status == KTH_ERR_FORMAT || status == KTH_ERR_NOMEM) {
        session->in_doubt = true;
    }
    if (status != KTH_OK || list == NULL) return;
    session->claim_no++;
    session->in_doubt = false;
    claimed_set_add(&session->claimed_jobs, list, os_now_ms());
}

bool client_session_opened(struct client_session *session, struct slice answer, uint64_t sent_ms)
{
    uint64_t number = answer.size >= 8 ? get_u64(answer.data) : 0;
    bool had_ended = session->open && number != session->number;
    session->open = true;
    session->number = number;
    session->keepalive_ms = sent_ms;
    return !had_ended;
}

void client_session_record_keepalive(struct client_session *session, const struct kth_id *id,
                                     uint64_t sent_ms)
{
    if (session->open && kth_id_equal(&session->id, id)) session->keepalive_ms = sent_ms;
}

uint64_t client_wait_interval_end_ms(uint32_t ttl_ms, uint64_t now_ms, uint64_t until_ms)
{
    uint64_t piece_ms = now_ms + client_keepalive_ms(ttl_ms);
    return piece_ms < until_ms ? piece_ms : until_ms;
}

/* If the node responded before the interval ended, the claim is not repeated. Repeating it would be
 * a busy loop against a node that always responds immediately. */
bool client_should_wait_again(bool repeated, uint64_t piece_ms, uint64_t now_ms, uint64_t until_ms)
{
    if (repeated) return now_ms < until_ms;
    return piece_ms < until_ms && now_ms + WAIT_SLACK_MS >= piece_ms;
}

enum kth_status client_session_open(struct kth_client *client, struct client_session *session,
                                    uint64_t deadline_ms)
{
    struct call call;
    uint64_t now_ms = os_now_ms();
    if (client_session_is_fresh(session, client->session_ttl_ms, now_ms)) return KTH_OK;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    client_session_encode(client->name, client->session_ttl_ms, session, &call.command);
    enum kth_status status = client_run(client, &call, deadline_ms);
    if (status == KTH_OK) {
        shared_engine_lock(&client->engine);
        bool same = client_session_opened(session, call.body, now_ms);
        shared_engine_unlock(&client->engine);
        if (!same) {
            status = client_fail(client, KTH_ERR_SESSION,
                                 "the session has ended, so its leases are gone; claim again to "
                                 "start a new session");
            client_session_forget(client, session);
        }
    } else {
        shared_engine_lock(&client->engine);
        client_session_claimed(session, status, NULL);
        shared_engine_unlock(&client->engine);
    }
    call_release(&call);
    return status;
}

void client_session_clear(struct client_session *session)
{
    claimed_set_release(&session->claimed_jobs);
    *session = (struct client_session){0};
}

bool client_session_is_known(const struct client_session *session)
{
    return session->open || session->in_doubt;
}

void client_session_forget(struct kth_client *client, struct client_session *session)
{
    shared_engine_lock(&client->engine);
    client_session_clear(session);
    session->busy = true;
    shared_engine_unlock(&client->engine);
}

void client_session_ended(struct kth_client *client, struct client_session *session,
                          const struct kth_id *id)
{
    shared_engine_lock(&client->engine);
    if (!session->busy && kth_id_equal(&session->id, id)) client_session_clear(session);
    shared_engine_unlock(&client->engine);
}
