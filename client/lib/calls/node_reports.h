/* node_reports.h - Fetches what nodes report about themselves, for the CLI. The public struct
 * kth_member has no fields for this data, and cannot gain any without breaking the ABI. */
#ifndef KTH_CLIENT_LIB_CALLS_NODE_REPORTS_H
#define KTH_CLIENT_LIB_CALLS_NODE_REPORTS_H

#include "client/lib/core/client.h"

#define LAG_UNKNOWN UINT64_MAX

struct member_report {
    uint64_t lag_ms;   /* The replication lag that the leader recently reported, or LAG_UNKNOWN. */
    uint64_t start_ms; /* Unix time when the member's process started, or 0 if it is unknown. */
    char release[32];  /* Empty if it is unknown. */
};

/* Sets @reports_out[i] to the latest report on member i of @list. */
void member_reports_fetch(struct kth_client *client, const struct kth_member_list *list,
                          struct member_report *reports_out);

/* Returns false if the nodes have reported their file systems, and none has about @disk_bytes. */
bool node_may_use_disk(struct kth_client *client, uint64_t disk_bytes);

/* A node's own judgement of its readiness. */
struct health_report {
    bool is_known; /* The node has answered. */
    bool is_unready;
    /* Why the node is not ready, or a problem that it has although it is ready. Otherwise empty. */
    char problem[256];
    bool knows_spare;   /* The node is the leader, and has judged whether a voter may stop. */
    char no_spare[256]; /* Why no voter may stop. Otherwise empty. */
};

/* Fetches the connected node's judgement. A node that does not answer counts as ready. */
void node_report_health(struct kth_client *client, struct health_report *report_out);

/* Asks the connected node, which must be the leader, whether the cluster can lose a voter. Stores
 * the verdict in @report. A node that does not answer changes nothing. */
void node_report_spare(struct kth_client *client, struct health_report *report);

struct payload_report {
    uint64_t bytes;     /* The size of the job args that are stored on disk. */
    uint64_t bytes_max; /* The limit for `bytes`, or 0 if new args stay in memory. */
    uint64_t allocated; /* The disk space of their files on this node, or 0 if it is unknown. */
    bool lacks_space;   /* The node is the leader, and rejects jobs because disk space is low. */
};

/* Reads the payload figures from the connected node's metrics. */
enum kth_status node_report_payloads(struct kth_client *client, struct payload_report *report_out);

/* Returns how many seconds the cluster's clock is ahead of the nodes' clocks, or 0 if the connected
 * node does not report that. */
uint64_t node_report_clock_ahead_s(struct kth_client *client);

/* Returns how much of their capacity the timed keys take, or 0 if the node does not report that. */
uint64_t node_report_keys_percent(struct kth_client *client);

/* A node's account of the next raise of the feature level. */
struct level_report {
    bool is_blocked;      /* A member prevents the raise. */
    uint64_t raise_in_ms; /* The time until the raise, or 0 if the node has not planned one. */
    char text[256];       /* Empty if there is nothing to report. */
};

/* Fetches the connected node's account. Returns false if the node does not give one. */
bool node_report_level(struct kth_client *client, struct level_report *report_out);

/* Returns the connected node's hold_level, or 0 if it reports none. */
uint32_t node_report_hold(struct kth_client *client);

struct usage_result;

/* Fetches the usage report. */
enum kth_status node_report_usage(struct kth_client *client, struct usage_result *usage_out);

#define LOST_REPORTS_MAX 16u

/* A member that a forced recovery has dropped. */
struct lost_report {
    uint64_t id;
    uint64_t other_cluster; /* The id of an unrelated cluster that responds at `address`, or 0. */
    char address[KTH_MEMBER_ADDRESS_MAX + 1];
};

/* Fetches the connected node's lost members. Returns their number, which is 0 on failure. */
size_t node_report_lost(struct kth_client *client,
                        struct lost_report reports_out[LOST_REPORTS_MAX]);

#endif
