#include "node/service/queue_metrics.h"

#include "node/service/local_query.h"
#include "raft_fsm/command/command.h"

#define QUEUES_DEFAULT 100u
#define CAUSE_PAGES    10u /* Unknown tasks are searched in this many pages of queues. */
#define SEPARATORS     ", \t"

struct collector {
    const struct node_service *service;
    struct metrics *metrics;
    struct buffer query;
    struct buffer answer;
    struct buffer page;
};

/* Runs and clears the query in c->query. Returns the result body, which is empty on failure. */
static struct slice ask(struct collector *c, struct buffer *answer)
{
    struct slice body = node_service_query_local(c->service, &c->query, answer);
    buffer_clear(&c->query);
    return body;
}

static struct metric_groups count_groups(struct collector *c, struct slice queue)
{
    struct group_totals totals = {.groups = 0};
    struct reader body;
    command_encode_query_groups(&c->query, &(struct query_groups){.limit = 1, .queue = queue});
    reader_init(&body, ask(c, &c->answer));
    (void)group_totals_next(&body, &totals);
    return (struct metric_groups){totals.groups > 0, totals.ready, totals.blocked,
                                  fsm_empty_groups(replica_state(c->service->replica), queue)};
}

static void add_queue(struct collector *c, struct slice name)
{
    struct metrics *m = c->metrics;
    struct queue_facts facts;
    if (m->queue_count == METRICS_QUEUES_MAX) return;
    for (uint32_t i = 0; i < m->queue_count; i++) {
        if (slice_equal(slice_text(m->queues[i].name), name)) return;
    }
    command_encode_query_queue_facts(&c->query, &(struct query_queue_facts){.queue = name});
    if (queue_facts_decode(ask(c, &c->answer), &facts) != KTH_OK) return;
    struct metric_queue *queue = &m->queues[m->queue_count++];
    *queue = (struct metric_queue){
        .paused = facts.queue.settings.paused,
        .dead_letter_after = facts.attributes.dead_letter_after,
        .waiting_max = facts.attributes.waiting_max,
        .due_retries = fsm_due_retries(replica_state(c->service->replica), name),
        .expired_messages = fsm_expired_messages(replica_state(c->service->replica), name),
        .oldest_available_ms = facts.queue.row.oldest_available_ms,
    };
    const struct slice target = facts.attributes.dead_letter_queue;
    if (target.size > 0) memcpy(queue->dead_letter_queue, target.data, target.size);
    memcpy(queue->name, name.data, name.size);
    memcpy(queue->counts, facts.queue.row.counts, sizeof(queue->counts));
    queue->groups = count_groups(c, name);
}

static void add_prefix(struct collector *c, struct slice prefix, uint32_t limit)
{
    struct reader body;
    struct queue_rules_row row;
    command_encode_query_queue_facts(&c->query,
                                     &(struct query_queue_facts){.prefix = prefix, .limit = limit});
    reader_init(&body, ask(c, &c->page));
    for (uint16_t left = read_u16(&body); left > 0 && queue_rules_row_next(&body, &row); left--) {
        add_queue(c, row.name);
    }
}

static void add_unknown_task(struct metrics *m, const struct cause_row *row)
{
    if (row->cause == CAUSE_NONE || m->unknown_task_count == METRICS_UNKNOWN_TASKS_MAX) return;
    struct metric_unknown_task *added = &m->unknown_tasks[m->unknown_task_count++];
    *added = (struct metric_unknown_task){.queue = ""};
    memcpy(added->queue, row->queue.data, row->queue.size);
    memcpy(added->task, row->name.data, row->name.size);
}

static void add_unknown_tasks(struct collector *c)
{
    struct query_causes query = {.limit = KTH_PAGE_MAX, .unknown_tasks = true};
    for (uint32_t page = 0; page < CAUSE_PAGES && (page == 0 || query.cursor.size > 0); page++) {
        struct result_header header;
        struct reader body;
        struct cause_row row;
        command_encode_query_causes(&c->query, &query);
        buffer_clear(&c->page);
        replica_query_causes(c->service->replica, buffer_slice(&c->query), NULL, &c->page);
        buffer_clear(&c->query);
        if (c->page.failed || result_decode(buffer_slice(&c->page), &header) != KTH_OK) return;
        reader_init(&body, header.body);
        for (uint16_t left = read_u16(&body); left > 0 && cause_row_next(&body, &row); left--) {
            add_unknown_task(c->metrics, &row);
        }
        query.cursor = read_slice16(&body);
    }
}

void queue_metrics_collect(const struct node_service *service, const char *patterns,
                           struct metrics *metrics)
{
    struct collector c = {.service = service, .metrics = metrics};
    buffer_init(&c.query, KTH_COMMAND_BYTES_MAX);
    buffer_init(&c.answer, KTH_RESULT_BYTES_MAX);
    buffer_init(&c.page, KTH_RESULT_BYTES_MAX);
    metrics->numbers[METRIC_QUEUE_EXPIRED_MESSAGES] =
        fsm_expired_messages(replica_state(service->replica), slice_text(""));
    const char *at = patterns + strspn(patterns, SEPARATORS);
    if (*at == '\0') add_prefix(&c, slice_of(NULL, 0), QUEUES_DEFAULT);
    while (*at != '\0' && metrics->queue_count < METRICS_QUEUES_MAX) {
        size_t size = strcspn(at, SEPARATORS);
        if (at[size - 1] == '*') {
            add_prefix(&c, slice_of(at, size - 1), METRICS_QUEUES_MAX);
        } else {
            add_queue(&c, slice_of(at, size));
        }
        at += size + strspn(at + size, SEPARATORS);
    }
    add_unknown_tasks(&c);
    buffer_release(&c.page);
    buffer_release(&c.answer);
    buffer_release(&c.query);
}
