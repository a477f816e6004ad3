#include "tests/support/cluster_mem.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <xxhash.h>

#include "node/replica/replica_internal.h"
#include "node/storage/quarantine.h"
#include "raft_fsm/base/assert.h"
#include "tests/support/cluster_check.h"
#include "tests/support/cluster_net.h"

#define NOTES_MAX       256u
#define NOTE_SIZE       256u
#define TERMS_MAX       65536u
#define DIGESTS_MAX     262144u
#define WALL_START_MS   1700000000000u
#define STEPS_PER_MS    100000u /* more at one moment means that a node spins */
#define POWER_CALLS_MAX 12u
#define LOGS_MAX        16u

struct node {
    struct cluster *cluster;
    uint64_t id; /* The number of the process. The node id is options.id. */
    struct replica_options options;
    struct disk_mem *disk;
    struct replica *replica; /* NULL: it is down */
    size_t scheduled[2];     /* disk work that has its event */
    bool armed;              /* the power will fail at some call */
    bool stopping;
    bool stopped;
    bool may_fail;
    bool has_failed; /* and is to go, or was allowed not to start */
    uint64_t life;
    int64_t wall_skew_ms;
    uint64_t mono_base_ms; /* the clock at... */
    uint64_t drift_since_ms;
    int32_t drift_ppm;
    uint64_t paused_until_ms;
    uint64_t hung_until_ms[DISK_LANE_POOL + 1];
    uint32_t disk_ms_max; /* 0: as the others */
    uint32_t founders;    /* that its settings name, from its next start on; 0: as the others' */
    uint32_t level_max;   /* that its release knows, from its next start on; 0: as the others */
    uint64_t term;        /* highest seen, crashes included */
    uint64_t voted_for;   /* in that term */
    uint64_t applied_seen;
    char notes[NOTES_MAX][NOTE_SIZE]; /* the last ones */
    size_t note_count;
};

/* What was seen of one cluster's log. A node that is emptied or forced may be of another one than the rest. */
struct seen {
    uint64_t cluster_id;
    uint64_t leader_of[TERMS_MAX];   /* by term */
    uint64_t digest_at[DIGESTS_MAX]; /* by applied index; 0: not seen */
};

struct cluster {
    struct cluster_options options;
    struct prng prng;
    uint64_t now_ms;
    struct node *nodes;     /* The nodes, followed by their duplicates. */
    uint32_t process_count; /* Includes the duplicates once a test has asked for one. */
    struct cluster_net net;
    uint64_t crashes;
    uint64_t hash;
    struct seen *seen[LOGS_MAX]; /* NULL behind the last */
    char fault[512];
};

/* ---- Words ---- */

void cluster_say(struct cluster *cluster, const char *format, ...)
{
    if (!cluster->options.verbose) return;
    va_list list;
    va_start(list, format);
    printf("[%llu] ", (unsigned long long)cluster->now_ms);
    vprintf(format, list);
    printf("\n");
    va_end(list);
}

void cluster_fail(struct cluster *cluster, const char *format, ...)
{
    if (cluster->fault[0] != '\0') return;
    char text[400];
    va_list list;
    va_start(list, format);
    (void)vsnprintf(text, sizeof(text), format, list);
    va_end(list);
    (void)snprintf(cluster->fault, sizeof(cluster->fault), "at %llu ms: %s",
                   (unsigned long long)cluster->now_ms, text);
    cluster_say(cluster, "FAULT %s", text);
}

const char *cluster_fault(const struct cluster *cluster)
{
    return cluster->fault[0] == '\0' ? NULL : cluster->fault;
}

static struct node *node_of(const struct cluster *cluster, uint64_t id)
{
    KTH_ASSERT(id >= 1 && id <= cluster->process_count);
    return &cluster->nodes[id - 1];
}

static void on_note(void *context, int level, const char *text)
{
    struct node *node = context;
    char *to = node->notes[node->note_count % NOTES_MAX];
    (void)snprintf(to, NOTE_SIZE, "%s", text);
    node->note_count++;
    cluster_say(node->cluster, "n%llu note %d %s", (unsigned long long)node->id, level, text);
}

const char *cluster_note(const struct cluster *cluster, uint64_t id, const char *word)
{
    const struct node *node = node_of(cluster, id);
    size_t first = node->note_count > NOTES_MAX ? node->note_count - NOTES_MAX : 0;
    for (size_t i = node->note_count; i-- > first;) {
        if (strstr(node->notes[i % NOTES_MAX], word) != NULL) return node->notes[i % NOTES_MAX];
    }
    return NULL;
}

/* ---- What must always hold ---- */

