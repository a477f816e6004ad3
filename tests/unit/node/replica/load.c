#include "tests/unit/node/replica/load.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "tests/support/decoded.h"

#define JOBS_MAX    20000u
#define CLAIMED_MAX 8u
#define QUEUES      3u
#define ANSWER_MS   2000u /* a client waits so long beyond what it asked for */

struct load_job {
    struct kth_id id;
    bool acknowledged;
    uint64_t completed_token; /* 0: no completion was accepted */
};

enum client_kind { CLIENT_PRODUCER, CLIENT_WORKER, CLIENT_READER };
enum worker_step { WORKER_OPEN, WORKER_CLAIM, WORKER_FINISH };

struct client {
    struct load *load;
    enum client_kind kind;
    struct proposal proposal;
    bool asked; /* an answer is awaited... */
    uint64_t node;
    uint64_t life;
    uint64_t asked_until_ms;
    uint64_t ready_ms; /* ...or nothing happens before this */
    uint64_t leader;   /* where it thinks that the leader is */

    uint32_t first_job; /* producer: what it enqueues; 0 jobs: nothing */
    uint32_t job_count;

    enum worker_step step;
    struct kth_id session;
    uint64_t claim_no;
    uint32_t wait_ms;
    struct finish_item claimed[CLAIMED_MAX];
    uint16_t claimed_count;

    uint32_t read_job; /* reader */
    uint64_t read_token;
};

struct load {
    struct cluster *cluster;
    struct client *clients;
    uint32_t client_count;
    struct load_job *jobs;
    uint32_t job_count;
    uint64_t acknowledged;
    uint64_t completed;
    bool stopping;
    struct buffer bytes;
};

static struct prng *prng_of(const struct load *load)
{
    return cluster_prng(load->cluster);
}

/* Ids carry the number of their job, so that it is found by them. */
static struct kth_id id_make(struct load *load, uint32_t number)
{
    struct kth_id id;
    prng_fill(prng_of(load), id.bytes, sizeof(id.bytes));
    put_u32(id.bytes, number + 1);
    return id;
}

static struct load_job *job_find(struct load *load, const struct kth_id *id)
{
    uint32_t number = get_u32(id->bytes) - 1;
    if (number >= load->job_count || !kth_id_equal(&load->jobs[number].id, id)) return NULL;
    return &load->jobs[number];
}

/* ---- Asking ---- */

static void pause(struct client *client, uint32_t ms_max)
{
    struct load *load = client->load;
    client->ready_ms = cluster_now_ms(load->cluster) + 1 + prng_below(prng_of(load), ms_max);
}

static void on_answer(struct proposal *proposal, enum kth_status status, struct slice result);

static void look_elsewhere(struct client *client)
{
    struct load *load = client->load;
    client->leader = cluster_leader(load->cluster);
    if (client->leader == 0 || prng_percent(prng_of(load), 10)) {
        client->leader = 1 + prng_below(prng_of(load), cluster_node_count(load->cluster));
    }
}

/* Sends what lies in load->bytes. */
static void ask(struct client *client, bool query, uint32_t wait_ms)
{
    struct load *load = client->load;
    if (client->leader == 0 || !cluster_is_up(load->cluster, client->leader)) {
        look_elsewhere(client);
        pause(client, 50);
        return;
    }
    client->node = client->leader;
    client->life = cluster_life(load->cluster, client->node);
    client->proposal = (struct proposal){.done = on_answer, .context = client};
    struct replica *replica = cluster_replica(load->cluster, client->node);
    struct slice bytes = buffer_slice(&load->bytes);
    KTH_ASSERT(!load->bytes.failed);
    enum kth_status status = query ? replica_query(replica, decoded(bytes), &client->proposal)
                                   : replica_submit(replica, decoded(bytes), &client->proposal);
    if (status == KTH_OK) {
        client->asked = true;
        client->asked_until_ms = cluster_now_ms(load->cluster) + ANSWER_MS + wait_ms;
    } else {
        look_elsewhere(client);
        pause(client, 50);
    }
    cluster_touch(load->cluster, client->node);
}

/* ---- Producers ---- */

