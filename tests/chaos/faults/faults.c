#include "tests/chaos/faults/faults.h"

#include <stdio.h>
#include <string.h>

#include "tests/chaos/faults/faults_kinds.h"

#define READY_MS 120000u

const struct fault *const faults_lists[FAULTS_LISTS] = {faults_process, faults_network, faults_disk,
                                                        faults_cluster};

const struct fault *faults_find(const char *name)
{
    for (unsigned i = 0; i < FAULTS_LISTS; i++) {
        for (const struct fault *fault = faults_lists[i]; fault->name != NULL; fault++) {
            if (strcmp(fault->name, name) == 0) return fault;
        }
    }
    return NULL;
}

unsigned field_leader(struct field *field)
{
    const struct cluster *cluster = &field->cluster;
    uint64_t term = 0;
    unsigned leader = (unsigned)prng_below(&field->prng, cluster->count);
    for (unsigned i = 0; i < cluster->count; i++) {
        struct kth_member_list *list = NULL;
        if (!field->nodes[i].wanted || field->nodes[i].paused) continue;
        struct kth_client *client = cluster_client_of(cluster, i, 300);
        enum kth_status status = kth_cluster(client, &list);
        for (size_t j = 0; status == KTH_OK && j < list->count; j++) {
            const struct kth_member *member = &list->members[j];
            if (!member->self || !member->leader || member->term < term) continue;
            term = member->term;
            leader = i;
        }
        kth_member_list_free(list);
        kth_client_close(client, 0);
    }
    return leader;
}

bool field_wait_joined(struct field *field, unsigned node, uint64_t ms)
{
    uint64_t end = now_ms() + scaled_ms(ms);
    struct kth_client *client = cluster_client_of(&field->cluster, node, 1000);
    bool joined = false;
    while (!joined && now_ms() < end) {
        struct kth_member_list *list = NULL;
        enum kth_status status = kth_cluster(client, &list);
        for (size_t i = 0; status == KTH_OK && i < list->count; i++) {
            if (list->members[i].leader) joined = true;
        }
        kth_member_list_free(list);
        if (!joined) pause_ms(20);
    }
    kth_client_close(client, 0);
    return joined;
}

void field_wait_ready(const struct field *field)
{
    char program[PROCESS_PATH_MAX];
    char timeout[32];
    char output[64];
    char errors[4096];
    program_path("kathikon", program);
    (void)snprintf(timeout, sizeof(timeout), "%llums", (unsigned long long)scaled_ms(READY_MS));
    const char *const argv[] = {program, "--nodes", field->cluster.list, "cluster", "wait", "--for",
                                timeout, NULL};
    if (command_run(argv, NULL, output, sizeof(output), errors, sizeof(errors), 2 * READY_MS) !=
        0) {
        process_fail("the cluster did not become ready (see %s):\n%s", field->cluster.folder,
                     errors);
    }
}

/* ---- Whom a strike hits ---- */

static void say(struct field *field, struct strike *strike, const char *what)
{
    size_t used = (size_t)snprintf(strike->words, sizeof(strike->words), "%s", what);
    for (unsigned i = 0; i < field->cluster.count; i++) {
        if ((strike->nodes >> i & 1) == 0) continue;
        used += (size_t)snprintf(strike->words + used, sizeof(strike->words) - used, " %u", i + 1);
    }
}

unsigned strike_pick(struct field *field, struct strike *strike, const char *what)
{
    unsigned node = (unsigned)prng_below(&field->prng, field->cluster.count);
    strike->nodes = 1u << node;
    say(field, strike, what);
    return node;
}

unsigned strike_leader(struct field *field, struct strike *strike, const char *what)
{
    unsigned node = field_leader(field);
    strike->nodes = 1u << node;
    say(field, strike, what);
    return node;
}

void strike_majority(struct field *field, struct strike *strike, const char *what)
{
    unsigned wanted = field->cluster.count / 2 + 1;
    unsigned count = 0;
    strike->nodes = 0;
    while (count < wanted) {
        uint32_t bit = 1u << prng_below(&field->prng, field->cluster.count);
        if ((strike->nodes & bit) == 0) count++;
        strike->nodes |= bit;
    }
    say(field, strike, what);
}

void strike_all(struct field *field, struct strike *strike, const char *what)
{
    strike->nodes = (1u << field->cluster.count) - 1;
    say(field, strike, what);
}