static struct seen *seen_of(struct cluster *cluster, uint64_t cluster_id)
{
    for (unsigned i = 0; i < LOGS_MAX; i++) {
        struct seen **seen = &cluster->seen[i];
        if (*seen == NULL) {
            *seen = calloc(1, sizeof(**seen));
            KTH_ASSERT(*seen != NULL);
            (*seen)->cluster_id = cluster_id;
        }
        if ((*seen)->cluster_id == cluster_id) return *seen;
    }
    KTH_ASSERT(false); /* no test makes so many */
    return NULL;
}

static void check_leader(struct cluster *cluster, const struct node *node,
                         const struct replica_status *status)
{
    if (status->role != REPLICA_LEADER || status->term >= TERMS_MAX) return;
    uint64_t *leader = &seen_of(cluster, status->cluster_id)->leader_of[status->term];
    if (*leader != 0 && *leader != node->id) {
        cluster_fail(cluster, "I22: nodes %llu and %llu both lead term %llu",
                     (unsigned long long)*leader, (unsigned long long)node->id,
                     (unsigned long long)status->term);
    }
    *leader = node->id;
}

static void check_digest(struct cluster *cluster, struct node *node,
                         const struct replica_status *status)
{
    if (status->applied_index == node->applied_seen) return;
    node->applied_seen = status->applied_index;
    if (status->applied_index >= DIGESTS_MAX) return;
    if (replica_is_fenced(node->replica)) return; /* It also applies uncommitted entries. */
    uint64_t *digest = &seen_of(cluster, status->cluster_id)->digest_at[status->applied_index];
    if (*digest == 0) *digest = status->digest;
    if (*digest != status->digest) {
        cluster_fail(cluster, "I18: node %llu differs at entry %llu: digest %016llx, not %016llx",
                     (unsigned long long)node->id, (unsigned long long)status->applied_index,
                     (unsigned long long)status->digest, (unsigned long long)*digest);
    }
}

static void check_node(struct cluster *cluster, struct node *node)
{
    struct replica_status status;
    replica_status(node->replica, &status);
    check_leader(cluster, node, &status);
    check_digest(cluster, node, &status);
    cluster_check_writes(cluster, node->replica);
    if (status.term < node->term) {
        cluster_fail(cluster, "I22: node %llu went back from term %llu to %llu",
                     (unsigned long long)node->id, (unsigned long long)node->term,
                     (unsigned long long)status.term);
    }
    uint64_t voted_for = node->replica->term_vote.voted_for;
    if (node->replica->term_vote.term != status.term) voted_for = 0; /* it is not running yet */
    if (status.term == node->term && node->voted_for != 0 && voted_for != node->voted_for) {
        cluster_fail(cluster, "I22: node %llu voted for %llu and %llu in term %llu",
                     (unsigned long long)node->id, (unsigned long long)node->voted_for,
                     (unsigned long long)voted_for, (unsigned long long)status.term);
    }
    node->term = status.term;
    node->voted_for = voted_for;
}

static void check_frame(void *context, uint64_t from, uint64_t to, struct slice frame)
{
    const struct replica *replica = node_of(context, from)->replica;
    if (replica != NULL) cluster_check_frame(context, replica, to, frame);
}

/* ---- Turns of one node ---- */

static uint64_t mono_at(const struct node *node, uint64_t true_ms)
{
    int64_t since = (int64_t)(true_ms - node->drift_since_ms);
    return node->mono_base_ms + (uint64_t)(since + since * node->drift_ppm / 1000000);
}

/* The first moment at which the node's clock shows @mono_ms. */
static uint64_t true_ms_of(const struct node *node, uint64_t mono_ms)
{
    if (mono_ms <= node->mono_base_ms) return node->drift_since_ms;
    uint64_t since = mono_ms - node->mono_base_ms;
    if (node->drift_ppm != 0) {
        since = since * 1000000 / (uint64_t)(1000000 + node->drift_ppm);
    }
    uint64_t at = node->drift_since_ms + since;
    while (mono_at(node, at) < mono_ms) {
        at++;
    }
    return at;
}

static struct replica_time time_of(const struct node *node)
{
    uint64_t mono = mono_at(node, node->cluster->now_ms);
    uint64_t wall = (uint64_t)((int64_t)(WALL_START_MS + mono) + node->wall_skew_ms);
    return (struct replica_time){.mono_ms = mono, .wall_ms = wall};
}

