/* level_report.h - Explains when the cluster's feature level will rise, or what prevents the raise.
 * `kathikon cluster status` and a rejected `cluster upgrade` show this text. This module does no
 * I/O. */
#ifndef KTH_NODE_SERVICE_LEVEL_REPORT_H
#define KTH_NODE_SERVICE_LEVEL_REPORT_H

#include "node/replica/replica.h"

/* Writes the explanation to @text_out, or "" if there is nothing to report. Returns false
 * if a member prevents the raise. A follower knows only its own hold. */
bool level_report(const struct replica_status *status, char text_out[ERROR_TEXT_SIZE]);

#endif
