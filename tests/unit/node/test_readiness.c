/* test_readiness.c - Tests the judgement of a node's readiness, and the count of spare voters. */
#include "node/service/readiness.h"
#include "tests/support/test.h"

/* Returns the status of node @id in a healthy cluster of @voters, in which node 1 leads. */
static struct replica_status healthy(uint64_t id, uint32_t voters)
{
    struct replica_status status = {.id = id,
                                    .role = id == 1 ? REPLICA_LEADER : REPLICA_FOLLOWER,
                                    .ready = id == 1,
                                    .caught_up = id != 1,
                                    .leader_id = 1,
                                    .member_count = voters};
    for (uint32_t i = 0; i < voters; i++) {
        status.members[i] = (struct replica_member_status){
            .id = i + 1, .voter = true, .connected = true, .healthy = id == 1 || id == i + 1};
    }
    return status;
}

static void expect(const struct replica_status *status, bool forwarding_fails, const char *name)
{
    assert_string_equal(readiness_name(readiness_judge(status, forwarding_fails)), name);
}

TEST(the_most_serious_problem_is_reported)
{
    struct replica_status status = healthy(2, 3);
    expect(&status, false, "ready");
    expect(&status, true, "cannot_forward");
    status.caught_up = false;
    expect(&status, true, "catching_up");
    status.members[1].voter = false;
    expect(&status, true, "joining");
    status.members[0].connected = false;
    expect(&status, true, "leader_unreachable");
    status.leader_id = 0;
    expect(&status, true, "no_leader");
    status.disk_stalled = true;
    expect(&status, true, "disk_stalled");
    status.diverged_index = 7;
    expect(&status, true, "diverged");
    status.fenced_by = 9;
    expect(&status, true, "fenced");
}

TEST(a_leader_with_a_stalled_disk_is_not_ready)
{
    struct replica_status status = healthy(1, 3);
    expect(&status, false, "ready");
    status.disk_stalled = true;
    expect(&status, false, "disk_stalled");
}

TEST(a_degraded_cluster_is_ready_but_has_no_spare_voter)
{
    for (uint64_t id = 1; id <= 2; id++) {
        struct replica_status status = healthy(id, 5);
        assert_int_equal(readiness_count_voters(&status).spare, 2);
        status.members[3].connected = false;
        status.members[4].emptied = true;
        assert_int_equal(readiness_count_voters(&status).available, 3);
        assert_int_equal(readiness_count_voters(&status).spare, 0);
        expect(&status, false, "ready");
    }
}

TEST(neither_a_standby_nor_a_voter_with_a_stalled_disk_is_spare)
{
    struct replica_status status = healthy(1, 4);
    status.members[3].voter = false;
    assert_int_equal(readiness_count_voters(&status).spare, 1);
    status.members[2].healthy = false;
    assert_int_equal(readiness_count_voters(&status).spare, 0);
}