/* Every piece of disk work gets a moment at which it is done. */
static void schedule_disk(struct cluster *cluster, struct node *node)
{
    for (int lane = DISK_LANE_WRITER; lane <= DISK_LANE_POOL; lane++) {
        size_t queued = disk_mem_queued(node->disk, (enum disk_lane)lane);
        for (; node->scheduled[lane] < queued; node->scheduled[lane]++) {
            uint32_t ms_max =
                node->disk_ms_max > 0 ? node->disk_ms_max : cluster->options.disk_ms_max;
            uint64_t delay = prng_below(&cluster->prng, ms_max + 1);
            if (node->hung_until_ms[lane] > cluster->now_ms) {
                delay += node->hung_until_ms[lane] - cluster->now_ms;
            }
            cluster_net_disk(&cluster->net, cluster->now_ms + delay, node->id, lane);
        }
    }
}

static void power_failed(struct cluster *cluster, struct node *node, enum disk_mem_tear tear)
{
    struct replica *replica = node->replica;
    /* What is in flight fails; nobody hears of it, for the node is gone. */
    cluster_net_node_down(&cluster->net, cluster->now_ms, node->id);
    disk_mem_power_off(node->disk);
    (void)disk_mem_poll(node->disk);
    node->replica = NULL;
    replica_crash(replica);
    disk_mem_power_on(node->disk, tear, prng_u64(&cluster->prng));
    node->scheduled[DISK_LANE_WRITER] = node->scheduled[DISK_LANE_POOL] = 0;
    disk_mem_power_off_at(node->disk, 0);
    node->armed = false;
    cluster->crashes++;
    cluster_say(cluster, "n%llu down: its power failed", (unsigned long long)node->id);
}

static void turn_end(struct cluster *cluster, struct node *node)
{
    if (node->replica != NULL) replica_run(node->replica);
    if (node->replica != NULL && cluster->options.on_turn != NULL && node->id == node->options.id) {
        cluster->options.on_turn(cluster->options.context, node->id);
    }
    if (node->replica != NULL && disk_mem_is_off(node->disk)) {
        power_failed(cluster, node, DISK_MEM_KEEP_SOME);
    }
    if (node->replica != NULL && node->has_failed) {
        power_failed(cluster, node, DISK_MEM_KEEP_ALL); /* the process ends; its disk stays */
    }
    if (node->replica == NULL) return;
    check_node(cluster, node);
    schedule_disk(cluster, node);
}

static void turn_begin(struct node *node)
{
    replica_set_time(node->replica, time_of(node));
}

void cluster_touch(struct cluster *cluster, uint64_t id)
{
    struct node *node = node_of(cluster, id);
    if (node->replica == NULL) return;
    turn_begin(node);
    turn_end(cluster, node);
}

static void on_fatal(void *context, const struct error *err)
{
    struct node *node = context;
    if (disk_mem_is_off(node->disk)) return; /* that is how a power failure looks from inside */
    node->has_failed = true;
    on_note(node, 0, err->text);
    if (node->may_fail) return;
    cluster_fail(node->cluster, "I23: node %llu stopped: %s", (unsigned long long)node->id,
                 err->text);
}

static void on_hello_changed(void *context)
{
    struct node *node = context;
    cluster_net_hello_changed(&node->cluster->net, node->cluster->now_ms, node->id);
}

/* ---- Life of a node ---- */

const char *cluster_address(uint64_t id)
{
    static const char *const addresses[CLUSTER_NODES_MAX] = {"n1:1", "n2:1", "n3:1", "n4:1",
                                                             "n5:1"};
    KTH_ASSERT(id >= 1 && id <= CLUSTER_NODES_MAX);
    return addresses[id - 1];
}

const char *cluster_current_address(const struct cluster *cluster, uint64_t id)
{
    return cluster->net.endpoints[id - 1].address;
}

void cluster_move(struct cluster *cluster, uint64_t id, const char *address)
{
    struct cluster_endpoint *endpoint = &cluster->net.endpoints[id - 1];
    KTH_ASSERT(node_of(cluster, id)->replica == NULL && address[0] != '\0');
    (void)snprintf(endpoint->address, sizeof(endpoint->address), "%s", address);
}

struct replica_options *cluster_node_options(struct cluster *cluster, uint64_t id)
{
    return &node_of(cluster, id)->options;
}

