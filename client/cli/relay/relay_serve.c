#include "client/cli/relay/relay_serve.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "client/cli/output.h"
#include "client/cli/relay/relay_cluster.h"
#include "client/cli/relay/relay_watermark.h"
#include "rpc/client/os.h"

#define BACKOFF_MS_MIN 50u /* Initial backoff after a failure. It doubles each time. */
#define BACKOFF_MS_MAX 2000u
#define STEP_MS        250u /* Sleep in steps of this length, to notice signals. */
#define HELD_POLL_MS   100u /* Minimum poll interval while each poll must skip held rows. */
#define BEHIND_S       60u
/* A healthy relay finds every committed row within this time, even if the row's transaction was
 * slow. */
#define LATE_MS (RELAY_FULL_SCAN_MS + 1000u)

struct relay {
    const struct relay_source *source;
    uint64_t busy_ms;    /* When the relay last saw a row. */
    uint64_t logged_ms;  /* When the relay last logged its counts. */
    uint64_t backoff_ms; /* Backoff after the next failure. */
    uint64_t clear_ms;   /* When the backlog was last known to be empty, or 0. */
    bool ends;           /* Exit if the next full scan finds no rows. */
    bool has_released;   /* The next scan must include the rows of the released queues. */
    struct relay_held held;
    uint64_t counts[RELAY_FATES];
    struct relay_cluster cluster;
    struct relay_round round;
    struct relay_outcome outcomes[RELAY_ROWS_MAX];
};

static volatile sig_atomic_t stop_requested;

static void on_signal(int number)
{
    (void)number;
    stop_requested = 1;
}

const volatile sig_atomic_t *relay_stop(void)
{
    return &stop_requested;
}

/* ---- One round ---- */

/* Returns the index of the first row with @fate and a message, or -1 if there is none. */
static ssize_t row_find(const struct relay *relay, enum relay_fate fate)
{
    for (size_t i = 0; i < relay->round.count; i++) {
        if (relay->outcomes[i].fate == fate && relay->outcomes[i].why[0] != '\0') return (ssize_t)i;
    }
    return -1;
}

static void log_rejected(uint64_t rows, const char *message)
{
    relay_log(RELAY_ROWS_REJECTED, "rows=%llu %s", (unsigned long long)rows, message);
}

/* Logs a warning if the oldest waiting row is too old. A row's timestamp is the start of its
 * transaction, so a row from a long transaction looks old as soon as it commits. The age is
 * therefore capped at the time since the source was last empty. */
static void log_backlog_age(const struct relay *relay)
{
    uint64_t oldest_s = (os_now_ms() - relay->clear_ms) / 1000;
    if (relay->round.oldest_s < oldest_s) oldest_s = relay->round.oldest_s;
    if (oldest_s > BEHIND_S) {
        relay_log_throttled(RELAY_BEHIND, "oldest_s=%llu", (unsigned long long)oldest_s);
    }
}

/* Logs rejected rows, cluster errors, full queues and an old backlog. */
static void log_round(struct relay *relay, enum kth_status status, const uint64_t *counts)
{
    ssize_t refused = row_find(relay, RELAY_REJECTED);
    ssize_t stays = row_find(relay, RELAY_RETRY);
    if (refused >= 0) {
        char name[RELAY_FIELDS_MAX];
        char message[RELAY_FIELDS_MAX + sizeof(" why=") + ERROR_TEXT_SIZE];
        relay->source->name(relay->source->context, (size_t)refused, name);
        (void)snprintf(message, sizeof(message), "%s why=%s", name, relay->outcomes[refused].why);
        log_rejected(counts[RELAY_REJECTED], message);
    }
    if (status == KTH_OK) {
        relay_log_resolved(RELAY_CLUSTER_DOWN);
    } else if (stays >= 0) {
        relay_log_throttled(RELAY_CLUSTER_DOWN, "rows=%llu why=%s",
                            (unsigned long long)counts[RELAY_RETRY], relay->outcomes[stays].why);
    }
    if (relay->held.has_grown) {
        relay_log_throttled(RELAY_QUEUE_FULL, "queues=%zu first=%s", relay->held.count,
                            relay->held.queues[0]);
    }
    bool more = counts[RELAY_RETRY] > 0 || relay->held.count > 0 || relay->round.has_more ||
                relay->round.count == RELAY_ROWS_MAX;
    if (more) {
        log_backlog_age(relay);
        /* A round without rows does not count: it means that another relay holds the lock. */
    } else if (relay->round.count > 0) {
        relay->clear_ms = os_now_ms();
    }
}

