# Prometheus alert rules. Name the scrape job "kathikon", or change the name in the first three rules. If Prometheus
# scrapes several clusters, give each cluster's targets the label kathikon_cluster. A single cluster needs no label.
# All ready nodes report the same job counts, so the rules aggregate with max. A node that is not ready may report old
# counts. The pages in docs/ are installed in /usr/share/doc/kathikon.
groups:
  - name: kathikon
    rules:
      - alert: KathikonNodeDown
        expr: up{job="kathikon"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: "A three-node cluster keeps serving with one node down, but not with two. Restart the node, or see docs/runbooks/restart-loop.md and docs/runbooks/replace-node.md."
      - alert: KathikonRestartLoop
        # A process that exits before it is scraped is visible only to its supervisor, through node_exporter or
        # kube-state-metrics. The window covers several of the kubelet's backoffs, which last up to five minutes.
        expr: >-
          changes(process_start_time_seconds{job="kathikon"}[30m]) > 3
          or round(increase(node_systemd_service_restart_total{name=~"kathikon(d|-.+)[.]service"}[30m])) > 3
          or round(increase(kube_pod_container_status_restarts_total{container="kathikond"}[30m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ with $labels.name }}{{ . }} on {{ end }}{{ or $labels.pod $labels.instance }} has restarted {{ $value }} times in 30 minutes"
          description: "The last lines of its log give the reason. See docs/runbooks/restart-loop.md."
      - alert: KathikonNoLeader
        # Fires if no node leads, if none of a cluster's nodes responds, if a cluster's targets have disappeared within the
        # last hour, as unschedulable pods do, or if there are no targets at all.
        expr: >-
          sum by (kathikon_cluster) (kathikon_is_leader) == 0
          or (count by (kathikon_cluster) (up{job="kathikon"} or last_over_time(up{job="kathikon", kathikon_cluster!=""}[1h]))
              unless on (kathikon_cluster) kathikon_is_leader)
          or (absent(kathikon_is_leader) unless on () up{job="kathikon"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "There is no leader, so the cluster cannot process jobs"
          description: "A majority of nodes is down or unreachable. See docs/runbooks/lost-majority.md."
      - alert: KathikonSeveralLeaders
        # After an election, the last scrapes of the old and the new leader overlap for up to one scrape interval.
        expr: sum by (kathikon_cluster) (kathikon_is_leader) > 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} nodes lead, so new jobs are split between separate clusters"
          description: "A node may have started with an empty data directory and without its members setting. See docs/runbooks/replace-node.md. If these are meant to be separate clusters, give each its own kathikon_cluster label."
      - alert: KathikonCannotCommit
        expr: count by (kathikon_cluster) (kathikon_health{state="cannot_commit"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The leader cannot commit, so the cluster cannot process jobs"
          description: "A majority of the voters is not storing new entries. See docs/runbooks/stalled-disk.md."
      - alert: KathikonNodeNotReady
        expr: kathikon_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running but not ready"
          description: "The node's /readyz and the label of kathikon_health give the reason. See docs/operations/monitoring.md."
      - alert: KathikonVoterUnavailable
        # Uses the view of the leader and of every ready node, because the leader cannot see a broken link between two
        # followers. A removed or fenced node is not ready, so its view is ignored.
        expr: max by (kathikon_cluster) (kathikon_voters_unavailable and kathikon_is_leader + kathikon_ready > 0) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} voters are unavailable to at least one node"
          description: "Do not stop another node. The query kathikon_member_connected == 0 shows which node cannot reach which. If both nodes are running, check the firewall and the certificates. Otherwise, find the voters with kathikon cluster status. Start or repair them, or remove them if their machines are gone. A voter with a full or stalled disk counts too. See docs/runbooks/add-node.md."
      - alert: KathikonDiskStalled
        expr: kathikon_disk_wait_seconds > 5
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has been waiting for its disk for {{ $value }} s"
          description: "Do not stop another node. See docs/runbooks/stalled-disk.md."
      - alert: KathikonNodeDiverged
        expr: kathikon_diverged == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is fenced off because its data differs from the majority's"
          description: "The node may have the only copy of some jobs. See docs/runbooks/diverged-node.md."
      - alert: KathikonStatesDiffer
        expr: kathikon_state_differs == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and another node hold different data"
          description: "See docs/runbooks/diverged-node.md."
      - alert: KathikonNotCompared
        expr: kathikon_state_uncompared_seconds > 600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not compared its data with a voter for {{ $value | humanizeDuration }}"
          description: "The node is cut off or far behind. See docs/runbooks/diverged-node.md."
      - alert: KathikonManyElections
        expr: max by (kathikon_cluster) (changes(kathikon_term[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "There were {{ $value }} elections in 15 minutes"
          description: "Check for slow disks, packet loss, or an election_timeout that is too short for the network latency."
      - alert: KathikonSpaceShort
        expr: max by (kathikon_cluster) (kathikon_space_short) == 1
        labels: {severity: critical}
        annotations:
          summary: "New jobs are rejected because a disk is full"
          description: "See docs/runbooks/disk-full.md."
      - alert: KathikonDiskSoonFull
        expr: kathikon_disk_free_bytes < 2e9 or predict_linear(kathikon_disk_free_bytes[6h], 86400) < 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full, or will be within a day"
          description: "See docs/runbooks/disk-full.md."
      - alert: KathikonNoBackup
        # A node forgets its last backup when it restarts, so the rule looks back a week. Removed clusters are excluded.
        expr: >-
          time() - max by (kathikon_cluster) (max_over_time(kathikon_backup_time_seconds[7d]) > 0) > 129600
          and on (kathikon_cluster) kathikon_backup_time_seconds
        labels: {severity: warning}
        annotations:
          summary: "The last backup is {{ $value | humanizeDuration }} old"
          description: "Check journalctl -u kathikon-backup, or the Kubernetes CronJob. After a week, KathikonNeverBackedUp replaces this alert. See docs/operations/backup.md."
      - alert: KathikonNeverBackedUp
        expr: >-
          max by (kathikon_cluster) (max_over_time(kathikon_backup_time_seconds[7d])) == 0
          and on (kathikon_cluster) last_over_time(kathikon_backup_time_seconds[1d] offset 36h)
          and on (kathikon_cluster) kathikon_backup_time_seconds
        labels: {severity: warning}
        annotations:
          summary: "The cluster has never been backed up, or not in the last week"
          description: "Enable nightly backups. See docs/operations/backup.md."
      - alert: KathikonBackupFailed
        # This rule reports a failed run at once, while KathikonNoBackup waits 36 hours. It needs node_exporter with its systemd
        # collector, or kube-state-metrics. A CronJob whose runs hang until the next one is due is always active, so the last
        # condition looks for a success since the run that was scheduled six hours ago, which is the deadline of a run.
        expr: >-
          node_systemd_unit_state{name="kathikon-backup.service", state="failed"} == 1
          or (kube_cronjob_status_last_schedule_time{cronjob=~".*kathikon.*-backup"}
              unless kube_cronjob_status_last_successful_time >= kube_cronjob_status_last_schedule_time
              unless kube_cronjob_status_active > 0)
          or (kube_cronjob_status_last_schedule_time{cronjob=~".*kathikon.*-backup"}
              and min_over_time(kube_cronjob_status_last_schedule_time[6h]) < time() - 21600
              unless kube_cronjob_status_last_successful_time >= min_over_time(kube_cronjob_status_last_schedule_time[6h]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last backup failed, or was not uploaded"
          description: "Check journalctl -u kathikon-backup, or the log of the CronJob's last pod. See docs/operations/backup.md."
      - alert: KathikonUsageHigh
        # Eviction holds work and pinned jobs at 75% of a limit, so the threshold must be lower.
        expr: max by (kathikon_cluster, limit) (kathikon_usage_needed / kathikon_usage_max and ignoring (limit) kathikon_ready == 1) > 0.7
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Work and pinned jobs need {{ $value | humanizePercentage }} of the {{ $labels.limit }} limit"
          description: "Run kathikon stats to see the cause. See docs/runbooks/limits.md."
      - alert: KathikonTimedKeysHigh
        expr: max by (kathikon_cluster) (kathikon_timed_keys_percent and kathikon_ready == 1) > 90
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Timed unique keys take {{ $value }}% of their capacity"
          description: "Above 100%, new jobs with a timed key are rejected. See docs/runbooks/limits.md."
      - alert: KathikonPinnedJobsEvicted
        expr: increase(max by (kathikon_cluster) (kathikon_evicted_pinned_jobs_total and kathikon_ready == 1)[15m:30s]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The nearly full cluster gave up pinned jobs"
          description: "Jobs may miss their upstream results, and SQS may accept duplicates. See docs/runbooks/limits.md."
      - alert: KathikonHistoryShort
        # After a single burst, the history is ten minutes long again before this alert fires.
        expr: min by (kathikon_cluster) (kathikon_history_seconds) < 600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Finished jobs are evicted after only {{ $value | humanizeDuration }}"
          description: "Clients that read a result later will not find the job. See docs/runbooks/limits.md."
      - alert: KathikonRoomShort
        # Evictable records do not count.
        expr: max by (kathikon_cluster) (kathikon_usage_needed{limit="state_max"} / kathikon_usage_max) > 0.9
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Jobs use over 90% of the memory limit, and new jobs will be rejected at 100%"
          description: "Run kathikon stats to see the cause, or raise state_max on every node. See docs/runbooks/limits.md."
      - alert: KathikonPayloadsNearLimit
        expr: max by (kathikon_cluster) (kathikon_usage_needed{limit="payload_max"} / kathikon_usage_max) > 0.9
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Job arguments use over 90% of their disk limit, and large jobs will be rejected at 100%"
          description: "Run kathikon stats to see the cause, or raise payload_max on every node. See docs/runbooks/limits.md."
      - alert: KathikonPayloadsUnwritten
        expr: kathikon_payload_unwritten_bytes > 67108864
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write job arguments to its disk, and keeps them in memory"
          description: "See docs/runbooks/disk-full.md."
      - alert: KathikonPayloadsFragmented
        expr: kathikon_payload_allocated_bytes - kathikon_payload_bytes > kathikon_disk_free_bytes
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "On {{ $labels.instance }}, the arguments of removed jobs take more space than the disk has left"
          description: "Enlarge the disk, or run or delete the oldest jobs. See docs/runbooks/disk-full.md."
      - alert: KathikonPayloadsDamaged
        expr: increase(kathikon_payloads_damaged_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found damaged job arguments on its disk"
          description: "The node repairs them from the other nodes, but its disk may be failing. See docs/runbooks/damaged-payloads.md."
      - alert: KathikonPayloadsLost
        expr: increase(kathikon_payloads_lost_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot repair job arguments, because no reachable node has a copy"
          description: "The affected jobs may be unable to run. See docs/runbooks/damaged-payloads.md."
      - alert: KathikonConnectionsNearLimit
        expr: kathikon_client_connections / kathikon_client_connections_max > 0.9
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} uses over 90% of its client connections, and will reject new clients at 100%"
          description: "Look for a client that leaks connections, or raise connections_max. See docs/operations/monitoring.md."
      - alert: KathikonHttpNearLimit
        expr: kathikon_http_connections / kathikon_http_connections_max > 0.9 or kathikon_http_long_polls / kathikon_http_long_polls_max > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses over 90% of its HTTP connections or long polls"
          description: "Add memory or nodes, and check the limit on open files. See docs/reference/http.md."
      - alert: KathikonHttpLimitReached
        expr: increase(kathikon_http_limit_reached_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The HTTP port of {{ $labels.instance }} has reached its limit on {{ $labels.limit }}"
          description: "The node logs the remedy with event=http_limit. See docs/reference/http.md."
      - alert: KathikonOverloaded
        expr: kathikon_admission_held_bytes > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is holding back large requests, because they arrive faster than the cluster can store them"
          description: "Run fewer bulk producers, or use faster disks and links. See docs/operations/monitoring.md."
      - alert: KathikonSlowDisk
        expr: histogram_quantile(0.99, sum by (kathikon_cluster, instance, le) (rate(kathikon_log_write_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The 99th percentile of log write latency on {{ $labels.instance }} is {{ $value }} s"
          description: "Every write waits for the disks of a majority of nodes."
      - alert: KathikonNodeSpins
        expr: max by (kathikon_cluster, instance) (rate(kathikon_idle_turns_total[5m])) > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is wasting a CPU core in a busy loop"
          description: "This is a bug. Restart the node, and report the bug with its log."
      - alert: KathikonMemberBehind
        expr: max by (kathikon_cluster, member) (kathikon_member_lag_entries) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.member }} is {{ $value }} log entries behind the leader"
          description: "See docs/runbooks/README.md."
      - alert: KathikonStandbyBehind
        expr: max by (kathikon_cluster, member) (kathikon_member_lag_seconds) > 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.member }} is {{ $value }} s behind the leader"
          description: "Jobs from that period would be lost if the leader's region failed now. See docs/runbooks/README.md."
      - alert: KathikonClocksApart
        expr: max by (kathikon_cluster, member) (abs(kathikon_member_clock_ahead_seconds)) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of node {{ $labels.member }} differs from another node's clock by {{ $value }} s"
          description: "Check time synchronization. The cluster follows the clocks of a majority if they agree. Leases are not affected."
      - alert: KathikonScheduleDeferred
        expr: sum by (kathikon_cluster) (increase(kathikon_schedules_deferred_total[10m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A schedule is not running because the leader lacks its time zone file"
          description: "The leader's log names the schedule (event=schedule_deferred). Install tzdata, or change the schedule's time zone."
      - alert: KathikonTokenEnds
        expr: min by (kathikon_cluster) (kathikon_token_end_time_seconds > 0) - time() < 604800
        labels: {severity: warning}
        annotations:
          summary: "An access token expires in {{ $value | humanizeDuration }}"
          description: "Run kathikon users to find the token, and replace it. See docs/runbooks/tokens.md."
      - alert: KathikonCertificateEnds
        expr: (kathikon_certificate_end_time_seconds > 0) - time() < 1209600
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Replace the certificate and key files. See docs/operations/tls.md."
      - alert: KathikonCaEnds
        expr: min by (kathikon_cluster) (kathikon_ca_end_time_seconds > 0) - time() < 2592000
        labels: {severity: warning}
        annotations:
          summary: "The cluster's CA certificate expires in {{ $value | humanizeDuration }}"
          description: "Rotate the CA on all nodes and clients. See docs/operations/tls.md."
      - alert: KathikonUpgradeNotFinished
        expr: max by (kathikon_cluster) (kathikon_feature_level_possible) > max by (kathikon_cluster) (kathikon_feature_level)
        for: 7d
        labels: {severity: info}
        annotations:
          summary: "All nodes run a newer release, but its features are not enabled"
          description: "Remove the hold that kathikon cluster status names, once you no longer need to roll back. See docs/runbooks/upgrade.md."
      - alert: KathikonJobsWait
        expr: >-
          max by (kathikon_cluster, queue)
          (kathikon_queue_oldest_seconds and ignoring (queue) kathikon_ready == 1 unless kathikon_queue_paused == 1) > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A job in queue {{ $labels.queue }} has been waiting for {{ $value }} s"
          description: >-
            The queue has too few workers or none, or the job's group has reached a limit or waits for a retry. Check with kathikon top and
            kathikon groups. Paused queues are excluded.
      - alert: KathikonUnknownTask
        # The window bridges the moments in which a worker holds the job, or a new leader does not know the workers.
        expr: max by (kathikon_cluster, queue, worker) (max_over_time(kathikon_queue_unknown_task[5m])) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Jobs of task {{ $labels.worker }} in queue {{ $labels.queue }} wait for a worker that has their handler"
          description: "Deploy the task, or cancel its jobs if the name is mistyped or retired. See docs/guides/workers.md."
      - alert: KathikonQueueNearLimit
        expr: >-
          max by (kathikon_cluster, queue)
          (sum without (state) (kathikon_jobs{state=~"scheduled|available|retryable"}) / kathikon_queue_waiting_max
           and ignoring (queue) kathikon_ready == 1) > 0.9
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.queue }} is above 90% of its limit on waiting jobs, and will reject new jobs at 100%"
          description: "Add workers, stop a runaway producer, or raise the limit. See docs/guides/queues.md."
      - alert: KathikonJobsDiscarded
        # The maximum comes first, because a new node's own count rises while the node copies old jobs. The rule compares
        # with the lowest recent count, because retrying or deleting old jobs would hide new ones from delta().
        expr: >-
          max by (kathikon_cluster, queue) (kathikon_jobs{state="discarded"} and ignoring (queue, state) kathikon_ready == 1)
          - min_over_time(
            max by (kathikon_cluster, queue) (kathikon_jobs{state="discarded"} and ignoring (queue, state) kathikon_ready == 1)[15m:30s]
          ) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} jobs in queue {{ $labels.queue }} were discarded in 15 minutes"
          description: "Run kathikon dead list to see their errors, and kathikon dead retry to run them again."
      - alert: KathikonMessagesExpired
        # The second condition covers messages that eviction has already removed.
        expr: >-
          max by (kathikon_cluster, queue) (kathikon_queue_expired_messages and ignoring (queue) kathikon_ready == 1) > 0
          or on (kathikon_cluster) (
            ceil(max by (kathikon_cluster) (increase((kathikon_messages_expired_total and kathikon_ready == 1)[15m:30s]))) > 0
            and on (kathikon_cluster) increase(kathikon_evicted_jobs_total[15m]) > 0)
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} SQS messages{{ with $labels.queue }} in queue {{ . }}{{ end }} expired before a consumer deleted them"
          description: "Raise MessageRetentionPeriod, and retry the messages within an hour. See docs/runbooks/expired-messages.md."
      - alert: KathikonLeasesExpire
        # A node that is not ready reports an older total, which rate() would treat as a counter reset.
        expr: max by (kathikon_cluster) (rate((kathikon_leases_expired_total and kathikon_ready == 1)[10m:30s])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} leases are expiring per second"
          description: "Workers are crashing, hanging, or not renewing their leases."
