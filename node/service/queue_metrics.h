/* queue_metrics.h - Selects the queues that have their own metrics, and reads their values. */
#ifndef KTH_NODE_SERVICE_QUEUE_METRICS_H
#define KTH_NODE_SERVICE_QUEUE_METRICS_H

#include "node/metrics/metrics.h"
#include "node/service/service.h"

/* Fills metrics->queues. @patterns is the setting metrics_queues, whose earlier items take precedence
 * at METRICS_QUEUES_MAX. An empty setting selects the first 100 queues by name. */
void queue_metrics_collect(const struct node_service *service, const char *patterns,
                           struct metrics *metrics);

#endif
