# Alerts for FastQueue, with one Prometheus job for each cluster.
# docs/alerts.md is generated from each description, cause and fix, so only a summary can contain templates. After a change, run:
#   go test ./cmd/fastqueue -run TestAlertsPage -rewrite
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
          description: Prometheus cannot reach a node. The other nodes keep working while they are a majority.
          cause: The process, the machine or its network is down.
          fix: Read the node's log with `journalctl -u fastqueue`, and start the node. It catches up by itself, so do not remove it. If its disk is lost, replace the node (docs/operations.md#replace-a-node).
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuenodedown

      # Service discovery drops the targets of pods that are gone, so their "up" never becomes 0.
      - alert: FastQueueNodesMissing
        expr: |
          count by (job) (count_over_time(fastqueue_node_ready[1d]) unless max_over_time(fastqueue_node_standby[1d]) == 1)
            unless count by (job) (fastqueue_node_ready)
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: No node of {{ $labels.job }} reports metrics
          description: No node of a cluster reports metrics, so no other alert can fire for that cluster.
          cause: All nodes are down, their pods cannot start, or Prometheus has lost its access.
          fix: Start the nodes. In Kubernetes, `kubectl describe pod` says why a pod does not run. If you have removed the cluster or renamed its Prometheus job, silence the alert for a day.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuenodesmissing

      # A standby is never ready. It counts if it has no leader, because no voter reports one that a restore has left behind.
      - alert: FastQueueNodeNotReady
        expr: fastqueue_node_ready == 0 unless on (job, instance) (fastqueue_node_standby == 1 unless fastqueue_raft_has_leader == 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} is running, but not ready
          description: A node runs, but does not accept requests.
          cause: The node waits for a leader or for disk space, is catching up, or was removed from the cluster. A standby causes this alert only if it has no leader, as after a restore of the cluster.
          fix: Read the reason with `curl http://localhost:9080/readyz` on the node's machine. After a restore, start the standby with an empty data directory.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuenodenotready

      # All nodes must agree, because a node that is cut off knows no leader either.
      - alert: FastQueueNoLeader
        expr: max by (job) (fastqueue_raft_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The cluster has no leader
          description: Sends and receives fail with 503 `no_leader`. No confirmed job is lost.
          cause: A majority of the nodes is down, or the nodes cannot reach each other.
          fix: Start the nodes that are down. If all are up, check port 9081 between them, and look for unknown host names in their logs. If a node was off while you added another, put all current nodes into its `FASTQUEUE_PEERS`, and restart it. If nodes exit with code 70, a log entry stops them (docs/operations.md#a-log-entry-stops-the-nodes).
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuenoleader

      - alert: FastQueueInsufficientVoters
        expr: max by (job) (fastqueue_voters_up) < floor(max by (job) (fastqueue_voters) / 2) + 1
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: Only {{ $value }} voters are up, and they are not a quorum
          description: Clients cannot send or receive messages until a majority of the voters is up.
          cause: Several nodes are down or unreachable.
          fix: Follow FastQueueNoLeader. If their disks are lost, restore the cluster from the remaining node (docs/operations.md#two-of-three-nodes-are-lost).
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueueinsufficientvoters

      # Clusters of one or two nodes never tolerate a failure, so they cause no alert.
      - alert: FastQueueFailureToleranceZero
        expr: max by (job) (fastqueue_failure_tolerance) == 0 and max by (job) (fastqueue_voters) > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The next failed voter stops all writes
          description: The cluster works, but the next failure stops it.
          cause: A node is down or lags, or two nodes cannot reach each other.
          fix: "`fastqueue cluster status` names the nodes. If a node runs, check the firewall and the MTU of its network. Otherwise follow FastQueueNodeDown."
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuefailuretolerancezero

      - alert: FastQueueLeaderChanges
        expr: max by (job) (increase(fastqueue_raft_leader_changes_total[15m])) >= 4
        labels: {severity: warning}
        annotations:
          summary: The leader changed {{ $value | humanize }} times in 15 minutes
          description: The leader changed at least four times in 15 minutes. Each change briefly stops writes.
          cause: The leader has a slow disk or is short of CPU time or memory, or the network loses packets.
          fix: Check `fastqueue_wal_fsync_seconds`, the CPUs and the network at these times. If you cannot fix the machines, raise `--heartbeat` on all nodes.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueueleaderchanges

      - alert: FastQueueFollowerLag
        expr: max by (job, peer) (fastqueue_raft_follower_lag_seconds and on (job, instance) fastqueue_raft_is_leader == 1) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} lags the leader by {{ $value | humanizeDuration }}"
          description: A node is more than 10 seconds behind the leader. If another node fails, writes must wait for this one.
          cause: The node's disk or CPU is too slow.
          fix: Look for other programs that use the machine. Replace a node that lags for hours.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuefollowerlag

      # The leader reports both, so Prometheus need not reach the other site.
      - alert: FastQueueStandbyDown
        expr: max by (job, peer) (fastqueue_standby_up and on (job, instance) fastqueue_raft_is_leader == 1) == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: The standby {{ $labels.peer }} does not respond to the leader
          description: The leader cannot reach a standby. The cluster works, but the standby gets no new writes.
          cause: The standby or the link between the sites is down. The standby may also have a full disk, or run too old a version.
          fix: Check the link, and follow FastQueueNodeDown.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuestandbydown

      - alert: FastQueueStandbyLag
        expr: |
          max by (job, peer) (fastqueue_standby_lag_seconds and fastqueue_standby_up == 1
            and on (job, instance) fastqueue_raft_is_leader == 1) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The standby {{ $labels.peer }} lags the leader by {{ $value | humanizeDuration }}
          description: A standby is more than 10 seconds behind the leader. A failover would lose the sends of that time.
          cause: The standby is catching up after an outage, or its disk, CPU or link is too slow (docs/standby.md#limits).
          fix: If the lag is falling, wait. Otherwise give the standby the same hardware as the voters, or a faster link.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuestandbylag

      - alert: FastQueueClusterPaused
        expr: max by (job) (fastqueue_cluster_paused and on (job, instance) fastqueue_raft_is_leader == 1) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The cluster has been paused since its restore
          description: Workers get no jobs, and no schedule fires.
          cause: The cluster was restored, and nobody has resumed it.
          fix: Check the waiting jobs (docs/backups.md#resume-the-cluster), and run `fastqueue cluster resume`.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueueclusterpaused

      - alert: FastQueueCommitSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(fastqueue_raft_commit_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 1 % of the commits on {{ $labels.instance }} take at least {{ $value | humanizeDuration }}
          description: The slowest 1% of the writes take more than 250 ms.
          cause: The disks or the network between the nodes are slow, or the CPUs are busy.
          fix: Compare `fastqueue_wal_fsync_seconds` of all nodes. With three nodes, a write waits for the leader's disk and for the faster of the other two. If the CPUs are busy, follow FastQueueOverloaded.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuecommitslow

      - alert: FastQueueStateHashMismatch
        expr: fastqueue_state_hash_mismatch_total > 0
        labels: {severity: critical}
        annotations:
          summary: "The state of {{ $labels.instance }} differs from another node"
          description: The state of a node differs from that of another. A node that differs from two others exits with code 77.
          cause: Its memory or disk is faulty, or FastQueue has a bug.
          fix: Keep the logs and the data directory for a bug report, and test the hardware. If the other nodes are up, replace the node (docs/operations.md#replace-a-node).
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuestatehashmismatch

      # Uses the smallest difference that another node measured, because a node with a wrong clock sees all others as wrong.
      - alert: FastQueueClockSkew
        expr: min by (job, peer) (abs(fastqueue_clock_skew_seconds)) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The clock of {{ $labels.peer }} is wrong by {{ $value | humanizeDuration }}
          description: A node's clock is wrong by more than half a second. One wrong clock in three does no harm, but with two, leases and tokens expire at the wrong time.
          cause: NTP does not work.
          fix: Repair NTP on that node.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueueclockskew

      - alert: FastQueueWritesStalled
        expr: max by (job) (fastqueue_writes_stalled) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Writes fail although the cluster has a leader
          description: The cluster has a leader, but the writes through one or more nodes fail.
          cause: The leader hangs, no follower stores its log entries in time, or a node cannot reach the leader.
          fix: Run `fastqueue cluster status`. If it names disks, repair those. If it keeps naming one follower, check that node's network. Start any node that is down, and wait if a node is receiving a snapshot. A leader with a damaged file sends none, so restore a backup if no other node with current data can return. Otherwise send the leader `SIGQUIT`, or `SIGKILL` if that fails, start it again, and report the stacks from its log.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuewritesstalled

      - alert: FastQueueFileDamaged
        expr: fastqueue_state_damaged == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a damaged file"
          description: A node has found a damaged file, which its log names. The node writes no backups, and exits when it needs the damaged data.
          cause: The disk has changed a bit, or cannot read a block.
          fix: Replace the node once another one leads (docs/operations.md#a-node-reports-a-damaged-file). If it is your only node, keep it running. A restart repairs nothing, although it ends the alert until the next check.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuefiledamaged

      - alert: FastQueueDiskSlow
        expr: fastqueue_disk_slow == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a much slower disk than the other nodes"
          description: A node's disk is at least three times slower than those of the majority. The node lets another one lead, so clients notice only if a further node fails.
          cause: Its volume is throttled, shared or failing.
          fix: Give the node a disk like those of the others.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuediskslow

      - alert: FastQueueLogLinesDropped
        expr: increase(fastqueue_log_lines_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops log lines"
          description: A node has lost log lines. It keeps working.
          cause: Its standard error is closed, or nothing reads it.
          fix: Repair the log collector.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueueloglinesdropped

      - alert: FastQueueSeveralClusters
        expr: max by (job) (fastqueue_foreign_peers) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Nodes with the same peers belong to different clusters
          description: A node of another cluster responds at an address in `--peers`. Each cluster delivers its own copy of a job, and has only some of the sends (split brain).
          cause: A backup was restored on several nodes, or `--peers` has a wrong address, which `fastqueue cluster status` names.
          fix: Choose the cluster to keep, and replace the other nodes (docs/operations.md#replace-a-node). To save their messages, use an old data directory in place of a backup (docs/backups.md#restore-one-queue).
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueueseveralclusters

      # Uses the largest value, because only the leader knows the time of a cluster without writes.
      - alert: FastQueueTimeAhead
        expr: max by (job) (fastqueue_time_ahead_seconds) > 60
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The time of the cluster is {{ $value | humanizeDuration }} ahead of the clocks of its nodes
          description: The cluster's time is more than a minute ahead of the clocks of its nodes. Schedules run at the wrong time, and from 15 minutes on, SQS requests fail.
          cause: Most clocks were once ahead, and the cluster's time never runs backwards. Or the clocks are now behind.
          fix: Check the clocks with `date`, and repair them first. A remaining difference shrinks by six minutes an hour. If you cannot wait, stop the leader last, and restore the cluster from its data with `--reset-time` (docs/operations.md#restore-the-cluster-from-one-node). Leases and delays keep the time that they had left, but check the expiry dates of API keys. Messages that expired because of the jump are only in earlier backups.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuetimeahead

      - alert: FastQueueCertificateExpiry
        expr: fastqueue_http_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The TLS certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}
          description: A node's TLS certificate expires in less than 14 days. Afterwards, clients on other machines cannot use the node.
          cause: The renewal failed, or wrote files that the node cannot use.
          fix: Search the log for `TLS files`, and renew the files of `--tls-cert` and `--tls-key` (docs/security.md).
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuecertificateexpiry

      - alert: FastQueueBackupMissing
        expr: time() - fastqueue_backup_last_success_timestamp_seconds > 2 * fastqueue_backup_interval_seconds
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The last two scheduled backups of {{ $labels.instance }} are missing
          description: The last two scheduled backups of a node are missing.
          cause: The target of `--backup-to` is full, read-only or unreachable, or the node was not ready.
          fix: Search the node's log for `backup`, and fix the error. The node retries every minute. In the meantime, run `fastqueue backup cluster.fqb`.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuebackupmissing

  - name: fastqueue-disk
    rules:
      - alert: FastQueueFsyncSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(fastqueue_wal_fsync_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 1 % of the log syncs on {{ $labels.instance }} take at least {{ $value | humanizeDuration }}
          description: The slowest 1% of the writes to a node's log take more than half a second.
          cause: The disk is overloaded or failing.
          fix: Stop other programs that use the disk, or give the node its own.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuefsyncslow

      - alert: FastQueueFsyncVerySlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(fastqueue_wal_fsync_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: 1 % of the log syncs on {{ $labels.instance }} take at least {{ $value | humanizeDuration }}
          description: The slowest 1% of the writes to a node's log take more than a second. At five seconds, the node exits.
          cause: The disk is overloaded or failing.
          fix: If the node is the leader, run `fastqueue cluster transfer` immediately. Then repair the disk.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuefsyncveryslow

      - alert: FastQueueDiskLow
        expr: fastqueue_disk_free_bytes < 2 * fastqueue_disk_reserve_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of free disk space"
          description: A node's free disk space is below twice `--disk-reserve`.
          cause: A queue grows or keeps many finished jobs, or other files fill the disk.
          fix: "`fastqueue queue list --usage` shows the largest queues. Start more workers, purge a queue, or enlarge the disk. If `fastqueue_queue_finished_jobs` is high, lower that queue's `keep_finished` or `max_finished`. The space returns within a minute, unless a backup is being downloaded."
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuedisklow

      - alert: FastQueueDiskUnderReserve
        expr: fastqueue_disk_low == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has less free disk space than its reserve"
          description: A node has less free disk space than its reserve, and transfers its leadership. If that happens to a majority, the cluster removes the oldest finished jobs, and sends and signals fail with 507 `disk_low`. Workers continue, but their follow-up jobs and child jobs wait below 256 MiB, and their steps and results below 128 MiB (or a quarter and an eighth of a reserve under 1 GiB).
          cause: A queue grows or keeps many finished jobs, or other files fill the disk.
          fix: Follow FastQueueDiskLow immediately. Sends work again when the free space is 5% above the reserve.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuediskunderreserve

      - alert: FastQueueDiskWillFill
        expr: predict_linear(fastqueue_disk_free_bytes[1h], 4 * 3600) < fastqueue_disk_reserve_bytes
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will reach its disk reserve in four hours"
          description: At the rate of the last hour, the free disk space falls below the reserve within four hours.
          cause: A queue grows or keeps many finished jobs, or other files fill the disk.
          fix: Follow FastQueueDiskLow.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuediskwillfill

  - name: fastqueue-queues
    rules:
      # Nobody receives the results and chords of Celery. Results become ready just before they expire.
      - alert: FastQueueQueueOldestMessage
        expr: max by (job, queue) (fastqueue_queue_oldest_message_age_seconds{queue!~".*celery[.](results|chords|bus[.]_revoked(_ids)?)"}) > 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The oldest ready message in {{ $labels.queue }} is {{ $value | humanizeDuration }} old
          description: A ready message was first ready more than an hour ago.
          cause: A pause, a rate limit or a limiter holds it back, there are too few workers, or a poison job fails again and again.
          fix: "`fastqueue peek QUEUE ID` says why a job waits (docs/on-call.md), and `fastqueue queue show QUEUE` shows pauses and limits. If nothing holds the jobs back, start more workers."
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuequeueoldestmessage

      - alert: FastQueueQueueNearLimit
        expr: |
          sum by (job, queue) (max by (job, queue, state) (fastqueue_queue_messages{queue!="_other"}))
            / max by (job, queue) (fastqueue_queue_max_length{queue!="_other"}) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} is {{ $value | humanizePercentage }} full"
          description: A queue has reached 80% of its `max_length`. When it is full, sends fail with 429 `queue_full`.
          cause: Producers are faster than workers, or many jobs are dead, delayed or waiting.
          fix: Start more workers, retry or delete dead jobs, or raise the limit with `fastqueue queue update QUEUE --max-length N`.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuequeuenearlimit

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
          description: A queue has ready messages, but no worker receives them.
          cause: The workers are stopped or use another queue, or the jobs of another queue take all their slots.
          fix: "`fastqueue queue workers QUEUE` lists the workers. Start them. If they are busy, limit the concurrency of the other queue, or follow FastQueueJobsHung."
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuenoconsumers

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
          description: A running job has neither reported progress nor saved a step for ten minutes, and for three times its queue's average run time.
          cause: The handler waits for a lock, or for a service without a timeout. Or the job is unusually long.
          fix: "`fastqueue peek QUEUE --state leased` shows the jobs and their workers. Restart those workers, because a requeue leaves the hung handler running. Give the handler a time limit, and let a long job report its progress (docs/results.md)."
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuejobshung

      - alert: FastQueueJobsFailing
        expr: max by (job, queue) (fastqueue_queue_failing_seconds) > 0
        for: 10m
        labels: {severity: info}
        annotations:
          summary: The jobs of {{ $labels.queue }} have only failed for {{ $value | humanizeDuration }}
          description: At least three retries of a queue have failed, and no job has succeeded since. The jobs are not dead yet.
          cause: A deploy has broken the handler, or a service that it needs is down. In a quiet queue, one invalid job is enough.
          fix: "`fastqueue peek QUEUE --min-attempts 2` shows the errors. Fix the cause, and retry the jobs so that they skip their backoff (docs/failed-jobs.md)."
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuejobsfailing

      - alert: FastQueueRedeliveryRate
        expr: sum by (job) (rate(fastqueue_messages_redelivered_total[10m])) / sum by (job) (rate(fastqueue_messages_received_total[10m])) > 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the received messages were received before"
          description: More than 20% of the received messages were delivered before.
          cause: Jobs fail or are requeued for a pause, workers crash, or jobs outlast their visibility timeout and run twice.
          fix: Read the workers' logs. FastQueue's own workers renew their leases, so raise a worker's visibility timeout only if its process stalls. For SQS and plain HTTP consumers, raise the queue's `visibility_timeout`.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueueredeliveryrate

      - alert: FastQueueDeadMessages
        expr: max by (job, queue) (fastqueue_queue_messages{state="dead"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} has {{ $value | humanize }} dead messages"
          description: Jobs have used up their attempts, or a worker has given up on them.
          cause: The jobs are invalid, the handler has a bug, or another service was down.
          fix: "`fastqueue peek QUEUE --state dead` shows the errors. Fix the cause, and run `fastqueue retry QUEUE --state dead`, or delete the jobs (docs/failed-jobs.md). To outlast longer outages, raise `max_attempts` and `max_retry_delay`."
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuedeadmessages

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
          description: At least 20 jobs of a queue have rolled back within ten minutes, and more than in the hour before. The alert ends after about 20 minutes, even if the rollbacks continue.
          cause: A handler gives up on a temporary error, waits or calls time out because a service is down, or somebody has stopped many jobs.
          fix: "`fastqueue task list QUEUE` shows a bulk stop, and `fastqueue peek QUEUE --state cancelled` shows the reasons. If good orders are undone, pause the queue until you have fixed the cause, although waits and calls still time out. Send the jobs again when their compensations have run."
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuerollbackburst

      # A pause for maintenance is shorter. For a limiter, the ready messages of its members count.
      - alert: FastQueueQueuePaused
        expr: |
          max by (job, queue) (fastqueue_queue_limiter_jobs{state="ready"} or fastqueue_queue_messages{state="ready"}) > 0
            and on (job, queue) max by (job, queue) (fastqueue_queue_paused) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} has been paused for an hour and has {{ $value | humanize }} ready messages"
          description: A paused queue, or a member of a paused limiter, has had ready messages for an hour.
          cause: An operator has paused it. A pause by a job does not cause this alert.
          fix: "`fastqueue audit --queue QUEUE` shows who paused it. Continue with `fastqueue queue resume QUEUE`."
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuequeuepaused

      # The results and chords of Celery are meant to expire.
      - alert: FastQueueMessagesExpired
        expr: max by (job, queue) (increase(fastqueue_queue_expired_messages_total{queue!~".*celery[.](results|chords|bus[.]_revoked(_ids)?)"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} messages in {{ $labels.queue }} expired within 15 minutes"
          description: Unfinished messages were deleted at the end of their queue's `retention`.
          cause: The workers are stopped or too slow, the queue is paused, or its retention is too short.
          fix: To keep the remaining messages, raise the retention immediately, as with `fastqueue queue update QUEUE --retention 336h`. Then start more workers.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuemessagesexpired

      - alert: FastQueueMessagesMissed
        expr: max by (job, queue) (increase(fastqueue_queue_missed_messages_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} missed {{ $value | humanize }} messages within 15 minutes"
          description: A queue has missed messages of its topics, and will never get them. If the alert names a topic, its temporary subscribers have missed them.
          cause: The subscription is not blocking, and the queue was far beyond its `max_length` or at its quota, or had too small a `max_message_bytes` or `retention`.
          fix: Start more workers, or raise that setting. If you prefer backpressure, make the subscription blocking (docs/topics.md).
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuemessagesmissed

      # Only for a topic whose messages all found a subscriber during the day before. Celery's listeners come and go.
      - alert: FastQueueTopicUnheard
        expr: |
          max by (job, queue) (increase(fastqueue_queue_unheard_messages_total{queue!~".*celery[.]bus[.].*"}[1h])) > 0
            and max by (job, queue) (increase(fastqueue_queue_unheard_messages_total[1d] offset 1h)) == 0
            and max by (job, queue) (increase(fastqueue_queue_published_messages_total[1d] offset 1h)) > 0
        labels: {severity: warning}
        annotations:
          summary: Topic {{ $labels.queue }} has lost its last subscriber
          description: A topic has begun to drop its messages for lack of a subscriber. The alert ends after an hour, even if the loss continues.
          cause: A deploy has removed the last subscription, the last temporary subscriber is gone, or the topic was deleted and created again.
          fix: Subscribe again, or restart the subscribers. Then publish the lost events again, because the cluster has no copy.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuetopicunheard

      # Paused tasks have no such metric.
      - alert: FastQueueTaskStalled
        expr: max by (job, queue) (fastqueue_queue_task_idle_seconds) > 900
        labels: {severity: warning}
        annotations:
          summary: The task of {{ $labels.queue }} has made no progress for {{ $value | humanizeDuration }}
          description: A bulk operation (a task) has made no progress for 15 minutes.
          cause: The leader cannot write, is searching a large queue for a few messages, or is working on another task.
          fix: Resolve other alerts first. Otherwise find the task with `fastqueue task list QUEUE`, and cancel it. Create it again with `--state`, and without the slow filters `--text`, `--attribute` and `--sent-before`.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuetaskstalled

      - alert: FastQueueScheduleFailed
        expr: max by (job, queue) (fastqueue_queue_schedules_failing) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} schedules could not send their last message to {{ $labels.queue }}"
          description: A schedule could not send its last message.
          cause: The queue or a blocking subscriber is full, the queue was deleted, or its settings reject the message. If the schedule has no next run, the leader does not know its time zone.
          fix: Fix the error that `fastqueue schedule list` shows. Then send the missing message with `fastqueue schedule run NAME`, which also ends the alert.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueueschedulefailed

      # A slow job may skip some runs, so each real run resets the time. A window keeps skipping between real runs.
      - alert: FastQueueScheduleSkips
        expr: |
          max by (job, queue, cause) (fastqueue_queue_schedules_skipping{cause="job"}
            or max_over_time(fastqueue_queue_schedules_skipping{cause="window"}[15m])) > 0
        for: 90m
        labels: {severity: warning}
        annotations:
          summary: A schedule of {{ $labels.queue }} skips its runs
          description: For 90 minutes, the messages of a schedule have been dropped as duplicates.
          cause: An earlier job with the same deduplication key hangs or waits. If the label `cause` is `window`, the message has a key without `if_exists`.
          fix: "`fastqueue schedule list` names the earlier job. Let it finish or stop it, and run `fastqueue schedule run NAME`. With `window`, set `if_exists` to `ignore`. Silence the alert for jobs that are meant to take that long."
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuescheduleskips

      - alert: FastQueueCustomerSchedulesLate
        expr: min by (job, queue) (fastqueue_queue_oldest_due_schedule_age_seconds) > 900
        labels: {severity: warning}
        annotations:
          summary: Customer schedules of {{ $labels.queue }} are {{ $value | humanizeDuration }} late
          description: A customer schedule has been due for more than 15 minutes.
          cause: The queue, its quota or the disks have no room, or the cluster is paused.
          fix: Add workers, or raise `max_length` or the quota. Each late schedule then sends one job.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuecustomerscheduleslate

      - alert: FastQueueSetExpired
        expr: max by (job) (fastqueue_sets_expired) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} sets have expired without sending their message"
          description: A set (a batch of jobs with a completion callback) has expired, so its callback never runs.
          cause: Its producer has crashed or has not sealed the set, and no member has joined for a day.
          fix: Find the set with `fastqueue set list`, and send the missing jobs and the callback yourself. `fastqueue set delete NAME` ends the alert.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuesetexpired

      - alert: FastQueueSetFailed
        expr: max by (job) (fastqueue_sets_failing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} sets cannot send their message"
          description: All jobs of a set have finished, but it cannot send its completion message.
          cause: The queue for that message is full, was deleted, or has settings that reject the message.
          fix: Fix the error that `fastqueue set list` shows. The set then sends its message by itself. If you do not need the message, run `fastqueue set delete NAME`.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuesetfailed

      # Finished jobs do not count, because they are removed to make room. The limit 0 means none.
      - alert: FastQueueQuotaNearLimit
        expr: |
          max by (job, prefix) (fastqueue_quota_bytes{state="open"}) / max by (job, prefix) (fastqueue_quota_max_bytes > 0) >= 0.8
            or max by (job, prefix) (fastqueue_quota_objects) / max by (job, prefix) (fastqueue_quota_max_objects > 0) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Quota {{ $labels.prefix }} is {{ $value | humanizePercentage }} used
          description: A quota is 80% used. At `max_bytes`, sends to its queues fail. At `max_objects`, nobody can create a queue, schedule or set there.
          cause: The team's workers are behind, dead jobs pile up, or a program sends or creates too much.
          fix: Find the largest queues with `fastqueue queue list --usage`. Start more workers, delete what the team no longer needs, or raise the limit (docs/multi-tenancy.md).
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuequotanearlimit

      # A stall ends for a moment whenever the queue has shrunk a little, so short gaps do not count.
      - alert: FastQueueQueueStalled
        expr: max by (job, queue) (avg_over_time(fastqueue_queue_stalled[5m])) > 0.5
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Queue {{ $labels.queue }} runs at most one job at a time because of its quota
          description: A queue runs only one job at a time. No job is lost.
          cause: Its jobs kept growing at three times the `max_bytes` of their quota, for example by saving large steps.
          fix: Raise `max_bytes` with `fastqueue quota set`, and retry or delete dead jobs. If the jobs grow by mistake, repair the worker and cancel them instead.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuequeuestalled

      # A hold ends for a moment whenever jobs finish, so short gaps do not count.
      - alert: FastQueueQueueHeldBack
        expr: max by (job, queue) (max_over_time(fastqueue_queue_held_back_jobs[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Queue {{ $labels.queue }} holds back new jobs because of its quota
          description: Ready jobs do not begin, although workers are idle.
          cause: The queue is above its quota, which holds new jobs back so that the waiting jobs have room to finish.
          fix: If the waits are short, the backlog drains by itself. Otherwise raise `max_bytes` with `fastqueue quota set`, or signal or cancel the waiting jobs. More workers do not help.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuequeueheldback

      # The series disappears whenever a job finds room, so short gaps do not count.
      - alert: FastQueueQueueBlocked
        expr: max by (job, queue, full_queue, limit, prefix) (max_over_time(fastqueue_queue_blocked[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Jobs of {{ $labels.queue }} wait for room in {{ $labels.full_queue }}, whose limit is {{ $labels.limit }}{{ with $labels.prefix }} of the quota "{{ . }}"{{ end }}
          description: Jobs cannot send their follow-up jobs or child jobs, because the target queue is full. No job is lost.
          cause: The full queue has too few workers, is paused, holds dead jobs, or is blocked itself. Or queues send to each other in a cycle.
          fix: Follow `blocked by` in `fastqueue queue list` to the last full queue. Start its workers, retry or delete its dead jobs, or raise the limit that the alert names. In a cycle, raise the limit or cancel jobs.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuequeueblocked

      # The second condition selects the quotas, and the first one gives the alert its value.
      - alert: FastQueueQuotaDeletesResults
        expr: |
          max by (job, prefix) (fastqueue_quota_bytes{state="finished"})
            and max by (job, prefix) (fastqueue_quota_trimming) == 1
        labels: {severity: warning}
        annotations:
          summary: Quota {{ $labels.prefix }} deletes results before their time, and now keeps {{ $value | humanize1024 }}B
          description: A quota has deleted finished jobs with their results. Such a job is not found, although it has run.
          cause: Open and finished jobs together exceed `max_bytes`, so the oldest finished jobs make room.
          fix: "`fastqueue queue list --usage` shows which queues keep the most. Raise `max_bytes`, or lower `keep_finished` or `max_finished` where nobody needs old results."
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuequotadeletesresults

      # Trimming can free the space so quickly that no other alert about disks fires.
      - alert: FastQueueDiskDeletesResults
        expr: |
          max by (job, queue) (increase(fastqueue_queue_trimmed_jobs_total[15m])) > 0
            and on (job) avg by (job) (max_over_time(fastqueue_disk_low[15m]) unless on (job, instance) fastqueue_node_standby == 1) > 0.5
        labels: {severity: warning}
        annotations:
          summary: Queue {{ $labels.queue }} lost {{ $value | humanize }} finished jobs while disks were low
          description: A queue has lost finished jobs and their results before their time.
          cause: Most voters were below their disk reserve, so the cluster made room for new jobs.
          fix: Follow FastQueueDiskLow.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuediskdeletesresults

      - alert: FastQueueQuotaMarkedFull
        expr: max by (job, prefix) (fastqueue_quota_full) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Quota {{ $labels.prefix }} has been marked as full for an hour
          description: All sends of producers to the queues of a prefix fail with `queue_full`.
          cause: An admin has marked the quota as full.
          fix: Run `fastqueue quota set PREFIX --full=false`. If the quota exists only for the mark, run `fastqueue quota delete PREFIX` instead.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuequotamarkedfull

      # Follow-up jobs and steps stay within about five times the quota.
      - alert: FastQueueQuotaOverrun
        expr: max by (job, prefix) (fastqueue_quota_bytes{state="open"}) / max by (job, prefix) (fastqueue_quota_max_bytes > 0) > 6
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Quota {{ $labels.prefix }} holds {{ $value | humanize }} times its max_bytes
          description: The open jobs under a quota take more than six times `max_bytes`, so one team can fill the disks of all.
          cause: Results of child jobs or notices of `on_dead` pile up while their workers are down. Or the quota is too small for an existing backlog.
          fix: Find the largest queue with `fastqueue queue list --usage`, and start its workers. Until they have caught up, pause the queue of the child jobs or of the dying jobs.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuequotaoverrun

      - alert: FastQueueNoticesDropped
        expr: max by (job, queue) (increase(fastqueue_queue_dropped_notices_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Queue {{ $labels.queue }} dropped {{ $value | humanize }} notices within 15 minutes
          description: Jobs have died, and the queue in `on_dead` will never get their notices.
          cause: That queue is full or missing, and twice `max_length` notices were already waiting.
          fix: Create that queue, start its workers, or raise its limit. Then review the dead jobs, because no handler has seen some of them.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuenoticesdropped

      - alert: FastQueueQueuesWithoutMetrics
        expr: count by (job) (fastqueue_queue_max_length{queue="_other"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Some queues have no metrics of their own
          description: Some queues are added up as `_other`, so autoscalers and most alerts cannot see them.
          cause: The cluster has more than 1,000 queues.
          fix: Delete unused queues, and limit their creator with the `max_objects` of a quota. If you need all queues, scrape the missing ones with `/metrics?queue=GLOB`, and silence this alert.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuequeueswithoutmetrics

  - name: fastqueue-http
    rules:
      - alert: FastQueueOverloaded
        expr: sum by (job) (rate(fastqueue_http_rejected_total{reason="overload"}[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} requests and stream operations per second are rejected because the cluster is overloaded"
          description: Requests fail with 503 `overloaded`. Clients can safely retry them.
          cause: Too many requests wait for the leader, or a node or one caller has used up its memory for requests or its streams (docs/limits.md).
          fix: "`fastqueue cluster callers` shows who sends the most. Send and receive in batches, and check the disks and the size of your cluster (docs/production.md#how-far-one-cluster-goes)."
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueueoverloaded

      - alert: FastQueueLoginFailures
        expr: sum by (job) (rate(fastqueue_auth_attempts_total{method="password",result="failed"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} wrong passwords per second"
          description: The nodes get more than one wrong password a second.
          cause: A client guesses passwords, or a program uses an old one.
          fix: Search the log for `wrong user name or password`, which names the user and the client's address. Give programs API keys, and let fewer machines reach the API.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueueloginfailures

  - name: fastqueue-relay
    rules:
      - alert: FastQueueRelayDown
        expr: up{job="fastqueue-relay"} == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: Relay {{ $labels.instance }} does not respond
          description: Prometheus cannot reach an outbox relay. Rows stay in the table unless another relay serves it.
          cause: The relay is down, or runs without `--metrics-addr`.
          fix: Read the relay's log, and start it.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuerelaydown

      - alert: FastQueueRelaysMissing
        expr: count by (job) (count_over_time(fastqueue_relay_database_up[1d])) unless count by (job) (fastqueue_relay_database_up)
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: No relay of {{ $labels.job }} reports metrics
          description: No relay reports metrics. Inserts into the outbox table still succeed, but its rows do not become jobs.
          cause: All relays are down, or their pods are scaled to zero or cannot start.
          fix: Start a relay. If you have removed the relays or renamed their Prometheus job, silence the alert for a day.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuerelaysmissing

      # The average also finds a relay that loses each new connection.
      - alert: FastQueueRelayDatabaseDown
        expr: avg_over_time(fastqueue_relay_database_up[2m]) < 0.9
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: Relay {{ $labels.instance }} cannot use its table
          description: A relay cannot use its table. It sends no rows, and cannot see how many are waiting.
          cause: PostgreSQL is down or read-only, the password or the permissions have changed, the table is locked or missing, or the relay hangs.
          fix: Fix the error that follows `cannot use the database` in the log. If the log has none, send the relay `SIGQUIT`, start it again, and report the stacks.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuerelaydatabasedown

      - alert: FastQueueRelayRowSecurity
        expr: fastqueue_relay_row_security_restricted == 1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: Row-level security can hide rows from relay {{ $labels.instance }}
          description: Committed rows may never become jobs, and no other metric shows them.
          cause: The table has row-level security, and its policies do not give all rows to the relay's user.
          fix: Run the `CREATE POLICY` statement in the relay's log. If each relay is meant to see only some rows, pass `--accept-row-security`.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuerelayrowsecurity

      - alert: FastQueueRelayOldestRow
        expr: fastqueue_relay_oldest_row_age_seconds > 300
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: A row has waited for {{ $value | humanizeDuration }} at relay {{ $labels.instance }}
          description: An outbox row has waited for more than five minutes.
          cause: Its queue is full or its `App` has not created it yet, the relay lacks the `send` permission, the cluster is down, or a rejected row blocks the FIFO group.
          fix: Search the relay's log for `cannot send rows`, and look for rejected rows.
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuerelayoldestrow

      - alert: FastQueueRelayRejectedRows
        expr: fastqueue_relay_rejected_rows > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: The table of relay {{ $labels.instance }} has {{ $value }} rejected rows
          description: The outbox table has rows with an error, which stay until you act.
          cause: Their queue is missing or has a deduplication window of 0, or their messages are invalid.
          fix: Read their column `error`, and retry or delete them (docs/outbox.md).
          runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuerelayrejectedrows
