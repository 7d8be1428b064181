# Rule tests for `promtool test rules`. In each test, the job `bad` must fire the alert and no other job may.
rule_files: [../../deploy/monitoring/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a share group's backlog grows, with or without members
    interval: 1m
    input_series:
      - { series: 'tidemark_share_group_lag{job="bad",group="idle",topic="t"}', values: 0+100x40 }
      - { series: 'tidemark_share_group_lag{job="bad",group="slow",topic="t"}', values: 0+100x40 }
      - { series: 'kafka_consumergroup_lag{job="bad",consumergroup="slow",topic="t"}', values: 0+100x40 }
      - { series: 'kafka_consumergroup_members{job="bad",consumergroup="slow"}', values: 1x40 }
      - { series: 'kafka_consumergroup_lag{job="bad",consumergroup="classic",topic="t"}', values: 0+100x40 }
      - { series: 'kafka_consumergroup_members{job="bad",consumergroup="classic"}', values: 1x40 }
      - { series: 'tidemark_share_group_lag{job="steady",group="g",topic="t"}', values: 50000x40 }
      - { series: 'tidemark_share_group_lag{job="draining",group="g",topic="t"}', values: 50000-100x40 }
      # The coordinator moves, and both nodes' series are current for a while.
      - { series: 'tidemark_share_group_lag{job="moved",instance="a",group="g",topic="t"}', values: 50000x20 }
      - { series: 'tidemark_share_group_lag{job="moved",instance="b",group="g",topic="t"}', values: _x20 50000x20 }
    promql_expr_test:
      - expr: count by (alertname, job, group, consumergroup) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - { labels: '{alertname="TidemarkShareGroupBacklogGrows",job="bad",group="idle"}', value: 1 }
          - { labels: '{alertname="TidemarkShareGroupBacklogGrows",job="bad",group="slow"}', value: 1 }
          - { labels: '{alertname="TidemarkConsumerLagGrows",job="bad",consumergroup="classic"}', value: 1 }
      - expr: ALERTS{job!="bad"}
        eval_time: 22m

  - name: a partition stays at min ISR after it has lost a replica
    interval: 1m
    input_series:
      - { series: 'kafka_cluster_partition_atminisr{job="bad",topic="t"}', values: 1x8 }
      - { series: 'kafka_topic_partition_under_replicated_partition{job="bad",topic="t"}', values: 1x8 }
      - { series: 'kafka_cluster_partition_atminisr{job="one-replica",topic="t"}', values: 1x8 }
      - { series: 'kafka_topic_partition_under_replicated_partition{job="one-replica",topic="t"}', values: 0x8 }
      - { series: 'kafka_cluster_partition_atminisr{job="restart",topic="t"}', values: 0x4 1x3 }
      - { series: 'kafka_topic_partition_under_replicated_partition{job="restart",topic="t"}', values: 0x4 1x3 }
    promql_expr_test:
      - expr: &firing count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: [{ labels: '{alertname="TidemarkPartitionsAtMinIsr",job="bad"}', value: 1 }]

  - name: a log directory is offline or stalled, or fills up while its node has space
    interval: 1m
    input_series:
      - { series: 'tidemark_log_dir_offline{job="bad",directory="/a"}', values: 1x20 }
      - { series: 'tidemark_log_dir_offline{job="good",directory="/a"}', values: 0x20 }
      - { series: 'tidemark_log_dir_usable_bytes{job="bad",directory="/a"}', values: 10000x2 0x17 }
      - { series: 'tidemark_log_dir_stalled{job="bad",directory="/b"}', values: 1x20 }
      - { series: 'tidemark_log_dir_usable_bytes{job="bad",directory="/c"}', values: 10000-100x20 }
      - { series: 'tidemark_disk_usable_bytes{job="bad"}', values: 900000-100x20 }
      - { series: 'tidemark_log_dir_usable_bytes{job="single",directory="/a"}', values: 10000-100x20 }
      - { series: 'tidemark_disk_usable_bytes{job="single"}', values: 10000-100x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TidemarkLogDirectoryOffline",job="bad"}', value: 1 }
          - { labels: '{alertname="TidemarkLogDirectoryStalled",job="bad"}', value: 1 }
          - { labels: '{alertname="TidemarkLogDirectoryFillingUp",job="bad"}', value: 1 }
          - { labels: '{alertname="TidemarkDiskAlmostFull",job="single"}', value: 1 }

  - name: a disk is full, almost full or filling up, or a log stays closed or is corrupt
    interval: 1m
    input_series:
      - { series: 'tidemark_disk_full{job="bad",instance="full"}', values: 1x20 }
      - { series: 'tidemark_disk_low{job="bad",instance="full"}', values: 1x20 }
      - { series: 'tidemark_disk_low{job="bad",instance="low"}', values: 1x20 }
      - { series: 'tidemark_disk_usable_bytes{job="bad",instance="filling"}', values: 10000-100x20 }
      - { series: 'tidemark_disk_usable_bytes{job="slow"}', values: 10000-10x20 }
      - { series: 'tidemark_reassignment_paused_replicas{job="bad"}', values: 1x20 }
      - { series: 'tidemark_reassignment_paused_replicas{job="resumed"}', values: 0x12 1x4 0x3 }
      - { series: 'tidemark_balancer_blocked_replicas{job="bad"}', values: 3x20 }
      - { series: 'tidemark_balancer_blocked_replicas{job="moved"}', values: 0x12 3x4 0x3 }
      - { series: 'tidemark_replicas_not_open{job="bad"}', values: 2x20 }
      - { series: 'tidemark_replicas_not_open{job="restart"}', values: 0x16 900x3 }
      - { series: 'tidemark_set_aside_committed_bytes{job="bad",instance="kept"}', values: 900x20 }
      - { series: 'tidemark_set_aside_committed_bytes{job="removed"}', values: 900x12 0x7 }
      - { series: 'tidemark_set_aside_waiting_replicas{job="bad",instance="waiting"}', values: 1x20 }
      - { series: 'tidemark_scrub_corrupt_segments_total{job="bad"}', values: 0x10 1x9 }
      - { series: 'tidemark_scrub_corrupt_segments_total{job="earlier"}', values: 3x20 }
      - { series: 'tidemark_segment_repair_bytes_total{job="bad",instance="read"}', values: 0x10 900x9 }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TidemarkDiskFull",job="bad"}', value: 1 }
          - { labels: '{alertname="TidemarkDiskAlmostFull",job="bad"}', value: 2 }
          - { labels: '{alertname="TidemarkReassignmentLacksSpace",job="bad"}', value: 1 }
          - { labels: '{alertname="TidemarkBalancerBlocked",job="bad"}', value: 1 }
          - { labels: '{alertname="TidemarkReplicasNotOpen",job="bad"}', value: 1 }
          - { labels: '{alertname="TidemarkCommittedRecordsSetAside",job="bad"}', value: 2 }
          - { labels: '{alertname="TidemarkCorruptSegments",job="bad"}', value: 2 }

  - name: over one fsync in a hundred is slow
    interval: 1m
    input_series:
      - { series: 'tidemark_fsync_seconds_bucket{job="bad",le="0.5"}', values: 0+950x20 }
      - { series: 'tidemark_fsync_seconds_bucket{job="bad",le="1"}', values: 0+1000x20 }
      - { series: 'tidemark_fsync_seconds_bucket{job="bad",le="+Inf"}', values: 0+1000x20 }
      - { series: 'tidemark_fsync_seconds_bucket{job="rare",le="0.5"}', values: 0+995x20 }
      - { series: 'tidemark_fsync_seconds_bucket{job="rare",le="1"}', values: 0+1000x20 }
      - { series: 'tidemark_fsync_seconds_bucket{job="rare",le="+Inf"}', values: 0+1000x20 }
      - { series: 'tidemark_fsync_seconds_bucket{job="idle",le="0.5"}', values: 0x20 }
      - { series: 'tidemark_fsync_seconds_bucket{job="idle",le="1"}', values: 9x20 }
      - { series: 'tidemark_fsync_seconds_bucket{job="idle",le="+Inf"}', values: 9x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="TidemarkSlowFsyncs",job="bad"}', value: 1 }]

  - name: errors of the server go on, unlike a burst and unlike errors of clients
    interval: 1m
    input_series:
      - series: kafka_network_requestmetrics_errors_total{job="bad",request="Produce",error="KAFKA_STORAGE_ERROR"}
        values: 0+60x20
      - series: kafka_network_requestmetrics_errors_total{job="bad",request="Produce",error="NOT_ENOUGH_REPLICAS"}
        values: 0+60x20
      - series: kafka_network_requestmetrics_errors_total{job="burst",request="Produce",error="REQUEST_TIMED_OUT"}
        values: 0x16 9000x3
      - series: kafka_network_requestmetrics_errors_total{job="client",request="Fetch",error="OFFSET_OUT_OF_RANGE"}
        values: 0+6000x20
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="TidemarkServerErrors",job="bad"}', value: 2 }]

  - name: failed logins and denials go on, unlike a burst or a few mistakes
    interval: 1m
    input_series:
      - { series: 'tidemark_failed_logins_total{job="bad"}', values: 0+30x20 }
      - { series: 'tidemark_failed_logins_total{job="few"}', values: 0+1x20 }
      - { series: 'tidemark_failed_logins_total{job="burst"}', values: 0x16 900x3 }
      - { series: 'tidemark_denied_operations_total{job="bad"}', values: 0+30x20 }
      - { series: 'tidemark_denied_operations_total{job="few"}', values: 0+1x20 }
      - { series: 'tidemark_denied_operations_total{job="burst"}', values: 0x16 900x3 }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TidemarkFailedLogins",job="bad"}', value: 1 }
          - { labels: '{alertname="TidemarkDeniedOperations",job="bad"}', value: 1 }

  - name: the object store keeps failing, unlike in a short outage
    interval: 1m
    input_series:
      - { series: 'tidemark_remote_store_failing{job="bad"}', values: 1x20 }
      - { series: 'tidemark_remote_store_failing{job="short"}', values: 0x15 1x4 }
      - { series: 'tidemark_remote_failed_reads_total{job="bad"}', values: 0+5x20 }
      - { series: 'tidemark_remote_failed_reads_total{job="burst"}', values: 0x16 900x3 }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TidemarkTieredStorageFails",job="bad"}', value: 1 }
          - { labels: '{alertname="TidemarkRemoteReadsFail",job="bad"}', value: 1 }

  - name: the copy lag grows, unlike a configured delay or a backlog that shrinks
    interval: 1m
    input_series:
      - { series: 'tidemark_remote_copy_lag_segments{job="bad",topic="t"}', values: 0+1x70 }
      - { series: 'tidemark_remote_copy_lag_segments{job="delayed",topic="t"}', values: 50x70 }
      - { series: 'tidemark_remote_copy_lag_segments{job="draining",topic="t"}', values: 500-5x70 }
      - { series: 'tidemark_remote_copy_lag_segments{job="moved",instance="a",topic="t"}', values: 50x34 }
      - { series: 'tidemark_remote_copy_lag_segments{job="moved",instance="b",topic="t"}', values: _x35 50x35 }
    promql_expr_test:
      - expr: *firing
        eval_time: 70m
        exp_samples: [{ labels: '{alertname="TidemarkRemoteCopyLagGrows",job="bad"}', value: 1 }]