void cluster_start(struct cluster *cluster, uint64_t id)
{
    struct node *node = node_of(cluster, id);
    if (node->replica != NULL) return;
    struct replica_member members[CLUSTER_NODES_MAX];
    uint32_t founders = cluster->options.founder_count;
    if (node->founders != 0) founders = node->founders;
    if (founders == 0) founders = cluster->options.node_count;
    for (uint32_t i = 0; i < founders; i++) {
        members[i] = (struct replica_member){.id = i + 1, .address = cluster_address(i + 1)};
    }
    struct replica_options options = node->options;
    options.members = members;
    options.member_count = options.id <= founders ? founders : 0;
    options.disk = disk_mem_disk(node->disk);
    options.net = cluster_net_of(&cluster->net, id);
    options.seed = prng_u64(&cluster->prng);
    options.listen_address = cluster_current_address(cluster, id);
    options.client_address = slice_text(cluster_current_address(cluster, id));
    if (node->level_max != 0) options.fsm.level_max = node->level_max;
    options.context = node;
    options.on_fatal = on_fatal;
    options.on_note = on_note;
    options.on_hello_changed = on_hello_changed;
    struct error err;
    node->stopping = node->stopped = node->has_failed = false;
    node->applied_seen = 0;
    node->paused_until_ms = 0;
    enum kth_status status = replica_start(&options, time_of(node), &node->replica, &err);
    if (status != KTH_OK) {
        node->replica = NULL;
        cluster_net_node_down(&cluster->net, cluster->now_ms, id);
        (void)disk_mem_poll(node->disk);
        node->scheduled[DISK_LANE_WRITER] = node->scheduled[DISK_LANE_POOL] = 0;
        if (disk_mem_is_off(node->disk)) { /* it was armed, and has failed once more */
            disk_mem_power_on(node->disk, DISK_MEM_KEEP_SOME, prng_u64(&cluster->prng));
            node->armed = false;
            return;
        }
        on_note(node, 0, err.text);
        if (status == KTH_ERR_NOSPACE) return; /* it can be tried again when there is room */
        if (node->may_fail) {
            node->has_failed = true;
            disk_mem_power_off(node->disk); /* forgets the faults that waited for it */
            disk_mem_power_on(node->disk, DISK_MEM_KEEP_ALL, 0);
            return;
        }
        cluster_fail(cluster, "I23: node %llu does not start: %s", (unsigned long long)id,
                     err.text);
        return;
    }
    node->life++;
    cluster_say(cluster, "n%llu up", (unsigned long long)id);
    cluster_net_node_up(&cluster->net, cluster->now_ms, id);
    turn_end(cluster, node);
}

void cluster_start_all(struct cluster *cluster)
{
    for (uint64_t id = 1; id <= cluster->options.node_count; id++) {
        cluster_start(cluster, id);
    }
}

uint64_t cluster_life(const struct cluster *cluster, uint64_t id)
{
    return node_of(cluster, id)->life;
}

bool cluster_is_up(const struct cluster *cluster, uint64_t id)
{
    return node_of(cluster, id)->replica != NULL;
}

void cluster_crash(struct cluster *cluster, uint64_t id, enum disk_mem_tear tear)
{
    struct node *node = node_of(cluster, id);
    if (node->replica != NULL) power_failed(cluster, node, tear);
}

void cluster_crash_later(struct cluster *cluster, uint64_t id, uint64_t calls)
{
    struct node *node = node_of(cluster, id);
    disk_mem_power_off_at(node->disk, calls);
    node->armed = true;
}

static void on_stopped(void *context)
{
    ((struct node *)context)->stopped = true;
}

static void stop_finish(struct cluster *cluster, struct node *node)
{
    if (!node->stopped || node->replica == NULL) return;
    struct replica *replica = node->replica;
    cluster_net_node_down(&cluster->net, cluster->now_ms, node->id);
    node->replica = NULL;
    replica_free(replica);
    (void)disk_mem_poll(node->disk);
    node->scheduled[DISK_LANE_WRITER] = node->scheduled[DISK_LANE_POOL] = 0;
    cluster_say(cluster, "n%llu down: it was stopped", (unsigned long long)node->id);
}

void cluster_stop(struct cluster *cluster, uint64_t id)
{
    struct node *node = node_of(cluster, id);
    if (node->replica == NULL || node->stopping) return;
    node->stopping = true;
    replica_stop(node->replica, on_stopped, node);
    cluster_touch(cluster, id);
    stop_finish(cluster, node);
}

/* Every other node's log is written by a thread. */
static struct disk_mem *disk_new(uint64_t id)
{
    struct disk_mem *disk = disk_mem_new();
    disk_mem_thread(disk, id % 2 == 0);
    return disk;
}

void cluster_wipe(struct cluster *cluster, uint64_t id)
{
    struct node *node = node_of(cluster, id);
    KTH_ASSERT(node->replica == NULL);
    disk_mem_free(node->disk);
    node->disk = disk_new(id);
    node->term = node->voted_for = 0;
    node->armed = false;
}

uint64_t cluster_duplicate(struct cluster *cluster, uint64_t id, const char *address)
{
    cluster->process_count = 2 * cluster->options.node_count;
    const struct node *original = node_of(cluster, id);
    struct node *node = node_of(cluster, id + cluster->options.node_count);
    node->options = original->options;
    node->founders = original->founders;
    node->level_max = original->level_max;
    cluster_wipe(cluster, node->id);
    cluster_move(cluster, node->id, address);
    return node->id;
}