/* Sends the round's rows to the cluster, then has the source delete the delivered rows and set the
 * rejected rows aside. Returns the status of that second step. Sets *@sent_out unless the
 * cluster failed. */
static enum kth_status round_run(struct relay *relay, bool *sent_out, struct error *err)
{
    const struct relay_source *source = relay->source;
    uint64_t counts[RELAY_FATES] = {0};
    enum kth_status status = relay_send(&relay->cluster, &relay->held, relay->round.rows,
                                        relay->round.count, relay->outcomes);
    for (size_t i = 0; i < relay->round.count; i++) {
        counts[relay->outcomes[i].fate]++;
    }
    log_round(relay, status, counts);
    *sent_out = status == KTH_OK;
    status = source->settle(source->context, relay->outcomes, err);
    if (status != KTH_OK && status != KTH_ERR_REFUSED) return status;
    for (size_t fate = 0; fate < RELAY_FATES; fate++) {
        relay->counts[fate] += counts[fate];
    }
    return status;
}

/* Polls the source once, relays any rows that it finds, and returns the status. Sets *@next_ms_out
 * to 0 if the next poll should follow immediately. */
static enum kth_status step(struct relay *relay, uint64_t *next_ms_out, struct error *err)
{
    const struct relay_source *source = relay->source;
    char opened[RELAY_FIELDS_MAX];
    bool sent = true;
    enum kth_status status = source->open(source->context, opened, err);
    if (status != KTH_OK) return status;
    if (opened[0] != '\0') {
        relay_log_resolved(source->down_event);
        relay_log(RELAY_CONNECTED, "%s", opened);
    }
    status = source->take(source->context, relay->ends || relay->has_released, &relay->held,
                          &relay->round, err);
    if (status != KTH_OK) return status;
    relay->has_released = false;
    if (relay->held.count > 0 && *next_ms_out < HELD_POLL_MS) *next_ms_out = HELD_POLL_MS;
    if (relay->round.count > 0 || relay->round.rejected_count > 0) *next_ms_out = 0;
    if (!relay->round.has_rows) {
        if (relay->held.count == 0) relay->clear_ms = os_now_ms();
        return KTH_OK;
    }
    if (relay->round.rejected_count > 0) {
        log_rejected(relay->round.rejected_count, relay->round.rejected_fields);
        relay->counts[RELAY_REJECTED] += relay->round.rejected_count;
    } else {
        status = round_run(relay, &sent, err);
    }
    relay->busy_ms = os_now_ms();
    return status == KTH_OK && !sent ? KTH_ERR_UNAVAILABLE : status;
}

/* ---- Main loop ---- */

static void sleep_ms(uint64_t ms)
{
    uint64_t until_ms = os_now_ms() + ms;
    for (uint64_t now_ms = os_now_ms(); now_ms < until_ms && !stop_requested;
         now_ms = os_now_ms()) {
        uint64_t step_ms = until_ms - now_ms < STEP_MS ? until_ms - now_ms : STEP_MS;
        struct timespec span = {.tv_nsec = (long)(step_ms * 1000000)};
        (void)nanosleep(&span, NULL);
    }
}

static void log_counts(struct relay *relay, bool now)
{
    const uint64_t *counts = relay->counts;
    uint64_t now_ms = os_now_ms();
    uint64_t sum =
        counts[RELAY_NEW] + counts[RELAY_KNOWN] + counts[RELAY_DUPLICATE] + counts[RELAY_REJECTED];
    if (!now && now_ms - relay->logged_ms < RELAY_LOG_MS) return;
    relay->logged_ms = now_ms;
    if (sum == 0) return;
    relay_log(RELAY_COUNTS, "new=%llu known=%llu duplicate=%llu refused=%llu",
              (unsigned long long)counts[RELAY_NEW], (unsigned long long)counts[RELAY_KNOWN],
              (unsigned long long)counts[RELAY_DUPLICATE],
              (unsigned long long)counts[RELAY_REJECTED]);
    memset(relay->counts, 0, sizeof(relay->counts));
}