static void produce(struct client *client)
{
    struct load *load = client->load;
    struct prng *prng = prng_of(load);
    if (client->job_count == 0) {
        uint32_t count = prng_percent(prng, 20) ? 1 + (uint32_t)prng_below(prng, 10) : 1;
        if (load->stopping || load->job_count + count > JOBS_MAX) return;
        client->first_job = load->job_count;
        client->job_count = count;
        for (uint32_t i = 0; i < count; i++) {
            load->jobs[load->job_count].id = id_make(load, load->job_count);
            load->job_count++;
        }
    }
    struct job_spec specs[16];
    static const uint8_t args[200] = {7};
    for (uint32_t i = 0; i < client->job_count; i++) {
        struct load_job *job = &load->jobs[client->first_job + i];
        /* All of it follows from the number, so that a repetition has the same content. */
        static const char *const queues[QUEUES] = {"alpha", "beta", "gamma"};
        uint32_t number = client->first_job + i;
        specs[i] = (struct job_spec){
            .id = job->id,
            .queue = slice_text(queues[number % QUEUES]),
            .worker = slice_text("w"),
            .args = slice_of(args, number % sizeof(args)),
            .priority = (uint16_t)(number % 4),
            .max_attempts = 100,
            .lease_ms = 1000,
            .schedule_in_ms = number % 10 == 0 ? 100 : 0,
        };
    }
    buffer_clear(&load->bytes);
    command_encode_enqueue(&load->bytes, specs, (uint16_t)client->job_count);
    ask(client, false, 0);
}

static void produced(struct client *client, struct slice body)
{
    struct load *load = client->load;
    struct reader reader;
    struct item_result item;
    reader_init(&reader, body);
    (void)read_u16(&reader);
    for (uint32_t i = 0; i < client->job_count; i++) {
        if (!item_result_next(&reader, &item)) {
            cluster_fail(load->cluster, "an enqueue of %u jobs has %u results", client->job_count,
                         i);
            return;
        }
        if (item.status != KTH_OK && item.status != KTH_ERR_EXISTS) {
            cluster_fail(load->cluster, "an enqueue was refused: %s", kth_status_text(item.status));
            return;
        }
        struct load_job *job = &load->jobs[client->first_job + i];
        if (!job->acknowledged) load->acknowledged++;
        job->acknowledged = true;
    }
    client->job_count = 0;
}

/* ---- Workers ---- */

static void work(struct client *client)
{
    struct load *load = client->load;
    struct prng *prng = prng_of(load);
    static const char *const names[] = {"alpha", "beta", "gamma"};
    buffer_clear(&load->bytes);
    switch (client->step) {
    case WORKER_OPEN: {
        struct command_session_open open = {.session = client->session,
                                            .name = slice_text("worker"),
                                            .host = slice_text("host"),
                                            .pid = 1};
        command_encode_session_open(&load->bytes, &open);
        ask(client, false, 0);
        break;
    }
    case WORKER_CLAIM: {
        struct command_claim claim = {
            .session = client->session, .claim_no = client->claim_no, .count_max = CLAIMED_MAX};
        claim.wait_ms = client->wait_ms;
        uint32_t first = (uint32_t)(client->claim_no % QUEUES);
        claim.queue_count = (uint16_t)(1 + client->claim_no % QUEUES);
        for (uint32_t i = 0; i < claim.queue_count; i++) {
            claim.queues[i] = slice_text(names[(first + i) % QUEUES]);
        }
        command_encode_claim(&load->bytes, &claim);
        ask(client, false, client->wait_ms);
        break;
    }
    case WORKER_FINISH: {
        struct finish_item *item = &client->claimed[client->claimed_count - 1];
        if (prng_percent(prng, 5)) {
            struct command_fail fail = {.id = item->id,
                                        .token = item->token,
                                        .flags = FAIL_RETRY_IN,
                                        .retry_in_ms = 50,
                                        .reason = slice_text("tried")};
            command_encode_fail(&load->bytes, &fail);
        } else if (prng_percent(prng, 5)) {
            struct command_snooze snooze = {.id = item->id, .token = item->token, .delay_ms = 100};
            command_encode_snooze(&load->bytes, &snooze);
        } else {
            command_encode_complete(&load->bytes, item, 1);
        }
        ask(client, false, 0);
        break;
    }
    }
}

static void session_new(struct client *client)
{
    client->session = id_make(client->load, UINT32_MAX - 1);
    client->step = WORKER_OPEN;
    client->claim_no = 1;
    client->claimed_count = 0;
}

