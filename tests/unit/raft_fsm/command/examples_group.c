/* examples_group.c - Examples of groups, group filters and expiry. */
#include "tests/unit/raft_fsm/command/examples_list.h"

#include "raft_fsm/command/job_rules.h"
#include "tests/unit/raft_fsm/command/examples.h"

#define KEY "tenant 7"

void example_enqueue_rules(struct buffer *to)
{
    const struct job_group group = {
        .key = slice_text(KEY), .limit = 3, .rate_count = 100, .rate_period_ms = 60000};
    struct job_spec spec = *example_specs();
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_group_put(&options, &group);
    job_expiry_put(&options, &(struct job_expiry){.in_ms = 3600000});
    spec.options = buffer_slice(&options);
    command_encode_enqueue(to, &spec, 1);
    buffer_release(&options);
}

void example_group_resume(struct buffer *to)
{
    const struct command_group_resume resume = {.queue = slice_text("mail"),
                                                .group = slice_text(KEY)};
    command_encode_group_resume(to, &resume);
}

static struct query_search filtered_search(void)
{
    return (struct query_search){
        .limit = 50,
        .state = KTH_JOB_AVAILABLE,
        .queue = slice_text("mail"),
        .group = slice_text(KEY),
    };
}

void example_query_search_4(struct buffer *to)
{
    const struct query_search search = filtered_search();
    command_encode_search(to, QUERY_SEARCH, &search);
}

void example_query_find_4(struct buffer *to)
{
    command_encode_query_find(to, &(struct query_find){.search = filtered_search()});
}

void example_query_find_5(struct buffer *to)
{
    struct query_find find = {.search = filtered_search()};
    find.search.matches_label = true;
    command_encode_query_find(to, &find);
}

void example_dead_4(struct buffer *to)
{
    const struct command_dead dead = {
        .action = DEAD_RETRY,
        .limit = 100,
        .filter = {.queue = slice_text("mail"), .group = slice_text(KEY)},
    };
    command_encode_dead(to, &dead);
}

void example_query_groups(struct buffer *to)
{
    const struct query_groups query = {
        .limit = 50, .queue = slice_text("mail"), .group = slice_text(KEY)};
    command_encode_query_groups(to, &query);
}

void example_result_groups(struct buffer *to)
{
    const struct group_row row = {
        .key = slice_text(KEY),
        .waiting = 4000,
        .executing = 2,
        .block = GROUP_BLOCK_RATE,
        .ready_in_ms = 600,
        .first = example_id(0xA1),
        .limit = 3,
        .rate_count = 100,
        .rate_period_ms = 60000,
    };
    size_t begin = result_begin(to, QUERY_GROUPS);
    group_totals_encode(to, &(struct group_totals){.groups = 9, .ready = 5, .blocked = 1});
    buffer_put_u16(to, 1);
    group_row_encode(to, &row);
    buffer_put_slice16(to, slice_text("next"));
    result_end(to, begin);
}

void example_query_cause(struct buffer *to)
{
    command_encode_query_cause(to, &(struct query_cause){.id = example_id(0xA1)});
}

void example_query_causes(struct buffer *to)
{
    const struct query_causes query = {
        .limit = 50, .queue = slice_text("mail"), .cursor = slice_text("next")};
    command_encode_query_causes(to, &query);
}

void example_query_causes_2(struct buffer *to)
{
    const struct query_causes query = {
        .limit = 50, .queue = slice_text("mail"), .unknown_tasks = true};
    command_encode_query_causes(to, &query);
}

void example_result_cause(struct buffer *to)
{
    const struct cause_row row = {slice_text("mail"), CAUSE_GROUP_RATE, slice_text(KEY), 100, 60000,
                                  1700000000600,      example_id(0xA1)};
    size_t begin = result_begin(to, QUERY_CAUSE);
    cause_row_encode(to, &row);
    result_end(to, begin);
}
