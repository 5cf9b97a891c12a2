# Alerts for FastQueue, with one Prometheus job for each cluster. Each runbook_url says what to do.
# To set another age for one of your queues, copy FastQueueQueueOldestMessage and add {queue="..."}.
groups:
  - name: fastqueue-cluster
    rules:
      - alert: FastQueueNodeDown
        expr: up{job="fastqueue"} == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} does not respond
          description: Prometheus could not reach {{ $labels.instance }} for three minutes. The other nodes keep working while there is a quorum.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuenodedown

      # Service discovery drops the targets of pods that are gone, so their "up" never becomes 0.
      - alert: FastQueueNodesMissing
        expr: |
          count by (job) (count_over_time(fastqueue_node_ready[1d]) unless max_over_time(fastqueue_node_standby[1d]) == 1)
            unless count by (job) (fastqueue_node_ready)
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: No node of {{ $labels.job }} reports metrics
          description: The whole cluster is down, or Prometheus cannot see it. No other alert about the cluster or its queues can fire.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuenodesmissing

      # A standby is never ready. It counts if it has no leader, because no voter reports one that a restore has left behind.
      - alert: FastQueueNodeNotReady
        expr: fastqueue_node_ready == 0 unless on (job, instance) (fastqueue_node_standby == 1 unless fastqueue_raft_has_leader == 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} is running, but not ready
          description: GET /readyz on {{ $labels.instance }} returns the reason.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuenodenotready

      # All nodes must agree, because a node that is cut off knows no leader either.
      - alert: FastQueueNoLeader
        expr: max by (job) (fastqueue_raft_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The cluster has no leader
          description: Clients cannot send or receive messages. No acknowledged message is lost.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuenoleader

      - alert: FastQueueInsufficientVoters
        expr: max by (job) (fastqueue_voters_up) < floor(max by (job) (fastqueue_voters) / 2) + 1
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: Only {{ $value }} voters are up, and they are not a quorum
          description: Clients cannot send or receive messages until a majority of the voters is up.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueueinsufficientvoters

      # Clusters of one or two nodes never tolerate a failure, so they cause no alert.
      - alert: FastQueueFailureToleranceZero
        expr: max by (job) (fastqueue_failure_tolerance) == 0 and max by (job) (fastqueue_voters) > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The next failed voter stops all writes
          description: Restart or replace the failed voter before another one fails.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuefailuretolerancezero

      - alert: FastQueueLeaderChanges
        expr: max by (job) (increase(fastqueue_raft_leader_changes_total[15m])) >= 4
        labels: {severity: warning}
        annotations:
          summary: The leader changed {{ $value | humanize }} times in 15 minutes
          description: Each change stops writes for about a second. Common causes are slow disks, packet loss and overloaded machines.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueueleaderchanges

      - alert: FastQueueFollowerLag
        expr: max by (job, peer) (fastqueue_raft_follower_lag_seconds and on (job, instance) fastqueue_raft_is_leader == 1) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} lags the leader by {{ $value | humanizeDuration }}"
          description: If another node fails, writes must wait for this one.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuefollowerlag

      # The leader reports both, so Prometheus need not reach the other site.
      - alert: FastQueueStandbyDown
        expr: max by (job, peer) (fastqueue_standby_up and on (job, instance) fastqueue_raft_is_leader == 1) == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: The standby {{ $labels.peer }} does not respond to the leader
          description: The cluster works, but the loss of its site would lose all that has happened since.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuestandbydown

      - alert: FastQueueStandbyLag
        expr: |
          max by (job, peer) (fastqueue_standby_lag_seconds and fastqueue_standby_up == 1
            and on (job, instance) fastqueue_raft_is_leader == 1) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The standby {{ $labels.peer }} lags the leader by {{ $value | humanizeDuration }}
          description: The loss of the first site would lose the sends of this time.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuestandbylag

      - alert: FastQueueClusterPaused
        expr: max by (job) (fastqueue_cluster_paused and on (job, instance) fastqueue_raft_is_leader == 1) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The cluster has been paused since its restore
          description: No job runs until an admin runs "fastqueue cluster resume".
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueueclusterpaused

      - alert: FastQueueCommitSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(fastqueue_raft_commit_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 1 % of the commits on {{ $labels.instance }} take at least {{ $value | humanizeDuration }}
          description: If FastQueueFsyncSlow fires too, the cause is a slow disk. Otherwise check the network and the CPU load of the nodes.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuecommitslow

      - alert: FastQueueStateHashMismatch
        expr: fastqueue_state_hash_mismatch_total > 0
        labels: {severity: critical}
        annotations:
          summary: "The state of {{ $labels.instance }} differs from another node"
          description: This is a bug or damaged hardware. A node whose state differs from two others stops with exit code 77.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuestatehashmismatch

      # Uses the smallest difference that another node measured, because a node with a wrong clock sees all others as wrong.
      - alert: FastQueueClockSkew
        expr: min by (job, peer) (abs(fastqueue_clock_skew_seconds)) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The clock of {{ $labels.peer }} is wrong by {{ $value | humanizeDuration }}
          description: Check NTP on that node. One wrong clock does no harm, but two can change when leases expire.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueueclockskew

      - alert: FastQueueWritesStalled
        expr: max by (job) (fastqueue_writes_stalled) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Writes fail although the cluster has a leader
          description: The command "fastqueue cluster status" names the nodes whose writes fail.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuewritesstalled

      - alert: FastQueueFileDamaged
        expr: fastqueue_state_damaged == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a damaged file"
          description: The node writes no backups, and exits when it needs the damaged data.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuefiledamaged

      - alert: FastQueueDiskSlow
        expr: fastqueue_disk_slow == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a much slower disk than the other nodes"
          description: If another node fails, all writes wait for this disk.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuediskslow

      - alert: FastQueueLogLinesDropped
        expr: increase(fastqueue_log_lines_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops log lines"
          description: Nothing reads its standard error. The node keeps working.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueueloglinesdropped

      - alert: FastQueueSeveralClusters
        expr: max by (job) (fastqueue_foreign_peers) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Nodes with the same peers belong to different clusters
          description: Each cluster delivers its own copy of a job, and has only some of the sends.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueueseveralclusters

      # Uses the largest value, because only the leader knows the time of a cluster without writes.
      - alert: FastQueueTimeAhead
        expr: max by (job) (fastqueue_time_ahead_seconds) > 60
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The time of the cluster is {{ $value | humanizeDuration }} ahead of the clocks of its nodes
          description: Schedules run at the wrong time, and SQS requests fail from 15 minutes on.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuetimeahead

      - alert: FastQueueCertificateExpiry
        expr: fastqueue_http_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The TLS certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}
          description: Clients on other machines cannot use this node with an expired certificate. Renew the files of --tls-cert and --tls-key.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuecertificateexpiry

      - alert: FastQueueBackupMissing
        expr: time() - fastqueue_backup_last_success_timestamp_seconds > 2 * fastqueue_backup_interval_seconds
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The last two scheduled backups of {{ $labels.instance }} are missing
          description: The log of the node says why it cannot store a backup.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuebackupmissing

  - name: fastqueue-disk
    rules:
      - alert: FastQueueFsyncSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(fastqueue_wal_fsync_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 1 % of the log syncs on {{ $labels.instance }} take at least {{ $value | humanizeDuration }}
          description: A node stops if a sync takes 5 seconds.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuefsyncslow

      - alert: FastQueueFsyncVerySlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(fastqueue_wal_fsync_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: 1 % of the log syncs on {{ $labels.instance }} take at least {{ $value | humanizeDuration }}
          description: A node stops if a sync takes 5 seconds.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuefsyncveryslow

      - alert: FastQueueDiskLow
        expr: fastqueue_disk_free_bytes < 2 * fastqueue_disk_reserve_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of free disk space"
          description: Below its disk reserve, a node transfers its leadership. If a majority of the nodes is below, sends are rejected.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuedisklow

      - alert: FastQueueDiskUnderReserve
        expr: fastqueue_disk_low == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has less free disk space than its reserve"
          description: The node transfers its leadership if it can. If a majority of the nodes is below the reserve, sends are rejected.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuediskunderreserve

      - alert: FastQueueDiskWillFill
        expr: predict_linear(fastqueue_disk_free_bytes[1h], 4 * 3600) < fastqueue_disk_reserve_bytes
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will reach its disk reserve in four hours"
          description: This assumes the growth of the last hour. Look for a queue without consumers, and for other files on the disk.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuediskwillfill

  - name: fastqueue-queues
    rules:
      # Nobody receives the results and chords of Celery. Results become ready just before they expire.
      - alert: FastQueueQueueOldestMessage
        expr: max by (job, queue) (fastqueue_queue_oldest_message_age_seconds{queue!~".*celery[.](results|chords|bus[.]_revoked(_ids)?)"}) > 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The oldest ready message in {{ $labels.queue }} is {{ $value | humanizeDuration }} old
          description: A pause, a rate or a limiter holds it back, there are too few workers, or it fails again and again.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuequeueoldestmessage

      - alert: FastQueueQueueNearLimit
        expr: |
          sum by (job, queue) (max by (job, queue, state) (fastqueue_queue_messages{queue!="_other"}))
            / max by (job, queue) (fastqueue_queue_max_length{queue!="_other"}) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} is {{ $value | humanizePercentage }} full"
          description: If the queue is full, sends fail with 429 queue_full.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuequeuenearlimit

      # If all workers are busy, the queue has leased messages and no long polls. A subscription with a free slot counts as a long poll.
      # While pauses by jobs or a limiter hold back all ready messages, an autoscaler is right to stop the workers.
      - alert: FastQueueNoConsumers
        expr: |
          max by (job, queue) (fastqueue_queue_messages{state="ready",queue!~".*celery[.](results|chords|bus[.]_revoked(_ids)?)"}) > 0
            and on (job, queue) max by (job, queue) (fastqueue_queue_messages{state="leased"}) == 0
            and on (job, queue) max by (job, queue) (fastqueue_queue_long_polls) == 0
            unless on (job, queue) (max by (job, queue) (fastqueue_queue_demand) == 0
              and on (job, queue) (fastqueue_queue_pause_end_timestamp_seconds > 0 or fastqueue_queue_paused_groups > 0
                or fastqueue_queue_waits_for_limiter == 1))
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.queue }} has {{ $value | humanize }} ready messages, but no consumers"
          description: The queue had no leased messages and no long polls for ten minutes.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuenoconsumers

      # Some job types are always slow, so a job also has to be silent for three times their average run time.
      # A node that lags has missed the latest progress, so the lowest value counts.
      - alert: FastQueueJobsHung
        expr: |
          min by (job, queue) (fastqueue_queue_no_progress_seconds) > 300
            unless min by (job, queue) (fastqueue_queue_no_progress_seconds)
              <= 3 * sum by (job, queue) (increase(fastqueue_queue_run_seconds_total[1d]))
                / sum by (job, queue) (increase(fastqueue_queue_done_jobs_total[1d]))
        for: 5m
        labels: {severity: info}
        annotations:
          summary: A job of {{ $labels.queue }} has made no progress for {{ $value | humanizeDuration }}
          description: The job is leased, but neither reports progress nor saves a step. It keeps a slot of its worker.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuejobshung

      - alert: FastQueueJobsFailing
        expr: max by (job, queue) (fastqueue_queue_failing_seconds) > 0
        for: 10m
        labels: {severity: info}
        annotations:
          summary: The jobs of {{ $labels.queue }} have only failed for {{ $value | humanizeDuration }}
          description: Retries fail, and no job succeeds. The jobs are not dead yet.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuejobsfailing

      - alert: FastQueueRedeliveryRate
        expr: sum by (job) (rate(fastqueue_messages_redelivered_total[10m])) / sum by (job) (rate(fastqueue_messages_received_total[10m])) > 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the received messages were received before"
          description: Workers fail, return jobs for later, or need more time than the visibility timeout.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueueredeliveryrate

      - alert: FastQueueDeadMessages
        expr: max by (job, queue) (fastqueue_queue_messages{state="dead"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} has {{ $value | humanize }} dead messages"
          description: These messages have failed too often, so no consumer receives them.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuedeadmessages

      # Some rollbacks are normal, such as those of declined cards, and their number grows with the traffic.
      # So a burst has at least 20 in ten minutes, and more than the whole hour before.
      - alert: FastQueueRollbackBurst
        expr: |
          max by (job, queue) (increase(fastqueue_queue_rolled_back_jobs_total[10m])) >= 20
            unless max by (job, queue) (increase(fastqueue_queue_rolled_back_jobs_total[10m]))
              <= max by (job, queue) (increase(fastqueue_queue_rolled_back_jobs_total[1h] offset 10m))
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} jobs of {{ $labels.queue }} rolled back within ten minutes"
          description: That is more than in the hour before. An outage or a bug may be undoing good orders.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuerollbackburst

      # A pause for maintenance is shorter. For a limiter, the ready messages of its members count.
      - alert: FastQueueQueuePaused
        expr: |
          max by (job, queue) (fastqueue_queue_limiter_jobs{state="ready"} or fastqueue_queue_messages{state="ready"}) > 0
            and on (job, queue) max by (job, queue) (fastqueue_queue_paused) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} has been paused for an hour and has {{ $value | humanize }} ready messages"
          description: Consumers receive nothing from a paused queue. Perhaps someone forgot to resume it.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuequeuepaused

      # The results and chords of Celery are meant to expire.
      - alert: FastQueueMessagesExpired
        expr: max by (job, queue) (increase(fastqueue_queue_expired_messages_total{queue!~".*celery[.](results|chords|bus[.]_revoked(_ids)?)"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} messages in {{ $labels.queue }} expired within 15 minutes"
          description: No worker has finished these messages before the end of their retention, and they were deleted.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuemessagesexpired

      - alert: FastQueueMessagesMissed
        expr: max by (job, queue) (increase(fastqueue_queue_missed_messages_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} missed {{ $value | humanize }} messages within 15 minutes"
          description: The queue, or a temporary subscriber of this topic, was full or rejected the messages. It will never get them.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuemessagesmissed

      # Only for a topic whose messages all found a subscriber during the day before. Celery's listeners come and go.
      - alert: FastQueueTopicUnheard
        expr: |
          max by (job, queue) (increase(fastqueue_queue_unheard_messages_total{queue!~".*celery[.]bus[.].*"}[1h])) > 0
            and max by (job, queue) (increase(fastqueue_queue_unheard_messages_total[1d] offset 1h)) == 0
            and max by (job, queue) (increase(fastqueue_queue_published_messages_total[1d] offset 1h)) > 0
        labels: {severity: warning}
        annotations:
          summary: Topic {{ $labels.queue }} has lost its last subscriber
          description: Messages that find no subscriber are accepted and dropped.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuetopicunheard

      # Paused tasks have no such metric.
      - alert: FastQueueTaskStalled
        expr: max by (job, queue) (fastqueue_queue_task_idle_seconds) > 900
        labels: {severity: warning}
        annotations:
          summary: The task of {{ $labels.queue }} has made no progress for {{ $value | humanizeDuration }}
          description: The task returns or deletes many messages. The leader cannot write, or needs long to find them.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuetaskstalled

      - alert: FastQueueScheduleFailed
        expr: max by (job, queue) (fastqueue_queue_schedules_failing) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} schedules could not send their last message to {{ $labels.queue }}"
          description: The queue is full or was deleted. The next planned time is another attempt.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueueschedulefailed

      # A slow job may skip some runs, so each real run resets the time. A window keeps skipping between real runs.
      - alert: FastQueueScheduleSkips
        expr: |
          max by (job, queue, cause) (fastqueue_queue_schedules_skipping{cause="job"}
            or max_over_time(fastqueue_queue_schedules_skipping{cause="window"}[15m])) > 0
        for: 90m
        labels: {severity: warning}
        annotations:
          summary: A schedule of {{ $labels.queue }} skips its runs
          description: Its messages are dropped as duplicates, because an earlier job or the deduplication window has their key.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuescheduleskips

      - alert: FastQueueSetExpired
        expr: max by (job) (fastqueue_sets_expired) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} sets have expired without sending their message"
          description: Nobody has sealed them within a day of their last new member, so their callbacks never run.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuesetexpired

      - alert: FastQueueSetFailed
        expr: max by (job) (fastqueue_sets_failing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} sets cannot send their message"
          description: All their members have ended, but the queue for the message is full or was deleted. The sets keep trying.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuesetfailed

      # Finished jobs do not count, because they are removed to make room. The limit 0 means none.
      - alert: FastQueueQuotaNearLimit
        expr: |
          max by (job, prefix) (fastqueue_quota_bytes{state="open"}) / max by (job, prefix) (fastqueue_quota_max_bytes > 0) >= 0.8
            or max by (job, prefix) (fastqueue_quota_objects) / max by (job, prefix) (fastqueue_quota_max_objects > 0) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Quota {{ $labels.prefix }} is {{ $value | humanizePercentage }} used
          description: At max_bytes, sends to its queues fail. At max_objects, nobody can create a queue, schedule or set there.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuequotanearlimit

      # A stall ends for a moment whenever the queue has shrunk a little, so short gaps do not count.
      - alert: FastQueueQueueStalled
        expr: max by (job, queue) (avg_over_time(fastqueue_queue_stalled[5m])) > 0.5
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Queue {{ $labels.queue }} runs at most one job at a time because of its quota
          description: Its jobs kept growing at three times max_bytes. Raise the quota, or cancel jobs.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuequeuestalled

      # A hold ends for a moment whenever jobs finish, so short gaps do not count.
      - alert: FastQueueQueueHeldBack
        expr: max by (job, queue) (max_over_time(fastqueue_queue_held_back_jobs[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Queue {{ $labels.queue }} holds back new jobs because of its quota
          description: Jobs wait in it at 1.5 times max_bytes. Let them finish, or raise the quota.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuequeueheldback

      # The series disappears whenever a job finds room, so short gaps do not count.
      - alert: FastQueueQueueBlocked
        expr: max by (job, queue, full_queue, limit, prefix) (max_over_time(fastqueue_queue_blocked[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Jobs of {{ $labels.queue }} wait for room in {{ $labels.full_queue }}
          description: The limit is {{ $labels.limit }}{{ with $labels.prefix }} of the quota "{{ . }}"{{ end }}. No job is lost.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuequeueblocked

      # The second condition selects the quotas, and the first one gives the alert its value.
      - alert: FastQueueQuotaDeletesResults
        expr: |
          max by (job, prefix) (fastqueue_quota_bytes{state="finished"})
            and max by (job, prefix) (fastqueue_quota_trimming) == 1
        labels: {severity: warning}
        annotations:
          summary: Quota {{ $labels.prefix }} deletes results before their time
          description: It now keeps {{ $value | humanize1024 }}B of finished jobs. A deleted job is not found, although it has run.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuequotadeletesresults

      # Trimming can free the space so quickly that no other alert about disks fires.
      - alert: FastQueueDiskDeletesResults
        expr: |
          max by (job, queue) (increase(fastqueue_queue_trimmed_jobs_total[15m])) > 0
            and on (job) avg by (job) (max_over_time(fastqueue_disk_low[15m]) unless on (job, instance) fastqueue_node_standby == 1) > 0.5
        labels: {severity: warning}
        annotations:
          summary: Queue {{ $labels.queue }} lost {{ $value | humanize }} finished jobs while disks were low
          description: The cluster deletes the oldest results to make room for new jobs.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuediskdeletesresults

      - alert: FastQueueQuotaMarkedFull
        expr: max by (job, prefix) (fastqueue_quota_full) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Quota {{ $labels.prefix }} has been marked as full for an hour
          description: All sends of producers fail. Perhaps someone forgot to lift the mark.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuequotamarkedfull

      # Follow-up jobs and steps stay within about five times the quota.
      - alert: FastQueueQuotaOverrun
        expr: max by (job, prefix) (fastqueue_quota_bytes{state="open"}) / max by (job, prefix) (fastqueue_quota_max_bytes > 0) > 6
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Quota {{ $labels.prefix }} holds {{ $value | humanize }} times its max_bytes
          description: No quota limits the results of child jobs or the notices of on_dead, so they can fill the disks.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuequotaoverrun

      - alert: FastQueueNoticesDropped
        expr: max by (job, queue) (increase(fastqueue_queue_dropped_notices_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Queue {{ $labels.queue }} dropped {{ $value | humanize }} notices within 15 minutes
          description: The queue in on_dead is full or missing, so its workers never learn of these dead jobs.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuenoticesdropped

      - alert: FastQueueQueuesWithoutMetrics
        expr: count by (job) (fastqueue_queue_max_length{queue="_other"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Some queues have no metrics of their own
          description: The cluster has more than 1,000 queues. Autoscalers and most alerts cannot see those that are added up as _other.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuequeueswithoutmetrics

  - name: fastqueue-http
    rules:
      - alert: FastQueueOverloaded
        expr: sum by (job) (rate(fastqueue_http_rejected_total{reason="overload"}[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} requests and stream operations per second are rejected because the cluster is overloaded"
          description: Clients receive 503 overloaded with Retry-After and can safely retry.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueueoverloaded

      - alert: FastQueueLoginFailures
        expr: sum by (job) (rate(fastqueue_auth_attempts_total{method="password",result="failed"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} wrong passwords per second"
          description: Someone is guessing passwords, or a program uses an old one.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueueloginfailures

  - name: fastqueue-relay
    rules:
      - alert: FastQueueRelayDown
        expr: up{job="fastqueue-relay"} == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: Relay {{ $labels.instance }} does not respond
          description: Rows stay in the outbox table unless another relay serves it.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuerelaydown

      - alert: FastQueueRelaysMissing
        expr: count by (job) (count_over_time(fastqueue_relay_database_up[1d])) unless count by (job) (fastqueue_relay_database_up)
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: No relay of {{ $labels.job }} reports metrics
          description: Inserts into the outbox table still succeed, but its rows do not become jobs.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuerelaysmissing

      # The average also finds a relay that loses each new connection.
      - alert: FastQueueRelayDatabaseDown
        expr: avg_over_time(fastqueue_relay_database_up[2m]) < 0.9
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: Relay {{ $labels.instance }} cannot use its table
          description: It sends no rows, and cannot see how many are waiting. Its log has the error.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuerelaydatabasedown

      - alert: FastQueueRelayRowSecurity
        expr: fastqueue_relay_row_security_restricted == 1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: Row-level security can hide rows from relay {{ $labels.instance }}
          description: Hidden rows are never sent, and no other metric shows them.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuerelayrowsecurity

      - alert: FastQueueRelayOldestRow
        expr: fastqueue_relay_oldest_row_age_seconds > 300
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: A row has waited for {{ $value | humanizeDuration }} at relay {{ $labels.instance }}
          description: The log of the relay names the queue and the error.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuerelayoldestrow

      - alert: FastQueueRelayRejectedRows
        expr: fastqueue_relay_rejected_rows > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: The table of relay {{ $labels.instance }} has {{ $value }} rejected rows
          description: They stay until you retry or delete them. Their column error has the reason.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/operations.md#fastqueuerelayrejectedrows