void cluster_rejoin(struct cluster *cluster, uint64_t id)
{
    struct node *node = node_of(cluster, id);
    struct error err;
    uint32_t files = 0;
    KTH_ASSERT(node->replica == NULL);
    disk_mem_limit(node->disk, UINT64_MAX); /* An operator who does this also frees disk space. */
    enum kth_status status = quarantine_data_dir(disk_mem_disk(node->disk), node->options.id,
                                                 prng_u64(&cluster->prng) | 1, &files, &err);
    if (status != KTH_OK) cluster_fail(cluster, "cannot rejoin: %s", err.text);
    node->term = node->voted_for = 0;
    node->armed = false;
}

void cluster_force(struct cluster *cluster, uint64_t id, uint64_t cluster_id)
{
    struct node *node = node_of(cluster, id);
    struct identity identity;
    struct error err;
    KTH_ASSERT(node->replica == NULL);
    enum kth_status status = identity_read(disk_mem_disk(node->disk), &identity, &err);
    identity.cluster_id = cluster_id;
    identity.forced = true;
    if (status == KTH_OK) status = identity_write(disk_mem_disk(node->disk), &identity, &err);
    if (status != KTH_OK) cluster_fail(cluster, "cannot force: %s", err.text);
}

void cluster_settings(struct cluster *cluster, uint64_t id, uint32_t founders)
{
    node_of(cluster, id)->founders = founders;
}

void cluster_release(struct cluster *cluster, uint64_t id, uint32_t level_max)
{
    node_of(cluster, id)->level_max = level_max;
}

void cluster_allow_failure(struct cluster *cluster, uint64_t id, bool allowed)
{
    node_of(cluster, id)->may_fail = allowed;
}

bool cluster_has_refused(const struct cluster *cluster, uint64_t id)
{
    const struct node *node = node_of(cluster, id);
    return node->replica == NULL && node->has_failed;
}

struct replica *cluster_replica(struct cluster *cluster, uint64_t id)
{
    struct node *node = node_of(cluster, id);
    KTH_ASSERT(node->replica != NULL);
    turn_begin(node);
    return node->replica;
}

struct disk_mem *cluster_disk(struct cluster *cluster, uint64_t id)
{
    return node_of(cluster, id)->disk;
}

uint64_t cluster_leader(const struct cluster *cluster)
{
    uint64_t leader = 0;
    uint64_t term = 0;
    for (uint64_t id = 1; id <= cluster->process_count; id++) {
        const struct node *node = node_of(cluster, id);
        struct replica_status status;
        if (node->replica == NULL) continue;
        replica_status(node->replica, &status);
        if (status.role != REPLICA_LEADER || !status.ready || status.term <= term) continue;
        leader = id;
        term = status.term;
    }
    return leader;
}

uint64_t cluster_crashes(const struct cluster *cluster)
{
    return cluster->crashes;
}

void cluster_jump_wall(struct cluster *cluster, uint64_t id, int64_t ms)
{
    node_of(cluster, id)->wall_skew_ms += ms;
}

int64_t cluster_wall_skew(const struct cluster *cluster, uint64_t id)
{
    struct replica_time time = time_of(node_of(cluster, id));
    return (int64_t)time.wall_ms - (int64_t)cluster_wall_ms(cluster);
}

uint64_t cluster_wall_ms(const struct cluster *cluster)
{
    return WALL_START_MS + cluster->now_ms;
}

void cluster_drift(struct cluster *cluster, uint64_t id, int32_t ppm)
{
    KTH_ASSERT(ppm > -500000 && ppm < 500000);
    struct node *node = node_of(cluster, id);
    node->mono_base_ms = mono_at(node, cluster->now_ms);
    node->drift_since_ms = cluster->now_ms;
    node->drift_ppm = ppm;
}

void cluster_pause(struct cluster *cluster, uint64_t id, uint64_t ms)
{
    struct node *node = node_of(cluster, id);
    uint64_t until_ms = cluster->now_ms + ms;
    /* What waits for its end has a place in line: it does not get shorter. */
    if (until_ms > node->paused_until_ms) node->paused_until_ms = until_ms;
}

uint64_t cluster_paused_until(const struct cluster *cluster, uint64_t id)
{
    return node_of(cluster, id)->paused_until_ms;
}

void cluster_slow_disk(struct cluster *cluster, uint64_t id, uint32_t ms_max)
{
    node_of(cluster, id)->disk_ms_max = ms_max;
}

