/* test_failover.c - Tests that every acknowledged job survives and finishes once, whichever
 * nodes are killed.
 *
 *   test_failover [KILLS]      default 20 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/integration/harness/ledger.h"

#define KILLS_MAX 1000u
#define CONF      "election_timeout = 300\nlog_level = info\n"

static unsigned kills = 20;

static void the_leader_is_killed_again_and_again_under_load(void **state)
{
    struct cluster cluster;
    struct ledger ledger;
    uint64_t waited[KILLS_MAX];
    (void)state;
    (void)cluster_up(&cluster, 3, CONF);
    ledger_start(&ledger, &cluster, 4, 4, 500);
    for (unsigned i = 0; i < kills; i++) {
        ledger_wait_progress(&ledger, ledger_acked(&ledger), 50, 30000);
        unsigned leader = cluster_wait_leader(&cluster, 20000);
        cluster_kill(&cluster, leader);
        uint64_t begin = now_ms();
        ledger_wait_progress(&ledger, ledger_acked(&ledger), 10, 30000);
        waited[i] = now_ms() - begin;
        cluster_start(&cluster, leader);
    }
    ledger_drain(&ledger, 60000);
    ledger_verify(&ledger);
    cluster_wait_equal(&cluster, 30000);
    for (unsigned i = 0; i < kills; i++) {
        print_message("leader kill %u: 10 jobs acknowledged after %llu ms\n", i + 1,
                      (unsigned long long)waited[i]);
    }
    print_message("%zu jobs acknowledged, all completed once\n", ledger.acked.count);
    ledger_free(&ledger);
    cluster_free(&cluster);
}

static void all_three_are_killed_at_once_again_and_again(void **state)
{
    struct cluster cluster;
    struct ledger ledger;
    (void)state;
    (void)cluster_up(&cluster, 3, CONF);
    ledger_start(&ledger, &cluster, 4, 4, 500);
    for (unsigned i = 0; i < kills; i++) {
        ledger_wait_progress(&ledger, ledger_acked(&ledger), 50, 30000);
        for (unsigned node = 0; node < 3; node++) {
            process_signal(&cluster.nodes[node], SIGKILL);
        }
        for (unsigned node = 0; node < 3; node++) {
            cluster_kill(&cluster, node);
        }
        cluster_start_all(&cluster);
    }
    ledger_drain(&ledger, 60000);
    ledger_verify(&ledger);
    cluster_wait_equal(&cluster, 30000);
    print_message("%zu jobs acknowledged, all completed once\n", ledger.acked.count);
    ledger_free(&ledger);
    cluster_free(&cluster);
}

int main(int count, char **arguments)
{
    if (count > 1) kills = (unsigned)strtoul(arguments[1], NULL, 10);
    if (kills < 1 || kills > KILLS_MAX) return 2;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_leader_is_killed_again_and_again_under_load),
        cmocka_unit_test(all_three_are_killed_at_once_again_and_again),
    };
    return cmocka_run_group_tests_name("failover", tests, NULL, NULL);
}