int relay_serve(struct cli *cli, const struct relay_source *source, const struct relay_times *times)
{
    static struct relay relay; /* Too large for the stack. */
    struct error err;
    struct sigaction action = {.sa_handler = on_signal};
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
    relay.source = source;
    relay.cluster = relay_cluster_of(cli, source, &stop_requested);
    relay.busy_ms = relay.logged_ms = os_now_ms();
    relay.backoff_ms = BACKOFF_MS_MIN;
    while (!stop_requested) {
        uint64_t next_ms = times->poll_ms;
        enum kth_status status = step(&relay, &next_ms, &err);
        if (relay_held_end_round(&relay.held, os_now_ms())) relay.has_released = true;
        /* Log an unreadable row only if the error persists, because another relay may already have
         * moved the row to the rejected rows. */
        bool lasts = relay.backoff_ms == BACKOFF_MS_MAX;
        /* KTH_ERR_UNKNOWN means that the relay could not flush a change to the spool. */
        if (status == KTH_ERR_IO || status == KTH_ERR_UNKNOWN ||
            (status == KTH_ERR_FORMAT && lasts)) {
            relay_log_throttled(source->down_event, "why=%s", err.text);
        }
        if (status == KTH_OK) {
            relay.backoff_ms = BACKOFF_MS_MIN;
        } else {
            next_ms = relay.backoff_ms;
            relay.backoff_ms *= 2;
            if (relay.backoff_ms > BACKOFF_MS_MAX) relay.backoff_ms = BACKOFF_MS_MAX;
        }
        log_counts(&relay, false);
        bool is_settled = status == KTH_OK && !relay.round.has_rows && relay.held.count == 0 &&
                          !relay.has_released;
        bool idle =
            times->idle_ms > 0 && is_settled && os_now_ms() - relay.busy_ms >= times->idle_ms;
        if (idle && relay.ends) break;
        relay.ends = idle;
        sleep_ms(idle ? 0 : next_ms);
    }
    log_counts(&relay, true);
    return CLI_OK;
}

/* ---- --status ---- */

/* Reads the size and age of the source's backlog, and returns the status. Rows from a long
 * transaction look old as soon as they commit. If the backlog is old, this function therefore waits
 * up to LATE_MS for a running relay to clear it. */
static enum kth_status status_read(const struct relay_source *source,
                                   struct relay_status *found_out, struct error *err)
{
    uint64_t until_ms = os_now_ms() + LATE_MS;
    enum kth_status status = source->status(source->context, found_out, err);
    while (status == KTH_OK && found_out->oldest_s >= BEHIND_S && os_now_ms() < until_ms) {
        sleep_ms(STEP_MS);
        status = source->status(source->context, found_out, err);
    }
    return status;
}

int relay_status_show(const struct cli *cli, const struct relay_source *source)
{
    char opened[RELAY_FIELDS_MAX];
    struct error err;
    struct relay_status found;
    enum kth_status status = source->open(source->context, opened, &err);
    if (status == KTH_OK) status = status_read(source, &found, &err);
    if (status != KTH_OK) {
        cli_message("relay: %s", err.text);
        return CLI_UNREACHABLE;
    }
    if (found.warning != NULL) cli_message("relay: warning: %s", found.warning);
    if (cli->json) {
        output_open();
        output_number("waiting", found.waiting);
        output_number("oldest_s", found.oldest_s);
        output_number("refused", found.refused);
        if (found.warning != NULL) output_text("warning", found.warning);
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    (void)printf("waiting  %llu\noldest   %llu s\nrefused  %llu\n",
                 (unsigned long long)found.waiting, (unsigned long long)found.oldest_s,
                 (unsigned long long)found.refused);
    return CLI_OK;
}
