#include "client/cli/loadtest/chaos_effect.h"

#include <stdlib.h>

#include "client/cli/cli.h"
#include "client/cli/loadtest/chaos_load.h"
#include "client/cli/output.h"
#include "client/lib/calls/node_reports.h"

#define REQUEST_MS 1000u
#define POLL_MS    100u

struct node_sighting chaos_sight(const char *address)
{
    struct node_sighting seen = {.term = 0};
    struct kth_client *client = NULL;
    struct kth_member_list *list = NULL;
    const char *why = NULL;
    if (cli_open(address, REQUEST_MS, "kathikon chaos", &client, &why) != KTH_OK) return seen;
    if (kth_cluster(client, &list) == KTH_OK) {
        struct member_report *reports =
            output_check_alloc(calloc(list->count + 1, sizeof(*reports)));
        member_reports_fetch(client, list, reports);
        for (size_t i = 0; i < list->count; i++) {
            const struct kth_member *member = &list->members[i];
            if (member->leader) seen.has_leader = true;
            if (!member->self) continue;
            seen.start_ms = reports[i].start_ms;
            seen.term = member->term;
        }
        free(reports);
        kth_member_list_free(list);
    }
    kth_client_close(client, 0);
    return seen;
}

bool chaos_effect_wait(const char *address, const struct node_sighting *before)
{
    uint64_t end_ms = chaos_now_ms() + CHAOS_EFFECT_MS;
    do {
        struct node_sighting now = chaos_sight(address);
        if (!now.has_leader || now.term != before->term || now.start_ms != before->start_ms) {
            return true;
        }
        chaos_pause_ms(POLL_MS);
    } while (chaos_now_ms() < end_ms);
    return false;
}