static void claim_next(struct client *client)
{
    client->step = WORKER_CLAIM;
    client->claim_no++;
    client->wait_ms = (uint32_t)prng_below(prng_of(client->load), 3) * 200;
}

static void completed(struct client *client, struct slice body)
{
    struct load *load = client->load;
    const struct finish_item *done = &client->claimed[client->claimed_count - 1];
    struct reader reader;
    struct item_result item;
    reader_init(&reader, body);
    (void)read_u16(&reader);
    if (!item_result_next(&reader, &item)) {
        cluster_fail(load->cluster, "a complete has no result");
        return;
    }
    if (item.status != KTH_OK) return; /* The lease expired, and another worker has the job. */
    struct load_job *job = job_find(load, &done->id);
    if (job->completed_token != 0 && job->completed_token != done->token) {
        cluster_fail(load->cluster, "a job was completed under the tokens %llu and %llu",
                     (unsigned long long)job->completed_token, (unsigned long long)done->token);
    }
    if (job->completed_token == 0) load->completed++;
    job->completed_token = done->token;
}

static void claimed(struct client *client, struct slice body)
{
    struct load *load = client->load;
    struct reader reader;
    reader_init(&reader, body);
    uint16_t count = read_u16(&reader);
    client->claimed_count = 0;
    for (uint16_t i = 0; i < count; i++) {
        struct claimed_job job;
        if (!claimed_job_next(&reader, &job) || i >= CLAIMED_MAX) {
            cluster_fail(load->cluster, "a claim's result cannot be read");
            return;
        }
        const struct load_job *known = job_find(load, &job.id);
        if (known == NULL) {
            cluster_fail(load->cluster, "a job was given that nobody enqueued");
            return;
        }
        if (known->completed_token != 0) {
            cluster_fail(load->cluster, "a completed job was given again");
        }
        client->claimed[client->claimed_count++] =
            (struct finish_item){.id = job.id, .token = job.token};
    }
    if (client->claimed_count > 0) {
        client->step = WORKER_FINISH;
    } else {
        claim_next(client);
    }
}

static void worked(struct client *client, const struct result_header *header)
{
    switch (client->step) {
    case WORKER_OPEN:
        if (header->status == KTH_OK || header->status == KTH_ERR_EXISTS) {
            client->step = WORKER_CLAIM;
        }
        break;
    case WORKER_CLAIM:
        if (header->status == KTH_OK) {
            claimed(client, header->body);
        } else {
            session_new(client);
        }
        break;
    case WORKER_FINISH:
        if (header->type == COMMAND_COMPLETE && header->status == KTH_OK) {
            completed(client, header->body);
        }
        client->claimed_count--;
        if (client->claimed_count == 0) claim_next(client);
        break;
    }
}

/* ---- Readers ---- */

static void read_one(struct client *client)
{
    struct load *load = client->load;
    if (load->job_count == 0) return;
    client->read_job = (uint32_t)prng_below(prng_of(load), load->job_count);
    const struct load_job *job = &load->jobs[client->read_job];
    if (!job->acknowledged) return;
    client->read_token = job->completed_token;
    struct query_job query = {.id = job->id};
    buffer_clear(&load->bytes);
    command_encode_query_job(&load->bytes, &query);
    ask(client, true, 0);
}

static void check_read(struct load *load, const struct load_job *job, uint64_t token,
                       const struct result_header *header)
{
    static struct kth_job seen;
    if (header->status != KTH_OK) {
        cluster_fail(load->cluster, "an acknowledged job is lost: %s",
                     kth_status_text(header->status));
        return;
    }
    if (kth_job_decode(header->body.data, header->body.size, &seen) != KTH_OK) {
        cluster_fail(load->cluster, "a job's record cannot be read");
        return;
    }
    if (!kth_id_equal(&seen.id, &job->id)) cluster_fail(load->cluster, "it is another job");
    if (token != 0 && (seen.state != KTH_JOB_COMPLETED || seen.token != token)) {
        cluster_fail(load->cluster, "a completed job is %s again", kth_job_state_text(seen.state));
    }
}

/* ---- Answers ---- */

