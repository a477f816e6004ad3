/* faults_process.c - Kills, graceful stops, pauses and power failures. */
#include <stdio.h>

#include "tests/chaos/faults/faults_kinds.h"

static void start_struck(struct field *field, struct strike *strike)
{
    for (unsigned i = 0; i < field->cluster.count; i++) {
        if ((strike->nodes >> i & 1) != 0) field_start(field, i);
    }
}

static void kill_one(struct field *field, struct strike *strike)
{
    unsigned node = strike_pick(field, strike, "kill -9");
    field_kill(field, node);
}

static void kill_leader(struct field *field, struct strike *strike)
{
    unsigned node = strike_leader(field, strike, "kill -9");
    field_kill(field, node);
}

static void kill_all(struct field *field, struct strike *strike)
{
    strike_all(field, strike, "kill -9 at once");
    field_kill_all(field);
}

static void stop_one(struct field *field, struct strike *strike)
{
    unsigned node = strike_pick(field, strike, "stop");
    field_stop(field, node);
}

/* Restarts the nodes in turn, as the upgrade runbook does. This needs a healthy cluster, so it
 * cannot run concurrently with the faults of other lanes. */
static void roll(struct field *field, struct strike *strike)
{
    strike_all(field, strike, "rolling restart");
    field_wait_ready(field);
    for (unsigned i = 0; i < field->cluster.count; i++) {
        field_stop(field, i);
        field_start(field, i);
        field_wait_ready(field);
    }
}

static void pause_one(struct field *field, struct strike *strike)
{
    field_pause(field, strike_pick(field, strike, "pause"));
}

static void pause_leader(struct field *field, struct strike *strike)
{
    field_pause(field, strike_leader(field, strike, "pause"));
}

static void pause_majority(struct field *field, struct strike *strike)
{
    strike_majority(field, strike, "pause");
    for (unsigned i = 0; i < field->cluster.count; i++) {
        if ((strike->nodes >> i & 1) != 0) field_pause(field, i);
    }
}

static void resume_struck(struct field *field, struct strike *strike)
{
    for (unsigned i = 0; i < field->cluster.count; i++) {
        if ((strike->nodes >> i & 1) != 0) field_resume(field, i);
    }
}

static void power_one(struct field *field, struct strike *strike)
{
    field_power_cut(field, strike_pick(field, strike, "power"));
}

static void power_all(struct field *field, struct strike *strike)
{
    strike_all(field, strike, "power of all at once");
    field_power_cut_all(field);
}

const struct fault faults_process[] = {
    {"kill", "kill -9 of one node", LANE_PROCESS, 0, kill_one, start_struck},
    {"kill-leader", "kill -9 of the leader", LANE_PROCESS, 0, kill_leader, start_struck},
    {"kill-all", "kill -9 of all nodes at once", LANE_PROCESS, 0, kill_all, start_struck},
    {"stop", "SIGTERM to one node", LANE_PROCESS, 0, stop_one, start_struck},
    {"roll", "a rolling restart", LANE_PROCESS, 0, roll, NULL},
    {"pause", "SIGSTOP to one node", LANE_PROCESS, 0, pause_one, resume_struck},
    {"pause-leader", "SIGSTOP to the leader", LANE_PROCESS, 0, pause_leader, resume_struck},
    {"pause-majority", "SIGSTOP to a majority", LANE_PROCESS, 0, pause_majority, resume_struck},
    {"power", "one node loses power, and what it had not synced", LANE_PROCESS, NEEDS_POWER,
     power_one, start_struck},
    {"power-all", "all nodes lose power at once", LANE_PROCESS, NEEDS_POWER, power_all,
     start_struck},
    {.name = NULL},
};