void cluster_hang_disk(struct cluster *cluster, uint64_t id, enum disk_lane lane, uint64_t ms)
{
    node_of(cluster, id)->hung_until_ms[lane] = cluster->now_ms + ms;
}

void cluster_at(struct cluster *cluster, uint64_t at_ms, void (*act)(void *context), void *context)
{
    uint64_t at = at_ms > cluster->now_ms ? at_ms : cluster->now_ms;
    cluster_net_call(&cluster->net, at, act, context);
}

uint64_t cluster_hash(const struct cluster *cluster)
{
    return cluster->hash;
}

void cluster_mix(struct cluster *cluster, uint64_t value)
{
    uint64_t x = (cluster->hash ^ value) * 0x9E3779B97F4A7C15u;
    cluster->hash = x ^ (x >> 29);
}

/* ---- Network ---- */

void cluster_trouble(struct cluster *cluster, const struct cluster_trouble *trouble)
{
    cluster->net.trouble = *trouble;
}

void cluster_cut(struct cluster *cluster, uint64_t from, uint64_t to, bool cut)
{
    if (from != to) cluster_net_cut(&cluster->net, cluster->now_ms, from, to, cut);
}

void cluster_isolate(struct cluster *cluster, uint64_t id)
{
    for (uint64_t other = 1; other <= 2ull * cluster->options.node_count; other++) {
        cluster_cut(cluster, id, other, true);
        cluster_cut(cluster, other, id, true);
    }
}

void cluster_heal(struct cluster *cluster)
{
    for (uint64_t a = 1; a <= 2ull * cluster->options.node_count; a++) {
        for (uint64_t b = 1; b <= 2ull * cluster->options.node_count; b++) {
            cluster_cut(cluster, a, b, false);
        }
    }
}

void cluster_clog(struct cluster *cluster, uint64_t from, uint64_t to, uint64_t ms)
{
    if (from != to) cluster_net_clog(&cluster->net, cluster->now_ms + ms, from, to);
}

void cluster_reset(struct cluster *cluster, uint64_t from, uint64_t to)
{
    if (from != to) cluster_net_reset(&cluster->net, cluster->now_ms, from, to);
}

void cluster_filter(struct cluster *cluster,
                    bool (*filter)(void *context, uint64_t from, uint64_t to, const uint8_t *frame,
                                   size_t size),
                    void *context)
{
    cluster->net.filter = filter;
    cluster->net.filter_context = context;
}

/* ---- Time ---- */

/* Tells @to what @from says of itself, if it @answers where @to has called. False: it is not welcome. */
static bool hello_say(struct cluster *cluster, struct node *from, struct node *to, uint8_t channel,
                      bool answers)
{
    struct peer_hello hello = {.to = to->options.id, .channel = channel};
    turn_begin(from);
    replica_hello_fill(from->replica, &hello);
    size_t size;
    uint8_t *frame = peer_encode_hello(&hello, &size);
    struct peer_message message;
    struct error err;
    if (frame == NULL || peer_decode(frame, size, 0, &message, &err) != KTH_OK) {
        cluster_fail(cluster, "I23: a hello of node %llu cannot be read",
                     (unsigned long long)from->id);
        free(frame);
        return false;
    }
    turn_begin(to);
    message.hello.answers = answers;
    bool welcome = replica_hello_check(to->replica, &message.hello, &err);
    free(frame);
    if (!welcome && cluster_note(cluster, to->id, err.text) == NULL) on_note(to, 1, err.text);
    return welcome;
}

/* Opens a link as node/peers does. The receiver replies even to a hello that it rejects, so the
 * sender may see the link open and then close at once. Returns true if the link stays open. */
static bool handshake(struct cluster *cluster, struct node *from, struct node *to,
                      const struct cluster_event *event)
{
    bool accepted = hello_say(cluster, from, to, event->channel, false);
    if (accepted) cluster_net_replace_older(&cluster->net, event);
    if (!hello_say(cluster, to, from, event->channel, true)) return false;
    if (!cluster_net_open(&cluster->net, event)) return false;
    replica_connection(from->replica, to->options.id, (enum net_channel)event->channel, true);
    return accepted;
}

static void hello_deliver(struct cluster *cluster, struct node *from, struct node *to,
                          const struct cluster_event *event)
{
    struct node *sender = event->answers ? to : from;
    struct node *receiver = event->answers ? from : to;
    bool stays_open = event->again
                          ? hello_say(cluster, sender, receiver, event->channel, event->answers)
                          : handshake(cluster, from, to, event);
    if (!stays_open) cluster_net_close(&cluster->net, event);
    turn_end(cluster, to);
    if (from->replica != NULL) turn_end(cluster, from);
}

static void event_mix(struct cluster *cluster, const struct cluster_event *event)
{
    cluster_mix(cluster, cluster->now_ms);
    cluster_mix(cluster,
                (uint64_t)event->kind << 24 | event->from << 16 | event->to << 8 | event->channel);
    if (event->size > 0) cluster_mix(cluster, XXH3_64bits(event->frame, event->size));
}

static uint64_t paused_until(struct cluster *cluster, uint64_t id)
{
    const struct node *node = node_of(cluster, id);
    return node->replica == NULL ? 0 : node->paused_until_ms;
}

/* When the nodes that have to do something are no longer paused. To a hello belong both: it must not overtake
 * the news that the connection before it is gone. */
static uint64_t event_paused_until(struct cluster *cluster, const struct cluster_event *event)
{
    uint64_t until = paused_until(cluster, event->kind == CLUSTER_DOWN ? event->from : event->to);
    if (event->kind != CLUSTER_HELLO) return until;
    uint64_t other = paused_until(cluster, event->from);
    return other > until ? other : until;
}

static void frames_deliver(struct cluster *cluster, struct node *to,
                           const struct cluster_event *event)
{
    struct slice input = slice_of(event->frame, event->size);
    struct slice frame;
    uint64_t from = node_of(cluster, event->from)->options.id;
    turn_begin(to);
    while ((frame = cluster_net_frame(&cluster->net, event, &input)).size > 0) {
        if (replica_receive(to->replica, from, (enum net_channel)event->channel, frame.data,
                            frame.size)) {
            continue;
        }
        cluster_fail(cluster, "I23: node %llu refuses a frame of node %llu",
                     (unsigned long long)event->to, (unsigned long long)event->from);
    }
    if (cluster_net_has_large_part(&cluster->net, event)) {
        replica_receive_part(to->replica, from, (enum net_channel)event->channel);
    }
    turn_end(cluster, to);
}

static void event_do(struct cluster *cluster, const struct cluster_event *event)
{
    event_mix(cluster, event);
    if (event->kind == CLUSTER_CALL) {
        event->act(event->context);
        return;
    }
    struct node *to = node_of(cluster, event->to);
    switch (event->kind) {
    case CLUSTER_FRAME:
        if (to->replica != NULL) frames_deliver(cluster, to, event);
        break;
    case CLUSTER_HELLO: {
        struct node *from = node_of(cluster, event->from);
        if (to->replica != NULL && from->replica != NULL) hello_deliver(cluster, from, to, event);
        break;
    }
    case CLUSTER_HANG_UP: cluster_net_close(&cluster->net, event); break;
    case CLUSTER_DOWN: {
        struct node *from = node_of(cluster, event->from);
        if (from->replica == NULL) break;
        turn_begin(from);
        replica_connection(from->replica, to->options.id, (enum net_channel)event->channel, false);
        if (event->channel == NET_CHANNEL_RAFT && cluster->options.gone != CLUSTER_GONE_NEVER &&
            (to->replica == NULL || cluster->options.gone == CLUSTER_GONE_ALWAYS)) {
            replica_peer_gone(from->replica, to->options.id);
        }
        turn_end(cluster, from);
        break;
    }
    case CLUSTER_DISK:
        if (to->scheduled[event->channel] == 0 || to->replica == NULL) break;
        to->scheduled[event->channel]--;
        turn_begin(to);
        (void)disk_mem_poll_one(to->disk, (enum disk_lane)event->channel);
        turn_end(cluster, to);
        break;
    case CLUSTER_CALL: break;
    }
    stop_finish(cluster, to);
}

/* The node whose timeout is next, and when; NULL: none is up. */
static struct node *next_timeout(struct cluster *cluster, uint64_t *at_out)
{
    struct node *next = NULL;
    for (uint32_t i = 0; i < cluster->process_count; i++) {
        struct node *node = &cluster->nodes[i];
        if (node->replica == NULL) continue;
        uint64_t at = true_ms_of(node, replica_timeout_ms(node->replica));
        if (at < node->paused_until_ms) at = node->paused_until_ms;
        if (next != NULL && at >= *at_out) continue;
        next = node;
        *at_out = at;
    }
    return next;
}