static void on_answer(struct proposal *proposal, enum kth_status status, struct slice result)
{
    struct client *client = proposal->context;
    struct load *load = client->load;
    client->asked = false;
    pause(client, 20);
    if (status != KTH_OK) { /* it is asked once more, the same */
        look_elsewhere(client);
        return;
    }
    struct result_header header;
    if (result_decode(result, &header) != KTH_OK) {
        cluster_fail(load->cluster, "a result cannot be read");
        return;
    }
    switch (client->kind) {
    case CLIENT_PRODUCER:
        if (header.status == KTH_OK) produced(client, header.body);
        break;
    case CLIENT_WORKER: worked(client, &header); break;
    case CLIENT_READER:
        check_read(load, &load->jobs[client->read_job], client->read_token, &header);
        break;
    }
}

/* An answer that can or will not come any more. */
static void give_up(struct client *client)
{
    struct load *load = client->load;
    bool lives = cluster_is_up(load->cluster, client->node) &&
                 cluster_life(load->cluster, client->node) == client->life;
    if (lives && cluster_now_ms(load->cluster) < client->asked_until_ms) return;
    if (lives) replica_cancel(cluster_replica(load->cluster, client->node), &client->proposal);
    client->asked = false;
    look_elsewhere(client);
    pause(client, 50);
}

void load_turn(struct load *load)
{
    for (uint32_t i = 0; i < load->client_count; i++) {
        struct client *client = &load->clients[i];
        if (client->asked) give_up(client);
        if (client->asked || cluster_now_ms(load->cluster) < client->ready_ms) continue;
        switch (client->kind) {
        case CLIENT_PRODUCER: produce(client); break;
        case CLIENT_WORKER: work(client); break;
        case CLIENT_READER: read_one(client); break;
        }
    }
}

/* ---- The whole ---- */

struct load *load_new(struct cluster *cluster, uint32_t producers, uint32_t workers,
                      uint32_t readers)
{
    struct load *load = calloc(1, sizeof(*load));
    KTH_ASSERT(load != NULL);
    load->cluster = cluster;
    load->client_count = producers + workers + readers;
    load->clients = calloc(load->client_count, sizeof(*load->clients));
    load->jobs = calloc(JOBS_MAX, sizeof(*load->jobs));
    KTH_ASSERT(load->clients != NULL && load->jobs != NULL);
    buffer_init(&load->bytes, KTH_COMMAND_BYTES_MAX);
    for (uint32_t i = 0; i < load->client_count; i++) {
        struct client *client = &load->clients[i];
        client->load = load;
        client->kind = CLIENT_READER;
        if (i < producers + workers) client->kind = CLIENT_WORKER;
        if (i < producers) client->kind = CLIENT_PRODUCER;
        session_new(client);
    }
    return load;
}

void load_free(struct load *load)
{
    for (uint32_t i = 0; i < load->client_count; i++) {
        struct client *client = &load->clients[i];
        if (!client->asked || !cluster_is_up(load->cluster, client->node)) continue;
        if (cluster_life(load->cluster, client->node) != client->life) continue;
        replica_cancel(cluster_replica(load->cluster, client->node), &client->proposal);
    }
    buffer_release(&load->bytes);
    free(load->clients);
    free(load->jobs);
    free(load);
}

void load_stop_producing(struct load *load)
{
    load->stopping = true;
}

bool load_has_stopped(const struct load *load)
{
    for (uint32_t i = 0; i < load->client_count; i++) {
        if (load->clients[i].kind == CLIENT_PRODUCER && load->clients[i].job_count > 0)
            return false;
    }
    return load->stopping;
}

uint64_t load_acknowledged(const struct load *load)
{
    return load->acknowledged;
}

uint64_t load_completed(const struct load *load)
{
    return load->completed;
}

void load_check(struct load *load, uint64_t id)
{
    struct replica *replica = cluster_replica(load->cluster, id);
    struct buffer result;
    buffer_init(&result, KTH_RESULT_BYTES_MAX);
    for (uint32_t i = 0; i < load->job_count; i++) {
        const struct load_job *job = &load->jobs[i];
        if (!job->acknowledged) continue;
        struct query_job query = {.id = job->id};
        struct result_header header;
        buffer_clear(&load->bytes);
        command_encode_query_job(&load->bytes, &query);
        buffer_clear(&result);
        replica_query_stale(replica, buffer_slice(&load->bytes), NULL, &result);
        if (result_decode(buffer_slice(&result), &header) != KTH_OK) {
            cluster_fail(load->cluster, "a result cannot be read");
        } else {
            check_read(load, job, job->completed_token, &header);
        }
    }
    buffer_release(&result);
}
