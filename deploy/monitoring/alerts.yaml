# Prometheus alert rules. Name the scrape job "kathikon", or change the name in the first rule. All nodes report the
# same job counts, so the rules aggregate with max. The pages in docs/ are installed in /usr/share/doc/kathikon.
groups:
  - name: kathikon
    rules:
      - alert: KathikonNodeDown
        expr: up{job="kathikon"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "With one node of three away the cluster goes on, and the next failure stops it. See runbooks/replace-node.md."
      - alert: KathikonNoLeader
        expr: sum(kathikon_is_leader) == 0 or absent(kathikon_is_leader)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node leads: nothing is enqueued, claimed or completed"
          description: "A majority is missing or cannot meet. See runbooks/lost-majority.md."
      - alert: KathikonManyElections
        expr: max(changes(kathikon_term[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "The leader has changed {{ $value }} times in 15 minutes"
          description: "Slow disks, a network that loses packets, or a time-out that is short for the round trip."
      - alert: KathikonSpaceShort
        expr: max(kathikon_space_short) == 1
        labels: {severity: critical}
        annotations:
          summary: "New jobs are refused: a disk is full"
          description: "See runbooks/disk-full.md."
      - alert: KathikonDiskSoonFull
        expr: kathikon_disk_free_bytes < 2e9 or predict_linear(kathikon_disk_free_bytes[6h], 86400) < 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full, or will be within a day"
      - alert: KathikonNoBackup
        expr: time() - max(max_over_time(kathikon_backup_time_seconds[7d]) > 0) > 129600
        labels: {severity: warning}
        annotations:
          summary: "The last backup is {{ $value | humanizeDuration }} old"
          description: "What takes them each night has failed: journalctl -u kathikon-backup, or the jobs of the CronJob. Silent where no backup was taken for a week."
      - alert: KathikonRoomShort
        expr: max(kathikon_state_bytes / kathikon_state_bytes_max) > 0.9
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Jobs have taken nine tenths of the memory that they may: new ones will be refused"
          description: "Completed ones have given way already. Add workers, delete discarded jobs, or raise state_max on each node."
      - alert: KathikonSlowDisk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(kathikon_log_write_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One write in a hundred of {{ $labels.instance }} takes over {{ $value }} s"
          description: "Every command waits for the disks of a majority."
      - alert: KathikonNodeSpins
        expr: max by (instance) (rate(kathikon_idle_turns_total[5m])) > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses a processor core for nothing"
          description: "A fault of this release: restart the node, and report it with its log."
      - alert: KathikonMemberBehind
        expr: max by (member) (kathikon_member_lag_entries) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.member }} lacks {{ $value }} entries of the log"
      - alert: KathikonStandbyBehind
        expr: max by (member) (kathikon_member_lag_seconds) > 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.member }} is {{ $value }} s behind the leader"
          description: "If the leader's region were lost now, the jobs of that time would be, too. See runbooks/README.md."
      - alert: KathikonClocksApart
        expr: max by (member) (abs(kathikon_member_clock_ahead_seconds)) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of node {{ $labels.member }} is {{ $value }} s away from another one's"
          description: "Nodes go by the clocks of a majority, as long as there is one that agrees. Leases are not affected."
      - alert: KathikonScheduleDeferred
        expr: sum(increase(kathikon_schedules_deferred_total[10m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A schedule does not run: the leader has no file for its time zone"
          description: "Its log names the schedule (event=schedule_deferred). Install tzdata, or give the schedule a zone that there is."
      - alert: KathikonTokenEnds
        expr: min(kathikon_token_end_time_seconds > 0) - time() < 604800
        labels: {severity: warning}
        annotations:
          summary: "A user's token ends in {{ $value | humanizeDuration }}"
          description: "kathikon users shows whose; who shows it will be refused then. See runbooks/tokens.md."
      - alert: KathikonUpgradeNotFinished
        expr: max(kathikon_feature_level_possible) > max(kathikon_feature_level)
        for: 7d
        labels: {severity: info}
        annotations:
          summary: "All nodes run a later release, and the cluster does not use what it brings"
          description: "When the release has proved itself: kathikon cluster upgrade. See runbooks/upgrade.md."
      - alert: KathikonJobsWait
        expr: max by (queue) (kathikon_queue_oldest_seconds unless on (queue) kathikon_queue_paused == 1) > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Jobs of queue {{ $labels.queue }} have waited for {{ $value }} s"
          description: "Too few workers, or none: see kathikon top. Queues that somebody paused do not count."
      - alert: KathikonJobsDiscarded
        expr: sum by (queue) (max by (queue, state) (delta(kathikon_jobs{state="discarded"}[15m]))) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} jobs of queue {{ $labels.queue }} failed for good in 15 minutes"
          description: "kathikon dead list shows them with their errors; kathikon dead retry runs them again."
      - alert: KathikonLeasesExpire
        expr: max(rate(kathikon_leases_expired_total[10m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Workers lose {{ $value }} leases a second"
          description: "They die, hang, or take longer than their leases without renewing them."
