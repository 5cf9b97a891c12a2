# promtool test rules alerts_test.yaml
# Each test lists all alerts that fire, so no others may fire.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a healthy cluster causes no alerts
    interval: 1m
    input_series:
      - {series: 'up{job="fastqueue",instance="n1"}', values: '1x60'}
      - {series: 'fastqueue_node_ready{job="fastqueue",instance="n1"}', values: '1x60'}
      - {series: 'fastqueue_raft_has_leader{job="fastqueue",instance="n1"}', values: '1x60'}
      - {series: 'fastqueue_raft_is_leader{job="fastqueue",instance="n1"}', values: '1x60'}
      - {series: 'fastqueue_voters{job="fastqueue",instance="n1"}', values: '3x60'}
      - {series: 'fastqueue_voters_up{job="fastqueue",instance="n1"}', values: '3x60'}
      - {series: 'fastqueue_failure_tolerance{job="fastqueue",instance="n1"}', values: '1x60'}
      - {series: 'fastqueue_raft_leader_changes_total{job="fastqueue",instance="n1"}', values: '1x20 2x20 3x20'}
      - {series: 'fastqueue_raft_follower_lag_seconds{job="fastqueue",instance="n1",peer="n2"}', values: '0.1x60'}
      - {series: 'fastqueue_raft_commit_seconds_bucket{job="fastqueue",instance="n1",le="0.01"}', values: '0+100x60'}
      - {series: 'fastqueue_raft_commit_seconds_bucket{job="fastqueue",instance="n1",le="+Inf"}', values: '0+100x60'}
      - {series: 'fastqueue_wal_fsync_seconds_bucket{job="fastqueue",instance="n1",le="0.01"}', values: '0+100x60'}
      - {series: 'fastqueue_wal_fsync_seconds_bucket{job="fastqueue",instance="n1",le="+Inf"}', values: '0+100x60'}
      - {series: 'fastqueue_state_hash_mismatch_total{job="fastqueue",instance="n1"}', values: '0x60'}
      - {series: 'fastqueue_clock_skew_seconds{job="fastqueue",instance="n1",peer="n2"}', values: '-0.02x60'}
      - {series: 'fastqueue_time_ahead_seconds{job="fastqueue",instance="n1"}', values: '0.3x60'}
      - {series: 'fastqueue_disk_free_bytes{job="fastqueue",instance="n1"}', values: '50e9-1e6x60'}
      - {series: 'fastqueue_disk_reserve_bytes{job="fastqueue",instance="n1"}', values: '5e9x60'}
      - {series: 'fastqueue_disk_low{job="fastqueue",instance="n1"}', values: '0x60'}
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="q",state="ready"}', values: '7x60'}
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="q",state="leased"}', values: '2x60'}
      - {series: 'fastqueue_queue_long_polls{job="fastqueue",instance="n1",queue="q"}', values: '0x60'}
      - {series: 'fastqueue_queue_max_length{job="fastqueue",instance="n1",queue="q"}', values: '100x60'}
      - {series: 'fastqueue_queue_oldest_message_age_seconds{job="fastqueue",instance="n1",queue="q"}', values: '5x60'}
      - {series: 'fastqueue_queue_task_idle_seconds{job="fastqueue",instance="n1",queue="q"}', values: '1x60'}
      - {series: 'fastqueue_messages_received_total{job="fastqueue",instance="n1"}', values: '0+100x60'}
      - {series: 'fastqueue_messages_redelivered_total{job="fastqueue",instance="n1"}', values: '0+1x60'}
      - {series: 'fastqueue_http_rejected_total{job="fastqueue",instance="n1",reason="overload"}', values: '3x60'}
      - {series: 'fastqueue_auth_attempts_total{job="fastqueue",instance="n1",method="password",result="failed"}', values: '0+2x60'}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 60m, exp_samples: []}

  - name: standbys that follow, lag and are down
    interval: 1m
    input_series:
      - {series: 'fastqueue_raft_is_leader{job="fastqueue",instance="n1"}', values: '1x20'}
      - {series: 'fastqueue_raft_is_leader{job="fastqueue",instance="n2"}', values: '0x20'}
      - {series: 'fastqueue_node_ready{job="fastqueue",instance="near"}', values: '0x20'}
      - {series: 'fastqueue_node_standby{job="fastqueue",instance="near"}', values: '1x20'}
      - {series: 'fastqueue_standby_up{job="fastqueue",instance="n1",peer="near"}', values: '1x20'}
      - {series: 'fastqueue_standby_up{job="fastqueue",instance="n2",peer="near"}', values: '0x20'}
      - {series: 'fastqueue_standby_lag_seconds{job="fastqueue",instance="n1",peer="near"}', values: '0.2x20'}
      - {series: 'fastqueue_standby_up{job="fastqueue",instance="n1",peer="slow"}', values: '1x20'}
      - {series: 'fastqueue_standby_lag_seconds{job="fastqueue",instance="n1",peer="slow"}', values: '30x20'}
      - {series: 'fastqueue_standby_up{job="fastqueue",instance="n1",peer="gone"}', values: '0x20'}
      - {series: 'fastqueue_standby_lag_seconds{job="fastqueue",instance="n1",peer="gone"}', values: '60+60x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 2m, exp_samples: []}
      - expr: count by (alertname, peer) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="FastQueueStandbyDown",peer="gone"}', value: 1}
          - {labels: '{alertname="FastQueueStandbyLag",peer="slow"}', value: 1}

  - name: a standby that a restore has left behind
    interval: 1m
    input_series:
      - {series: 'fastqueue_node_ready{job="fastqueue",instance="old"}', values: '0x20'}
      - {series: 'fastqueue_node_standby{job="fastqueue",instance="old"}', values: '1x20'}
      - {series: 'fastqueue_raft_has_leader{job="fastqueue",instance="old"}', values: '0x20'}
      - {series: 'fastqueue_node_ready{job="fastqueue",instance="new"}', values: '0x20'}
      - {series: 'fastqueue_node_standby{job="fastqueue",instance="new"}', values: '1x20'}
      - {series: 'fastqueue_raft_has_leader{job="fastqueue",instance="new"}', values: '1x20'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="FastQueueNodeNotReady",instance="old"}', value: 1}

  - name: a restored cluster that nobody resumes
    interval: 1m
    input_series:
      - {series: 'fastqueue_raft_is_leader{job="fastqueue",instance="n1"}', values: '1x40'}
      - {series: 'fastqueue_cluster_paused{job="fastqueue",instance="n1"}', values: '1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="FastQueueClusterPaused"}', value: 1}

  - name: a node that is down, and one that is not ready
    interval: 1m
    input_series:
      - {series: 'up{job="fastqueue",instance="n1"}', values: '0x20'}
      - {series: 'up{job="another",instance="x"}', values: '0x20'}
      - {series: 'fastqueue_node_ready{job="fastqueue",instance="n2"}', values: '0x20'}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 2m, exp_samples: []}
      - expr: sum by (alertname, instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="FastQueueNodeDown",instance="n1",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueNodeNotReady",instance="n2",severity="warning"}', value: 1}

  - name: an isolated node does not mean that the cluster has no leader
    interval: 1m
    input_series:
      - {series: 'fastqueue_raft_has_leader{job="fastqueue",instance="n1"}', values: '1x20'}
      - {series: 'fastqueue_raft_has_leader{job="fastqueue",instance="n2"}', values: '0x20'}
      - {series: 'fastqueue_voters{job="fastqueue",instance="n1"}', values: '3x20'}
      - {series: 'fastqueue_voters{job="fastqueue",instance="n2"}', values: '3x20'}
      - {series: 'fastqueue_voters_up{job="fastqueue",instance="n1"}', values: '2x20'}
      - {series: 'fastqueue_voters_up{job="fastqueue",instance="n2"}', values: '1x20'}
      - {series: 'fastqueue_failure_tolerance{job="fastqueue",instance="n1"}', values: '0x20'}
      - {series: 'fastqueue_failure_tolerance{job="fastqueue",instance="n2"}', values: '0x20'}
    promql_expr_test:
      - expr: sum by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="FastQueueFailureToleranceZero",severity="warning"}', value: 1}

  - name: no leader because there is no quorum
    interval: 1m
    input_series:
      - {series: 'fastqueue_raft_has_leader{job="fastqueue",instance="n1"}', values: '1 1 0x20'}
      - {series: 'fastqueue_voters{job="fastqueue",instance="n1"}', values: '3x20'}
      - {series: 'fastqueue_voters_up{job="fastqueue",instance="n1"}', values: '3 3 1x20'}
      - {series: 'fastqueue_failure_tolerance{job="fastqueue",instance="n1"}', values: '1 1 0x20'}
    alert_rule_test:
      - {alertname: FastQueueNoLeader, eval_time: 2m, exp_alerts: []}
      - alertname: FastQueueInsufficientVoters
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: fastqueue, severity: critical}
            exp_annotations:
              summary: Only 1 voters are up, and they are not a quorum
              description: Clients cannot send or receive messages until a majority of the voters is up.
              cause: Several nodes are down or unreachable.
              fix: Follow FastQueueNoLeader. If their disks are lost, restore the cluster from the remaining node (docs/operations.md#two-of-three-nodes-are-lost).
              runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueueinsufficientvoters
    promql_expr_test:
      - expr: sum by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="FastQueueFailureToleranceZero",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueInsufficientVoters",severity="critical"}', value: 1}
          - {labels: '{alertname="FastQueueNoLeader",severity="critical"}', value: 1}

  - name: a single node tolerates no failure, but causes no alert
    interval: 1m
    input_series:
      - {series: 'fastqueue_voters{job="fastqueue",instance="n1"}', values: '1x20'}
      - {series: 'fastqueue_voters_up{job="fastqueue",instance="n1"}', values: '1x20'}
      - {series: 'fastqueue_failure_tolerance{job="fastqueue",instance="n1"}', values: '0x20'}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 15m, exp_samples: []}

  - name: frequent elections, a lagging follower, slow commits
    interval: 1m
    input_series:
      - {series: 'fastqueue_raft_leader_changes_total{job="fastqueue",instance="n1"}', values: '1 1 1 2 3 4 5 6 6 6 6 6 6 6 6'}
      - {series: 'fastqueue_raft_is_leader{job="fastqueue",instance="n1"}', values: '1x20'}
      - {series: 'fastqueue_raft_is_leader{job="fastqueue",instance="n2"}', values: '0x20'}
      - {series: 'fastqueue_raft_follower_lag_seconds{job="fastqueue",instance="n1",peer="n2"}', values: '70x20'}
      - {series: 'fastqueue_raft_follower_lag_seconds{job="fastqueue",instance="n2",peer="n1"}', values: '90x20'}
      - {series: 'fastqueue_raft_commit_seconds_bucket{job="fastqueue",instance="n1",le="0.25"}', values: '0+90x20'}
      - {series: 'fastqueue_raft_commit_seconds_bucket{job="fastqueue",instance="n1",le="0.5"}', values: '0+100x20'}
      - {series: 'fastqueue_raft_commit_seconds_bucket{job="fastqueue",instance="n1",le="+Inf"}', values: '0+100x20'}
    alert_rule_test:
      - {alertname: FastQueueFollowerLag, eval_time: 4m, exp_alerts: []}
      - alertname: FastQueueFollowerLag
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: fastqueue, peer: n2, severity: warning}
            exp_annotations:
              summary: n2 lags the leader by 1m 10s
              description: A node is more than 10 seconds behind the leader. If another node fails, writes must wait for this one.
              cause: The node's disk or CPU is too slow.
              fix: Look for other programs that use the machine. Replace a node that lags for hours.
              runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuefollowerlag
    promql_expr_test:
      - expr: sum by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 13m
        exp_samples:
          - {labels: '{alertname="FastQueueLeaderChanges",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueFollowerLag",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueCommitSlow",severity="warning"}', value: 1}

  - name: replicas differ
    interval: 1m
    input_series:
      - {series: 'fastqueue_state_hash_mismatch_total{job="fastqueue",instance="n1"}', values: '0 0 1x5'}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 1m, exp_samples: []}
      - expr: sum by (alertname, instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="FastQueueStateHashMismatch",instance="n1",severity="critical"}', value: 1}

  - name: one wrong clock causes one alert
    interval: 1m
    input_series:
      - {series: 'fastqueue_clock_skew_seconds{job="fastqueue",instance="n1",peer="n2"}', values: '0.01x20'}
      - {series: 'fastqueue_clock_skew_seconds{job="fastqueue",instance="n1",peer="n3"}', values: '-3x20'}
      - {series: 'fastqueue_clock_skew_seconds{job="fastqueue",instance="n2",peer="n1"}', values: '0.01x20'}
      - {series: 'fastqueue_clock_skew_seconds{job="fastqueue",instance="n2",peer="n3"}', values: '-3.1x20'}
      - {series: 'fastqueue_clock_skew_seconds{job="fastqueue",instance="n3",peer="n1"}', values: '3x20'}
      - {series: 'fastqueue_clock_skew_seconds{job="fastqueue",instance="n3",peer="n2"}', values: '3.1x20'}
    promql_expr_test:
      - expr: sum by (alertname, peer, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="FastQueueClockSkew",peer="n3",severity="warning"}', value: 1}

  - name: a node that limps, beside a healthy cluster
    interval: 1m
    input_series:
      - {series: 'fastqueue_writes_stalled{job="fastqueue",instance="n1"}', values: '1x20'}
      - {series: 'fastqueue_writes_stalled{job="other",instance="n2"}', values: '0x20'}
      - {series: 'fastqueue_state_damaged{job="fastqueue",instance="n1"}', values: '1x20'}
      - {series: 'fastqueue_state_damaged{job="other",instance="n2"}', values: '0x20'}
      - {series: 'fastqueue_disk_slow{job="fastqueue",instance="n1"}', values: '1x20'}
      - {series: 'fastqueue_disk_slow{job="other",instance="n2"}', values: '0x20'}
      - {series: 'fastqueue_log_lines_dropped_total{job="fastqueue",instance="n1"}', values: '0+5x20'}
      - {series: 'fastqueue_log_lines_dropped_total{job="other",instance="n2"}', values: '5x20'}
    promql_expr_test:
      - expr: sum by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="FastQueueWritesStalled",severity="critical"}', value: 1}
          - {labels: '{alertname="FastQueueFileDamaged",severity="critical"}', value: 1}
          - {labels: '{alertname="FastQueueDiskSlow",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueLogLinesDropped",severity="warning"}', value: 1}

  - name: a backup that was restored on each node
    interval: 1m
    input_series:
      - {series: 'fastqueue_foreign_peers{job="fastqueue",instance="n1"}', values: '2x20'}
      - {series: 'fastqueue_foreign_peers{job="other",instance="n2"}', values: '0x20'}
    promql_expr_test:
      - expr: sum by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="FastQueueSeveralClusters",severity="critical"}', value: 1}

  - name: the time of the cluster is ahead
    interval: 1m
    input_series:
      - {series: 'fastqueue_time_ahead_seconds{job="fastqueue",instance="n1"}', values: '3600x20'}
      - {series: 'fastqueue_time_ahead_seconds{job="fastqueue",instance="n2"}', values: '0x20'}
    promql_expr_test:
      - expr: sum by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="FastQueueTimeAhead",severity="critical"}', value: 1}

  - name: a certificate that was not renewed
    interval: 1m
    input_series:
      - {series: 'fastqueue_http_certificate_expiry_timestamp_seconds{job="fastqueue",instance="n1"}', values: '1200000x90'}
      - {series: 'fastqueue_http_certificate_expiry_timestamp_seconds{job="fastqueue",instance="n2"}', values: '1300000x90'}
    promql_expr_test:
      - expr: sum by (alertname, cert, severity) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="FastQueueCertificateExpiry",severity="warning"}', value: 1}

  - name: two missing backups
    interval: 1m
    input_series:
      - {series: 'fastqueue_backup_interval_seconds{job="fastqueue",instance="n1"}', values: '600x90'}
      - {series: 'fastqueue_backup_interval_seconds{job="fastqueue",instance="n2"}', values: '600x90'}
      - {series: 'fastqueue_backup_last_success_timestamp_seconds{job="fastqueue",instance="n1"}', values: '600x90'}
      - {series: 'fastqueue_backup_last_success_timestamp_seconds{job="fastqueue",instance="n2"}', values: '0x10 600x10 1200x10 1800x10 2400x10 3000x10 3600x10'}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 55m, exp_samples: []}
      - expr: sum by (alertname, instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - {labels: '{alertname="FastQueueBackupMissing",instance="n1",severity="warning"}', value: 1}

  - name: a slow disk, and a very slow one
    interval: 1m
    input_series:
      - {series: 'fastqueue_wal_fsync_seconds_bucket{job="fastqueue",instance="n1",le="0.5"}', values: '0+90x30'}
      - {series: 'fastqueue_wal_fsync_seconds_bucket{job="fastqueue",instance="n1",le="1"}', values: '0+100x30'}
      - {series: 'fastqueue_wal_fsync_seconds_bucket{job="fastqueue",instance="n1",le="+Inf"}', values: '0+100x30'}
      - {series: 'fastqueue_wal_fsync_seconds_bucket{job="fastqueue",instance="n2",le="1"}', values: '0+90x30'}
      - {series: 'fastqueue_wal_fsync_seconds_bucket{job="fastqueue",instance="n2",le="2.5"}', values: '0+100x30'}
      - {series: 'fastqueue_wal_fsync_seconds_bucket{job="fastqueue",instance="n2",le="+Inf"}', values: '0+100x30'}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 5m, exp_samples: []}
      - expr: sum by (alertname, instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="FastQueueFsyncSlow",instance="n1",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueFsyncSlow",instance="n2",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueFsyncVerySlow",instance="n2",severity="critical"}', value: 1}

  - name: a disk that fills up, one that is almost full, and one below its reserve
    interval: 1m
    input_series:
      - {series: 'fastqueue_disk_reserve_bytes{job="fastqueue",instance="n1"}', values: '5e9x90'}
      - {series: 'fastqueue_disk_reserve_bytes{job="fastqueue",instance="n2"}', values: '5e9x90'}
      - {series: 'fastqueue_disk_reserve_bytes{job="fastqueue",instance="n3"}', values: '5e9x90'}
      - {series: 'fastqueue_disk_free_bytes{job="fastqueue",instance="n1"}', values: '40e9-150e6x90'}
      - {series: 'fastqueue_disk_free_bytes{job="fastqueue",instance="n2"}', values: '8e9x90'}
      - {series: 'fastqueue_disk_free_bytes{job="fastqueue",instance="n3"}', values: '4e9x90'}
      - {series: 'fastqueue_disk_low{job="fastqueue",instance="n3"}', values: '1x90'}
    alert_rule_test:
      - alertname: FastQueueDiskLow
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: fastqueue, instance: n2, severity: warning}
            exp_annotations:
              summary: n2 has 7.451GiB of free disk space
              description: A node's free disk space is below twice `--disk-reserve`.
              cause: A queue grows or keeps many finished jobs, or other files fill the disk.
              fix: "`fastqueue queue list --usage` shows the largest queues. Start more workers, purge a queue, or enlarge the disk. If `fastqueue_queue_finished_jobs` is high, lower that queue's `keep_finished` or `max_finished`. The space returns within a minute, unless a backup is being downloaded."
              runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuedisklow
          - exp_labels: {job: fastqueue, instance: n3, severity: warning}
            exp_annotations:
              summary: n3 has 3.725GiB of free disk space
              description: A node's free disk space is below twice `--disk-reserve`.
              cause: A queue grows or keeps many finished jobs, or other files fill the disk.
              fix: "`fastqueue queue list --usage` shows the largest queues. Start more workers, purge a queue, or enlarge the disk. If `fastqueue_queue_finished_jobs` is high, lower that queue's `keep_finished` or `max_finished`. The space returns within a minute, unless a backup is being downloaded."
              runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuedisklow
    promql_expr_test:
      - expr: sum by (alertname, instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="FastQueueDiskLow",instance="n2",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueDiskLow",instance="n3",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueDiskUnderReserve",instance="n3",severity="critical"}', value: 1}
          - {labels: '{alertname="FastQueueDiskWillFill",instance="n1",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueDiskWillFill",instance="n3",severity="warning"}', value: 1}

  - name: queues without consumers, with old messages, and almost full
    interval: 1m
    input_series:
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="left",state="ready"}', values: '9x30'}
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="left",state="leased"}', values: '0x30'}
      - {series: 'fastqueue_queue_long_polls{job="fastqueue",instance="n1",queue="left"}', values: '0x30'}
      - {series: 'fastqueue_queue_max_length{job="fastqueue",instance="n1",queue="left"}', values: '100x30'}
      - {series: 'fastqueue_queue_oldest_message_age_seconds{job="fastqueue",instance="n1",queue="left"}', values: '7200+60x30'}
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="full",state="ready"}', values: '80x30'}
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n2",queue="full",state="ready"}', values: '79x30'}
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="full",state="leased"}', values: '3x30'}
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="full",state="delayed"}', values: '2x30'}
      - {series: 'fastqueue_queue_long_polls{job="fastqueue",instance="n1",queue="full"}', values: '0x30'}
      - {series: 'fastqueue_queue_max_length{job="fastqueue",instance="n1",queue="full"}', values: '100x30'}
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="_other",state="ready"}', values: '90x30'}
      - {series: 'fastqueue_queue_max_length{job="fastqueue",instance="n1",queue="_other"}', values: '100x30'}
    alert_rule_test:
      - alertname: FastQueueQueueNearLimit
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: fastqueue, queue: full, severity: warning}
            exp_annotations:
              summary: full is 85% full
              description: A queue has reached 80% of its `max_length`. When it is full, sends fail with 429 `queue_full`.
              cause: Producers are faster than workers, or many jobs are dead, delayed or waiting.
              fix: Start more workers, retry or delete dead jobs, or raise the limit with `fastqueue queue update QUEUE --max-length N`.
              runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuequeuenearlimit
    promql_expr_test:
      - expr: sum by (alertname, queue, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="FastQueueNoConsumers",queue="left",severity="info"}', value: 1}
          - {labels: '{alertname="FastQueueQueuesWithoutMetrics",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueQueueOldestMessage",queue="left",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueQueueNearLimit",queue="full",severity="warning"}', value: 1}

  - name: a forgotten pause, an empty paused queue, and expired messages
    interval: 1m
    input_series:
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="forgotten",state="ready"}', values: '0x10 7x100'}
      - {series: 'fastqueue_queue_paused{job="fastqueue",instance="n1",queue="forgotten"}', values: '1x110'}
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="empty",state="ready"}', values: '0x110'}
      - {series: 'fastqueue_queue_paused{job="fastqueue",instance="n1",queue="empty"}', values: '1x110'}
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="running",state="ready"}', values: '7x110'}
      - {series: 'fastqueue_queue_paused{job="fastqueue",instance="n1",queue="running"}', values: '0x110'}
      - {series: 'fastqueue_queue_expired_messages_total{job="fastqueue",instance="n1",queue="forgotten"}', values: '5x70 6x40'}
      - {series: 'fastqueue_queue_expired_messages_total{job="fastqueue",instance="n2",queue="forgotten"}', values: '5x70 6x40'}
      - {series: 'fastqueue_queue_expired_messages_total{job="fastqueue",instance="n1",queue="running"}', values: '9x110'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 60m, exp_samples: []}
      - expr: sum by (alertname, queue, severity) (ALERTS{alertstate="firing"})
        eval_time: 75m
        exp_samples:
          - {labels: '{alertname="FastQueueMessagesExpired",queue="forgotten",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueQueuePaused",queue="forgotten",severity="warning"}', value: 1}

  - name: pauses by jobs need no consumers, unless other groups wait or the pause has ended
    interval: 1m
    input_series:
      - {series: 'fastqueue_queue_messages{job="a",queue="whole",state="ready"}', values: '7x80'}
      - {series: 'fastqueue_queue_messages{job="a",queue="whole",state="leased"}', values: '0x80'}
      - {series: 'fastqueue_queue_long_polls{job="a",queue="whole"}', values: '0x80'}
      - {series: 'fastqueue_queue_paused{job="a",queue="whole"}', values: '0x80'}
      - {series: 'fastqueue_queue_pause_end_timestamp_seconds{job="a",queue="whole"}', values: '9000x80'}
      - {series: 'fastqueue_queue_paused_groups{job="a",queue="whole"}', values: '0x80'}
      - {series: 'fastqueue_queue_demand{job="a",queue="whole"}', values: '0x80'}
      - {series: 'fastqueue_queue_messages{job="a",queue="groups",state="ready"}', values: '7x80'}
      - {series: 'fastqueue_queue_messages{job="a",queue="groups",state="leased"}', values: '0x80'}
      - {series: 'fastqueue_queue_long_polls{job="a",queue="groups"}', values: '0x80'}
      - {series: 'fastqueue_queue_paused{job="a",queue="groups"}', values: '0x80'}
      - {series: 'fastqueue_queue_pause_end_timestamp_seconds{job="a",queue="groups"}', values: '0x80'}
      - {series: 'fastqueue_queue_paused_groups{job="a",queue="groups"}', values: '2x80'}
      - {series: 'fastqueue_queue_demand{job="a",queue="groups"}', values: '0x80'}
      - {series: 'fastqueue_queue_messages{job="a",queue="others",state="ready"}', values: '7x80'}
      - {series: 'fastqueue_queue_messages{job="a",queue="others",state="leased"}', values: '0x80'}
      - {series: 'fastqueue_queue_long_polls{job="a",queue="others"}', values: '0x80'}
      - {series: 'fastqueue_queue_paused{job="a",queue="others"}', values: '0x80'}
      - {series: 'fastqueue_queue_pause_end_timestamp_seconds{job="a",queue="others"}', values: '0x80'}
      - {series: 'fastqueue_queue_paused_groups{job="a",queue="others"}', values: '2x80'}
      - {series: 'fastqueue_queue_demand{job="a",queue="others"}', values: '3x80'}
      - {series: 'fastqueue_queue_messages{job="a",queue="ended",state="ready"}', values: '7x80'}
      - {series: 'fastqueue_queue_messages{job="a",queue="ended",state="leased"}', values: '0x80'}
      - {series: 'fastqueue_queue_long_polls{job="a",queue="ended"}', values: '0x80'}
      - {series: 'fastqueue_queue_paused{job="a",queue="ended"}', values: '0x80'}
      - {series: 'fastqueue_queue_pause_end_timestamp_seconds{job="a",queue="ended"}', values: '3000x49 0x30'}
      - {series: 'fastqueue_queue_paused_groups{job="a",queue="ended"}', values: '0x80'}
      - {series: 'fastqueue_queue_demand{job="a",queue="ended"}', values: '0x49 7x30'}
    promql_expr_test:
      - expr: sum by (alertname, queue) (ALERTS{alertstate="firing"})
        eval_time: 75m
        exp_samples:
          - {labels: '{alertname="FastQueueNoConsumers",queue="others"}', value: 1}
          - {labels: '{alertname="FastQueueNoConsumers",queue="ended"}', value: 1}

  - name: a paused limiter counts the jobs of its members, which need consumers only if they have demand
    interval: 1m
    input_series:
      - {series: 'fastqueue_queue_messages{job="fq",instance="n0",queue="api",state="ready"}', values: '0x80'}
      - {series: 'fastqueue_queue_messages{job="fq",instance="n0",queue="api",state="leased"}', values: '0x80'}
      - {series: 'fastqueue_queue_long_polls{job="fq",instance="n0",queue="api"}', values: '0x80'}
      - {series: 'fastqueue_queue_limiter_jobs{job="fq",instance="n0",queue="api",state="ready"}', values: '5x80'}
      - {series: 'fastqueue_queue_paused{job="fq",instance="n0",queue="api"}', values: '1x80'}
      - {series: 'fastqueue_queue_messages{job="fq",instance="n0",queue="member",state="ready"}', values: '5x80'}
      - {series: 'fastqueue_queue_messages{job="fq",instance="n0",queue="member",state="leased"}', values: '0x80'}
      - {series: 'fastqueue_queue_long_polls{job="fq",instance="n0",queue="member"}', values: '0x80'}
      - {series: 'fastqueue_queue_demand{job="fq",instance="n0",queue="member"}', values: '0x80'}
      - {series: 'fastqueue_queue_waits_for_limiter{job="fq",instance="n0",queue="member",limiter="api"}', values: '1x80'}
      - {series: 'fastqueue_queue_messages{job="fq",instance="n0",queue="deserted",state="ready"}', values: '5x80'}
      - {series: 'fastqueue_queue_messages{job="fq",instance="n0",queue="deserted",state="leased"}', values: '0x80'}
      - {series: 'fastqueue_queue_long_polls{job="fq",instance="n0",queue="deserted"}', values: '0x80'}
      - {series: 'fastqueue_queue_demand{job="fq",instance="n0",queue="deserted"}', values: '5x80'}
      - {series: 'fastqueue_queue_waits_for_limiter{job="fq",instance="n0",queue="deserted",limiter="busy"}', values: '1x80'}
    promql_expr_test:
      - expr: sum by (alertname, queue) (ALERTS{alertstate="firing"})
        eval_time: 75m
        exp_samples:
          - {labels: '{alertname="FastQueueQueuePaused",queue="api"}', value: 1}
          - {labels: '{alertname="FastQueueNoConsumers",queue="deserted"}', value: 1}

  - name: a subscriber that misses its first message, one that has missed some long ago, and a topic without subscribers
    interval: 1m
    input_series:
      - {series: 'fastqueue_queue_missed_messages_total{job="fastqueue",instance="n1",queue="full"}', values: '0x20 1x30'}
      - {series: 'fastqueue_queue_missed_messages_total{job="fastqueue",instance="n2",queue="full"}', values: '0x20 1x30'}
      - {series: 'fastqueue_queue_missed_messages_total{job="fastqueue",instance="n1",queue="drained"}', values: '9x50'}
      - {series: 'fastqueue_queue_unheard_messages_total{job="fastqueue",instance="n1",queue="events"}', values: '0+60x50'}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 15m, exp_samples: []}
      - expr: sum by (alertname, queue, severity) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="FastQueueMessagesMissed",queue="full",severity="warning"}', value: 1}
      - {expr: ALERTS, eval_time: 45m, exp_samples: []}

  - name: results and chords of Celery that expire all the time
    interval: 1m
    input_series:
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="shop.celery.results",state="ready"}', values: '7x30'}
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="shop.celery.results",state="leased"}', values: '0x30'}
      - {series: 'fastqueue_queue_long_polls{job="fastqueue",instance="n1",queue="shop.celery.results"}', values: '0x30'}
      - {series: 'fastqueue_queue_oldest_message_age_seconds{job="fastqueue",instance="n1",queue="shop.celery.results"}', values: '86399x30'}
      - {series: 'fastqueue_queue_expired_messages_total{job="fastqueue",instance="n1",queue="shop.celery.results"}', values: '0+420x30'}
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="shop.celery.chords",state="ready"}', values: '7x30'}
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="shop.celery.chords",state="leased"}', values: '0x30'}
      - {series: 'fastqueue_queue_long_polls{job="fastqueue",instance="n1",queue="shop.celery.chords"}', values: '0x30'}
      - {series: 'fastqueue_queue_oldest_message_age_seconds{job="fastqueue",instance="n1",queue="shop.celery.chords"}', values: '86399x30'}
      - {series: 'fastqueue_queue_expired_messages_total{job="fastqueue",instance="n1",queue="shop.celery.chords"}', values: '0+420x30'}
      - {series: 'fastqueue_queue_expired_messages_total{job="fastqueue",instance="n1",queue="shop.celery.bus._revoked"}', values: '0+420x30'}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 20m, exp_samples: []}

  - name: a task without progress, one that waits for its turn, and one that is paused
    interval: 1m
    input_series:
      - {series: 'fastqueue_queue_task_idle_seconds{job="fastqueue",instance="n1",queue="stalled"}', values: '0+60x30'}
      - {series: 'fastqueue_queue_task_idle_seconds{job="fastqueue",instance="n1",queue="slow"}', values: '0+60x10 1x20'}
      - {series: 'fastqueue_queue_task_idle_seconds{job="fastqueue",instance="n1",queue="paused"}', values: '0+60x10 stale'}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 15m, exp_samples: []}
      - expr: sum by (alertname, queue, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="FastQueueTaskStalled",queue="stalled",severity="warning"}', value: 1}

  - name: a schedule that cannot send its message, and one that can again
    interval: 1m
    input_series:
      - {series: 'fastqueue_queue_schedules_failing{job="fastqueue",instance="n1",queue="deleted"}', values: '1x30'}
      - {series: 'fastqueue_queue_schedules_failing{job="fastqueue",instance="n1",queue="full"}', values: '1x10 stale'}
    promql_expr_test:
      - expr: sum by (alertname, queue, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="FastQueueScheduleFailed",queue="deleted",severity="warning"}', value: 1}

  - name: schedules behind a stuck job, a slow job and a window, and an expired set
    interval: 4m
    input_series:
      - {series: 'fastqueue_queue_schedules_skipping{job="fastqueue",instance="n1",queue="stuck",cause="job"}', values: '1x26'}
      - {series: 'fastqueue_queue_schedules_skipping{job="fastqueue",instance="n1",queue="slow",cause="job"}', values: '1x7 stale 1x7 stale 1x7 stale'}
      - {series: 'fastqueue_queue_schedules_skipping{job="fastqueue",instance="n1",queue="keyed",cause="window"}', values: '1x7 stale 1x7 stale 1x7 stale'}
      - {series: 'fastqueue_sets_expired{job="fastqueue",instance="n1"}', values: '0x20 1x6'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 70m, exp_samples: []}
      - expr: sum by (alertname, queue) (ALERTS{alertstate="firing"})
        eval_time: 96m
        exp_samples:
          - {labels: '{alertname="FastQueueScheduleSkips",queue="stuck"}', value: 1}
          - {labels: '{alertname="FastQueueScheduleSkips",queue="keyed"}', value: 1}
          - {labels: '{alertname="FastQueueSetExpired"}', value: 1}

  - name: customer schedules that wait for room, and some that catch up
    interval: 1m
    input_series:
      - {series: 'fastqueue_queue_oldest_due_schedule_age_seconds{job="fastqueue",instance="n1",queue="full"}', values: '0+60x30'}
      - {series: 'fastqueue_queue_oldest_due_schedule_age_seconds{job="fastqueue",instance="n1",queue="busy"}', values: '0+60x10 0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 14m, exp_samples: []}
      - expr: sum by (alertname, queue, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="FastQueueCustomerSchedulesLate",queue="full",severity="warning"}', value: 1}

  - name: a topic that loses its subscribers, and topics that often have none
    interval: 4m
    input_series:
      - {series: 'fastqueue_queue_published_messages_total{job="fastqueue",instance="n1",queue="lost"}', values: '0+9x26'}
      - {series: 'fastqueue_queue_unheard_messages_total{job="fastqueue",instance="n1",queue="lost"}', values: '0x20 9+9x5'}
      - {series: 'fastqueue_queue_published_messages_total{job="fastqueue",instance="n1",queue="often"}', values: '0+9x26'}
      - {series: 'fastqueue_queue_unheard_messages_total{job="fastqueue",instance="n1",queue="often"}', values: '0+1x26'}
      - {series: 'fastqueue_queue_published_messages_total{job="fastqueue",instance="n1",queue="new"}', values: '0x20 9+9x5'}
      - {series: 'fastqueue_queue_unheard_messages_total{job="fastqueue",instance="n1",queue="new"}', values: '0x20 9+9x5'}
      - {series: 'fastqueue_queue_published_messages_total{job="fastqueue",instance="n1",queue="celery.bus._events"}', values: '0+9x26'}
      - {series: 'fastqueue_queue_unheard_messages_total{job="fastqueue",instance="n1",queue="celery.bus._events"}', values: '0x20 9+9x5'}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 70m, exp_samples: []}
      - expr: sum by (alertname, queue) (ALERTS{alertstate="firing"})
        eval_time: 96m
        exp_samples:
          - {labels: '{alertname="FastQueueTopicUnheard",queue="lost"}', value: 1}

  - name: a set that cannot send its message for a moment, and then one that stays so
    interval: 1m
    input_series:
      - {series: 'fastqueue_sets_failing{job="fastqueue",instance="n1"}', values: '1x3 0x6 1x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 3m, exp_samples: []}
      - expr: sum by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="FastQueueSetFailed",severity="warning"}', value: 1}

  - name: failing workers, rejected requests, wrong passwords
    interval: 1m
    input_series:
      - {series: 'fastqueue_messages_received_total{job="fastqueue",instance="n1"}', values: '0+60x40'}
      - {series: 'fastqueue_messages_received_total{job="fastqueue",instance="n2"}', values: '0+40x40'}
      - {series: 'fastqueue_messages_redelivered_total{job="fastqueue",instance="n1"}', values: '0+30x40'}
      - {series: 'fastqueue_messages_redelivered_total{job="fastqueue",instance="n2"}', values: '0x40'}
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="mails",state="dead"}', values: '0x10 2x30'}
      - {series: 'fastqueue_queue_messages{job="fastqueue",instance="n1",queue="jobs",state="dead"}', values: '0x40'}
      - {series: 'fastqueue_http_rejected_total{job="fastqueue",instance="n1",reason="overload"}', values: '0+6x40'}
      - {series: 'fastqueue_auth_attempts_total{job="fastqueue",instance="n1",method="password",result="failed"}', values: '0+120x40'}
      - {series: 'fastqueue_auth_attempts_total{job="fastqueue",instance="n1",method="token",result="failed"}', values: '0+900x40'}
    promql_expr_test:
      - expr: sum by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="FastQueueRedeliveryRate",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueDeadMessages",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueOverloaded",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueLoginFailures",severity="warning"}', value: 1}

  - name: quotas, stalled queues and queues without series
    interval: 1m
    input_series:
      - {series: 'fastqueue_quota_bytes{job="fastqueue",instance="n1",prefix="bytes.",state="open"}', values: '80x20'}
      - {series: 'fastqueue_quota_max_bytes{job="fastqueue",instance="n1",prefix="bytes."}', values: '100x20'}
      - {series: 'fastqueue_quota_objects{job="fastqueue",instance="n1",prefix="bytes."}', values: '1x20'}
      - {series: 'fastqueue_quota_max_objects{job="fastqueue",instance="n1",prefix="bytes."}', values: '10x20'}
      - {series: 'fastqueue_quota_bytes{job="fastqueue",instance="n1",prefix="objects.",state="open"}', values: '1x20'}
      - {series: 'fastqueue_quota_max_bytes{job="fastqueue",instance="n1",prefix="objects."}', values: '100x20'}
      - {series: 'fastqueue_quota_objects{job="fastqueue",instance="n1",prefix="objects."}', values: '8x20'}
      - {series: 'fastqueue_quota_max_objects{job="fastqueue",instance="n1",prefix="objects."}', values: '10x20'}
      - {series: 'fastqueue_quota_bytes{job="fastqueue",instance="n1",prefix="below.",state="open"}', values: '79x20'}
      - {series: 'fastqueue_quota_max_bytes{job="fastqueue",instance="n1",prefix="below."}', values: '100x20'}
      - {series: 'fastqueue_quota_objects{job="fastqueue",instance="n1",prefix="below."}', values: '7x20'}
      - {series: 'fastqueue_quota_max_objects{job="fastqueue",instance="n1",prefix="below."}', values: '10x20'}
      - {series: 'fastqueue_quota_bytes{job="fastqueue",instance="n1",prefix="unlimited.",state="open"}', values: '500x20'}
      - {series: 'fastqueue_quota_max_bytes{job="fastqueue",instance="n1",prefix="unlimited."}', values: '0x20'}
      - {series: 'fastqueue_quota_objects{job="fastqueue",instance="n1",prefix="unlimited."}', values: '50x20'}
      - {series: 'fastqueue_quota_max_objects{job="fastqueue",instance="n1",prefix="unlimited."}', values: '0x20'}
      - {series: 'fastqueue_quota_bytes{job="fastqueue",instance="n2",prefix="below.",state="open"}', values: '79x20'}
      - {series: 'fastqueue_quota_bytes{job="fastqueue",instance="n1",prefix="objects.",state="finished"}', values: '99x20'}
      - {series: 'fastqueue_quota_bytes{job="fastqueue",instance="n1",prefix="kept.",state="finished"}', values: '99x20'}
      - {series: 'fastqueue_quota_max_bytes{job="fastqueue",instance="n1",prefix="kept."}', values: '100x20'}
      - {series: 'fastqueue_queue_stalled{job="fastqueue",instance="n1",queue="crawl"}', values: '1x18 0 1'}
      - {series: 'fastqueue_queue_stalled{job="fastqueue",instance="n1",queue="brief"}', values: '0x16 1 0 0 0'}
      - {series: 'fastqueue_queue_held_back_jobs{job="fastqueue",instance="n1",queue="orders"}', values: '7x18 0 7'}
      - {series: 'fastqueue_queue_held_back_jobs{job="fastqueue",instance="n1",queue="brief"}', values: '0x16 7 7 0 0'}
      - {series: 'fastqueue_queue_max_length{job="fastqueue",instance="n1",queue="_other"}', values: '1000x20'}
    promql_expr_test:
      - expr: sum by (alertname, prefix, queue) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="FastQueueQuotaNearLimit",prefix="bytes."}', value: 1}
          - {labels: '{alertname="FastQueueQuotaNearLimit",prefix="objects."}', value: 1}
          - {labels: '{alertname="FastQueueQueueStalled",queue="crawl"}', value: 1}
          - {labels: '{alertname="FastQueueQueueHeldBack",queue="orders"}', value: 1}
          - {labels: '{alertname="FastQueueQueuesWithoutMetrics"}', value: 1}

  - name: blocked queues
    interval: 1m
    input_series:
      - {series: 'fastqueue_queue_blocked{job="a",queue="fetch",full_queue="ads.parse",limit="max_bytes",prefix="ads."}', values: '1x10 stale 1x10'}
      - {series: 'fastqueue_queue_blocked{job="a",queue="brief",full_queue="mail",limit="max_length"}', values: '_x12 1x3 stale'}
    alert_rule_test:
      - alertname: FastQueueQueueBlocked
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: a, queue: fetch, full_queue: ads.parse, limit: max_bytes, prefix: ads., severity: warning}
            exp_annotations:
              summary: Jobs of fetch wait for room in ads.parse, whose limit is max_bytes of the quota "ads."
              description: Jobs cannot send their follow-up jobs or child jobs, because the target queue is full. No job is lost.
              cause: The full queue has too few workers, is paused, holds dead jobs, or is blocked itself. Or queues send to each other in a cycle.
              fix: Follow `blocked by` in `fastqueue queue list` to the last full queue. Start its workers, retry or delete its dead jobs, or raise the limit that the alert names. In a cycle, raise the limit or cancel jobs.
              runbook_url: https://github.com/fastqueue/fastqueue/blob/main/docs/alerts.md#fastqueuequeueblocked

  - name: lost results and notices, and quotas that are forgotten or overrun
    interval: 1m
    input_series:
      - {series: 'fastqueue_quota_trimming{job="a",prefix="trims."}', values: '0x60 1x10'}
      - {series: 'fastqueue_quota_full{job="a",prefix="trims."}', values: '0x70'}
      - {series: 'fastqueue_quota_bytes{job="a",prefix="trims.",state="finished"}', values: '0x70'}
      - {series: 'fastqueue_quota_bytes{job="a",prefix="trims.",state="open"}', values: '1x70'}
      - {series: 'fastqueue_quota_max_bytes{job="a",prefix="trims."}', values: '100x70'}
      - {series: 'fastqueue_quota_trimming{job="a",prefix="forgotten."}', values: '0x70'}
      - {series: 'fastqueue_quota_full{job="a",prefix="forgotten."}', values: '1x70'}
      - {series: 'fastqueue_quota_bytes{job="a",prefix="forgotten.",state="finished"}', values: '0x70'}
      - {series: 'fastqueue_quota_bytes{job="a",prefix="forgotten.",state="open"}', values: '1x70'}
      - {series: 'fastqueue_quota_max_bytes{job="a",prefix="forgotten."}', values: '0x70'}
      - {series: 'fastqueue_quota_trimming{job="a",prefix="recent."}', values: '1x20 0x50'}
      - {series: 'fastqueue_quota_full{job="a",prefix="recent."}', values: '0x20 1x50'}
      - {series: 'fastqueue_quota_bytes{job="a",prefix="recent.",state="finished"}', values: '0x70'}
      - {series: 'fastqueue_quota_bytes{job="a",prefix="recent.",state="open"}', values: '500x70'}
      - {series: 'fastqueue_quota_max_bytes{job="a",prefix="recent."}', values: '100x70'}
      - {series: 'fastqueue_quota_trimming{job="a",prefix="overrun."}', values: '0x70'}
      - {series: 'fastqueue_quota_full{job="a",prefix="overrun."}', values: '0x70'}
      - {series: 'fastqueue_quota_bytes{job="a",prefix="overrun.",state="finished"}', values: '0x70'}
      - {series: 'fastqueue_quota_bytes{job="a",prefix="overrun.",state="open"}', values: '700x70'}
      - {series: 'fastqueue_quota_max_bytes{job="a",prefix="overrun."}', values: '100x70'}
      - {series: 'fastqueue_queue_dropped_notices_total{job="a",queue="drops"}', values: '0x65 3x5'}
      - {series: 'fastqueue_queue_dropped_notices_total{job="a",queue="earlier"}', values: '0 3x70'}
      - {series: 'fastqueue_queue_trimmed_jobs_total{job="a",queue="low"}', values: '0+1x70'}
      - {series: 'fastqueue_disk_low{job="a",instance="n1"}', values: '0x60 1 0x10'}
      - {series: 'fastqueue_disk_low{job="a",instance="s1"}', values: '0x70'}
      - {series: 'fastqueue_node_standby{job="a",instance="s1"}', values: '1x70'}
      - {series: 'fastqueue_queue_trimmed_jobs_total{job="b",queue="at-max-finished"}', values: '0+1x70'}
      - {series: 'fastqueue_disk_low{job="b",instance="n1"}', values: '0x70'}
    promql_expr_test:
      - expr: sum by (alertname, prefix, queue) (ALERTS{alertstate="firing",alertname!="FastQueueQuotaNearLimit"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="FastQueueQuotaDeletesResults",prefix="trims."}', value: 1}
          - {labels: '{alertname="FastQueueQuotaMarkedFull",prefix="forgotten."}', value: 1}
          - {labels: '{alertname="FastQueueQuotaOverrun",prefix="overrun."}', value: 1}
          - {labels: '{alertname="FastQueueNoticesDropped",queue="drops"}', value: 1}
          - {labels: '{alertname="FastQueueDiskDeletesResults",queue="low"}', value: 1}

  - name: only a burst of rollbacks causes an alert
    interval: 1m
    input_series:
      - {series: 'fastqueue_queue_rolled_back_jobs_total{job="a",instance="n1",queue="few"}', values: '0x80 0+1x9'}
      - {series: 'fastqueue_queue_rolled_back_jobs_total{job="a",instance="n2",queue="few"}', values: '0x80 0+1x9'}
      - {series: 'fastqueue_queue_rolled_back_jobs_total{job="a",instance="n3",queue="few"}', values: '0x80 0+1x9'}
      - {series: 'fastqueue_queue_rolled_back_jobs_total{job="a",instance="n1",queue="busy"}', values: '0+30x90'}
      - {series: 'fastqueue_queue_rolled_back_jobs_total{job="a",instance="n1",queue="rush"}', values: '0+10x80 830+30x9'}
      - {series: 'fastqueue_queue_rolled_back_jobs_total{job="a",instance="n1",queue="ended"}', values: '0x60 500x29'}
      - {series: 'fastqueue_queue_rolled_back_jobs_total{job="a",instance="n1",queue="quiet-burst"}', values: '0x85 30x4'}
      - {series: 'fastqueue_queue_rolled_back_jobs_total{job="a",instance="n1",queue="busy-burst"}', values: '0+10x85 1050+200x4'}
      - {series: 'fastqueue_queue_rolled_back_jobs_total{job="a",instance="n1",queue="new-burst"}', values: '_x85 0+20x5'}
    promql_expr_test:
      - expr: sum by (alertname, queue, severity) (ALERTS)
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="FastQueueRollbackBurst",queue="quiet-burst",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueRollbackBurst",queue="busy-burst",severity="warning"}', value: 1}
          - {labels: '{alertname="FastQueueRollbackBurst",queue="new-burst",severity="warning"}', value: 1}

  - name: hung and failing jobs cause alerts, but progress and a short outage do not
    interval: 1m
    input_series:
      - {series: 'fastqueue_queue_no_progress_seconds{job="a",instance="n1",queue="hung"}', values: '0+60x60'}
      - {series: 'fastqueue_queue_done_jobs_total{job="a",instance="n1",queue="hung"}', values: '0+100x60'}
      - {series: 'fastqueue_queue_run_seconds_total{job="a",instance="n1",queue="hung"}', values: '0+50x60'}
      - {series: 'fastqueue_queue_no_progress_seconds{job="a",instance="n1",queue="never-done"}', values: '0+60x60'}
      - {series: 'fastqueue_queue_done_jobs_total{job="a",instance="n1",queue="never-done"}', values: '0x60'}
      - {series: 'fastqueue_queue_run_seconds_total{job="a",instance="n1",queue="never-done"}', values: '0x60'}
      - {series: 'fastqueue_queue_no_progress_seconds{job="a",instance="n1",queue="slow"}', values: '0+60x60'}
      - {series: 'fastqueue_queue_done_jobs_total{job="a",instance="n1",queue="slow"}', values: '0+1x60'}
      - {series: 'fastqueue_queue_run_seconds_total{job="a",instance="n1",queue="slow"}', values: '0+600x60'}
      - {series: 'fastqueue_queue_no_progress_seconds{job="a",instance="n1",queue="reports-progress"}', values: '240x60'}
      - {series: 'fastqueue_queue_no_progress_seconds{job="a",instance="lagging",queue="reports-progress"}', values: '0+60x60'}
      - {series: 'fastqueue_queue_failing_seconds{job="a",instance="n1",queue="failing"}', values: '1+60x60'}
      - {series: 'fastqueue_queue_failing_seconds{job="a",instance="n1",queue="short-outage"}', values: '0x5 1+60x7 0x47'}
      - {series: 'fastqueue_queue_failing_seconds{job="a",instance="n1",queue="one-retry"}', values: '0x60'}
      - {series: 'fastqueue_queue_failed_attempts_total{job="a",instance="n1",queue="one-retry"}', values: '0 1x59'}
    promql_expr_test:
      - expr: sum by (alertname, queue, severity) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="FastQueueJobsHung",queue="hung",severity="info"}', value: 1}
          - {labels: '{alertname="FastQueueJobsHung",queue="never-done",severity="info"}', value: 1}
          - {labels: '{alertname="FastQueueJobsFailing",queue="failing",severity="info"}', value: 1}
      - expr: sum by (alertname, queue, severity) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="FastQueueJobsHung",queue="hung",severity="info"}', value: 1}
          - {labels: '{alertname="FastQueueJobsHung",queue="never-done",severity="info"}', value: 1}
          - {labels: '{alertname="FastQueueJobsHung",queue="slow",severity="info"}', value: 1}
          - {labels: '{alertname="FastQueueJobsFailing",queue="failing",severity="info"}', value: 1}

  - name: a relay with short interruptions causes no alerts
    interval: 1m
    input_series:
      - {series: 'up{job="fastqueue-relay",instance="r1"}', values: '1 0 0 1x20'}
      - {series: 'fastqueue_relay_database_up{job="fastqueue-relay",instance="r1"}', values: '1x5 0 1x20'}
      - {series: 'fastqueue_relay_row_security_restricted{job="fastqueue-relay",instance="r1"}', values: '0x20'}
      - {series: 'fastqueue_relay_oldest_row_age_seconds{job="fastqueue-relay",instance="r1"}', values: '0x5 60 120 0x20'}
      - {series: 'fastqueue_relay_rejected_rows{job="fastqueue-relay",instance="r1"}', values: '0x20'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}

  - name: relays that do not send their rows
    interval: 1m
    input_series:
      - {series: 'up{job="fastqueue-relay",instance="stopped"}', values: '1 0x10'}
      - {series: 'fastqueue_relay_database_up{job="fastqueue-relay",instance="lost"}', values: '1 0x10'}
      - {series: 'fastqueue_relay_oldest_row_age_seconds{job="fastqueue-relay",instance="lost"}', values: '0x11'}
      - {series: 'fastqueue_relay_database_up{job="fastqueue-relay",instance="flapping"}', values: '1 0 1 0 1 0 1 0 1 0 1'}
      - {series: 'fastqueue_relay_row_security_restricted{job="fastqueue-relay",instance="blind"}', values: '1x10'}
      - {series: 'fastqueue_relay_oldest_row_age_seconds{job="fastqueue-relay",instance="late"}', values: '0+60x10'}
      - {series: 'fastqueue_relay_rejected_rows{job="fastqueue-relay",instance="rejecting"}', values: '0 2x10'}
    promql_expr_test:
      - expr: sum by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="FastQueueRelayDown",instance="stopped"}', value: 1}
          - {labels: '{alertname="FastQueueRelayDatabaseDown",instance="lost"}', value: 1}
          - {labels: '{alertname="FastQueueRelayDatabaseDown",instance="flapping"}', value: 1}
          - {labels: '{alertname="FastQueueRelayRowSecurity",instance="blind"}', value: 1}
          - {labels: '{alertname="FastQueueRelayOldestRow",instance="late"}', value: 1}
          - {labels: '{alertname="FastQueueRelayRejectedRows",instance="rejecting"}', value: 1}

  - name: jobs whose nodes or relays are all gone
    interval: 1m
    input_series:
      - {series: 'fastqueue_node_ready{job="gone",instance="n1"}', values: '1x10 stale'}
      - {series: 'fastqueue_node_standby{job="gone",instance="n1"}', values: '0x10 stale'}
      - {series: 'fastqueue_node_ready{job="moved",instance="n1"}', values: '1x10 stale'}
      - {series: 'fastqueue_node_ready{job="moved",instance="n2"}', values: '_x12 1x600'}
      - {series: 'fastqueue_node_ready{job="standby",instance="far"}', values: '0x10 stale'}
      - {series: 'fastqueue_node_standby{job="standby",instance="far"}', values: '1x10 stale'}
      - {series: 'fastqueue_relay_database_up{job="gone-relay",instance="r1"}', values: '1x10 stale'}
      - {series: 'fastqueue_relay_database_up{job="moved-relay",instance="r1"}', values: '1x10 stale'}
      - {series: 'fastqueue_relay_database_up{job="moved-relay",instance="r2"}', values: '_x12 1x600'}
    promql_expr_test:
      - expr: sum by (alertname, job) (count_over_time(ALERTS{alertstate="firing"}[10h]))
        eval_time: 10h
        exp_samples:
          - {labels: '{alertname="FastQueueNodesMissing",job="gone"}', value: 587}
          - {labels: '{alertname="FastQueueRelaysMissing",job="gone-relay"}', value: 587}