/* Does the next thing if it is due by @end. False: nothing is. */
static bool step(struct cluster *cluster, uint64_t end)
{
    uint64_t timeout = 0;
    struct node *node = next_timeout(cluster, &timeout);
    uint64_t due = cluster_net_due(&cluster->net);
    if (node != NULL && timeout < due) {
        if (timeout > end) return false;
        if (timeout > cluster->now_ms) cluster->now_ms = timeout;
        cluster_mix(cluster, cluster->now_ms << 8 | node->id);
        turn_begin(node);
        replica_wake(node->replica);
        turn_end(cluster, node);
        stop_finish(cluster, node);
        return true;
    }
    if (due > end) return false;
    if (due > cluster->now_ms) cluster->now_ms = due;
    struct cluster_event event = cluster_net_take(&cluster->net);
    if (event.kind != CLUSTER_CALL) {
        uint64_t until = event_paused_until(cluster, &event);
        if (until > cluster->now_ms) {
            cluster_net_put_off(&cluster->net, event, until);
            return true;
        }
    }
    event_do(cluster, &event);
    free(event.frame);
    return true;
}

void cluster_run(struct cluster *cluster, uint64_t ms)
{
    uint64_t end = cluster->now_ms + ms;
    uint64_t at = cluster->now_ms;
    unsigned steps = 0;
    while (cluster->fault[0] == '\0' && step(cluster, end)) {
        steps = cluster->now_ms == at ? steps + 1 : 0;
        at = cluster->now_ms;
        if (steps > STEPS_PER_MS) cluster_fail(cluster, "I21: time stands still: something spins");
    }
    if (cluster->fault[0] == '\0') cluster->now_ms = end;
}

bool cluster_wait(struct cluster *cluster, uint64_t ms_max,
                  bool (*is_true)(struct cluster *cluster, void *context), void *context)
{
    uint64_t end = cluster->now_ms + ms_max;
    while (cluster->fault[0] == '\0') {
        if (is_true(cluster, context)) return true;
        if (cluster->now_ms >= end) return false;
        cluster_run(cluster, 1);
    }
    return false;
}

uint64_t cluster_now_ms(const struct cluster *cluster)
{
    return cluster->now_ms;
}

struct prng *cluster_prng(struct cluster *cluster)
{
    return &cluster->prng;
}

uint32_t cluster_node_count(const struct cluster *cluster)
{
    return cluster->options.node_count;
}

/* ---- The whole ---- */

void cluster_options_init(struct cluster_options *options, uint32_t node_count, uint64_t seed)
{
    *options = (struct cluster_options){
        .node_count = node_count, .seed = seed, .delay_ms_max = 8, .disk_ms_max = 8};
    replica_options_init(&options->replica);
    options->replica.unapplied_entries_max = 4; /* A few commands fill the pipeline. */
    options->replica.election_timeout_ms = 300;
    options->replica.heartbeat_ms = 50;
    options->replica.inflight_entries_max = 64;
    options->replica.segment_bytes = 64u * 1024;
    options->replica.snapshot_bytes_min = 64u * 1024;
    options->replica.log_keep_bytes = 16u * 1024;
    options->replica.pending_bytes_max = 4u * 1024 * 1024;
    options->replica.waiters_max = 1000;
}

struct cluster *cluster_new(const struct cluster_options *options)
{
    KTH_ASSERT(options->node_count >= 1 && options->node_count <= CLUSTER_NODES_MAX);
    struct cluster *cluster = calloc(1, sizeof(*cluster));
    KTH_ASSERT(cluster != NULL);
    cluster->options = *options;
    cluster->process_count = options->node_count;
    cluster->nodes = calloc((size_t)2 * options->node_count, sizeof(*cluster->nodes));
    KTH_ASSERT(cluster->nodes != NULL);
    cluster->now_ms = 1;
    prng_init(&cluster->prng, options->seed);
    cluster_net_init(&cluster->net, options->node_count, options->delay_ms_max, &cluster->prng,
                     &cluster->now_ms);
    cluster->net.on_send = check_frame;
    cluster->net.on_send_context = cluster;
    for (uint32_t i = 0; i < 2 * options->node_count; i++) {
        cluster->nodes[i].cluster = cluster;
        cluster->nodes[i].id = i + 1;
        cluster->nodes[i].disk = disk_new(i + 1);
        cluster->nodes[i].options = options->replica;
        cluster->nodes[i].options.id = cluster_net_node_id(&cluster->net, i + 1);
        if (i < options->node_count) cluster_move(cluster, i + 1, cluster_address(i + 1));
    }
    return cluster;
}

void cluster_free(struct cluster *cluster)
{
    if (cluster == NULL) return;
    for (uint32_t i = 0; i < 2 * cluster->options.node_count; i++) {
        struct node *node = &cluster->nodes[i];
        if (node->replica != NULL) power_failed(cluster, node, DISK_MEM_KEEP_ALL);
        disk_mem_free(node->disk);
    }
    cluster_net_release(&cluster->net);
    for (unsigned i = 0; i < LOGS_MAX; i++) {
        free(cluster->seen[i]);
    }
    free(cluster->nodes);
    free(cluster);
}
